"""The last release's flags, variables, configuration keys, health routes and metrics."""

import click
import pytest

from cli.command_line.configuration import configurable_options
from cli.main import usher
from tests.compat import LAST_RELEASE, RELEASED
from tests.compat.changelog import upgrade_steps
from tests.compat.interfaces import metric_families
from webhook.metrics import WebhookMetrics

RECORD = RELEASED / LAST_RELEASE
REMOVED: set[str] = set()


def released_flags():
    """Yield a context and a flag, which ends in `=` if it takes a value."""
    for line in (RECORD / "flags.txt").read_text().splitlines():
        path, flags = line.split(": ")
        command = usher
        for name in path.split()[1:]:
            command = command.get_command(click.Context(command), name)
        for flag in flags.split():
            if f"{path} {flag}" not in REMOVED:
                yield click.Context(command, info_name=path, **command.context_settings), flag


def test_every_flag_is_accepted():
    for ctx, flag in released_flags():
        arguments = [flag[:-1], "value"] if flag.endswith("=") else [flag]
        values, _, (option, *_) = ctx.command.make_parser(ctx).parse_args(arguments)
        takes_value = values[option.name] in ("value", ["value"])
        assert takes_value == flag.endswith("="), (ctx.info_name, flag)


def test_removed_flag_has_an_upgrade_step():
    for removed in REMOVED:
        command, _, flag = removed.removesuffix("=").rpartition(" ")
        assert any(command in step and flag in step for step in upgrade_steps()), removed


def test_every_configuration_key_and_variable_is_read(monkeypatch):
    for ctx, flag in released_flags():
        key = flag.removeprefix("--").removesuffix("=")
        if key.startswith(("-", "no-")) or key in ("help", "version", "config"):
            continue
        if key in ("as", "as-group", "as-uid") and ctx.info_name != "usher validate":
            continue  # impersonation in a cluster has only ever been set by flags
        options = {key: option for _, key, option in configurable_options(ctx.command)}
        with monkeypatch.context() as patch:
            patch.setenv(f"USHER_{key.upper().replace('-', '_')}", "value")
            assert options[key].resolve_envvar_value(ctx) == "value", (ctx.info_name, key)


def test_every_metric_keeps_its_type_and_labels_or_has_an_upgrade_step():
    current = metric_families()
    for line in (RECORD / "metrics.txt").read_text().splitlines():
        name, kind, *labels = line.split()
        if name not in current:
            assert any(f"`{name}`" in step for step in upgrade_steps()), name
            continue
        assert current[name].kind == kind, name
        assert set(labels) <= set(current[name].labels), name


def test_counters_exist_before_the_first_request():
    samples = {
        s.name: s.value for family in WebhookMetrics().registry.collect() for s in family.samples
    }
    assert samples["usher_webhook_requests_total"] == 0


@pytest.mark.parametrize("path", ["/livez", "/readyz", "/metrics"])
def test_released_health_routes_return_200(site, path):
    assert site.health(path).status == 200
