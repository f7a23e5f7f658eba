"""The users of the scenes, and what RBAC allows them."""

WEBHOOK = "usher-webhook"
CONTROLLER = "usher-controller"
DRAIN = "usher-drain"
CERTS = "usher-certs"
RESPONDER = "responder"
PROCESSES = (WEBHOOK, CONTROLLER, CERTS, DRAIN, RESPONDER)
ADMINISTRATOR = "administrator"
MISSING_VERBS = {
    "may-not-request": "request",
    "may-not-evict": "create",
    "may-not-respond": "respond",
}
"""The one verb that each of these users lacks. The other users lack none."""


def is_allowed(user, verb):
    return MISSING_VERBS.get(user) != verb
