"""Generates the CRDs for the eviction API and for Usher's policies and holds.

They are built from :mod:`rules.model.api` and :mod:`rules.model.policies`, so each limit is
declared once. CEL rules enforce the basic behavior while the webhook is unavailable.

A CRD must never reject what the native API admits. It may admit more, because the webhook also
validates. This has three consequences.

The native API does not validate unchanged values. API servers ratchet schema keywords and CEL rules
without ``oldSelf`` in the same way, so each goes on the smallest node that has its inputs.

CEL rules with ``oldSelf`` are not ratcheted. They must accept every stored object, even an invalid
one, and must test optional fields with ``has``.

Timestamps are compared in whole seconds. A CRD stores fractions, and clients that truncate them
would otherwise appear to change the value.

Source: ``k8s.io/apiextensions-apiserver`` 0.30 to 0.37.
"""

from collections.abc import Sequence
from typing import Final

from msgspec import structs

from cli.crd.cel import must_be_set, with_cel_rules
from cli.crd.columns import EVICTION_COLUMNS, POLICY_COLUMNS, REQUEST_COLUMNS
from cli.crd.descriptions import DESCRIPTIONS
from cli.crd.hold import HOLD_COLUMNS
from cli.crd.schema import object_schema
from cli.crd.size_limits import add_size_limits
from cli.crd.type_hints import Schema
from rules.model.api import GROUP, ApiType, Eviction, EvictionRequest
from rules.model.decode import KIND_SCHEMAS
from rules.model.hold_record import HOLD_KIND, EvictionHold
from rules.model.policies import (
    POLICY_GROUP,
    POLICY_VERSION,
    ClusterResponderPolicy,
    ResponderPolicy,
)

APPROVAL: Final = "unapproved, installed by Usher where Kubernetes does not serve this group itself"
"""A CRD in a ``*.k8s.io`` group needs an approval annotation, which may start with "unapproved"."""


def definitions() -> list[Schema]:
    """All CRDs, as ``apiextensions.k8s.io/v1`` objects."""
    return [
        _build_crd(EvictionRequest, "evictionrequests", REQUEST_COLUMNS),
        _build_crd(Eviction, "evictions", EVICTION_COLUMNS),
        *policy_definitions(),
    ]


def policy_definitions() -> list[Schema]:
    """The CRDs in ``usher.dev``, needed even where Kubernetes serves the eviction API itself."""
    return [
        _build_crd(ResponderPolicy, "responderpolicies", POLICY_COLUMNS),
        _build_crd(ClusterResponderPolicy, "clusterresponderpolicies", POLICY_COLUMNS, "Cluster"),
        _build_crd(EvictionHold, "evictionholds", HOLD_COLUMNS),
    ]


def _build_crd(
    model: type[ApiType], plural: str, columns: Sequence[Schema], scope: str = "Namespaced"
) -> Schema:
    kinds = (key for key, schema in KIND_SCHEMAS.items() if schema.model is model)
    group, served, kind = next(kinds, (POLICY_GROUP, POLICY_VERSION, HOLD_KIND))
    version = {
        "name": served,
        "served": True,
        "storage": True,
        # A hold is created with its status, in one write.
        **({} if model is EvictionHold else {"subresources": {"status": {}}}),
        "additionalPrinterColumns": [dict(column) for column in columns],
        "schema": {"openAPIV3Schema": _root_schema(model)},
    }
    metadata: Schema = {"name": f"{plural}.{group}"}
    if group == GROUP:
        metadata["annotations"] = {"api-approved.kubernetes.io": APPROVAL}
    names = {
        "kind": kind,
        "listKind": f"{kind}List",
        "plural": plural,
        "singular": kind.lower(),
    }
    return {
        "apiVersion": "apiextensions.k8s.io/v1",
        "kind": "CustomResourceDefinition",
        "metadata": metadata,
        "spec": {"group": group, "scope": scope, "names": names, "versions": [version]},
    }


def _root_schema(model: type[ApiType]) -> Schema:
    types = {info.name: info.type for info in structs.fields(model)}
    spec = object_schema(types["spec"])
    if model is ResponderPolicy:
        add_size_limits(spec)
    schema = {
        "type": "object",
        "description": DESCRIPTIONS[model][""],
        "properties": {
            "apiVersion": {"type": "string", "description": DESCRIPTIONS[model]["apiVersion"]},
            "kind": {"type": "string", "description": DESCRIPTIONS[model]["kind"]},
            "metadata": {"type": "object"},
            "spec": spec,
            # The default makes the CEL rules on status run for its first write too.
            "status": {**object_schema(types["status"]), "default": {}},
        },
    }
    return with_cel_rules(schema, [must_be_set("spec")])
