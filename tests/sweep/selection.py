"""Which objects a list or a watch selects."""

import re

_TERMS = re.compile(r"(?:[^,(]|\([^)]*\))+")
_TERM = re.compile(r"(!?)([\w./-]+)(?:(==|=|!=| in | notin )\(?([^)]*)\)?)?")


def selects(request, document):
    metadata = document["metadata"]
    if request.namespace not in ("", metadata.get("namespace")):
        return False
    labels, fields = request.query.get("labelSelector", ""), request.query.get("fieldSelector", "")
    has_labels = _matches(labels, metadata.get("labels", {}).get)
    return has_labels and _matches(fields, lambda path: _field(document, path))


def _matches(selector, value_of):
    return not selector or all(_matches_term(each, value_of) for each in _TERMS.findall(selector))


def _matches_term(term, value_of):
    negation, key, operator, values = _TERM.fullmatch(term.strip()).groups()
    if operator is None:
        return value_of(key) is None if negation else value_of(key) is not None
    is_listed = value_of(key) in map(str.strip, values.split(","))
    return not is_listed if operator in ("!=", " notin ") else is_listed


def _field(document, path):
    for name in path.split("."):
        document = document.get(name, {})
    return document or ""
