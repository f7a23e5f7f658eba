"""Seventy workloads with everyday names on six old and two new nodes, without a cluster."""

from hashlib import sha256

from msgspec import structs

from cluster.installation.registration.webhooks import Webhook, WebhookRule
from rules.model.api import OwnerReference
from tools.generate.check_scene import WEBHOOKS, ZONE, cluster, node, pdb, pod, policy, volume
from tools.generate.status_scene import FAILOVER

ZONES = ("eu-west-1a", "eu-west-1b", "eu-west-1c")
OLD = [f"ip-10-0-{10 + n % 3}-{11 + n}.eu-west-1.compute.internal" for n in range(6)]
NEW = [f"ip-10-1-{10 + n}-21.eu-west-1.compute.internal" for n in range(2)]
CNPG, LONGHORN = "postgresql.cnpg.io/v1", "longhorn.io/v1beta2"
EVICTIONS = WebhookRule(("CREATE",), ("",), ("pods/eviction",))
_CHARTS = {
    "argocd": ("applicationset-controller", "dex-server", "redis-ha-haproxy", "repo-server"),
    "cert-manager": ("cainjector", "controller", "webhook"),
    "harbor": ("core", "jobservice", "portal", "registry"),
    "ingress-nginx": ("controller", "default-backend"),
    "istio-system": ("ingressgateway", "istiod"),
    "kyverno": ("admission-controller", "background-controller", "reports-controller"),
    "monitoring": ("kube-state-metrics", "prometheus-alertmanager", "grafana"),
}


def custom_pod(workload, api_version, number=0, **more):
    """A pod whose controller is a custom resource."""
    _, kind, name = workload.split("/", 2)
    owner = {"apiVersion": api_version, "kind": kind, "name": name, "controller": True}
    return pod(workload, number, ownerReferences=[owner], **more)


def owned(budget, api_version, kind, name):
    owner = OwnerReference(api_version, kind, name, controller=True)
    metadata = structs.replace(budget.metadata, owner_references=(owner,))
    return structs.replace(budget, metadata=metadata)


def claim(name):
    return {"volumes": [{"persistentVolumeClaim": {"claimName": name}}]}


def _simple_workloads():
    for stage in ("prod", "staging", "dev"):
        for chart, parts in _CHARTS.items():
            for part in parts:
                yield f"{chart}-{stage}/Deployment/{chart}-{part}"


def _blockers():
    for workload, setting in (
        ("consul/Deployment/consul-connect-injector", {"maxUnavailable": 0}),
        ("knative-serving/Deployment/activator", {"minAvailable": "80%"}),
        ("knative-serving/Deployment/webhook", {"minAvailable": "80%"}),
    ):
        yield from (pod(workload, node=OLD[0]), pdb(workload, 1, 1, **setting))
    single = "dev/Cluster/dev-db"
    yield custom_pod(single, CNPG, node=OLD[1])
    yield owned(pdb(single, 1, 1), CNPG, "Cluster", "dev-db")


def _operators():
    orders, billing = "orders/Cluster/orders-db", "billing/StatefulSet/billing-db"
    yield from (custom_pod(orders, CNPG, node=OLD[0]), pdb(orders, 1, 1))
    yield from (custom_pod(orders, CNPG, n, node=OLD[n], labels={}) for n in (1, 2))
    yield pod(billing, node=OLD[3], labels={"app": "billing-db", "application": "spilo"})
    yield from (pod(billing, 1, node=OLD[4], labels={"application": "spilo"}), pdb(billing, 1, 1))
    for name in OLD + NEW:
        digest = sha256(name.encode()).hexdigest()[:32]
        manager = f"longhorn-system/InstanceManager/instance-manager-{digest}"
        yield from (custom_pod(manager, LONGHORN, node=name), pdb(manager, 1, 1))


def realistic_cluster():
    nodes = [node(name, {ZONE: ZONES[n % 3]}) for pool in (OLD, NEW) for n, name in enumerate(pool)]
    scratch = {"volumes": [{"emptyDir": {}}]}
    simple = list(_simple_workloads())[:53]
    zonal = ("harbor/StatefulSet/harbor-database", "loki/StatefulSet/loki-results-cache")
    export, search = "shop/Job/nightly-export", "search/StatefulSet/search-es-default"
    webhook = Webhook("virt-launcher-eviction-interceptor.kubevirt.io", rules=(EVICTIONS,))
    return cluster(
        *nodes,
        *(pod(each, node=OLD[n % 6], spec=scratch) for n, each in enumerate(simple)),
        *_blockers(),
        *_operators(),
        *(pod(each, node=OLD[2], spec=claim("data")) for each in zonal),
        *(pod(export, node=OLD[5]), policy(export, wait={"atMost": "4h"})),
        *(pod(search, n, FAILOVER, node=OLD[n]) for n in range(3)),
        pdb(search, 3, 2),
        pod("shop/Pod/debug", node=OLD[0], ownerReferences=[]),
        pod("monitoring/DaemonSet/prometheus-node-exporter", node=OLD[0]),
        volumes={(each.partition("/")[0], "data"): volume(ZONES[2]) for each in zonal},
        webhooks=(*WEBHOOKS, webhook),
    )
