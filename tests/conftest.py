"""pytest configuration and hooks for all tests."""

import gc
import os
import re
import secrets
import signal
from collections.abc import Generator
from pathlib import Path
from typing import Any, Final

import pytest
import structlog
from hypothesis import HealthCheck, settings
from xdist.scheduler import LoadScopeScheduling

from tests.fewer import ALLOWED_SKIPS, IS_FEWER, RUNS_OLD_UPGRADES
from tests.reporting import Reporting
from tests.skips import FailOnSkip, is_applicable
from tools.controlplane import Mode

# Rewrite assertions in helper modules too, so that their failures show the compared values.
pytest.register_assert_rewrite(
    *(f"tests.{folder.name}" for folder in Path(__file__).parent.iterdir() if folder.is_dir())
)

# Disable Hypothesis' time limits. The machine may be busy, and no property depends on timing.
settings.register_profile(
    "patient", settings(), deadline=None, suppress_health_check=[HealthCheck.too_slow]
)
settings.load_profile("patient")

_SEED = "USHER_TEST_SEED"

_LONGEST_FIRST = (
    "chart/test_e2e_value_changes.py",
    "chart/test_e2e_held_pods.py",
    "compat/test_e2e_exit_codes.py",
    "chart/test_e2e_installers.py",
    "chart/test_e2e_helm.py",
    "chart/test_e2e_broken_registration.py",
    "chart/test_e2e_topology.py",
    "chart/test_e2e_quiet_logs.py",
    "outage/test_e2e_pool_upgrade.py",
    "outage/test_e2e_troubled_drains.py",
    "outage/test_e2e_owner_changes.py",
    "examples/test_e2e_playground.py",
    "gate/test_e2e_two_api_servers.py",
    "outage/test_e2e_denied_replacements.py",
    "gate/test_e2e_budgets.py",
    "gate/test_e2e_invariant.py",
    "wait/test_e2e_wait.py",
    "wait/test_e2e_clock.py",
    "wait/test_e2e_keep_available.py",
    "controller/add_ons/surge/test_e2e_handover.py",
    "docs/test_e2e_admission_webhook.py",
    "examples/patroni/test_e2e_patroni.py",
    "examples/test_e2e_in_pod.py",
    "upgrade/test_e2e_upgrade.py",
    "chart/test_e2e_certificate_sources.py",
    "chart/test_e2e_second_release.py",
    "chart/test_e2e_required_labels.py",
    "chart/test_e2e_service.py",
    "chart/test_e2e_permissions.py",
    "certs/test_e2e_certs.py",
    "controller/add_ons/node_health/test_e2e_node_health.py",
    "controller/test_e2e_outage.py",
    "image/test_commands.py",
    "e2e/test_crds.py",
    "controller/test_e2e_chaos.py",
    "controller/add_ons/wait_responder/test_e2e_probes.py",
    "wait/test_e2e_causes.py",
    "upstream/test_e2e_switches.py",
    "chart/test_e2e_gate_secret.py",
    "chart/test_e2e_backstop.py",
    "chart/test_e2e_gate_retry.py",
    "cli/check/test_e2e_check.py",
    "cli/check/test_e2e_random.py",
    "cli/check/test_e2e_single_replicas.py",
    "cli/check/test_e2e_remedies.py",
    "cli/check/test_e2e_operators.py",
    "docs/test_e2e_questions.py",
    "docs/test_e2e_rollout.py",
    "gate/test_e2e_kubectl.py",
    "gate/test_e2e_tools.py",
    "gate/test_e2e_outages.py",
    "gate/test_e2e_usher_drain.py",
    "controller/add_ons/surge/test_e2e_failures.py",
    "controller/add_ons/surge/test_e2e_surge.py",
    "cli/conformance/test_e2e_conformance.py",
    "chart/test_render.py",
    "compat/test_exit_codes.py",
    "webhook/test_attacks.py",
    "e2e/test_identity.py",
    "e2e/test_case_files.py",
)
"""Files that take a minute or more, longest first. If started last, one would prolong the run."""

_ONE_MODE: Final = {
    "cli/status/test_e2e_status.py": "crd-1.34",
    "cli/nodes/test_nodes_live.py": "crd-1.34",
    "controller/test_e2e_admission.py": "crd-1.34",
    "controller/add_ons/node_health/test_e2e_node_health.py": "crd-1.34",
    "controller/test_e2e_pause.py": "crd-1.34",
    "controller/test_e2e_takeover.py": "crd-1.34",
    "e2e/test_availability.py": "crd-1.30",
}
"""Files that share a fixture with several modes, but would prove the same thing in each."""

_INDEPENDENT_FILES: Final = ("chart/test_random_values.py", "controller/test_schedules.py")
"""Files whose tests share nothing."""
_MODE: Final = re.compile(r"[\[-](native|crd-1\.3\d|crd)(?=[\]-])")
"""Matches the API server mode in a test's ID."""


@pytest.fixture(autouse=True)
def _restore_log_configuration():
    """A command that runs in the tests' process sets its own log level and stream."""
    configuration = structlog.get_config()
    yield
    structlog.configure(**configuration)


def pytest_configure(config: pytest.Config) -> None:
    """Choose one seed for all random cases. Worker processes inherit it from the environment."""
    os.environ.setdefault(_SEED, str(secrets.randbits(32)))
    config.pluginmanager.import_plugin("tests.controlplane.availability")
    if os.environ.get("CI", "").lower() == "true":
        config.pluginmanager.register(FailOnSkip(ALLOWED_SKIPS))
        if not hasattr(config, "workerinput"):
            config.pluginmanager.register(Reporting(config))
    # A background process ignores SIGINT, and the subprocesses of tests would inherit that.
    signal.signal(signal.SIGINT, signal.default_int_handler)
    # The same holds for SIGHUP under nohup. Subprocesses do not inherit a handler.
    if signal.getsignal(signal.SIGHUP) is signal.SIG_IGN:
        signal.signal(signal.SIGHUP, lambda *_: None)


def pytest_report_header() -> str:
    """Print the seed, so that the random cases can be reproduced."""
    return f"random cases: {_SEED}={os.environ[_SEED]}"


def pytest_itemcollected(item: pytest.Item) -> None:
    """Mark cases that need Kubernetes built from source. ``make test-extended`` runs them."""
    if (mode := _mode_of(item)) and not mode.is_prebuilt:
        item.add_marker(pytest.mark.needs_go)


def _mode_of(item: pytest.Item) -> Mode | None:
    values = item.callspec.params.values() if hasattr(item, "callspec") else ()
    return next((each for each in values if isinstance(each, Mode)), None)


def _without_repetitions(items: list[pytest.Item]) -> list[pytest.Item]:
    """Apply ``_ONE_MODE``. A test that has no case in the chosen mode keeps its other cases."""
    chosen = {Path(__file__).parent / name: mode for name, mode in _ONE_MODE.items()}
    listed = [item for item in items if item.path in chosen]
    kept = {item for item in listed if _mode_of(item) == chosen[item.path]}
    covered = {item.function for item in kept}
    repeated = {item for item in listed if item.function in covered} - kept
    return [item for item in items if item not in repeated]


def pytest_collection_modifyitems(items: list[pytest.Item]) -> None:
    """Begin with the files that take longest; the order within a file stays."""
    places = {Path(__file__).parent / name: place for place, name in enumerate(_LONGEST_FIRST)}
    assert all(path.exists() for path in places)
    # First, so that a test which cannot apply in its file's mode runs in another one.
    items[:] = [item for item in items if is_applicable(item)]
    if IS_FEWER:
        items[:] = [item for item in items if not item.get_closest_marker("exhaustive")]
    if not RUNS_OLD_UPGRADES:
        items[:] = [item for item in items if not item.get_closest_marker("old_upgrade")]
    items[:] = _without_repetitions(items)
    items.sort(key=lambda item: places.get(item.path, len(places)))


@pytest.hookimpl(wrapper=True)
def pytest_collection() -> Generator[None, object, object]:
    """Spare the garbage collector from scanning thousands of collected tests again and again."""
    gc.disable()
    try:
        return (yield)
    finally:
        gc.freeze()
        gc.enable()


@pytest.hookimpl(wrapper=True)
def pytest_xdist_auto_num_workers() -> Generator[None, int, int]:
    """Give ``-n auto`` one process more than there are cores, because many tests wait."""
    return (yield) + 1


class _Scheduler(LoadScopeScheduling):
    """Runs the tests of one file and mode on the same worker, because they share an API server."""

    def _split_scope(self, nodeid: str) -> str:
        file, _, test = nodeid.partition("::")
        if file.endswith(_INDEPENDENT_FILES):
            return nodeid
        mode = _MODE.search(test)
        return f"{file}[{mode[1]}]" if mode else file


def pytest_xdist_make_scheduler(config: pytest.Config, log: Any) -> LoadScopeScheduling | None:
    """With ``--dist loadfile``, as in ``make e2e``, group tests by file and API server mode."""
    return _Scheduler(config, log) if config.getoption("dist") == "loadfile" else None
