"""The message for a namespace that is malformed or does not exist."""

from rules.text.formats import is_dns_label
from rules.text.texts import printable


def describe_missing_namespace(namespace: str) -> str:
    message = f"there is no namespace '{namespace}'"
    if not is_dns_label(namespace):
        message += ": a name has up to 63 lowercase letters, digits and inner hyphens"
    return printable(message)
