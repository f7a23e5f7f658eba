"""An entry in the ``responders`` of a test case."""

from typing import Annotated, Any, TypeAlias

from pydantic import BeforeValidator, Field, StrictInt

from cluster.files.models import FileModel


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
