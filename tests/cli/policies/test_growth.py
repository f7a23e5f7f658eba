"""The work for one workload does not grow with the policies and case files of the others."""

import json

import pytest

from cli.cases import deployments, inputs, policy_effects
from cli.validation.repository import build
from cli.validation.repository.policies import matching
from tests.builders import gitops_objects
from tests.builders.policy_manifests import labeled, policy, workload
from tests.cli.gitops.runs import validate, write

TEAMS = [f"team-{number}" for number in range(20)]


def count_calls(monkeypatch, module, name):
    calls, real = [], getattr(module, name)
    monkeypatch.setattr(module, name, lambda *each: calls.append(each) or real(*each))
    return calls


def placed(manifest, namespace):
    return json.dumps(manifest | {"metadata": manifest["metadata"] | {"namespace": namespace}})


@pytest.fixture
def teams(usher):
    """Each team has a namespace with a workload, a policy for all pods, and a case file."""
    write({".git/HEAD": "", "flux/all.yaml": json.dumps(gitops_objects.flux("all", "policies"))})
    for team in TEAMS:
        case = {"name": team, "object": f"../../apps/{team}/web.yaml", "selectedBy": ["protect"]}
        table = {"policies": ["../../policies"], "cases": [case]}
        write(
            {
                f"apps/{team}/web.yaml": placed(workload(), team),
                f"apps/{team}/kustomization.yaml": "resources: [web.yaml]",
                f"flux/{team}.yaml": json.dumps(gitops_objects.flux(team, f"apps/{team}")),
                f"policies/{team}.yaml": placed(policy({}), team),
                f"cases/{team}/cases.yaml": json.dumps(table),
            }
        )


def test_case_files_share_one_search_and_one_list_of_policies(usher, teams, monkeypatch):
    searches = count_calls(monkeypatch, deployments, "Discovery")
    loads = count_calls(monkeypatch, inputs, "load_policies")
    clusters = count_calls(monkeypatch, policy_effects, "_selecting")
    policies = count_calls(monkeypatch, deployments.Deployments, "may_meet")
    assert usher("test", "cases").stdout == "20 cases: 20 passed, 0 failed\n"
    assert (len(searches), len(loads), len(clusters), len(policies)) == (1, 1, 20, 20)


def test_case_files_with_the_same_relative_path_get_their_own_policies(usher):
    for folder, selected in (("web", ["protect"]), ("db", [])):
        case = {"name": folder, "object": json.loads(placed(workload(), "shop"))}
        table = {"policies": ["policy.yaml"], "cases": [case | {"selectedBy": selected}]}
        write({f"cases/{folder}/policy.yaml": placed(policy(labeled(app=folder)), "shop")})
        write({f"cases/{folder}/cases.yaml": json.dumps(table)})
    assert usher("test", "cases").stdout == "2 cases: 2 passed, 0 failed\n"


def test_plain_kustomizations_are_searched_for_workloads_without_a_build(usher, teams, monkeypatch):
    builds = count_calls(monkeypatch, build.Builder, "build")
    code, found, report = validate(usher, "apps", "policies")
    assert (code, found, report["notices"], builds) == (0, [], [], [])


def test_policy_is_a_candidate_only_in_its_own_namespace(usher, monkeypatch):
    for team in TEAMS:
        write({f"{team}.yaml": f"{placed(policy({}), team)}\n{placed(workload(), team)}"})
    found, real = [], matching._PodSelectors.candidates
    monkeypatch.setattr(
        matching._PodSelectors, "candidates", lambda *each: found.extend(real(*each)) or real(*each)
    )
    assert validate(usher, ".")[:2] == (0, [])
    assert len(found) == 2 * len(TEAMS)  # once for the policy's use, and once for a denial
