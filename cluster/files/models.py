"""Validate a YAML or JSON file with a pydantic model, reporting every error with its line."""

from collections.abc import Iterable, Iterator, Sequence
from datetime import datetime
from typing import Annotated, Any, Final, get_args

from pydantic import BaseModel, BeforeValidator, ConfigDict, ValidationError, model_validator
from pydantic.alias_generators import to_camel
from pydantic_core import ErrorDetails

from cluster.files.content import FileError
from cluster.files.documents import Document, read_document
from cluster.files.positions import Step, position_of_field
from cluster.files.yaml_values import DocumentError
from rules.text.texts import closest_match
from rules.text.times import parse_time

_MAX_ERRORS: Final = 100
_MESSAGES: Final = {
    "missing": "is required",
    "model_type": "must be a mapping",
    "dict_type": "must be a mapping",
    "list_type": "must be a list",
    "tuple_type": "must be a list",
}
"""Replacements for pydantic's messages that speak of Python types, by error type."""


Timestamp = Annotated[datetime, BeforeValidator(lambda value: parse_time(str(value)))]
"""An RFC 3339 timestamp, parsed as the API server parses it."""


class FileModel(BaseModel):
    """A part of a Kubernetes-style file: camelCase keys, no unknown keys, and null means absent."""

    model_config = ConfigDict(
        alias_generator=to_camel, extra="forbid", frozen=True, use_attribute_docstrings=True
    )

    @model_validator(mode="before")
    @classmethod
    def _drop_nulls(cls, value: Any) -> Any:
        if isinstance(value, dict):
            return {key: item for key, item in value.items() if item is not None}
        return value


def load_model[ModelT: BaseModel](model: type[ModelT], name: str, data: bytes) -> ModelT:
    """Parse and validate the content of the file ``name``. Raises FileError with all errors."""
    document = read_document(name, data)
    try:
        result = model.model_validate(document.value)
    except ValidationError as error:
        found = validation_problems(model, document, error)
        raise file_error(name, [*document.problems, *found]) from None
    if document.problems:
        raise file_error(name, document.problems)
    return result


def file_error(name: str, problems: Iterable[DocumentError]) -> FileError:
    """Build one error that lists ``problems`` in file order, as ``file:line: path: message``."""
    lines = [
        ": ".join(filter(None, (f"{name}:{problem.line}", problem.path, problem.message)))
        for problem in sorted(dict.fromkeys(problems), key=lambda each: (each.line, each.column))
    ]
    if len(lines) > _MAX_ERRORS:
        lines[_MAX_ERRORS:] = [f"{name}: more errors follow"]
    return FileError(*lines)


def field_error(document: Document, steps: Sequence[Step], message: str) -> DocumentError:
    """Build an error with the line of the field at a path such as ``("cases", 0, "name")``."""
    position = position_of_field(document.position, steps)
    return DocumentError(message, position.line, position.column, tuple(steps))


def validation_problems(
    model: type[BaseModel], document: Document, error: ValidationError
) -> Iterator[DocumentError]:
    """Convert pydantic's validation errors to errors with their lines in ``document``."""
    for details in error.errors(include_url=False)[: _MAX_ERRORS + 1]:
        steps = [step for step in details["loc"] if step != "[key]"]
        yield field_error(document, steps, _error_message(model, details))


def _error_message(model: type[BaseModel], details: ErrorDetails) -> str:
    if details["type"] == "extra_forbidden":
        *parents, key = details["loc"]
        close = closest_match(str(key), _allowed_keys_at_path(model, parents))
        return f"unknown key; did you mean '{close}'?" if close else "unknown key"
    message = details["msg"].removeprefix("Value error, ").replace("Input should", "must", 1)
    return _MESSAGES.get(details["type"], message)


def _allowed_keys_at_path(annotation: Any, steps: Sequence[Step]) -> Iterator[str]:
    """Yield the keys that the pydantic type ``annotation`` allows at the field path ``steps``."""
    if not hasattr(annotation, "model_fields"):
        for argument in get_args(annotation):
            yield from _allowed_keys_at_path(argument, steps)
        return
    fields = {field.alias or name: field for name, field in annotation.model_fields.items()}
    for position, step in enumerate(steps):
        if step in fields:
            yield from _allowed_keys_at_path(fields[step].annotation, steps[position + 1 :])
            return
    yield from fields
