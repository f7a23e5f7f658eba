"""The commands give the verdicts of a real API server.

``usher validate`` gets the chart's settings file. ``usher audit`` and ``usher check`` get no flag.
"""

import json
import random
import re
from collections import Counter
from datetime import UTC, datetime, timedelta
from itertools import batched, chain
from types import SimpleNamespace
from typing import NamedTuple

import pytest
import yaml

from rules.model.api import RESPONDERS_ANNOTATION
from tests.builders.policy_manifests import WAIT, cluster_policy, labeled, policy, workload
from tests.chart.registration import grant, registered
from tests.controller.rights import CONTROLLER
from tests.docs.webhook_guide import transcript
from tests.e2e.cluster import running_cluster
from tests.e2e.usher import running_usher
from tests.e2e.waiting import eventually
from tests.nodes.terminal import Terminal
from tools.controlplane import Mode
from tools.generate.rendering import complete, containers, render, with_gate_secret

pytestmark = pytest.mark.e2e

SEED = 20261
MANIFESTS_PER_INSTALLATION = 25
TEAMS = ("team-a", "team-b", "team-c")
GUARDS = ("allowed-responders", "response-budget", "managing-priority")
MODES = ("deny", "deny", "warn", "warn", "audit", "off")
NAMES = ("db.acme.io/failover", "db.acme.io/backup", "platform.acme.io/scan", "mesh.other.io/drain")
KEYS = (*NAMES, "db.acme.io/*", "platform.acme.io/*", "*")
PRIORITIES = (1000, 9999, 10000, 10001, 49999, 50000, 100000)
APPS = ("web", "db")
GRANT_ENDS = {"lasting": None, "distant": 100, "expiring": 7, "expired": -3, "forgotten": -100}
"""In days from today."""
WORKLOADS = (
    "Pod",
    "Pod",
    "Pod",
    "Pod",
    "PodTemplate",
    "Deployment",
    "StatefulSet",
    "Job",
    "CronJob",
)
WAITS = (
    {"atMost": "10m", "minAge": "5m"},
    {"atMost": "3h"},
    {"atMost": "10m", "keepAvailable": True},
    {"atMost": "8d", "windows": [{"from": "02:00", "for": "3h"}]},
    {"atMost": "10m", "until": {"httpGet": {"path": "/drained", "port": 8080}}},
)
POLICIES_ADD_RESPONDERS = {"registration": {"pods": {"policies": True}}}
INSTALLATIONS = (
    {},
    {"gate": "off", "surge": {"enabled": True}, **POLICIES_ADD_RESPONDERS},
    {"audit": True},
    {"controller": {"waitLimit": "2h", "waitProbes": True}, **POLICIES_ADD_RESPONDERS},
    {"gate": "warn", "webhook": {"extraArgs": ["--enforce=allowed-responders=deny"]}},
)
_PROCESS_FLAGS = ("--tls-cert", "--tls-key", "--port", "--health-port", "--gate-secret", "--log-")


class Verdict(NamedTuple):
    denying_rules: set[str]
    warnings: set[str]
    """Only those of an admitted object, because the webhook looks for no more after a denial."""


def random_table(chance, size):
    return {
        key: "-".join(map(str, sorted(chance.sample(PRIORITIES, 2))))
        for key in chance.sample(KEYS, size)
    }


def random_grant(chance, days):
    responders = random_table(chance, 2) | {chance.choice(KEYS): "1000-100000"}
    found = {"namespaces": chance.sample(TEAMS, 2), "responders": responders}
    if chance.random() < 0.5:
        found["podLabels"] = {"app": chance.choice(APPS)}
    if days:
        found["until"] = str(datetime.now(UTC).date() + timedelta(days))
    return found


def random_values(chance, installation, unused_keys):
    unused = {f"unused-{number}.acme.io/*": "1000-2000" for number in range(unused_keys)}
    limits = {
        "allowedResponders": unused | random_table(chance, 4),
        "responderGrants": {name: random_grant(chance, days) for name, days in GRANT_ENDS.items()},
        "responseBudget": chance.randint(1, 2),
    }
    return installation | {
        "serviceAccount": {"name": CONTROLLER.rpartition(":")[2]},
        "webhook": limits | installation.get("webhook", {}),
        "enforce": {guard: chance.choice(MODES) for guard in GUARDS},
        "enforceIn": {
            team: {guard: chance.choice(MODES) for guard in GUARDS} for team in TEAMS[:2]
        },
    }


def random_manifest(chance, name):
    responders = [
        {"name": each, "priority": chance.choice(PRIORITIES)}
        for each in chance.sample((*NAMES, WAIT), chance.randint(1, 3))
    ]
    if chance.random() < 0.5:
        return _random_policy(chance, name, responders)
    if chance.random() < 0.1:
        responders.append(responders[0])  # breaks a built-in rule
    app = chance.choice(APPS)
    return _workload(chance.choice(WORKLOADS), name, chance.choice(TEAMS), app, responders)


def _random_policy(chance, name, responders):
    selector = chance.choice((labeled(app="web"), {}))
    namespace = chance.choice((*TEAMS, "kube-system", "usher-system"))
    has_responders = chance.random() < 0.5
    listed = [each for each in responders if has_responders and each["name"] != WAIT]
    if chance.random() < 0.3:
        namespaces = labeled(**{"kubernetes.io/metadata.name": namespace})
        found = cluster_policy(selector, *listed, name=name, namespaces=namespaces)
    else:
        found = policy(selector, *listed, name=name, namespace=namespace)
    if not listed:
        found["spec"]["wait"] = chance.choice(WAITS)
    return found


def _workload(kind, name, namespace, app, responders):
    selector = {"selector": labeled(app=app)} if kind in ("Deployment", "StatefulSet") else {}
    found = workload(
        kind, name=name, namespace=namespace, labels={"app": app}, own=responders, **selector
    )
    if kind == "Pod":  # for the guard managing-priority
        owner = {"apiVersion": "db.acme.io/v1", "kind": "Database", "name": "db", "uid": "1"}
        found["metadata"]["ownerReferences"] = [owner | {"controller": True}]
    if kind == "Job":
        found["spec"]["template"]["spec"]["restartPolicy"] = "Never"
    if kind == "CronJob":
        found["spec"]["schedule"] = "0 0 * * *"
        found["spec"]["jobTemplate"]["spec"]["template"]["spec"]["restartPolicy"] = "Never"
    return found


def create(cluster, manifest, query=""):
    version, namespace = manifest["apiVersion"], manifest["metadata"].get("namespace")
    resource = f"{manifest['kind'].lower()}s".replace("policys", "policies")
    prefix = "/api" if version == "v1" else "/apis"
    scope = f"namespaces/{namespace}/" if namespace else ""
    return cluster.api("POST", f"{prefix}/{version}/{scope}{resource}{query}", manifest)


def dry_run(cluster, manifest):
    return create(cluster, manifest, "?dryRun=All")


def as_stored(manifest):
    """A copy with another name, so that the original can still be created in a dry run."""
    metadata = manifest["metadata"]
    return manifest | {"metadata": metadata | {"name": f"stored-{metadata['name']}"}}


def pod_of(cron_job):
    template = cron_job["spec"]["jobTemplate"]["spec"]["template"]
    job = {"apiVersion": "batch/v1", "kind": "Job", "name": "run", "uid": "1", "controller": True}
    metadata = template["metadata"] | cron_job["metadata"] | {"ownerReferences": [job]}
    return {"apiVersion": "v1", "kind": "Pod", "metadata": metadata, "spec": template["spec"]}


def cluster_verdict(cluster, manifest):
    answer = dry_run(cluster, manifest)
    if answer.ok:
        return Verdict(set(), set(answer.warnings))
    rules = re.search(r"\(rules? ([a-z, -]+)\)$", answer.message)
    assert rules, answer.message
    return Verdict(set(rules[1].split(", ")), set())


def reported_verdict(report, manifest):
    name = manifest["metadata"]["name"]
    findings = [each for each in report["findings"] if each["object"]["name"] == name]
    if rules := {each["rule"] for each in findings if each["severity"] == "error"}:
        return Verdict(rules, set())
    warned = (each for each in findings if each["severity"] == "warning")
    return Verdict(set(), {"{field}: {message} (rule {rule})".format(**each) for each in warned})


def is_registered(cluster):
    """The webhooks on pods and policies fail open, so both must be seen to answer."""
    pod = workload("Pod", namespace=TEAMS[0])
    pod["metadata"]["annotations"] = {RESPONDERS_ANNOTATION: "unreadable"}
    excluded = policy({}, namespace="kube-system")
    return not dry_run(cluster, pod).ok and dry_run(cluster, excluded).warnings


def webhook_flags(values):
    (webhook,) = (each for each in containers(render(values).objects) if each["name"] == "webhook")
    flags = webhook["args"][webhook["args"].index("serve") + 1 :]
    return [flag for flag in flags if not flag.startswith(_PROCESS_FLAGS)]


def compare_cron_jobs(cluster, terminal, cron_jobs):
    """Return those whose pods the API server denies, and that ``usher check`` names."""
    terminal.run("usher check -o json > check.json", exit_codes=(0, 1))
    problems = json.loads(terminal.run("cat check.json"))["problems"]
    named = (each["subjects"] for each in problems if each["name"] == "cronjob-denied")
    denied = [each for each in cron_jobs if not dry_run(cluster, pod_of(each)).ok]
    subjects = {"{namespace}/CronJob/{name}".format(**each["metadata"]) for each in denied}
    assert set(chain(*named)) == subjects
    return denied


def compare(cluster, folder, values, manifests, cron_jobs):
    """Install ``values``, follow the manual, and return the verdicts on which all agree."""
    commands = transcript("Use the cluster's settings", "validate-and-audit.md")
    from_release, from_values, validate = (command for command, _ in commands)
    environment = {"KUBECONFIG": str(cluster.plane.kubeconfig()), "HOME": str(folder)}
    (folder / "manifests").mkdir(parents=True)
    kubectl = cluster.plane.binary("kubectl")
    terminal = Terminal(SimpleNamespace(environment=environment), folder, kubectl)
    (folder / "manifests/all.yaml").write_text(yaml.safe_dump_all(manifests))

    flags = ("--kubeconfig", str(cluster.plane.kubeconfig(CONTROLLER)), *webhook_flags(values))
    with running_usher(folder / "webhook", *flags) as usher:
        values["webhook"]["url"] = f"https://localhost:{usher.port}"
        with registered(cluster, usher, **values):
            eventually(lambda: is_registered(cluster), "the API server calls the webhook")
            expected = [cluster_verdict(cluster, each) for each in manifests]
            published = terminal.run(f"{from_release}\ncat cluster.yaml")
            terminal.run("usher audit -o json=audit.json", exit_codes=(0, 1))
            if cron_jobs:
                assert 0 < len(compare_cron_jobs(cluster, terminal, cron_jobs)) < len(cron_jobs)

    (folder / "values.yaml").write_text(yaml.safe_dump(complete(with_gate_secret(values))))
    without_cluster = f"export KUBECONFIG=/dev/null\n{from_values}\ncat cluster.yaml"
    assert terminal.run(without_cluster) == published
    terminal.run(f"{validate} -o json=report.json", exit_codes=(0, 1))
    report = json.loads((folder / "report.json").read_text())
    audit = json.loads((folder / "audit.json").read_text())
    for manifest, verdict in zip(manifests, expected, strict=True):
        assert reported_verdict(audit, as_stored(manifest)) == verdict, (manifest, published)
        assert reported_verdict(report, manifest) == verdict, (manifest, published)
    return expected


def test_validate_with_the_settings_file_and_audit_without_flags_agree_with_the_api_server(
    tmp_path,
):
    chance, verdicts = random.Random(SEED), []
    names = (f"object-{each}" for each in range(MANIFESTS_PER_INSTALLATION * len(INSTALLATIONS)))
    manifests = [random_manifest(chance, name) for name in names]
    batches = list(batched(manifests, MANIFESTS_PER_INSTALLATION, strict=True))
    stored = [as_stored(each) for each in manifests]
    cron_jobs = [each for each in stored if each["kind"] == "CronJob"]
    with running_cluster(Mode.CRD_1_34) as cluster:
        grant(cluster, POLICIES_ADD_RESPONDERS)
        for team in TEAMS:
            assert cluster.api("POST", "/api/v1/namespaces", {"metadata": {"name": team}}).ok
        for manifest in stored:  # before there is a webhook
            answer = create(cluster, manifest)
            assert answer.ok, answer.message
        for number, installation in enumerate(INSTALLATIONS):
            values = random_values(chance, installation, unused_keys=96 if number == 1 else 0)
            checked = cron_jobs if installation is INSTALLATIONS[-1] else []
            verdicts += compare(cluster, tmp_path / str(number), values, batches[number], checked)

    denials = Counter(rule for each in verdicts for rule in each.denying_rules)
    assert denials.keys() > {*GUARDS, "effective-policy"}, denials
    warnings = " ".join(warning for each in verdicts for warning in each.warnings)
    causes = (
        "the gate is off",
        "only warns",
        "until.httpGet is off",
        "cluster's limit",
        "gate excludes",
    )
    causes += ("selects every pod", "surge is off", "which expires", "which expired")
    assert [each for each in (*GUARDS, *causes) if each not in warnings] == []
    assert Verdict(set(), set()) in verdicts
