"""Recognize a manifest in which a search for mentions proves nothing."""

import re
from typing import Final

from cluster.files.content import decode_text

ENCRYPTED_FILE: Final = "this file is encrypted or not text, so it may hide Usher's objects"

_GIT_CRYPT: Final = decode_text(b"\0GITCRYPT\0")
"""Its first byte makes such a file look like UTF-16, in which it has no null."""
_has_control_character = re.compile(r"[\x01-\x08\x0e-\x1a]").search
_is_armored = re.compile(
    r"\s*(\$ANSIBLE_VAULT;|-----BEGIN (PGP MESSAGE|AGE ENCRYPTED FILE)|age-encryption\.org/"
    r"|U2FsdGVkX1|# STRONGBOX ENCRYPTED"
    r'|\{\s*"data": "ENC\[[^"]*",\s*"sops")'
).match
"""Ansible Vault, GnuPG, age, OpenSSL as transcrypt uses it, Strongbox, and SOPS' binary format."""
_has_encrypted_kind = re.compile(r'^(kind|\s*"kind"): "?ENC\[', re.MULTILINE).search
_has_spec = re.compile(r'^(spec|items|\s*"(spec|items)"):', re.MULTILINE).search


def is_opaque(text: str) -> bool:
    """Whether a file is binary or encrypted. Text in an unknown encoding can still be searched."""
    if "\0" in text or text.startswith(_GIT_CRYPT):
        return True
    if "\ufffd" in text and (":" not in text or _has_control_character(text)):
        return True
    # SOPS leaves the keys readable, so an object without a spec is known not to be Usher's.
    hides_kind = "ENC[" in text and _has_encrypted_kind(text) and _has_spec(text)
    return bool(hides_kind or _is_armored(text))
