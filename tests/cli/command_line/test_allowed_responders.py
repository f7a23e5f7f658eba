"""The table of the guard allowed-responders, as flags and in the configuration file."""

import pytest
import yaml

from tests.builders.policy_manifests import FAILOVER, workload

AHEAD = yaml.safe_dump(workload(own=[FAILOVER | {"priority": 60000}]))


@pytest.mark.parametrize(("highest", "warnings"), [(59999, 1), (60000, 0)])
def test_flags_and_the_configuration_file_give_the_same_verdict(usher, tmp_path, highest, warnings):
    table = {"db.acme.io/*": f"1000-{highest}", "*": "1000-2000"}
    config = tmp_path / "config.yaml"
    config.write_text(yaml.safe_dump({"allowed-responders": table}))
    flags = (f"--allowed-responders={key}={value}" for key, value in table.items())
    by_flags = usher("validate", *flags, "-", stdin=AHEAD)
    by_file = usher("validate", "--config", config, "-", stdin=AHEAD)
    assert (by_flags.exit_code, by_flags.stdout) == (0, by_file.stdout)
    assert by_flags.stdout.count("[allowed-responders]") == warnings


@pytest.mark.parametrize("command", ["validate -", "test .", "audit", "replay -", "serve"])
@pytest.mark.parametrize(
    ("entry", "part"),
    [
        ("acme.io=1000-2000", "key"),
        ("*.acme.io/*=1000-2000", "key"),
        ("acme.io/db-*=1000-2000", "key"),
        ("acme.io/*", "range"),
        ("acme.io/*=1000", "range"),
        ("acme.io/*=2000-1000", "range"),
        ("acme.io/*=1000-100001", "range"),
    ],
)
def test_bad_entry_fails_at_once_and_is_named(usher, command, entry, part):
    run = usher(*command.split(), "--allowed-responders", entry)
    assert run.exit_code == 2
    assert f"'{entry}': the {part} must be" in " ".join(run.stderr.split())
