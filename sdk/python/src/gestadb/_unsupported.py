"""Explains why pydantic has no schema for a type. Its own error does not name the field."""

import dataclasses
import typing
from typing import Any

import pydantic
from gestadb._errors import GestaError, invalid

_BASES = (str, int, float, bytes, list, dict, set, frozenset, tuple)


def unsupported(cls: Any, name: str, error: pydantic.PydanticUserError) -> GestaError:
    """Return the error for a type that pydantic has refused. Only its message has the field's path."""
    field, problem = _locate(cls, "data", ()) or ("data", error.message)
    return invalid("data", f"cannot encode {name} as JSON: {field}: {problem}")


def _locate(annotation: Any, field: str, parents: tuple[Any, ...]) -> tuple[str, str] | None:
    """Return the innermost field that pydantic refuses and its problem, or None if none is found."""
    error = _error_of(annotation)
    if error is None or annotation in parents:
        return None
    parts = _parts(annotation, field)
    for path, part in parts:
        if found := _locate(part, path, (*parents, annotation)):
            return found
    if not isinstance(error, pydantic.PydanticSchemaGenerationError):
        return field, error.message
    cls = typing.get_origin(annotation) or annotation
    if not isinstance(cls, type) or _has_fields(cls) or any(_error_of(part) for _, part in parts):
        return None  # the cause is in a parent that it refers to, or in an annotation that cannot be resolved
    base = next((base for base in _BASES if issubclass(cls, base)), None)
    replacement = f"{base.__name__} or a NewType of it" if base else "a dataclass or a pydantic model"
    remedy = f"use {replacement}, or define __get_pydantic_core_schema__"
    return field, f"pydantic does not support the class {cls.__name__}; {remedy}"


def _error_of(annotation: Any) -> pydantic.PydanticUserError | None:
    try:
        if typing.get_origin(annotation) is typing.Annotated:
            # Outside a class, pydantic would warn that the application's Field(exclude=True) has no effect.
            annotation = dataclasses.make_dataclass("Owner", [("field", annotation)])
        pydantic.TypeAdapter(annotation)
    except pydantic.PydanticUserError as e:
        return e
    except Exception:  # a part may be valid only in its context
        return None
    return None


def _has_fields(cls: Any) -> bool:
    return dataclasses.is_dataclass(cls) or hasattr(cls, "_fields") or hasattr(cls, "__required_keys__")


def _parts(annotation: Any, field: str) -> list[tuple[str, Any]]:
    """Return the types that an annotation consists of, each with the path of its field."""
    cls = typing.get_origin(annotation) or annotation
    arguments = typing.get_args(annotation)
    if cls is typing.Annotated:
        return [(field, arguments[0])]
    if isinstance(cls, typing.NewType):
        return [(field, cls.__supertype__)]
    try:
        hints = typing.get_type_hints(cls, include_extras=True) if _has_fields(cls) else {}
    except (NameError, TypeError):
        hints = {}
    parts = [(field, argument) for argument in arguments if argument is not ...]
    parts += [(f"{field}.{name}", hint) for name, hint in hints.items()]
    return [(path, part) for path, part in parts if (typing.get_origin(part) or part) is not typing.ClassVar]
