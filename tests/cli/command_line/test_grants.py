"""Grants, as flags and in the configuration file."""

import json
from datetime import UTC, datetime

import pytest
import yaml

from cli.command_line.responder_tables import parse_grant
from tests.builders.grants import (
    AHEAD,
    BAD_GRANTS,
    GRANTS,
    LEDGER,
    TABLE,
    grant_entries,
    with_owner,
)
from tests.builders.policy_manifests import labeled, policy, workload

DEPLOYMENT = workload(name="ledger", namespace="payments", own=[AHEAD])
AFTER = "--now=2027-03-02T00:00:00Z"


@pytest.fixture
def config(tmp_path):
    def write(grants):
        path, mode = tmp_path / "config.yaml", {"allowed-responders": "deny"}
        settings = {"allowed-responders": TABLE, "enforce": mode, "pod-policies": True}
        path.write_text(yaml.safe_dump(settings | {"responder-grants": grants}))
        return f"--config={path}"

    return write


@pytest.mark.parametrize("command", ["validate", "audit"])
@pytest.mark.parametrize(
    "grants",
    [
        GRANTS,
        list(grant_entries(GRANTS)),
        {"ledger-migration": LEDGER | {"until": datetime(2027, 3, 1, tzinfo=UTC).date()}},
        {"ledger-migration": LEDGER | {"until": datetime(2027, 3, 1, 23, 59, 59, tzinfo=UTC)}},
    ],
    ids=["map", "list", "unquoted date", "timestamp"],
)
def test_each_form_of_the_file_gives_the_same_verdicts(usher, config, command, grants):
    for now, code, is_named in (
        ("2027-02-15T00:00:00Z", 0, False),
        ("2027-03-01T23:59:59Z", 0, True),
        ("2027-03-02T00:00:00Z", 1, True),
    ):
        run = usher(command, config(grants), f"--now={now}", "-", stdin=json.dumps(DEPLOYMENT))
        assert (run.exit_code, "ledger-migration" in run.stdout) == (code, is_named), run.output


def test_workload_with_a_controller_only_gets_a_warning_after_the_end(usher, config):
    run = usher("validate", config(GRANTS), AFTER, "-", stdin=json.dumps(with_owner(DEPLOYMENT)))
    assert (run.exit_code, "ledger-migration" in run.stdout) == (0, True)


@pytest.mark.parametrize(("grants", "is_denied"), [(GRANTS, False), ({}, True)])
def test_pods_that_a_policy_selects_are_denied_only_without_the_grant(
    usher, config, grants, is_denied
):
    selected = workload(name="ledger", namespace="payments")
    text = yaml.safe_dump_all(
        [policy(labeled(app="ledger"), AHEAD, namespace="payments"), selected]
    )
    run = usher("validate", config(grants), AFTER, "-", stdin=text)
    assert ("a new pod would be denied" in run.stdout) is is_denied


@pytest.mark.parametrize(
    "text",
    [
        "2027-03-01T12:00:00Z",
        "2027-03-01t12:00:00.000z",
        "2027-03-01T13:30:00+01:30",
        "2027-03-01 12:00:00",
        "2027-03-01T12:00Z",
    ],
)
def test_time_is_read_in_its_zone_or_in_utc(text):
    (entry,) = grant_entries({"a": LEDGER | {"until": text}})
    assert parse_grant(entry).until == datetime(2027, 3, 1, 12, tzinfo=UTC)


@pytest.mark.parametrize("change", BAD_GRANTS.values(), ids=BAD_GRANTS)
def test_bad_grant_fails_at_once_and_is_named(usher, config, change):
    grants = GRANTS | {"ledger-migration": LEDGER | change}
    flags = [f"--responder-grants={each}" for each in grant_entries(grants)]
    for arguments in (("serve", *flags), ("validate", config(grants), "-")):
        run = usher(*arguments)
        assert run.exit_code == 2
        assert 'grant "ledger-migration": ' in " ".join(run.stderr.split())


@pytest.mark.parametrize("command", ["validate -", "test .", "audit", "replay -", "serve"])
@pytest.mark.parametrize(
    ("entry", "message"),
    [
        ("Team={}", 'grant "Team": the name must be'),
        ("team", 'grant "team": must be an object'),
        ("team=[]", 'grant "team": must be an object'),
    ],
)
def test_every_command_rejects_a_malformed_entry(usher, command, entry, message):
    run = usher(*command.split(), "--responder-grants", entry)
    assert run.exit_code == 2
    assert message in " ".join(run.stderr.split())
