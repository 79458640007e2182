"""Writes what pydantic's JSON would lose: secrets, subclasses, the names of classes and time zones, and bytes."""

import ast
import base64
import contextlib
import dataclasses
import functools
import sys
from collections.abc import Callable, Iterator, Mapping
from collections.abc import Set as AbstractSet
from contextvars import ContextVar
from datetime import datetime
from enum import Enum, auto
from typing import Any, cast, get_args, get_type_hints

from gestadb._backup import clone
from gestadb._compare import SECRETS, classes_in, distinct_parts, fields_of, origin_of, parts_of, zone_of
from gestadb._errors import GestaError
from gestadb._iterators import replace_parts, unprepared_parts
from gestadb._schema import (
    BASE64,
    CLASSES,
    TYPE,
    ZONES,
    Node,
    Schema,
    is_as_any,
    is_custom,
    is_secret,
    map_times,
    may_exclude,
)
from pydantic import PydanticUndefinedAnnotation, PydanticUserError
from pydantic.fields import FieldInfo
from pydantic_core import SchemaSerializer, core_schema


class Mode(Enum):
    STORE = auto()  # commands, events and states: without excluded fields
    REPLY = auto()  # also without secrets and the fields of subclasses
    REVEAL = auto()  # with everything


@dataclasses.dataclass(slots=True)
class Plan:
    """What the writer adds to one value. Objects are identified by their IDs."""

    tagged: AbstractSet[type[Any]] = frozenset()
    """The classes whose name it stores."""
    secrets: AbstractSet[int] = frozenset()
    """The secrets whose value it stores."""
    unzoned: AbstractSet[tuple[int, str]] = frozenset()
    """The fields whose time zones it does not store."""


@dataclasses.dataclass(slots=True)
class Trace:
    """What the writer has done with the parts of one value. Objects are identified by their IDs."""

    excluded: set[tuple[int, str]] = dataclasses.field(default_factory=set)
    secrets: set[int] = dataclasses.field(default_factory=set)
    written: set[int] = dataclasses.field(default_factory=set)
    """The objects that were written by a schema, and not by inference."""
    serialized: set[int] = dataclasses.field(default_factory=set)
    """The arguments of the application's serializers."""
    returned: set[int] = dataclasses.field(default_factory=set)
    """The parts of the results of serializers that declare a return type."""
    narrowed: dict[int, type] = dataclasses.field(default_factory=dict)
    """The declared class of each instance of a subclass that was written as that class."""
    widened: dict[int, type] = dataclasses.field(default_factory=dict)
    """The declared class of each instance of a subclass that was written in full."""


# A member of a union that matches nothing. Older versions of pydantic match a subclass with its declared class only if
# a member is a class without a wrapper. Otherwise they write all its fields.
_UNWRAPPED = core_schema.model_schema(type("Unwrapped", (), {}), core_schema.model_fields_schema({}))

_writing: ContextVar[tuple[Plan, Trace]] = ContextVar("writing")


class Writer:
    """Writes the values of any type, given the schema of each class."""

    def __init__(self, schema_of: Callable[[type[Any]], Schema]) -> None:
        self._schema_of = schema_of

    def write(self, schema: Schema, value: Any, mode: Mode, plan: Plan, trace: Trace) -> bytes:
        token = _writing.set((plan, trace))
        try:
            return self._serializer(schema, mode).to_json(value, by_alias=True, round_trip=True, warnings=False)
        finally:
            _writing.reset(token)

    def is_required(self, schema: Schema, value: Any, mode: Mode) -> bool:
        """Report whether pydantic's own JSON may reveal something, even if a reader gets the value back.

        pydantic ignores the annotations of a dataclass or a TypedDict where it infers, as for a tuple in a list field.
        """
        if mode is Mode.REVEAL:
            return False
        if schema.has_typed_dicts and (schema.has_exclusions or schema.has_serializers):
            return True
        may_infer = schema.may_infer_dataclasses or schema.has_iterables
        return may_infer and self.needs_schema([item for _, item in parts_of(value) or ()])

    def read_ahead(self, value: Any, mode: Mode) -> Any:
        """Return a value with lists for its iterators if it needs a schema, and otherwise with equivalent iterators.

        It also rebuilds reordered OrderedDicts.
        """
        unprepared = unprepared_parts(value)
        if not unprepared:
            return value
        if not any(isinstance(part, Iterator) for part in unprepared):
            return clone(value)
        if mode is Mode.REVEAL:
            return value
        read: dict[int, list[Any]] = {}

        def to_list(part: Any) -> Any:
            return read.setdefault(id(part), list(part)) if isinstance(part, Iterator) else part

        def to_iterator(part: Any) -> Any:
            if id(part) not in read:
                return part
            return iter(replace_parts(read[id(part)], to_iterator, self._unread_fields))

        listed = replace_parts(value, to_list, self._unread_fields)
        return listed if self.needs_schema(listed) else replace_parts(value, to_iterator, self._unread_fields)

    def _unread_fields(self, value: Any) -> set[str]:
        """Return the fields whose iterators pydantic may not read. They can be endless, or be files."""
        node = self._node_of(type(value))
        names = _excluded(_exclusions(node), value) | declared_exclusions(value.__class__)
        if node and self._schema_of(type(value)).has_serializers:
            for name, item in parts_of(value) or ():
                if isinstance(item, Iterator) and not type(item).__module__.startswith(("builtins", "pydantic")):
                    names.add(name)
        return names

    def _serializer(self, schema: Schema, mode: Mode) -> SchemaSerializer:
        return schema.serializer(mode.name, lambda node, config: self._write(node, config, mode))

    def _write(self, node: Node, config: Mapping[str, Any], mode: Mode) -> Node:
        if mode is Mode.REVEAL:
            node.pop("serialization_exclude", None)
            node.pop("serialization_exclude_if", None)
        serializer = node.get("serialization", {})
        function = serializer.get("function")
        if is_as_any(serializer):
            if mode is Mode.REPLY:
                return _written_by(lambda value: self._write_any(value, as_any=True))
            del node["serialization"]  # SerializeAsAny would bypass the writer
        if is_custom(serializer):
            node["serialization"] = self._traced(serializer, mode)
        if is_secret(node) and mode is not Mode.REPLY:
            node["serialization"] = _revealing(serializer, mode)
        elif node["type"] == "bytes" and not serializer and config.get("ser_json_bytes", "utf8") == "utf8":
            node["serialization"] = core_schema.wrap_serializer_function_ser_schema(
                lambda value, write: write_bytes(value) if isinstance(value, (bytes, bytearray)) else write(value)
            )
        elif node["type"] in CLASSES:
            if mode is Mode.REVEAL or not is_custom(serializer) or self._is_own(function, node["cls"]):
                return self._write_class(node, config, mode)
            if serializer["type"] == "function-wrap":  # a field's serializer has the last word, also on a subclass
                outer = node.pop("serialization")
                return core_schema.any_schema(serialization={**outer, "schema": self._write_class(node, config, mode)})
        elif node["type"] == "union":
            node["choices"] = [*node["choices"], _UNWRAPPED]
        elif node["type"] == "tagged-union":
            node["choices"] = {**node["choices"], TYPE: _UNWRAPPED}
        elif node["type"] == "typed-dict" and _exclusions(node):
            return _write_typed_dict(node)
        elif mode is not Mode.REVEAL and node["type"] == "any" and not serializer:
            return {**node, **_written_by(self._write_any)}
        return node

    def _write_class(self, node: Node, config: Mapping[str, Any], mode: Mode) -> Node:
        cls = node["cls"]
        exclusions = _exclusions(node)
        keys = {name: field.get("serialization_alias", name) for name, field in _fields(node).items()}
        reveals = mode is Mode.REVEAL
        has_zones = reveals or config.get("extra_fields_behavior") != "forbid"

        def write_object(value: Any, write: Callable[[Any], Any]) -> Any:
            plan, trace = _writing.get()
            own = type(value)
            inherits = own is not cls and isinstance(value, cls)
            may_widen = reveals or (mode is Mode.STORE and id(value) not in trace.returned)
            if inherits and may_widen and own in plan.tagged:
                trace.widened[id(value)] = cls
                return self._to_plain(value, mode)
            data = write(value)
            if not isinstance(value, origin_of(cls)):
                return data
            trace.written.add(id(value))
            may_infer = not reveals and id(value) not in trace.serialized
            if may_infer and node.get("root_model"):
                data = self._correct_inferred(value.root, data)
            if not isinstance(data, dict):
                return data
            for name, key in keys.items():
                if may_infer and key in data:
                    data[key] = self._correct_inferred(getattr(value, name, None), data[key])
            excluded = _excluded(exclusions, value)
            if inherits:
                trace.narrowed[id(value)] = cls
            if inherits and not reveals:
                for name in _excluded(_exclusions(self._node_of(own)), value) - excluded:
                    data.pop(keys.get(name), None)
                    excluded.add(name)
            trace.excluded.update((id(value), name) for name in excluded)
            for key, item in (getattr(value, "__pydantic_extra__", None) or {}).items():
                if may_infer and key in data and self.needs_schema(item):
                    data[key] = self._write_any(item)
            if own in plan.tagged:
                data[TYPE] = cls.__name__
            written = (name for name in fields_of(cls) or () if name not in excluded)
            zones = has_zones and _zones(value, [name for name in written if (id(value), name) not in plan.unzoned])
            return {**data, ZONES: zones} if zones else data

        wrapper = core_schema.wrap_serializer_function_ser_schema(write_object, schema=node)
        return core_schema.any_schema(serialization=wrapper)

    def _correct_inferred(self, value: Any, data: Any) -> Any:
        """Write again the objects that pydantic has inferred, because their field declares another type."""
        _, trace = _writing.get()
        if not isinstance(data, (dict, list)) or id(value) in trace.serialized:
            return data
        if fields_of(value.__class__) is not None:
            inferred = id(value) not in trace.written or any(n in data for n in declared_exclusions(value.__class__))
            return self._write_any(value) if inferred and self.needs_schema(value) else data
        items = dict(parts_of(value) or ())
        if len(items) != len(data):  # as in a TypedDict with excluded keys
            return {k: self._correct_inferred(items.get(k), data[k]) for k in data} if isinstance(data, dict) else data
        if isinstance(data, list):
            return list(map(self._correct_inferred, items.values(), data))
        return dict(zip(data, map(self._correct_inferred, items.values(), data.values()), strict=True))

    def _traced(self, serializer: Node, mode: Mode) -> Node:
        """Return a serializer of the application that also records its calls."""

        def serialize(*args: Any) -> Any:
            _, trace = _writing.get()
            result = self.read_ahead(serializer["function"](*args), mode)
            trace.serialized.add(id(args[1 if serializer.get("is_field_serializer") else 0]))
            if "return_schema" in serializer:
                trace.returned.update(map(id, distinct_parts(result)))
            elif mode is not Mode.REVEAL and self.needs_schema(result):
                return self._write_any(result)
            return result

        return {**serializer, "function": serialize}

    def _write_any(self, value: Any, as_any: bool = False) -> Any:
        """Write the objects in a value by their own schemas, if it is SerializeAsAny or pydantic cannot infer it."""
        if isinstance(value, SECRETS):
            return str(value)  # the mask, which older versions of pydantic do not infer
        if parts_of(value) is None:
            return write_bytes(value) if _is_binary(value) else value
        if not (as_any or self.needs_schema(value) or any(map(_is_binary, distinct_parts(value)))):
            return value
        if fields_of(value.__class__) is not None and self._node_of(type(value)):
            return self._to_plain(value, Mode.REPLY)
        excluded = declared_exclusions(value.__class__)
        _, trace = _writing.get()
        trace.excluded.update((id(value), name) for name in excluded)
        items = {key: self._write_any(item, as_any) for key, item in parts_of(value) or () if key not in excluded}
        return items if isinstance(value, Mapping) or dataclasses.is_dataclass(value) else list(items.values())

    def needs_schema(self, value: Any) -> bool:
        """Report whether a value has a dataclass that hides something. In Any, pydantic ignores its annotations."""
        return any(self.hides(cls) for cls in classes_in(value) if not hasattr(cls, "__pydantic_serializer__"))

    def hides(self, cls: type[Any]) -> bool:
        """Report whether a class has excluded fields or serializers, at any depth."""
        if not self.describes(cls):
            return bool(declared_exclusions(cast(type, cls)))
        schema = self._schema_of(cls)
        return schema.has_exclusions or schema.has_serializers

    def describes(self, cls: type[Any]) -> bool:
        """Report whether pydantic understands all annotations of a class."""
        return bool(self._node_of(cls))

    def _is_own(self, serializer: object, cls: type[Any]) -> bool:
        return bool(self._node_of(cls).get("serialization", {}).get("function") == serializer)

    def _node_of(self, cls: type[Any]) -> Node:
        """Return the node of a class in its own schema, or an empty one if pydantic cannot describe it alone."""
        try:
            return self._schema_of(cls).class_node()
        except (GestaError, PydanticUserError, PydanticUndefinedAnnotation):  # pydantic 2.9 raises the last
            return {}

    def _to_plain(self, value: Any, mode: Mode) -> Any:
        """Return the writer's encoding as dicts, lists and scalars."""
        serializer = self._serializer(self._schema_of(type(value)), mode)
        return serializer.to_python(value, mode="json", by_alias=True, round_trip=True, warnings=False)


@functools.lru_cache(maxsize=1024)
def declared_exclusions(cls: type[Any]) -> frozenset[str]:
    """Return the excluded fields of a dataclass without its schema, which one unknown annotation prevents."""
    names = set()
    for field in dataclasses.fields(cls) if dataclasses.is_dataclass(cls) else ():
        # Annotated[Decimal, Field(exclude=True)] is excluded even if Decimal is imported only for the type checker.
        options = [field.default, *_arguments_of(field.type, cls.__module__)]
        with contextlib.suppress(Exception):  # this may be the unknown annotation
            alone = type("Alone", (), {"__annotations__": {field.name: field.type}, "__module__": cls.__module__})
            options += get_args(get_type_hints(alone, include_extras=True)[field.name])
        if field.metadata.get("exclude") or any(isinstance(option, FieldInfo) and option.exclude for option in options):
            names.add(field.name)
    return frozenset(names)


def _arguments_of(annotation: Any, module: str) -> Iterator[Any]:
    """Yield the arguments of an annotation such as X[A, B], which may be a string, except those that are undefined."""
    if not isinstance(annotation, str):
        yield from get_args(annotation)
        return
    with contextlib.suppress(SyntaxError):
        match ast.parse(annotation, mode="eval").body:
            case ast.Subscript(slice=ast.Tuple(elts=arguments)):
                for argument in arguments:
                    with contextlib.suppress(Exception):
                        yield eval(ast.unparse(argument), vars(sys.modules[module]))


def _fields(node: Node) -> dict[str, Node]:
    """Return the fields of a class or a TypedDict."""
    if node.get("root_model"):
        return {}
    while node and node["type"] not in ("model-fields", "dataclass-args", "typed-dict"):
        node = node.get("schema", {})
    fields = node.get("fields", {})
    return fields if isinstance(fields, dict) else {field["name"]: field for field in fields}


def _exclusions(node: Node) -> dict[str, Node]:
    return {name: field for name, field in _fields(node).items() if may_exclude(field)}


def _excluded(exclusions: Mapping[str, Node], value: Any) -> set[str]:
    """Return the names of the fields that are excluded from this value."""
    items = value if isinstance(value, dict) else {n: getattr(value, n) for n in exclusions if hasattr(value, n)}
    return {
        name
        for name, field in exclusions.items()
        if name in items and (field.get("serialization_exclude") or field["serialization_exclude_if"](items[name]))
    }


def _write_typed_dict(node: Node) -> Node:
    exclusions = _exclusions(node)

    def write_dict(value: Any, write: Callable[[Any], Any]) -> Any:
        _, trace = _writing.get()
        data = write(value)
        trace.excluded.update((id(value), name) for name in _excluded(exclusions, value))
        return data

    return core_schema.any_schema(
        serialization=core_schema.wrap_serializer_function_ser_schema(write_dict, schema=node)
    )


def _written_by(function: Callable[[Any], Any]) -> Node:
    return core_schema.any_schema(serialization=core_schema.plain_serializer_function_ser_schema(function))


def _revealing(serializer: Node, mode: Mode) -> Node:
    """Return a replacement for the serializer that masks a secret."""

    def reveal(value: Any, *args: Any) -> Any:
        plan, trace = _writing.get()
        if not isinstance(value, SECRETS) or (mode is Mode.STORE and id(value) not in plan.secrets):
            return serializer["function"](value, *args)
        trace.secrets.add(id(value))
        return write_bytes(value.get_secret_value())

    return {**serializer, "function": reveal, "return_schema": core_schema.any_schema()}


def _is_binary(value: Any) -> bool:
    return isinstance(value, (bytes, bytearray)) and isinstance(write_bytes(value), dict)


def write_bytes(value: Any) -> Any:
    if not isinstance(value, (bytes, bytearray)):
        return value
    try:
        return value.decode()
    except UnicodeDecodeError:
        return {BASE64: base64.b64encode(value).decode()}


def _zones(value: Any, fields: list[str]) -> dict[str, str]:
    zones = {}

    def record(path: str, at: datetime) -> datetime:
        if zone := zone_of(at):
            zones[path] = zone
        return at

    for name in fields:
        map_times(getattr(value, name, None), name, record)
    return zones
