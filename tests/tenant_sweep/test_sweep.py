"""Whatever a tenant stores, another team keeps its protection, its evictions and the commands."""

import gc

import pytest

from tests.tenant_sweep.cases import large_objects, odd_objects
from tests.tenant_sweep.growth import growth_violations
from tests.tenant_sweep.reads import is_read_by_servers, record_reads
from tests.tenant_sweep.samples import SAMPLES, resource_of
from tests.tenant_sweep.trial import play

pytestmark = pytest.mark.slow

_CLUSTER_SCOPED = {
    "clusterresponderpolicies",
    "clusterroles",
    "csinodes",
    "mutatingwebhookconfigurations",
    "namespaces",
    "nodepools",
    "nodes",
    "persistentvolumes",
    "validatingadmissionpolicies",
    "validatingadmissionpolicybindings",
    "validatingwebhookconfigurations",
}
"""No tenant can write these."""
_CASES_PER_TRIAL = 40
"""Their pods share a node."""
_SAMPLE_OF_EACH_KIND = {resource_of(each.build("any")): name for name, each in SAMPLES.items()}


@pytest.fixture(scope="module", autouse=True)
def _rare_garbage_collection():
    thresholds = gc.get_threshold()
    gc.set_threshold(50_000)
    yield
    gc.set_threshold(*thresholds)


def _violations(sample, cases):
    objects = [each for _, documents in cases for each in documents]
    return play(objects, is_drained=is_read_by_servers(sample)).violations


def _culprits(sample, cases, violation):
    """Halve the cases for as long as one half alone causes the violation."""
    half = len(cases) // 2
    for part in (cases[:half], cases[half:]) if half else ():
        if violation in _violations(sample, part):
            return _culprits(sample, part, violation)
    return [description for description, _ in cases]


def test_samples_are_the_kinds_that_usher_reads():
    assert record_reads().readers.keys() - _CLUSTER_SCOPED == _SAMPLE_OF_EACH_KIND.keys()


@pytest.mark.parametrize("sample", SAMPLES)
def test_odd_objects_harm_no_other_team(sample):
    all_cases = list(odd_objects(sample).items())
    for start in range(0, len(all_cases), _CASES_PER_TRIAL):
        cases = all_cases[start : start + _CASES_PER_TRIAL]
        if violations := _violations(sample, cases):
            culprits = _culprits(sample, cases, violations[0])
            pytest.fail("\n".join([*violations, "The first is caused by:", *culprits]))


@pytest.mark.parametrize("sample", _SAMPLE_OF_EACH_KIND.values())
def test_largest_object_harms_no_other_team(sample):
    assert play(large_objects(sample)).violations == []


@pytest.mark.parametrize("sample", SAMPLES)
def test_many_objects_cost_only_linear_work(sample):
    violations = growth_violations(sample)
    assert not violations, "\n".join(violations)
