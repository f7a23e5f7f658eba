"""The certificate agent works with a CaBundleClient subclass written for either signature."""

import base64
from datetime import UTC, datetime, timedelta

import pytest
from structlog.testing import capture_logs

from certs.agent import Agent, AgentSettings
from certs.contents import encode_bundle
from certs.injection import CaBundleClient, ConfigurationRef, WebhookConfiguration
from certs.renewal import Lifetimes
from certs.store import SecretStore, VersionedFiles
from cluster.key import Key
from cluster.resources import MUTATING_CONFIGURATIONS


class Store(SecretStore):
    files = {}

    async def read(self):
        return VersionedFiles(self.files, None)

    async def write(self, _, files):
        self.files = {**self.files, **files}


class Client(CaBundleClient):
    def __init__(self, annotations):
        super().__init__(None, ())
        self.config = {"service": {"name": "usher"}}
        webhooks = [{"name": "gate", "clientConfig": self.config}]
        self.document = {"metadata": {"annotations": annotations}, "webhooks": webhooks}

    async def read(self):
        target = ConfigurationRef(MUTATING_CONFIGURATIONS, "usher-gate")
        return [WebhookConfiguration(target, self.document)]


class TwoArguments(Client):
    async def write(self, _, authorities):
        self.config["caBundle"] = base64.b64encode(encode_bundle(authorities)).decode()


class ThreeArguments(TwoArguments):
    async def write(self, read, authorities, secret):
        await super().write(read, authorities)
        if secret:
            self.config["service"]["path"] = f"/gate/{secret}"


@pytest.mark.parametrize("asks_for_secret", [False, True])
@pytest.mark.parametrize("subclass", [TwoArguments, ThreeArguments])
async def test_agent_issues_a_certificate(subclass, asks_for_secret):
    client = subclass({"usher.dev/inject-gate-secret": str(asks_for_secret).lower()})
    store = Store(None, Key("usher-system", "usher-tls"))
    settings = AgentSettings(("usher",), Lifetimes(wait=timedelta()))
    agent = Agent(store, client, settings, lambda: datetime.now(UTC))
    with capture_logs() as logs:
        decisions = [await agent.reconcile() for _ in range(5)]

    assert decisions[-1].is_up_to_date
    assert store.files["tls.crt"]
    assert base64.b64decode(client.config["caBundle"]) == store.files["ca.crt"]
    assert ("path" in client.config["service"]) == (asks_for_secret and subclass is ThreeArguments)
    warnings = [each for each in logs if "cannot write the gate secret" in each["event"]]
    assert len(warnings) == (asks_for_secret and subclass is TwoArguments)
