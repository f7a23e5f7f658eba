"""Builds a kubeconfig user's Impersonate-* headers, which kubernetes-asyncio omits."""

from urllib.parse import quote

from usher_responder._kubeconfig import KubeconfigError, Settings


def impersonation_headers(user: Settings) -> tuple[tuple[str, str], ...]:
    """Return the headers for the fields ``as`` and ``as-*``. Raises KubeconfigError."""
    name, uid = user.get("as", ""), user.get("as-uid")
    details = [("Impersonate-Uid", uid)] if uid else []
    details += (("Impersonate-Group", each) for each in user.get("as-groups", ()))
    for key, values in user.get("as-user-extra", {}).items():
        details += ((f"Impersonate-Extra-{quote(key, safe='')}", each) for each in values)
    if details and not name:
        raise KubeconfigError(
            "impersonating a group, UID or extra field needs a user (the field 'as', or --as)"
        )
    if name.isspace():  # HTTP would trim it to nothing, which means no impersonation.
        raise KubeconfigError("the user to impersonate is blank")
    return (("Impersonate-User", name), *details) if name else ()
