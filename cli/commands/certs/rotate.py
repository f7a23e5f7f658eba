"""``usher certs rotate``: replace certificates on demand."""

from collections.abc import Iterator
from typing import Annotated

import click

from certs import rotation
from certs.agent import Agent, AgentSettings
from certs.contents import decode
from certs.handshake import Address
from certs.renewal import RenewalStep
from cli.certs.options import ADDRESS, LifetimeOptions
from cli.certs.running import run
from cli.certs.storage import StorageOptions
from cli.command_line.model import Option, typed_command
from cli.terminal.exits import InputError


class RotateOptions(LifetimeOptions, StorageOptions):
    leaf: Annotated[bool, Option("Replace only the serving certificate, keeping the CA.")] = False
    distrust_old: Annotated[
        bool,
        Option(
            "After a leak: remove all older CAs once --served presents the new certificate and "
            "the other replicas have had --wait to load it."
        ),
    ] = False
    served: Annotated[
        Address | None, Option("The webhook's address, for --distrust-old.", type=ADDRESS)
    ] = None

    @property
    def only_adds_ca(self) -> bool:
        """Whether the user must distribute the new CA before the rotation can finish."""
        return not (self.leaf or self.secret or self.validating or self.mutating)

    def flag_conflicts(self) -> Iterator[str]:
        yield from super().flag_conflicts()
        if self.distrust_old and self.served is None:
            yield "--distrust-old needs --served HOST:PORT, the webhook's address"
        if self.distrust_old and self.only_adds_ca:
            yield (
                "--distrust-old would come too early: rotate without it, give ca.crt to every "
                "client, then use it with --leaf"
            )


@typed_command(
    "rotate",
    RotateOptions,
    epilog="\b\nExamples:\n"
    "  usher certs rotate --secret usher-system/usher-tls\n"
    "  usher certs rotate --secret usher-system/usher-tls --distrust-old --served localhost:9443\n"
    "  usher certs rotate --leaf --dir certs\n\n"
    "Exit codes: 0 done, 2 bad usage, or a file cannot be written or read back, 3 the cluster is "
    "unavailable, or another program reverts each write.",
)
def command(options: RotateOptions) -> None:
    """Replace the CA and the serving certificate without downtime.

    With only --secret, the running agents do the rotation, using their own webhook configurations
    and lifetimes.

    If no agent runs, name the webhook configurations: their caBundles must contain the new CA
    before it signs anything. With only --dir, the new CA is added to ca.crt. Distribute that file,
    then run the command again with --leaf.
    """
    location = options.store_location()
    lifetimes = options.lifetimes()
    has_agents = location.secret is not None and not location.targets
    options.configure_logs()

    async def rotate() -> None:
        async with location.open() as opened:
            serving = decode((await opened.store.read()).files).serving
            if serving is None:
                raise InputError(f"{opened.store}: has no usable key pair; try 'usher certs issue'")
            settings = AgentSettings(serving.names, lifetimes)
            agent = Agent(opened.store, opened.bundles, settings, opened.wall)
            if has_agents:
                replace = rotation.replace_leaf if options.leaf else rotation.replace_authority
                await replace(opened.store, lifetimes.wait)
            else:
                step = RenewalStep.ISSUE_LEAF if options.leaf else RenewalStep.ADD_AUTHORITY
                await agent.force_renewal_step(step)
            if options.only_adds_ca:
                click.echo(
                    f"{opened.store}: ca.crt now contains the old and the new CA. Give it to every "
                    "client, then run 'usher certs rotate --leaf' here."
                )
                return
            await agent.reconcile_until_settled()
            click.echo(f"{opened.store}: rotated")
            if options.distrust_old and options.served is not None:
                await rotation.distrust_old_cas(opened.store, options.served, lifetimes.wait)
                await agent.reconcile_until_settled()
                click.echo(f"{opened.store}: older CAs removed; caBundles will update in seconds")

    run(rotate())
