"""``usher certs inspect``: report certificates and their problems."""

import json
from collections.abc import Iterator
from pathlib import Path
from typing import Annotated, Literal

import click

from certs.handshake import Address, fetch_certificate
from certs.holdings import StoreContents, bundle, bundle_certificates, decode
from certs.inspection import InspectionReport
from cli.certs.options import ADDRESS, NameOptions
from cli.certs.place import StorageOptions, StoreLocation
from cli.certs.running import run
from cli.exits import VIOLATIONS, ClusterError, InputError
from cli.settings.model import Option, typed_command
from cluster import clock
from cluster.files.content import FileError, read_file


class InspectOptions(NameOptions, StorageOptions):
    address: Annotated[
        Address | None, Option("Inspect the certificate served at this address.", type=ADDRESS)
    ] = None
    ca: Annotated[
        Path | None, Option("PEM file of CAs to verify --address with.  [default: the stored CAs]")
    ] = None
    output: Annotated[
        Literal["text", "json"],
        Option("Output format. JSON has the keys now, certificates, caBundles and problems.", "-o"),
    ] = "text"

    def conflicts(self) -> Iterator[str]:
        yield from super().conflicts()
        if not (self.secret or self.directory or self.validating or self.mutating or self.address):
            yield "--secret, --dir, --address, --validating or --mutating is needed"


@typed_command(
    "inspect",
    InspectOptions,
    epilog="\b\nExamples:\n"
    "  usher certs inspect --dir certs\n"
    "  usher certs inspect --secret usher-system/usher-tls --validating usher -o json\n"
    "  usher certs inspect --address localhost:9443 --ca certs/ca.crt\n\n"
    "Exit code 1: a problem was found, or less than a quarter of a lifetime remains.",
)
def command(options: InspectOptions) -> int:
    """Show certificates and their problems.

    Reports remaining lifetimes and whether the caBundles match. It inspects a Secret or a
    directory, a served address, or both.
    """
    place = options.store_location()
    wanted = options.subject_names(required=False)
    options.configure_logs()
    report = run(_inspection(place, wanted, options.address, options.ca))
    if options.output == "json":
        click.echo(json.dumps(report.json(), indent=2))
    else:
        click.echo("\n".join(report.lines()))
    return VIOLATIONS if report.problems else 0


async def _inspection(
    place: StoreLocation, names: tuple[str, ...], address: Address | None, ca: Path | None
) -> InspectionReport:
    has_store = place.secret is not None or place.directory is not None
    holdings: StoreContents | None = None
    injected = []
    now = clock.now()
    if has_store or place.targets:
        async with place.opened() as at:
            injected = await at.bundles.read()
            holdings = decode((await at.store.read()).files) if has_store else None
            now = at.wall()
    report = InspectionReport(now)
    if holdings is not None:
        report.add_store(holdings, names)
    report.add_bundles(injected, holdings)
    report.add_missing(place.targets, injected)
    if address is not None:
        trusted = _trusted_cas(ca, holdings)
        try:
            shown = await fetch_certificate(address, trusted, names[0] if names else "")
        except OSError as error:
            reason = str(error) or "no answer"
            raise ClusterError(f"{address}: {reason}. Is 'usher serve' running there?") from None
        report.add_presented(shown, names)
        if holdings is not None:
            report.check_presented(holdings, shown)
    return report


def _trusted_cas(ca: Path | None, holdings: StoreContents | None) -> bytes:
    if ca is None:
        return bundle(holdings.authorities) if holdings else b""
    try:
        content = read_file(ca)
        if bundle_certificates(content):
            return content
    except FileError as error:
        raise InputError(f"--ca {error}") from None
    except ValueError:
        pass
    raise InputError(f"--ca {ca}: must be certificates in PEM")
