"""JSON output of ``usher check``. Every key is always present, with null for no value."""

from typing import Any

from cli.forecast.prediction.outages import Outage
from cli.forecast.prediction.outcome import Outcome
from cli.forecast.report.model import NodeReport, Report, Verdict, WorkloadReport
from rules.text.times import format_time


def report_json(report: Report) -> dict[str, Any]:
    return {
        "now": format_time(report.now),
        "installation": report.installation,
        "workloads": [_workload_json(workload) for workload in report.workloads],
        "nodes": [_node_json(node) for node in report.nodes],
        "problems": [problem._asdict() for problem in report.problems],
        "notes": [note._asdict() for note in report.notes],
        "ignored": [finding._asdict() for finding in report.ignored],
        "verdict": _verdict_json(report.verdict),
        "outages": [_outage_json(outage) for outage in report.verdict.outages],
    }


def _outage_json(outage: Outage) -> dict[str, str]:
    kind, _, name = outage.workload.partition("/")
    return {"namespace": outage.namespace, "kind": kind, "name": name, "remedy": str(outage.remedy)}


def _verdict_json(verdict: Verdict) -> dict[str, Any]:
    together = verdict.together
    return {
        "hangs": list(verdict.hangs),
        "mayHang": list(verdict.may_hang),
        "goesDown": list(verdict.goes_down),
        "staysDown": list(verdict.stays_down),
        "mayGoDown": list(verdict.may_go_down),
        "notChecked": list(verdict.not_checked),
        "operatorMoves": list(verdict.operator_moves),
        "runsTwice": list(verdict.runs_twice),
        "inTurnSeconds": int(verdict.in_turn.total_seconds()),
        "togetherSeconds": None if together is None else int(together.total_seconds()),
    }


def _node_json(node: NodeReport) -> dict[str, Any]:
    cause = node.causes[0] if node.causes else None
    return {"name": node.name, **_drain_json(node), "cause": cause, "causes": list(node.causes)}


def _workload_json(workload: WorkloadReport) -> dict[str, Any]:
    protections = [{**each._asdict(), "pods": n} for each, n in workload.protections.items()]
    return {
        "namespace": workload.namespace,
        "name": workload.name,
        **_drain_json(workload),
        "protections": protections,
    }


def _drain_json(report: WorkloadReport | NodeReport) -> dict[str, Any]:
    is_blocked = report.outcome is Outcome.BLOCKED
    return {
        "pods": report.pods,
        "outcome": str(report.outcome),
        "longestSeconds": None if is_blocked else int(report.longest_hold.total_seconds()),
    }
