"""The columns of ``kubectl get`` in both modes, as docs/deviations.md lists them."""

import re
from datetime import timedelta
from typing import Final

import pytest

from cluster.clock import now
from rules.model.api import EVICTOR
from rules.text.times import format_time
from tests.controller.program import (
    Users,
    cluster,
    controller,
    now_timestamp,
    reasons,
    states,
    users,
)
from tests.e2e.waiting import eventually
from tests.examples.shell import page

__all__ = ["cluster", "controller", "users"]
pytestmark = pytest.mark.e2e

FIRST, SECOND = "db.acme.io/failover", "mesh.example.com/drain"
PAGE: Final = page("deviations.md")


def shown(users: Users, resource: str) -> dict[str, str]:
    """Return the cells of the only object's row, by column."""
    run = users.cluster.kubectl(users.namespace, "get", resource, "-o", "wide")
    header, row = run.stdout.splitlines()
    names = re.findall(r"\S+(?: \S+)*", header)
    starts = [header.index(name) for name in names]
    ends = [*starts[1:], None]
    cells = (row[start:end].strip() for start, end in zip(starts, ends, strict=True))
    return dict(zip(names, cells, strict=True))


def expect(users: Users, resource: str, native: dict[str, str], crd: dict[str, str]) -> None:
    """Wait until each column says what is given as a pattern."""
    patterns = native if users.cluster.is_native else crd

    def is_shown() -> bool:
        row = shown(users, resource)
        return all(re.fullmatch(pattern, row[column]) for column, pattern in patterns.items())

    eventually(is_shown, f"{resource} are shown as {patterns}")


def test_columns_follow_an_eviction_from_first_responder_to_cancellation(users: Users) -> None:
    users.request(users.create_pod("db-0", FIRST, SECOND), "db-0")
    users.wait_for("evictions", "pod-1-db-0", lambda e: states(e).get(FIRST) == "Active")
    finish = format_time(now() + timedelta(minutes=10))
    users.report(
        "pod-1-db-0",
        FIRST,
        heartbeatTime=now_timestamp(),
        expectedCompletionTime=finish,
        message="syncing",
    )
    both = {
        "TARGET": "db-0",
        "REQUESTERS": "db-0.acme.io/drain",
        "RESPONDER STATUS MESSAGE": "syncing",
    }
    expect(
        users,
        "evictions",
        both
        | {
            "STATUS": "Progressing",
            "ACTIVE RESPONDER": r"db.acme.io/failover \(1/3\)",
            "RESPONDER STATUS": r"Started \(\d+m?s ago\)",
            "RESPONDER EXPECTED FINISH": r"in \S+",
            "RESPONDER HEARTBEAT": r"\S+ ago",
        },
        both
        | {
            "STATUS": "AwaitingEviction",
            "ACTIVE RESPONDER": FIRST,
            "NEXT RESPONDER": SECOND,
            "RESPONDER FINISH": finish,
            "RESPONDER HEARTBEAT": r"\d+s",
        },
    )
    expect(
        users,
        "evictionrequests",
        {"STATUS": "Progressing", "INTENT": "Eviction"},
        {"STATUS": "AwaitingEviction", "INTENT": "Eviction"},
    )

    # The second responder has not reported yet, and must not show the first one's message.
    users.report("pod-1-db-0", FIRST, completionTime=now_timestamp())
    users.wait_for("evictions", "pod-1-db-0", lambda e: states(e)[SECOND] == "Active")
    expect(
        users,
        "evictions",
        {
            "ACTIVE RESPONDER": r"mesh.example.com/drain \(2/3\)",
            "RESPONDER EXPECTED FINISH": "<unknown>",
            "RESPONDER STATUS MESSAGE": "<unset>",
        },
        {
            "ACTIVE RESPONDER": SECOND,
            "NEXT RESPONDER": EVICTOR,
            "RESPONDER FINISH": "(<none>)?",
            "RESPONDER STATUS MESSAGE": "(<none>)?",
        },
    )

    users.withdraw("db-0")
    users.wait_for_reason("evictions", "pod-1-db-0", "CanceledDueToNoRequesters")
    ended = "CanceledDueToNoRequesters"
    for resource in ("evictions", "evictionrequests"):
        users.wait_for_reason(resource, "pod-1-db-0" if resource == "evictions" else "db-0", ended)
        expect(users, resource, {"STATUS": rf"Failed \({ended}\)"}, {"STATUS": ended})


def test_columns_show_a_successful_eviction(users: Users) -> None:
    users.request(users.create_pod("db-0"), "db-0")
    (reason,) = reasons(users.wait_for_reason("evictions", "pod-1-db-0", "PodDeleted"))
    expect(
        users,
        "evictions",
        {"STATUS": rf"TargetEvicted \({reason}\)", "ACTIVE RESPONDER": rf"{EVICTOR} \(1/1\)"},
        {"STATUS": "Succeeded", "ACTIVE RESPONDER": EVICTOR},
    )


def test_every_column_is_documented(users: Users) -> None:
    users.request(users.create_pod("db-0", FIRST), "db-0")
    users.eviction("pod-1-db-0")
    for resource in ("evictions", "evictionrequests"):
        assert {name for name in shown(users, resource) if f"`{name}`" not in PAGE} == set()
