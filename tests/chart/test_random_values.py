"""Values are rendered unchanged, even strings that YAML would read as something else."""

import json
import os
import random
import shutil
import subprocess
from collections import defaultdict
from pathlib import Path
from typing import Any, Final

import click
import pytest
import yaml

from tests.chart.parameters import LISTS, PARAMETERS, parsed
from tests.chart.random_values import draw_values
from tests.chart.sandbox import expand
from tests.fewer import count
from tools.generate.chart_values import CHART, DEFAULTS, Values
from tools.generate.rendering import HELM_SECONDS, Loader, Object, containers, helm_path

pytestmark = pytest.mark.e2e

_SETS: Final = int(os.environ.get("USHER_VALUE_SETS", count(300, in_ci=60)))
_BATCH: Final = 30
"""The sets of values for one run of Helm. Each goes to its own copy of the chart, as a subchart."""
_ENVIRONMENT: Final = {"HOME": "/", "KUBERNETES_PORT": "tcp://192.0.2.1:443"}
"""Kubernetes fills these into arguments that name them."""


class _Strict(Loader):
    """Refuses a key that is there twice, as API servers do where they are strict."""


def _mapping(loader: _Strict, node: yaml.MappingNode) -> Object:
    found = loader.construct_mapping(node, deep=True)
    assert len(found) == len(node.value), f"a key is there twice: {list(found)}"
    return found


_Strict.add_constructor("tag:yaml.org,2002:map", _mapping)


@pytest.mark.parametrize("batch", range(-(-_SETS // _BATCH)))
@pytest.mark.scaled
def test_random_values_are_rendered_unchanged(tmp_path: Path, batch: int) -> None:
    dice = random.Random(f"{os.environ['USHER_TEST_SEED']}/{batch}")
    sets = {f"u{number}": draw_values(dice) for number in range(_BATCH)}
    for name, objects in _rendered(tmp_path, sets, dice.choice(["usher", "20261201"])).items():
        try:
            _check_texts(objects)
            _check_arguments(objects, sets[name])
        except AssertionError as error:
            raise AssertionError(f"{json.dumps(sets[name], ensure_ascii=False)}\n{error}") from None


def _rendered(folder: Path, sets: dict[str, Values], release: str) -> dict[str, list[Object]]:
    """Render a parent chart that has ours as a subchart once for each of ``sets``."""
    shutil.copytree(CHART, folder / "charts" / "usher")
    part = {"name": "usher", "version": "*", "repository": ""}
    parts = [{**part, "alias": name, "condition": f"{name}.enabled"} for name in (*sets, "off")]
    parent = {"apiVersion": "v2", "name": "all", "version": "1.0.0", "dependencies": parts}
    (folder / "Chart.yaml").write_text(json.dumps(parent))
    values = {name: {**each, "enabled": True} for name, each in sets.items()}
    done = subprocess.run(
        [helm_path(), "template", release, str(folder), "--namespace", "456", "--values", "-"],
        input=json.dumps({**values, "off": {"enabled": False}}),
        capture_output=True,
        text=True,
        check=False,
        timeout=HELM_SECONDS,
    )
    assert done.returncode == 0, done.stderr
    found = defaultdict(list)
    for text in done.stdout.split("\n---\n"):
        if document := yaml.load(text, _Strict):
            found[text.partition("all/charts/")[2].partition("/")[0]].append(document)
    assert found.keys() == sets.keys()
    return found


def _check_texts(found: Any) -> None:
    """Assert that names and labels are strings, whatever they look like."""
    if isinstance(found, list):
        for each in found:
            _check_texts(each)
    elif isinstance(found, dict):
        for key, each in found.items():
            if key in ("name", "namespace"):
                assert isinstance(each, str), f"{key} is {each!r}"
            if key in ("labels", "annotations", "matchLabels"):
                assert all(isinstance(value, str) for value in each.values()), f"{key} are {each}"
            _check_texts(each)


def _check_arguments(objects: list[Object], values: Values) -> None:
    read = {}
    for container in containers([each for each in objects if each["kind"] == "Deployment"]):
        assert all(isinstance(each, str) for each in container["args"])
        command, found = parsed([expand(each, _ENVIRONMENT) for each in container["args"]])
        read[command] = found
    for path, command, parameter in PARAMETERS:
        is_off = ".nodeHealth." in path and not _value(values, "controller.nodeHealth.enabled")
        if command in read and not is_off:
            (option,) = (each for each in command.params if each.name == parameter)
            wanted = option.process_value(click.Context(command), _value(values, path))
            assert read[command][parameter] == wanted, path
    for path, command, parameter in LISTS:
        if command in read:
            wanted = _value(values, path)
            found = [each for each in read[command][parameter] if each in wanted]
            assert found == wanted, f"{path} is {found}"


def _value(values: Values, path: str) -> Any:
    """Return the value at ``path`` in ``values``, or else the chart's default."""
    found, default = values, DEFAULTS
    for name in path.split("."):
        found = found.get(name, {}) if isinstance(found, dict) else found
        default = default[name]
    return default if found == {} else found
