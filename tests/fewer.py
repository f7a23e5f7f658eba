"""What ``.ci/run`` leaves to ``make test-extended``. It sets ``USHER_TEST_FEWER=1``.

A test is in the default run unless it has one of these markers:

- ``needs_go``: it runs a compiled program. A parameter with a compiled release implies it.
- ``exhaustive``: it takes long, and another test covers its feature.

``count(20_000, in_ci=5_000)`` lowers a number of cases, calls or pods. A test that uses it has the
marker ``scaled``, so that the extended run repeats it at its full size.

``old_upgrade`` marks an exhaustive test that upgrades from a release older than the last one. It
runs only with ``USHER_TEST_OLD_UPGRADES=1``, which ``make test-all`` and the release workflow set.
"""

import os
from typing import Final

IS_FEWER: Final = os.environ.get("USHER_TEST_FEWER") == "1"
RUNS_OLD_UPGRADES: Final = os.environ.get("USHER_TEST_OLD_UPGRADES") == "1"

ALLOWED_SKIPS: Final = {
    "chart/test_e2e_held_pods.py::test_upgrade_keeps_hold_time_limits_and_rollback_shortens_none": (
        "It runs an earlier release, whose source a shallow clone or an archive lacks."
    ),
    "chart/test_e2e_held_pods.py::test_upgrade_during_a_drain_ends_no_keep_available_hold_early": (
        "It runs an earlier release too."
    ),
    "nodes/test_release.py::test_helm_test_fails_while_a_firewall_blocks_the_api_server": (
        "With kind, its firewall rule would change the machine's own network."
    ),
    "compat/test_exit_codes.py::test_only_the_listed_exit_codes_differ": (
        "It runs earlier releases too."
    ),
    "compat/test_e2e_exit_codes.py::test_only_the_listed_exit_codes_differ_on_a_cluster": (
        "It runs earlier releases too."
    ),
    "compat/test_recorder.py::test_recorded_release_is_not_overwritten": (
        "It needs the commit of an earlier release too."
    ),
}
"""The tests that may skip in CI, and why. Any other skip is a failure."""


def count(full: int, *, in_ci: int) -> int:
    return in_ci if IS_FEWER else full
