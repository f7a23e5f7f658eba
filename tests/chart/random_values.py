"""Random chart values that are valid by the schema, and as awkward as it allows."""

import json
import random
from collections.abc import Iterator
from typing import Any, Final

from tests.chart.matrix import MATRIX
from tools.generate.chart_values import CHART, DEFAULTS, VALUES, Values, leaves

_SCHEMA: Final[dict[str, Any]] = json.loads(
    (CHART / "values.schema.json").read_text(encoding="utf-8")
)
_PLAIN: Final = (
    *("true", "null", "no", "1e5", "0755", "0x1F", "20261201", "1_000", "12.50", "2026-12-01"),
    *("y", "on", "NaN", "a", "A.b-c_d"),
)
"""Valid label values that YAML would not read as strings."""
_AWKWARD: Final = (
    *(
        "Platform Admins #1",
        "oidc: cluster admins",
        "*all",
        "&anchor",
        "!tag",
        "~",
        "- a",
        "?",
        "|",
    ),
    *(
        "'",
        '"',
        "\\",
        "\\n",
        "a\nb",
        "\t",
        " a ",
        "{{ .Values }}",
        "$(HOME)",
        "$$",
        "$(KUBERNETES_PORT)",
    ),
    *(
        "%s",
        "%d%%",
        "[a, b]",
        "{a: b}",
        "@b",
        "`",
        "é",
        "日本",
        "a,b",
        "a=b",
        "\u0085",
        "\ufeff",
        "=",
    ),
    "12:30:45",
    *_PLAIN,
)
_OFTEN: Final = 0.25
"""The probability that a value is set."""
_PORTS: Final = (
    "webhook.port",
    "webhook.healthPort",
    "controller.healthPort",
    "certificates.own.healthPort",
)
_FREE_TEXTS: Final = {"certificates.clusterDomain"}
_FREE_LISTS: Final = {"webhook.controllers", "webhook.breakGlass"}


def _schema(path: tuple[str, ...]) -> dict[str, Any]:
    found = _SCHEMA
    for name in path:
        found = found["properties"][name]
    parts = found.get("allOf", [found])
    if len(parts) > 1:
        return {}  # the matrix's values are enough
    if reference := parts[0].get("$ref"):
        return dict(_SCHEMA["definitions"][reference.rpartition("/")[2]])
    return found


def _tried() -> dict[tuple[str, ...], list[Any]]:
    """Return the matrix's settings of each value, for values that have no generator here."""
    found: dict[tuple[str, ...], list[Any]] = {}
    for path, value in [
        *leaves(DEFAULTS),
        *(leaf for case in MATRIX.values() for leaf in leaves(case)),
    ]:
        found.setdefault(path, []).append(value)
    return found


_TRIED: Final = _tried()


def _text(dice: random.Random, path: tuple[str, ...]) -> Any:
    """Return a random string for a free-text value, or None for any other value."""
    name = path[-1].lower()
    if ".".join(path) in _FREE_TEXTS:
        return dice.choice(_AWKWARD)
    if ".".join(path) in _FREE_LISTS:
        return dice.sample(_AWKWARD, dice.randint(0, 4))
    if name.endswith(("annotations", "labels")):
        texts = _PLAIN if name.endswith("labels") else _AWKWARD
        return {f"acme.io/{number}": dice.choice(texts) for number in range(dice.randint(0, 3))}
    return None


def _value(dice: random.Random, path: tuple[str, ...]) -> Any:
    schema = _schema(path)
    found = _text(dice, path)
    if found is None and "enum" in schema:
        return dice.choice(schema["enum"])
    if found is None and schema.get("type") == "boolean":
        return dice.choice([True, False])
    if found is None and schema.get("type") == "integer":
        least = schema.get("minimum", 0)
        most = min(schema.get("maximum", 10**9), least + 10 ** dice.randint(0, 9))
        return dice.randint(least, most)
    return dice.choice(_TRIED[path]) if found is None else found


def draw_values(dice: random.Random) -> Values:
    """One set of values."""
    chosen = {path: _value(dice, path) for path in _paths() if dice.random() < _OFTEN}
    values: Values = {}
    agreed = {
        tuple(path.split(".")): each for path, each in _without_contradictions(dice, chosen).items()
    }
    for path, value in (chosen | agreed).items():
        at = values
        for name in path[:-1]:
            at = at.setdefault(name, {})
        at[path[-1]] = value
    return values


def _paths() -> Iterator[tuple[str, ...]]:
    for each in VALUES:
        if each.default is not None and each.path[0] != "global":
            yield each.path


def _without_contradictions(
    dice: random.Random, chosen: dict[tuple[str, ...], Any]
) -> dict[str, Any]:
    """Adjust the values so that they do not contradict each other."""

    def value(path: str) -> Any:
        at = tuple(path.split("."))
        return chosen.get(at, _TRIED[at][0])

    source = value("certificates.source")
    required_secret = "0" * 32 if source != "own" or value("webhook.url") else ""
    has_controller = value("controller.enabled") or value("surge.enabled")
    has_node_health = has_controller and value("controller.nodeHealth.enabled")
    ports = dice.sample(range(1024, 10_250), len(_PORTS))
    return {
        **dict(zip(_PORTS, ports, strict=True)),
        "autoscaling.enabled": value("topology") == "separate",
        "autoscaling.maxReplicas": 10,
        "certificates.certManager.issuerRef": {"name": "0755"} if source == "cert-manager" else {},
        "certificates.existingSecret.caBundle": "",
        "certificates.existingSecret.name": "acme-tls" if source == "secret" else "",
        "controller.annotateHeldNodes": has_controller and value("controller.annotateHeldNodes"),
        "controller.enabled": has_controller,
        "controller.nodeHealth.dryRun": has_node_health,
        "controller.nodeHealth.enabled": has_node_health,
        "controller.waitProbes": has_controller and value("controller.waitProbes"),
        "crds.enabled": False,  # large, and without values
        "extraVolumes": [{"name": "tmp", "emptyDir": {}}],
        "image.registry": "registry.example.com:5000/a",
        "metrics.service": True,
        "podDisruptionBudget.maxUnavailable": dice.choice([1, "25%"]),
        "registration.gate.secret": value("registration.gate.secret") or required_secret,
        "registration.pods.enabled": True,
        "replicas": dice.randint(2, 9),
        "service.ipFamilyPolicy": dice.choice(["", "PreferDualStack"]),
        "serviceAccount.name": "evictions",
        "surge.pods": "",
        "terminationGracePeriodSeconds": dice.randint(40, 1000),
        "webhook.drainSeconds": dice.randint(0, 30),
    }
