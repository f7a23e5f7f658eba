"""The sweep can fail: it finds defects that these tests plant."""

import pytest

from cli.commands import check
from cluster.resources import DISRUPTION_BUDGETS
from rules.model.api import ApiType
from tests.sweep.admission import Admission
from tests.tenant_sweep import cases, growth, reads
from tests.tenant_sweep.trial import play

pytestmark = pytest.mark.slow


class _Spec(ApiType):
    new_field: int = 1


class _Pdb(ApiType):
    spec: _Spec = _Spec()


def _plant_in_check(monkeypatch, defect):
    read_state = check.CheckClient.read_state

    async def read_with_defect(cluster, *arguments):
        defect(await cluster.list(DISRUPTION_BUDGETS, _Pdb))
        return await read_state(cluster, *arguments)

    monkeypatch.setattr(check.CheckClient, "read_state", read_with_defect)


def test_new_field_of_a_model_gets_extreme_values(monkeypatch):
    _plant_in_check(monkeypatch, lambda pdbs: [1 / each.spec.new_field for each in pdbs])
    recorded = reads.record_reads.__wrapped__()
    monkeypatch.setattr(cases, "record_reads", lambda: recorded)
    (violation,) = play(cases.odd_objects("pdb")["pdb: spec.newField = zero"]).violations
    assert violation.startswith("usher check ended with ZeroDivisionError")


def test_quadratic_work_is_found(monkeypatch):
    def compare_all_pairs(pdbs):
        for pdb in pdbs:
            for other in pdbs:
                max(abs(pdb.spec.new_field), abs(other.spec.new_field))

    _plant_in_check(monkeypatch, compare_all_pairs)
    monkeypatch.setattr(growth, "PRODUCT", [__file__])
    (violation,) = growth.growth_violations("pdb")
    assert "compare_all_pairs" in violation


def test_gate_that_admits_every_eviction_is_found(monkeypatch):
    async def admit(*_):
        pass

    monkeypatch.setattr(Admission, "admit_eviction", admit)
    assert "the held pod was evicted" in play([]).violations
