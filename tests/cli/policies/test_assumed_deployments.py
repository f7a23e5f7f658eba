"""``usher test`` says if Flux or Argo CD deploys a workload, and nothing is seen for its policy."""

from pathlib import Path

import pytest

from tests.builders.gitops_objects import URL, application, application_set, flux
from tests.builders.policy_manifests import labeled, namespace, policy, workload, write
from tests.cli.gitops.kustomize_app import COMPONENT
from tests.cli.policies.runs import remarks

pytestmark = pytest.mark.usefixtures("standalone_kustomize")

PROTECT = policy(labeled(app="web"))
WORKLOAD, POLICY = "apps/web/web.yaml", "infra/rules/policy.yaml"


def listing(folder, *resources, **fields):
    return {f"{folder}/kustomization.yaml": {"resources": list(resources)} | fields}


def fluxed(file, path):
    return {file: flux(Path(file).stem, path)}


def argo(file, path, **source):
    return {file: application(Path(file).stem, path=path, **source)}


def generated(pattern):
    generator = {"git": {"repoURL": URL, "directories": [{"path": pattern}]}}
    return {"argo/set.yaml": application_set("set", generator, path="{{.path.path}}")}


def listed(file, path):
    generator = {"list": {"elements": [{"name": "web"}, {"name": "rules"}]}}
    return {file: application_set("set", generator, path=path)}


RULES = listing("infra/rules", "policy.yaml")
PARENT = listing("infra", "shop.yaml") | {"infra/shop.yaml": namespace()}
FLUX = fluxed("prod/apps.yaml", "apps")
FLUX_BOTH = RULES | FLUX | fluxed("prod/rules.yaml", "infra/rules")
FLUX_INFRA = FLUX | fluxed("prod/infra.yaml", "infra")
BOOTSTRAP = fluxed("prod/flux-system/sync.yaml", "prod") | listing("prod/flux-system", "sync.yaml")
ARGO = argo("argo/web.yaml", "apps/web")
ARGO_BOTH = RULES | ARGO | argo("argo/rules.yaml", "infra/rules")
BESIDE_THEIR_APPS = (
    listing("infra/rules/app", "../policy.yaml")
    | fluxed("infra/rules/ks.yaml", "infra/rules/app")
    | FLUX_INFRA
)
NESTED = RULES | FLUX | fluxed("prod/more.yaml", "more") | fluxed("more/rules.yaml", "infra/rules")

ASSUMED = {
    "nested directory": (RULES | PARENT | FLUX_INFRA, "infra/rules"),
    "directory without a parent": (RULES | FLUX, "infra/rules"),
    "plain file of an unlisted Flux object": (
        FLUX_INFRA | listing("prod", "apps.yaml"),
        "prod/infra.yaml",
    ),
    "overlay": (RULES | listing("infra/prod", "../rules") | FLUX, "infra/prod"),
    "unlisted Flux object": (FLUX_BOTH | listing("prod", "apps.yaml"), "prod/rules.yaml"),
    "unlisted after a bootstrap": (
        FLUX_BOTH | BOOTSTRAP | listing("prod", "apps.yaml", "flux-system"),
        "prod/rules.yaml",
    ),
    "unlisted parent of a Flux object": (NESTED | listing("prod", "apps.yaml"), "prod/more.yaml"),
    "unlisted Flux object beside its app": (BESIDE_THEIR_APPS | PARENT, "infra/rules/ks.yaml"),
    "no Application": (RULES | ARGO, "infra/rules"),
    "unlisted Application": (
        ARGO_BOTH | listing("argo", "web.yaml") | argo("argo/root.yaml", "argo"),
        "argo/rules.yaml",
    ),
    "source that does not recurse": (RULES | ARGO | argo("argo/all.yaml", "infra"), "infra/rules"),
    "outside a generator's pattern": (RULES | generated("apps/*"), "infra/rules"),
    "outside a path's pattern": (RULES | listed("argo/set.yaml", "apps/{{.name}}"), "infra/rules"),
}
"""The files beside the workload and the policy, and the place that the warning names."""

ORDINARY = {
    "only Kustomize": RULES | PARENT,
    "only kubectl": RULES | {"deploy.sh": "kubectl apply -k apps/web\n"},
    "Flux deploys something else": RULES | fluxed("prod/infra.yaml", "infra") | PARENT,
    "directly": FLUX_BOTH,
    "through a parent": RULES | FLUX_INFRA | listing("infra", "rules"),
    "as a base": RULES | FLUX | listing("apps/web", "web.yaml", "../../infra/rules"),
    "beside an unused overlay": FLUX_BOTH | listing("infra/dev", "../rules"),
    "as a Component": FLUX
    | listing("infra/rules", "policy.yaml", **COMPONENT)
    | listing("apps/web", "web.yaml", components=["../../infra/rules"]),
    "in a generated kustomization": RULES | FLUX_INFRA,
    "as a plain file under Flux": FLUX_INFRA,
    "listed Flux objects": FLUX_BOTH | listing("prod", "apps.yaml", "rules.yaml"),
    "after a bootstrap": FLUX_BOTH | BOOTSTRAP,
    "nested Flux objects": NESTED | listing("prod", "apps.yaml", "more.yaml"),
    "Flux object beside its app": BESIDE_THEIR_APPS | listing("infra", "rules/ks.yaml"),
    "Flux path with a variable": RULES | FLUX | fluxed("prod/rules.yaml", "infra/${name}"),
    "by a script": RULES | FLUX | {"Makefile": "rules:\n\tkubectl apply -k infra/rules\n"},
    "Flux object that a script applies": FLUX_BOTH
    | listing("prod", "apps.yaml")
    | {"deploy.sh": "kubectl apply -f prod/rules.yaml\n"},
    "beside the workload's Flux object, in a root that is synced from outside": RULES
    | FLUX
    | listing("prod", "apps.yaml", "../infra/rules"),
    "Applications": ARGO_BOTH,
    "directory source": ARGO | argo("argo/infra.yaml", "infra", directory={"recurse": True}),
    "directory generator": RULES | generated("*/*"),
    "list generator": RULES | ARGO | listed("argo/set.yaml", "infra/{{.name}}"),
    "Application beside its kustomization": RULES
    | ARGO
    | argo("infra/rules/application.yaml", "infra/rules"),
    "Application outside the app of apps": RULES
    | ARGO
    | listing("argo", "web.yaml")
    | argo("bootstrap/root.yaml", "argo")
    | argo("bootstrap/rules.yaml", "infra/rules"),
    "Applications below the workload's kustomization": RULES
    | listing(".", "apps/web")
    | argo("argo/web.yaml", ".")
    | argo("argo/rules.yaml", "infra/rules"),
    "Applications beside Argo CD's own installation": ARGO_BOTH
    | listing("argo", "self.yaml")
    | argo("argo/self.yaml", "argo"),
}


def write_repository(files):
    Path(".git").mkdir()
    files = {WORKLOAD: workload(), POLICY: PROTECT} | listing("apps/web", "web.yaml") | files
    for name, content in files.items():
        if isinstance(content, str):
            Path(name).write_text(content, encoding="utf-8")
        else:
            write(name, content)


def warning_about(place):
    return (
        f"nothing is seen to deploy {place}; "
        "assumed that ResponderPolicy shop/protect reaches the cluster in another way"
    )


@pytest.mark.parametrize(("files", "place"), ASSUMED.values(), ids=ASSUMED)
def test_case_passes_and_names_the_assumption(usher, files, place):
    write_repository(files)
    assert remarks(usher, WORKLOAD, POLICY, warned=[]) == ([], [warning_about(place)])


@pytest.mark.parametrize("files", ORDINARY.values(), ids=ORDINARY)
def test_ordinary_repository_gets_no_warning(usher, files):
    write_repository(files)
    assert remarks(usher, WORKLOAD, POLICY) == ([], [])


def test_failed_case_names_the_assumption_too(usher):
    write_repository(RULES | FLUX)
    (fault,), warnings = remarks(usher, WORKLOAD, POLICY, selectedBy=[])
    assert ("is selected by" in fault, warnings) == (True, [warning_about("infra/rules")])


def test_policy_for_other_pods_needs_no_assumption(usher):
    write_repository(RULES | FLUX | {POLICY: policy(labeled(app="db"))})
    assert remarks(usher, WORKLOAD, POLICY, selectedBy=[]) == ([], [])


def test_samples_and_a_charts_templates_need_no_assumption(usher):
    template = "chart/templates/policy.yaml"
    chart = {"apiVersion": "v2", "name": "rules", "version": "1.0.0"}
    write_repository(RULES | FLUX | {"chart/Chart.yaml": chart, template: PROTECT})
    assert remarks(usher, WORKLOAD, PROTECT) == ([], [])
    write("tests/sample.yaml", PROTECT)
    assert remarks(usher, WORKLOAD, "tests/sample.yaml") == ([], [])
    assert remarks(usher, workload(), POLICY) == ([], [])
    assert remarks(usher, WORKLOAD, template) == ([], [])


def test_deployed_copy_in_another_namespace_does_not_count(usher):
    staging = listing("infra/staging", "../rules", namespace="staging")
    overlays = staging | listing("infra/prod", "../rules")
    write_repository(RULES | FLUX | overlays | fluxed("prod/rules.yaml", "infra/staging"))
    assert remarks(usher, WORKLOAD, POLICY) == ([], [warning_about("infra/prod")])


def test_policy_in_a_submodule_is_seen_to_be_deployed(usher):
    write_repository(FLUX_BOTH | {"infra/.git": "gitdir: ../.git/modules/infra\n"})
    assert remarks(usher, WORKLOAD, POLICY) == ([], [])
