"""Options for the names and lifetimes of certificates."""

from collections.abc import Iterator
from datetime import timedelta
from typing import Annotated, Final

from certs.handshake import Address
from certs.issue import check_name
from certs.renewal import DEFAULT_LIVES, Lifetimes
from cli.command_line.durations import Duration
from cli.command_line.model import Option, Options
from cli.command_line.values import KEY, ParserParamType
from cli.terminal.exits import InputError
from drain.objects.key import Key

ADDRESS: Final = ParserParamType("host:port", Address.parse)


def _parse_subject_name(text: str) -> str:
    check_name(text)
    return text


class SubjectNameOptions(Options):
    names: Annotated[
        tuple[str, ...],
        Option(
            "DNS name or IP address for the certificate. May be repeated.",
            "--name",
            type=ParserParamType("name", _parse_subject_name),
        ),
    ] = ()
    service: Annotated[Key | None, Option("Add all DNS names of this Service.", type=KEY)] = None
    cluster_domain: Annotated[str, Option("The cluster's DNS domain.", metavar="DOMAIN")] = (
        "cluster.local"
    )

    def subject_names(self, *, required: bool = True) -> tuple[str, ...]:
        """Return the subject alternative names. Raises InputError if required and empty."""
        names = list(self.names)
        if self.service is not None:
            host = f"{self.service.name}.{self.service.namespace}"
            names += [self.service.name, host, f"{host}.svc", f"{host}.svc.{self.cluster_domain}"]
        if required and not names:
            raise InputError("--service NAMESPACE/NAME or --name is needed for the certificate")
        return tuple(dict.fromkeys(names))


class LifetimeOptions(Options):
    ca_life: Annotated[
        timedelta, Option("Lifetime of a CA. It is renewed after two thirds.", type=Duration())
    ] = DEFAULT_LIVES.authority
    leaf_life: Annotated[
        timedelta,
        Option("Lifetime of a serving certificate. Renewed after two thirds.", type=Duration()),
    ] = DEFAULT_LIVES.leaf
    wait: Annotated[
        timedelta,
        Option(
            "Time for API servers to load a new caBundle before its CA signs a certificate.",
            type=Duration(),
        ),
    ] = DEFAULT_LIVES.wait

    def flag_conflicts(self) -> Iterator[str]:
        yield from super().flag_conflicts()
        # The last third of a lifetime is reserved for the rotation and for repairs.
        if not 3 * self.wait < self.leaf_life <= self.ca_life:
            yield "--leaf-life must exceed three times --wait and must not exceed --ca-life"

    def lifetimes(self) -> Lifetimes:
        return Lifetimes(self.ca_life, self.leaf_life, self.wait)
