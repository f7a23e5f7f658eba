"""Lets the registration monitor use the webhook configurations that the agent has read anyway."""

from certs.injection import CaBundleClient, WebhookConfiguration


class SharedBundleClient(CaBundleClient):
    last_read: list[WebhookConfiguration] | None = None
    """None while a read is in progress, and after one has failed."""

    async def read(self) -> list[WebhookConfiguration]:
        self.last_read = None
        self.last_read = await super().read()
        return self.last_read
