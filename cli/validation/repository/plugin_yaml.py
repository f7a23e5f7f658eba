"""Kustomize reads a plugin's configuration as YAML 1.2, where ``off`` and ``yes`` are strings."""

from typing import Final

import yaml

_WORDS: Final = frozenset({"y", "n", "yes", "no", "on", "off"})


def with_quoted_words(text: str) -> str:
    """Quote the words that kubectl, and so Usher's parser, would take for booleans."""
    pieces: list[str] = []
    end = 0
    try:
        for token in yaml.scan(text, Loader=yaml.CSafeLoader):
            if (
                isinstance(token, yaml.ScalarToken)
                and token.plain
                and token.start_mark
                and token.end_mark
                and token.value.lower() in _WORDS
            ):
                pieces += [text[end : token.start_mark.index], f'"{token.value}"']
                end = token.end_mark.index
    except yaml.YAMLError:  # The parser reports it.
        return text
    return "".join(pieces) + text[end:]
