"""Builds a printer column for ``kubectl get``."""

from typing import Final

from cli.crd.type_hints import Schema


def column(
    name: str, path: str, description: str, *, type_: str = "string", wide: bool = False
) -> Schema:
    return {
        "name": name,
        "type": type_,
        "description": description,
        **({"priority": 1} if wide else {}),
        "jsonPath": path,
    }


AGE_COLUMN: Final = column(
    "Age", ".metadata.creationTimestamp", "Time since the object was created.", type_="date"
)
