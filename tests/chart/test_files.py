"""Checks without Helm that the chart's files agree with the code and with each other."""

import json
import re
from collections.abc import Iterator
from pathlib import Path
from typing import Any, Final

import click
import jsonschema_rs
import pytest

from cli.command_line.durations import Duration, parse_duration
from rules.catalog import GUARDS, RULES
from rules.mutate import MUTATIONS
from tests.chart.matrix import MATRIX
from tests.chart.parameters import PARAMETERS
from tests.chart.queries import exported, problems
from tests.chart.released import CHART_364830D
from tools.generate.chart import files
from tools.generate.chart_values import CHART, DEFAULTS, VALUES, Values, default_values, leaves

SCHEMA: Final[dict[str, Any]] = json.loads(
    (CHART / "values.schema.json").read_text(encoding="utf-8")
)
VALIDATOR: Final = jsonschema_rs.Draft7Validator(SCHEMA)
DASHBOARD: Final[dict[str, Any]] = json.loads(
    (CHART / "files" / "dashboard.json").read_text(encoding="utf-8")
)


# --- generated ------------------------------------------------------------------------------------


def test_generated_files_are_up_to_date() -> None:
    wanted = files()
    old = {path for path, text in wanted.items() if path.read_text(encoding="utf-8") != text}
    assert old == set(), "run 'make chart'"
    # No obsolete CRD is left.
    assert set((CHART / "files" / "crds").iterdir()) <= set(wanted)


# --- values ---------------------------------------------------------------------------------------


def test_every_value_is_explained() -> None:
    bare = [".".join(each.path) for each in VALUES if each.default is not None and not each.text]
    assert bare == []


def test_defaults_fit_the_schema() -> None:
    jsonschema_rs.meta.validate(SCHEMA)
    VALIDATOR.validate(DEFAULTS)


def test_the_schema_knows_every_value_and_no_other() -> None:
    # This value is only for parent charts, as the condition of a dependency.
    described = {path for path in _described(SCHEMA, ()) if path != ("enabled",)}
    assert described == {each.path for each in VALUES}


def _described(schema: dict[str, Any], above: tuple[str, ...]) -> Iterator[tuple[str, ...]]:
    """Yield the schema's values. Where values.yaml has nested keys, the schema allows no others."""
    for name, each in schema["properties"].items():
        if each.get("deprecated"):
            continue
        path = (*above, name)
        yield path
        if any(len(value.path) > len(path) and value.path[: len(path)] == path for value in VALUES):
            assert path == ("global",) or each["additionalProperties"] is False
            yield from _described(each, path)


@pytest.mark.parametrize("case", MATRIX)
def test_the_values_of_the_matrix_fit_the_schema(case: str) -> None:
    VALIDATOR.validate(_over(DEFAULTS, MATRIX[case]))


def _over(defaults: Any, found: Any) -> Any:
    """Merge values as Helm does before validation: a null removes a default."""
    if not isinstance(defaults, dict) or not isinstance(found, dict):
        return found
    whole = {name: _over(defaults.get(name), each) for name, each in found.items()}
    return {name: each for name, each in (defaults | whole).items() if each is not None}


def test_test_matrix_sets_every_chart_value() -> None:
    tried = {path for case in MATRIX.values() for path, _ in leaves(case)}
    wanted = {each.path for each in VALUES if each.default is not None}
    assert tried == wanted, "set each value in tests/chart/matrix.py"


def test_the_matrix_sets_no_value_to_its_default() -> None:
    defaults = dict(leaves(DEFAULTS))
    same = [
        (name, path)
        for name, case in MATRIX.items()
        for path, value in leaves(case)
        if defaults[path] == value
    ]
    assert same == []


@pytest.mark.parametrize(
    "wrong",
    [
        {"replica": 3},
        {"replicas": 0},
        {"registration": {"gate": {"secret": "short"}}},
        {"registration": {"gate": {"secret": "A/" * 16}}},
        {"mode": "natve"},
        {"audit": "yes"},
        {"enforce": {"responder-identity": "denied"}},
        {"enforce": {"nobodys-guard": "deny"}},
        {"enforceIn": {"team-a": {"responder-identity": "denied"}}},
        {"enforceIn": {"team-a": {"immutable-fields": "off"}}},
        {"enforceIn": {"team-a": "deny"}},
        {"enforceIn": {"Team_A": {"responder-identity": "deny"}}},
        {"image": {"digest": "latest"}},
        {"webhook": {"url": "http://usher.example.com"}},
        {"webhook": {"url": "https://usher.example.com?a=b"}},
        {"webhook": {"mutations": []}},
        {"webhook": {"extraArgs": ["max-body=3Mi"]}},
        {"certificates": {"own": {"caLife": "1y"}}},
        {"certificates": {"source": "vault"}},
        {"certificates": {"certManager": {"issuerRef": {"kind": "Issuer"}}}},
        {"controller": {"requestTTL": -1}},
        {"metrics": {"prometheusRule": {"ignoredNamespaces": ["shop|.*"]}}},
        {"controller": {"nodeHealth": {"unhealthyZoneThreshold": 55}}},
        {"registration": {"validating": {"timeoutSeconds": 31}}},
        {"registration": {"validating": {"namespaceSelector": {"acme.io/tier": "one"}}}},
        {"roles": {"responder": {"names": {"failover": ["failover"]}}}},
        {"commonLabels": {"app.kubernetes.io/name": "mine"}},
        {"podLabels": {"app.kubernetes.io/instance": "mine"}},
        {"podDisruptionBudget": {"maxUnavailable": "half"}},
        {"service": {"ipFamilies": ["IPv5"]}},
    ],
    ids=str,
)
def test_schema_rejects_invalid_values(wrong: Values) -> None:
    with pytest.raises(jsonschema_rs.ValidationError):
        VALIDATOR.validate(_over(DEFAULTS, wrong))


@pytest.mark.parametrize("path", [each.path for each in VALUES], ids=".".join)
def test_null_is_accepted_only_for_optional_values(path: tuple[str, ...]) -> None:
    value: Any = None
    for name in reversed(path):
        value = {name: value}
    default: Any = DEFAULTS
    oldest: Any = _OLDEST
    for name in path:
        default, oldest = default[name], (oldest or {}).get(name)
    errors = [each.message for each in VALIDATOR.iter_errors(_over(DEFAULTS, value))]
    # A value that the oldest release lacks gets its default from the templates.
    may_be_empty = default in ("", {}, [], None) or path in _OPTIONAL or oldest is None
    assert errors == ([] if may_be_empty else [f'"{path[-1]}" is a required property'])


_OLDEST: Final = default_values(CHART_364830D)
_OPTIONAL: Final = {
    tuple(path.split("."))
    for path in (
        "certificates.own.resources",
        "controller.resources",
        "metrics.dashboard.labels",
        "nodeSelector",
        "podSecurityContext",
        "probes.liveness",
        "probes.readiness",
        "probes.startup",
        "reports.resources",
        "securityContext",
        "topologySpreadConstraints",
        "webhook.resources",
    )
}
"""Values that have a default in the chart, but are optional in Kubernetes."""


# --- the program's own numbers --------------------------------------------------------------------


@pytest.mark.parametrize(
    ("path", "command", "option"), PARAMETERS, ids=[each[0] for each in PARAMETERS]
)
def test_chart_defaults_equal_the_flag_defaults(
    path: str, command: click.Command, option: str
) -> None:
    (parameter,) = (each for each in command.params if each.name == option)
    default = dict(leaves(DEFAULTS))[tuple(path.split("."))]
    if isinstance(parameter.type, Duration):
        assert parse_duration(str(default)) == parse_duration(parameter.default)
    else:
        assert default == (list(parameter.default) if parameter.multiple else parameter.default)


def test_values_list_every_guard_with_its_default_enforcement() -> None:
    assert DEFAULTS["enforce"] == {name: RULES[name].enforcement.value for name in GUARDS}


def test_every_guard_can_have_a_mode_in_a_namespace() -> None:
    assert VALIDATOR.is_valid(DEFAULTS | {"enforceIn": {"team-a": DEFAULTS["enforce"]}})


def test_values_list_every_mutation() -> None:
    assert DEFAULTS["webhook"]["mutations"] == list(MUTATIONS)


# --- dashboard ------------------------------------------------------------------------------------

_QUERIES: Final = [
    (panel["title"], target["expr"])
    for panel in DASHBOARD["panels"]
    for target in panel.get("targets", ())
]


@pytest.mark.parametrize(("title", "query"), _QUERIES, ids=[title for title, _ in _QUERIES])
def test_dashboard_panels_query_existing_metrics(title: str, query: str) -> None:
    assert problems(re.sub(r"\$__(rate_interval|range)", "5m", query)) == []


def test_query_check_detects_unknown_metrics_and_labels() -> None:
    assert problems("sum(usher_webhook_nothing_total)") == ["no metric usher_webhook_nothing_total"]
    assert problems('usher_webhook_in_flight{user="jane"}') == [
        "usher_webhook_in_flight has no label user"
    ]
    assert problems("sum by (user) (usher_webhook_in_flight)") == ["no label user to group by"]


def test_dashboard_panels_have_unique_ids_and_do_not_overlap() -> None:
    panels = DASHBOARD["panels"]
    assert len({panel["id"] for panel in panels}) == len(panels)
    cells = [
        (x, y)
        for at in (panel["gridPos"] for panel in panels)
        for x in range(at["x"], at["x"] + at["w"])
        for y in range(at["y"], at["y"] + at["h"])
    ]
    assert len(set(cells)) == len(cells)
    assert all(0 <= x < 24 for x, _ in cells)


def test_dashboard_variables_query_existing_metrics() -> None:
    asked = [
        re.match(r"label_values\((\w+)", variable["query"]["query"])
        for variable in DASHBOARD["templating"]["list"]
        if variable["type"] == "query"
    ]
    assert asked
    assert all(found is not None and found[1] in exported() for found in asked)


# --- nothing that must not be there ---------------------------------------------------------------


_TEMPLATES: Final = sorted((CHART / "templates").rglob("*.*"))
_CLUSTER_DEPENDENT: Final = ("_lookups.tpl", "gate-secret.yaml")
"""Both do nothing without a cluster; test_render.py checks that the output is reproducible."""


@pytest.mark.parametrize(
    "path",
    [each for each in _TEMPLATES if each.name not in _CLUSTER_DEPENDENT],
    ids=lambda p: p.name,
)
def test_templates_use_no_lookup_random_value_or_current_time(path: Path) -> None:
    text = path.read_text(encoding="utf-8")
    assert not re.search(r"\blookup\b|\brand[A-Z]\w*|\bgen[A-Z]\w*|\bnow\b|\buuidv4\b", text)
    assert "kind: Secret" not in text
    # The only caBundle is the one that the user provides.
    assert text.count("caBundle:") == text.count("with $v.certificates.existingSecret.caBundle")


_BY_POSITION: Final = re.compile(
    r"""
    \b(first|last|rest|initial|slice|append|prepend)\ [.$][\s)]
    | \bindex\ [.$]\ \d
    | \binclude\ "(?!usher\.merged")[\w.]+"\ \((list|append|prepend)\b
    """,
    re.VERBOSE,
)
"""Reading or passing a list of arguments. The list of usher.merged is one value: the maps."""


def test_no_helper_takes_arguments_by_position() -> None:
    found = [each.name for each in _TEMPLATES if _BY_POSITION.search(each.read_text("utf-8"))]
    assert found == []
