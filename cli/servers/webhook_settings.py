"""The settings of ``usher serve``."""

import ssl
from collections.abc import Iterator
from dataclasses import replace
from datetime import timedelta
from pathlib import Path
from typing import Annotated, Final, Literal

from pydantic import Field

from cli.command_line.common_labels import CommonLabelsOptions
from cli.command_line.durations import Duration
from cli.command_line.model import Option
from cli.command_line.policy_options import Mutations, PolicyOptions
from cli.command_line.values import HealthBind, HealthPort, Port, Size
from cli.connection.clients import ClusterOptions
from cli.connection.leases import LeaseOptions
from cli.servers.policy_settings import ResponderPolicyOptions
from rules.evaluate import EnforcementPolicy
from rules.mutate import MUTATIONS
from rules.mutations import register_responders
from rules.rule_parts.mutation import ApiMode
from webhook.gate.decision import GateMode
from webhook.settings import WebhookSettings

_TLS_VERSIONS: Final = {"1.2": ssl.TLSVersion.TLSv1_2, "1.3": ssl.TLSVersion.TLSv1_3}


class ServeOptions(
    ResponderPolicyOptions, LeaseOptions, ClusterOptions, PolicyOptions, CommonLabelsOptions
):
    bind: Annotated[
        tuple[str, ...], Option("Address to listen on. May be repeated.", metavar="ADDRESS")
    ] = WebhookSettings.bind
    port: Annotated[Port, Option("Port to serve admission reviews on. 0 picks a free port.")] = (
        WebhookSettings.port
    )
    tls_cert: Annotated[
        Path | None,
        Option(
            "PEM file with the serving certificate chain. Reloaded on change. A broken, "
            "mismatched or expired key pair is logged, and the current one is kept."
        ),
    ] = None
    tls_key: Annotated[Path | None, Option("PEM file with its key. Reloaded on change.")] = None
    self_signed: Annotated[
        bool,
        Option(
            "Use a temporary certificate for localhost. Without a kubeconfig or --gate, it implies "
            "--offline."
        ),
    ] = False
    client_ca: Annotated[
        Path | None, Option("Require a client certificate signed by a CA in this PEM file.")
    ] = None
    tls_min_version: Annotated[Literal["1.2", "1.3"], Option("Minimum TLS version.")] = "1.2"
    health_bind: HealthBind = WebhookSettings.health_bind
    health_port: HealthPort = WebhookSettings.health_port
    timeout: Annotated[
        timedelta, Option("Maximum wait for a request body.", type=Duration("1ms", "30s"))
    ] = timedelta(seconds=WebhookSettings.timeout)
    max_body: Annotated[
        int, Option("Maximum request body in bytes (suffixes Ki, Mi).", type=Size())
    ] = WebhookSettings.max_body
    concurrency: Annotated[
        int,
        Field(ge=1),
        Option(
            "Maximum requests waiting for their body; beyond it the oldest gets HTTP 500. The "
            "same limit applies to requests waiting for the API server."
        ),
    ] = WebhookSettings.concurrency
    drain_seconds: Annotated[
        timedelta,
        Option(
            "Seconds to keep serving after SIGTERM, while Service endpoints are updated. Give the "
            "pod a longer grace period than this.",
            type=Duration("0s", "10m"),
        ),
    ] = timedelta(seconds=WebhookSettings.drain)
    mode: Annotated[
        ApiMode,
        Option(
            "Where pods list their responders: in the spec (native) or in an annotation (crd). "
            "auto asks the API server. Admission decisions are the same in both modes."
        ),
    ] = WebhookSettings.mode
    mutations: Mutations = tuple(MUTATIONS)
    gate: Annotated[
        GateMode | None,
        Option(
            "How to answer pods/eviction for a protected pod: deny it until the pod is released "
            "(hold), or allow it with a warning (warn) or silently (off).  "
            "[default: hold; off with --offline]"
        ),
    ] = None
    gate_secret: Annotated[
        str,
        Field(pattern="^([a-z0-9]{32,128})?$", repr=False),
        Option(
            "Only calls to /gate/SECRET start responders; /gate becomes read-only. Prefer "
            "setting USHER_GATE_SECRET.",
            metavar="SECRET",
            show_default=False,
        ),
    ] = WebhookSettings.gate_secret
    gate_secret_file: Annotated[
        Path | None,
        Option(
            "File with the gate secret, reread while serving. Until it exists, the gate starts no "
            "responders. --gate-secret takes precedence."
        ),
    ] = None
    gate_slots: Annotated[
        bool,
        Option(
            "Start responders only when `usher controller` finds that the pod's PDB allows a "
            "disruption. Turn this off if that controller does not run."
        ),
    ] = WebhookSettings.gate_slots
    gate_mutating: Annotated[
        bool,
        Option(
            "Label the calls to /gate/SECRET that the gate admits. Requires a "
            "MutatingWebhookConfiguration.",
            "--gate-mutating/--no-gate-mutating",
        ),
    ] = WebhookSettings.gate_mutating
    record: Annotated[
        Path | None,
        Option(
            "Record reviews and responses to this file for 'usher replay'. Pods are reduced to "
            "their responders. If the disk is too slow, entries are dropped."
        ),
    ] = None
    record_size: Annotated[
        int,
        Option("Maximum size of the recording. At half, FILE is rotated to FILE.1.", type=Size()),
    ] = WebhookSettings.record_size
    offline: Annotated[
        bool,
        Option("Run without a cluster: disable the guards that need one and use the local clock."),
    ] = False

    def flag_conflicts(self) -> Iterator[str]:
        yield from super().flag_conflicts()
        if self.self_signed and (self.tls_cert or self.tls_key):
            yield "--self-signed makes its own pair; remove --tls-cert and --tls-key"
        if not self.self_signed and not (self.tls_cert and self.tls_key):
            yield "--tls-cert and --tls-key are required; for a local trial, use --self-signed"
        if self.offline and self.gate not in (None, GateMode.OFF):
            yield f"--gate {self.gate} needs a cluster; remove --offline or --gate"

    def policy(self) -> EnforcementPolicy:
        installation = self.installation(self._gate_mode())
        if self.offline or register_responders.MUTATION.name not in self.mutations:
            installation = replace(installation, pod_policies=False, is_offline=self.offline)
        return replace(super().policy(), installation=installation)

    def _gate_mode(self) -> GateMode:
        return self.gate or (GateMode.OFF if self.offline else GateMode.HOLD)

    def settings(self, certificate: Path, key: Path) -> WebhookSettings:
        return WebhookSettings(
            certificate=certificate,
            key=key,
            client_ca=self.client_ca,
            tls_minimum=_TLS_VERSIONS[self.tls_min_version],
            bind=self.bind,
            port=self.port,
            health_bind=self.health_bind,
            health_port=self.health_port,
            timeout=self.timeout.total_seconds(),
            max_body=self.max_body,
            concurrency=self.concurrency,
            drain=self.drain_seconds.total_seconds(),
            mode=self.mode,
            mutations=frozenset(self.mutations),
            record=self.record,
            record_size=self.record_size,
            gate=self._gate_mode(),
            gate_slots=self.gate_slots,
            leases=self.leases(),
            gate_secret=self.gate_secret,
            gate_mutating=self.gate_mutating,
            gate_secret_file=self.gate_secret_file,
        )
