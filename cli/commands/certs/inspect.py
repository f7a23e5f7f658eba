"""``usher certs inspect``: report certificates and their problems."""

import json
from collections.abc import Iterator
from pathlib import Path
from typing import Annotated, Literal

import click

from certs.contents import StoreContents, decode, decode_bundle, encode_bundle
from certs.handshake import Address, fetch_certificate
from certs.injection import CaBundleClient
from certs.inspection import InspectionReport
from cli.certs.location import StoreLocation
from cli.certs.options import ADDRESS, SubjectNameOptions
from cli.certs.running import run
from cli.certs.storage import StorageOptions
from cli.command_line.model import Option, typed_command
from cli.terminal.exits import CLEAN, VIOLATIONS, ClusterError, InputError
from cluster import clock
from cluster.files.content import FileError, read_file


class InspectOptions(SubjectNameOptions, StorageOptions):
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

    def flag_conflicts(self) -> Iterator[str]:
        yield from super().flag_conflicts()
        if not (self.secret or self.directory or self.validating or self.mutating or self.address):
            yield "--secret, --dir, --address, --validating or --mutating is needed"


@typed_command(
    "inspect",
    InspectOptions,
    epilog="\b\nExamples:\n"
    "  usher certs inspect --dir certs\n"
    "  usher certs inspect --secret usher-system/usher-tls --validating usher -o json\n"
    "  usher certs inspect --address localhost:9443 --ca certs/ca.crt\n\n"
    'JSON has the keys now, certificates, caBundles and problems. A certificate is {"role", '
    '"names", "notBefore", "notAfter", "daysLeft", "lifeLeft", "fingerprint"}. A caBundle is '
    '{"configuration", "webhook", "fingerprints", "agrees"}.\n\n'
    "Exit codes: 0 no problem, 1 something is invalid, missing or out of sync, or has less than a "
    "quarter of its lifetime left, 2 bad usage, 3 the cluster or the server is unavailable.",
)
def command(options: InspectOptions) -> int:
    """Show certificates and their problems.

    Reports remaining lifetimes and whether the caBundles match. It inspects a Secret or a
    directory, a served address, or both.
    """
    location = options.store_location()
    names = options.subject_names(required=False)
    options.configure_logs()
    report = run(_inspect(location, names, options.address, options.ca))
    if options.output == "json":
        click.echo(json.dumps(report.json(), indent=2))
    else:
        click.echo("\n".join(report.lines()))
    return VIOLATIONS if report.problems else CLEAN


async def _inspect(
    location: StoreLocation, names: tuple[str, ...], address: Address | None, ca: Path | None
) -> InspectionReport:
    contents: StoreContents | None = None
    injected = []
    now = clock.now()
    if location.secret or location.directory:
        async with location.open() as opened:
            injected = await opened.bundles.read()
            contents = decode((await opened.store.read()).files)
            now = opened.wall()
    elif location.targets:
        async with location.cluster() as cluster:
            injected = await CaBundleClient(cluster, location.targets).read()
    report = InspectionReport(now)
    if contents is not None:
        report.add_store(contents, names)
    report.add_bundles(injected, contents)
    report.add_missing_configurations(location.targets, injected)
    if address is not None:
        trusted = _trusted_cas(ca, contents)
        try:
            presented = await fetch_certificate(address, trusted, names[0] if names else "")
        except OSError as error:
            reason = str(error) or "no answer"
            raise ClusterError(f"{address}: {reason}. Is 'usher serve' running there?") from None
        report.add_served_certificate(presented, names)
        if contents is not None:
            report.check_served_certificate(contents, presented)
    return report


def _trusted_cas(ca: Path | None, contents: StoreContents | None) -> bytes:
    if ca is None:
        return encode_bundle(contents.authorities) if contents else b""
    try:
        content = read_file(ca)
        if decode_bundle(content):
            return content
    except FileError as error:
        raise InputError(f"--ca {error}") from None
    except ValueError:
        pass
    raise InputError(f"--ca {ca}: must be certificates in PEM")
