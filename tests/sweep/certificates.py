"""The scene of the certificate agent: a first start, and then the rotation of its CA."""

import asyncio
import base64
from datetime import timedelta

from cryptography import x509

from certs.agent import Agent, AgentSettings
from certs.injection import CaBundleClient, ConfigurationRef
from certs.monitor import RegistrationMonitor
from certs.renewal import Lifetimes
from certs.store import SecretStore
from certs.watches import Watches
from cluster.installation.registration.client import RegistrationClient
from cluster.resources import MUTATING_CONFIGURATIONS, VALIDATING_CONFIGURATIONS
from drain.objects.key import Key
from tests.fakes.hold_cluster import instant
from tests.sweep.users import CERTS

_SECRET = Key("usher-system", "usher-tls")
_NAMES = ("usher.usher-system.svc",)
_VALIDATING = ConfigurationRef(VALIDATING_CONFIGURATIONS, "usher")
_GATE = ConfigurationRef(MUTATING_CONFIGURATIONS, "usher-gate")
_WEBHOOKS = {_VALIDATING: "validate.usher.dev", _GATE: "start.gate.usher.dev"}
_PROPAGATION = timedelta(seconds=2)
_POLL_SECONDS = 0.25


class _Webhook:
    """Stands in for the webhook's directory, and judges what the webhook would serve."""

    def __init__(self, trial):
        self._trial = trial
        self.files = {}
        self.authorities = set()
        """Every CA that has been in a caBundle."""

    def holds(self, files):
        return self.files == files

    def put(self, files):
        if self.files and files.get("gate-secret") != self.files.get("gate-secret"):
            self._trial.problems.append("the gate secret changed")
        self.files = files
        self.judge()

    def judge(self):
        for target in _WEBHOOKS:
            client = _client_config(self._trial, target)
            bundle = base64.b64decode(client.get("caBundle", ""))
            trusted = x509.load_pem_x509_certificates(bundle) if bundle else []
            self.authorities.update(trusted)
            if self.files and not any(map(self._is_signed_by, trusted)):
                self._trial.problems.append(f"{target.name} does not trust the served certificate")
        path = _client_config(self._trial, _GATE)["service"].get("path")
        if self.files and path != f"/gate/{self.files.get('gate-secret', b'').decode()}":
            self._trial.problems.append("the gate is registered without its secret")

    def _is_signed_by(self, authority):
        leaf = x509.load_pem_x509_certificate(self.files["tls.crt"])
        issuer = leaf.extensions.get_extension_for_class(x509.AuthorityKeyIdentifier).value
        key = x509.SubjectKeyIdentifier.from_public_key(authority.public_key())
        return issuer.key_identifier == key.digest


def start_agent(trial, ready):
    for target, name in _WEBHOOKS.items():
        annotations = {"usher.dev/inject-gate-secret": str(target == _GATE).lower()}
        service = {"namespace": _SECRET.namespace, "name": "usher", "port": 443}
        webhooks = [{"name": name, "clientConfig": {"service": service}}]
        metadata = {"name": target.name, "annotations": annotations}
        trial.storage.save(target.resource.name, {"metadata": metadata, "webhooks": webhooks})
    trial.webhook = _Webhook(trial)
    trial.network.server.after_write = trial.webhook.judge
    ready.set()
    return [_run_agent(trial.webhook)]


async def _run_agent(output):
    now = asyncio.get_running_loop().time
    settings = AgentSettings(_NAMES, Lifetimes(wait=_PROPAGATION))
    async with RegistrationClient(None, CERTS) as cluster, asyncio.TaskGroup() as group:
        store, bundles = SecretStore(cluster, _SECRET), CaBundleClient(cluster, _WEBHOOKS)
        agent = Agent(store, bundles, settings, lambda: instant(now()), output=output)
        monitor = RegistrationMonitor(
            cluster, list(_WEBHOOKS), _NAMES, metrics=agent.metrics, bundles=bundles
        )
        watches = Watches(cluster, _WEBHOOKS, _SECRET)
        group.create_task(agent.run(watches))
        group.create_task(watches.run())
        group.create_task(monitor.run())


async def rotate_authority(trial):
    """Remove the CA's key, as ``usher certs rotate`` does, and wait for a new certificate."""
    first = await _next_certificate(trial.webhook, None)
    secret = trial.storage.lookup("secrets", *_SECRET)
    trial.storage.save("secrets", secret | {"data": secret["data"] | {"ca.key": ""}})
    await _next_certificate(trial.webhook, first)
    if (count := len(trial.webhook.authorities)) != 2:
        trial.problems.append(f"one rotation needed {count} CAs")


async def _next_certificate(webhook, previous):
    while webhook.files.get("tls.crt") == previous:  # noqa: ASYNC110 - the webhook polls too
        await asyncio.sleep(_POLL_SECONDS)
    return webhook.files["tls.crt"]


def _client_config(trial, target):
    (webhook,) = trial.storage.lookup(target.resource.name, "", target.name)["webhooks"]
    return webhook["clientConfig"]
