"""The file format of ``usher test``."""

from typing import Annotated, Any, Final, Literal, Self, TypeAlias

from pydantic import (
    AfterValidator,
    BeforeValidator,
    Field,
    StrictInt,
    WithJsonSchema,
    model_validator,
)

from cli.manifests.sources import Source
from cli.terminal.suggestions import did_you_mean
from cli.validation.objects.patching import PatchType
from cluster.files.models import FileModel, Timestamp, load_model
from rules import FAMILIES
from rules.catalog import RULES
from rules.model.request import Operation
from rules.text import formats
from rules.warnings.policies import EFFECTIVE_POLICY, EFFECTIVE_RESPONDERS

_RULE_IDS: Final = (*RULES, EFFECTIVE_POLICY, EFFECTIVE_RESPONDERS)


def _check_rule_id(name: str) -> str:
    if name in FAMILIES:
        raise ValueError(
            f"'{name}' is a family; name one of its rules: {', '.join(FAMILIES[name])}"
        )
    if name not in _RULE_IDS:
        raise ValueError(f"no rule '{name}'{did_you_mean(name, _RULE_IDS)}")
    return name


def _check_path_or_object(value: Any) -> Any:
    if not (value and isinstance(value, str | dict)):
        raise ValueError("must be a path or an object")
    return value


def _check_labels(labels: dict[str, str]) -> dict[str, str]:
    for key, value in labels.items():
        if not formats.is_qualified_name(key):
            raise ValueError(f"the key {key!a} {formats.QUALIFIED_NAME_HELP}")
        if not formats.is_label_value(value):
            raise ValueError(f"the value {value!a} {formats.LABEL_VALUE_HELP}")
    return labels


_PathOrObject = Annotated[
    Any, AfterValidator(_check_path_or_object), WithJsonSchema({"type": ["string", "object"]})
]
_Labels = Annotated[dict[str, str], AfterValidator(_check_labels)]
_RuleId = Annotated[
    str, AfterValidator(_check_rule_id), Field(json_schema_extra={"enum": [*_RULE_IDS]})
]


class ExpectedResponder(FileModel):
    """A responder that a pod must have."""

    name: str = Field(min_length=1)
    priority: StrictInt | None = None
    """If absent, any priority is accepted."""


def _expand_name(value: Any) -> Any:
    return {"name": value} if isinstance(value, str) else value


NameOrResponder: TypeAlias = Annotated[
    ExpectedResponder, BeforeValidator(_expand_name, json_schema_input_type=str | ExpectedResponder)
]


class Case(FileModel):
    """One write and its expected result."""

    name: str = Field(min_length=1)
    object: Any
    """The object to write, or the path of a file or directory of objects."""
    old: Any = None
    """The stored object, or a path."""
    operation: Operation | None = None
    """Defaults to UPDATE for objects in old, and to CREATE for the rest."""
    subresource: str = ""
    """With status, validate a write to the status of old."""
    stored: bool = False
    """Validate object as stored, so that a violation in its status is an error.

    Otherwise, a new EvictionRequest needs no pod UID, whatever mutations are configured.
    """
    patch: PatchType | None = None
    """Treat object as a patch of this type to old."""
    field_manager: str = "kubectl"
    """The field manager of a patch of the type apply."""
    user: str = ""
    """The user who writes. Without it, identity guards are skipped."""
    groups: tuple[str, ...] = ()
    """The groups of that user."""
    now: Timestamp | None = None
    """Replaces the file's now."""
    denied: tuple[_RuleId, ...] = ()
    """All rules that must deny the write. If empty, it must be allowed."""
    warned: tuple[_RuleId, ...] | None = None
    """All rules that must warn. If absent, warnings are ignored."""
    policies: tuple[_PathOrObject, ...] | None = None
    """Replaces the file's policies. Policies apply only in a case that creates an object."""
    namespace_labels: _Labels | None = None
    """Replaces the file's namespaceLabels."""
    selected_by: tuple[str, ...] | None = None
    """All policies that must select each pod or workload, as NAME or KIND/NAME; [] for none."""
    responders: tuple[NameOrResponder, ...] | None = None
    """All responders that each new pod must have, including its own, in any order; [] for none."""

    @property
    def is_creation(self) -> bool:
        is_update = self.old is not None or self.patch or self.subresource
        return not is_update and self.operation in (None, Operation.CREATE)

    @model_validator(mode="after")
    def _check_policy_fields(self) -> Self:
        fields = (self.policies, self.namespace_labels, self.selected_by, self.responders)
        if not self.is_creation and any(each is not None for each in fields):
            raise ValueError(
                "policies, namespaceLabels, selectedBy and responders apply only to a new object; "
                "remove old, patch, subresource and operation"
            )
        return self

    @model_validator(mode="after")
    def _check_stored(self) -> Self:
        if self.stored and (self.subresource or self.operation == Operation.DELETE):
            raise ValueError("stored cannot be combined with subresource or operation: DELETE")
        return self


class CaseTable(FileModel):
    """Test cases and the settings that they share. Paths are relative to the file."""

    now: Timestamp | None = None
    """The time at which the cases are judged. Defaults to the current time."""
    namespace: str = "default"
    """The namespace of the objects that do not specify one."""
    rbac: tuple[str, ...] = ()
    """Files and directories with all roles and bindings."""
    cases: list[Case] = Field(min_length=1)
    policies: tuple[_PathOrObject, ...] | None = None
    """The cluster's responder policies and Namespaces: files, directories or inline objects.

    Other kinds are ignored. An invalid policy gives exit code 2.
    """
    namespace_labels: _Labels | None = None
    """All labels of the pods' namespace. If absent, they come from its manifest, if any."""
    mode: Literal["crd", "native", "auto"] = "auto"
    """Where the cluster reads a pod's responders: the annotation (crd) or the field (native)."""

    @property
    def is_namespace_given(self) -> bool:
        return "namespace" in self.model_fields_set

    @model_validator(mode="after")
    def _check_policies_are_given(self) -> Self:
        for index, case in enumerate(self.cases):
            if case.selected_by is not None and case.policies is None and self.policies is None:
                raise ValueError(f"cases[{index}].selectedBy: requires policies")
        return self


def read_cases(source: Source) -> CaseTable:
    """Read and validate a case file. Raises InputError with every error in it."""
    with source.raise_as_input_error():
        return load_model(CaseTable, source.name, source.read())
