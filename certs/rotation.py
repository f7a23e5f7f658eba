"""Rotates the CA or the serving certificate on demand, through the running certificate agents."""

import asyncio
from collections.abc import Awaitable, Callable
from dataclasses import replace
from datetime import timedelta
from typing import Final

from certs.agent import MAX_BACKOFF_SECONDS, RETRY_SECONDS
from certs.contents import StoreContents, decode, encode, encode_bundle
from certs.handshake import Address, fetch_certificate
from certs.store import CertificateStore
from cluster.failures import Conflict

AGENTS_SECONDS: Final = 2 * MAX_BACKOFF_SECONDS
"""How long to wait for an agent to act: twice its maximum backoff."""


async def replace_authority(store: CertificateStore, wait: timedelta) -> None:
    """Make the agents rotate the CA and then the serving certificate.

    Deleting the CA's key triggers the rotation, so the agents' own lifetimes and webhook
    configurations apply. ``wait`` must match theirs. Raises TimeoutError if no agent acts.
    """
    contents = await _update_store(store, lambda contents: replace(contents, key=None))
    await _wait_for_store(
        store, lambda current: current.key is not None and current.newest_ca != contents.newest_ca
    )
    seconds = AGENTS_SECONDS + wait.total_seconds()
    await _wait_for_store(store, _is_signed_by_newest_ca, seconds)


async def replace_leaf(store: CertificateStore, wait: timedelta) -> None:
    """Delete the serving certificate, and wait for an agent to issue a new one."""
    await _update_store(store, lambda contents: replace(contents, serving=None))
    await _wait_for_store(
        store, lambda current: current.serving is not None, AGENTS_SECONDS + wait.total_seconds()
    )


async def distrust_old_cas(store: CertificateStore, served: Address, wait: timedelta) -> None:
    """Drop older CAs once the server at ``served`` presents a certificate from the newest CA.

    Other replicas get ``wait`` to load it too. Raises Conflict if another rotation has started, and
    TimeoutError if the server does not load the certificate.
    """
    contents = decode((await store.read()).files)
    await _poll(
        lambda: _server_uses_newest_ca(served, contents),
        # Also allows for the kubelet's delay in updating a Secret volume.
        AGENTS_SECONDS + wait.total_seconds(),
        f"{served} does not present the new certificate, so the old CA stays trusted",
    )
    await asyncio.sleep(wait.total_seconds())
    stored = await store.read()
    contents = decode(stored.files)
    if not _is_signed_by_newest_ca(contents):
        raise Conflict(f"{store}: another rotation has begun")
    await store.write(stored, encode(replace(contents, authorities=contents.authorities[:1])))


def _is_signed_by_newest_ca(contents: StoreContents) -> bool:
    return contents.issuer is not None and contents.issuer == contents.newest_ca


async def _update_store(
    store: CertificateStore, change: Callable[[StoreContents], StoreContents]
) -> StoreContents:
    """Apply ``change`` to the store, and return the previous contents."""
    stored = await store.read()
    contents = decode(stored.files)
    await store.write(stored, encode(change(contents)))
    return contents


async def _wait_for_store(
    store: CertificateStore,
    is_done: Callable[[StoreContents], bool],
    seconds: float = AGENTS_SECONDS,
) -> None:
    async def is_store_updated() -> bool:
        return is_done(decode((await store.read()).files))

    await _poll(
        is_store_updated,
        seconds,
        f"{store}: no agent has replaced it in {seconds:.0f} s. Check the agents' logs; "
        "if none is running, name the configurations with --validating and --mutating",
    )


async def _poll(condition: Callable[[], Awaitable[bool]], seconds: float, message: str) -> None:
    """Wait up to ``seconds`` for ``condition`` to be true. Raises TimeoutError with ``message``."""
    try:
        async with asyncio.timeout(seconds):
            while True:
                if await condition():
                    return
                await asyncio.sleep(RETRY_SECONDS)
    except TimeoutError:
        raise TimeoutError(message) from None


async def _server_uses_newest_ca(served: Address, contents: StoreContents) -> bool:
    """Return whether a client that trusts only the newest CA accepts the server."""
    if contents.newest_ca is None or contents.serving is None:
        return False
    try:
        presented = await fetch_certificate(
            served, encode_bundle([contents.newest_ca]), *contents.serving.names[:1]
        )
    except OSError:
        return False
    return not presented.problem
