"""The fields that a handler reads from a command's data, as its pydantic schema describes them."""

import contextlib
import re
from collections import defaultdict
from collections.abc import Collection, Iterator, Mapping
from dataclasses import dataclass, field
from typing import Any, NamedTuple

import pydantic
import pydantic_core
from gestadb import _protobuf
from gestadb._codec import JSON, codec_for
from gestadb._errors import GestaError
from gestadb._schema import CLASSES, TYPE, ZONES, Node, _paths, _read_aliases

# A type that exceeds a limit, such as a recursive one, is declared to the greatest depth that fits.
MAX_DEPTH = 16
MAX_PATHS = 4096
MAX_PATH_BYTES = 1024
MAX_TOTAL_BYTES = 32 << 10

NO_FIELD = "_gesta_none"  # declared for a nested object without fields, since a path that ends there accepts any

_ANY: Node = {"type": "any"}
_WRAPPERS = ("default", "nullable", "function-after", "custom-error")
_SCALARS = frozenset(
    {"none", "bool", "int", "float", "decimal", "fraction", "complex", "str", "date", "time", "datetime", "timedelta"}
    | {"literal", "enum", "url", "multi-host-url", "uuid", "json", "is-instance", "missing-sentinel"}
)


@dataclass(slots=True)
class Shape:
    """The JSON that a schema reads. None in place of a shape accepts any value."""

    members: dict[str, "Shape | None"]
    closed: bool  # whether the other members of an object are dropped
    others: "Shape | None"
    items: "Shape | None"

    def covers(self, value: object) -> bool:
        if type(value) is dict:
            for name, member in value.items():
                if self.closed and name not in self.members:
                    return False
                shape = self.members.get(name, self.others)
                if shape and not shape.covers(member):
                    return False
        elif self.items and type(value) is list:
            return all(map(self.items.covers, value))
        return True


class Fields(NamedTuple):
    """The fields of one command."""

    paths: list[str]
    shape: Shape | None
    message: type[Any] | None = None  # a Protobuf class, whose fields the server reads from its descriptor

    def covers(self, content_type: str, data: bytes) -> bool:
        """Report whether the handler is known to read every field of a payload."""
        if self.message and content_type == _protobuf.CONTENT_TYPE:
            return _protobuf.has_all_fields(self.message, data)
        if self.message or content_type != JSON:
            return not data
        try:
            return self.shape is None or self.shape.covers(pydantic_core.from_json(data))
        except ValueError:  # nested too deeply
            return False


def command_fields(cls: type[Any], registered: Collection[type[Any]]) -> Fields | None:
    """Return the fields of a command or event, or None if they cannot be listed. `registered` has its kind's types."""
    if _protobuf.name_of(cls):
        return Fields([], None, cls)
    walk = _Walk()
    try:
        root = walk.level([(codec_for(cls)._schema._schema, {})], registered)
    except (pydantic.PydanticUserError, pydantic.PydanticUndefinedAnnotation):  # the first value reports it
        return None
    if root.opaque:
        return None
    fields = None
    for depth in range(1, MAX_DEPTH + 1):
        previous_size = walk.size
        walk.size = 0
        shape = walk.shape(root, depth)
        paths = sorted(_list_paths(shape, ""))
        sizes = [len(path.encode()) for path in paths]
        short = max(sizes, default=0) <= MAX_PATH_BYTES and sum(sizes) <= MAX_TOTAL_BYTES
        if not short or max(walk.size, len(paths)) > MAX_PATHS:
            break
        fields = Fields(paths, shape)
        if walk.size == previous_size:  # the type has no deeper level
            break
    return fields


def _list_paths(shape: Shape | None, path: str) -> Iterator[str]:
    """Yield the paths of a value. In `path`, a period precedes each name."""
    if shape is None:
        yield path.removeprefix(".") or "*"
        return
    for name, member in shape.members.items():
        yield from _list_paths(member, path + "." + re.sub(r"[\\.\[\]*]", r"\\\g<0>", name))
    if shape.closed and not shape.members and path:
        yield from _list_paths(None, f"{path}.{NO_FIELD}")
    if not shape.closed and (shape.members or shape.others):
        yield from _list_paths(shape.others, path + ".*")
    if shape.items:
        yield from _list_paths(shape.items, path + "[]")


def read_keys(node: Node, config: Mapping[str, Any]) -> Iterator[tuple[str, Node, list[list[Any]]]]:
    """Yield the name and the schema of each field of a class, and the paths from which it is read."""
    fields = _read_aliases(node, config)["fields"]
    named = fields if isinstance(fields, dict) else {f["name"]: f for f in fields}
    by_name = any(options.get(key) for options in (node, config) for key in ("populate_by_name", "validate_by_name"))
    for name, member in named.items():
        yield name, member, _paths(member.get("validation_alias", name)) + ([[name]] if by_name else [])


_Reader = tuple[Node, Mapping[str, Any]]  # a schema, with the configuration of its class


@dataclass
class _Level:
    """The schemas of a value's parts, merged over the members of its unions."""

    opaque: bool = False
    is_object: bool = False
    members: defaultdict[str, list[_Reader]] = field(default_factory=lambda: defaultdict(list))
    others: list[_Reader] = field(default_factory=list)
    mappings: list[_Reader] = field(default_factory=list)  # the values of dicts, which also read listed members
    items: list[_Reader] = field(default_factory=list)

    def add_fields(self, node: Node, config: Mapping[str, Any]) -> None:
        self.is_object = True
        for _, member, keys in read_keys(node, config):
            for key, *below in keys:
                readers = self.members[key] if key else self.others  # a path cannot have an empty name
                readers.append((_ANY if below else member["schema"], config))
        if (node.get("extra_behavior") or config.get("extra_fields_behavior")) == "allow":
            self.others.append((node.get("extras_schema", _ANY), config))


class _Walk:
    """Converts schemas to shapes. It stops descending when `size` exceeds MAX_PATHS."""

    def __init__(self) -> None:
        self.size = 0
        self._definitions: dict[str, Node] = {}

    def shape(self, level: _Level, depth: int) -> Shape | None:
        self.size += 1
        if level.opaque or depth == 0 or self.size > MAX_PATHS:
            return None

        def below(readers: list[_Reader]) -> Shape | None:
            return self.shape(self.level(readers), depth - 1) if readers else None

        members = {name: below(readers + level.mappings) for name, readers in level.members.items()}
        shape = Shape(members, level.is_object and not level.others, below(level.others), below(level.items))
        return shape if shape.closed or members or shape.others or shape.items else None

    def level(self, readers: list[_Reader], registered: Collection[type[Any]] = ()) -> _Level:
        level = _Level()
        pending = list(readers)
        seen = set()
        for node, inherited in pending:
            if id(node) not in seen:
                seen.add(id(node))
                config = node.get("config", inherited)
                pending += [(inner, config) for inner in self._add(level, node, config, registered)]
        return level

    def _add(self, level: _Level, node: Node, config: Mapping[str, Any], registered: Collection[type]) -> list[Node]:
        """Add what a schema reads to a level, and return the other schemas that read the same value."""
        match node["type"]:
            case "definitions":
                self._definitions |= {definition["ref"]: definition for definition in node["definitions"]}
                return [node["schema"]]
            case "definition-ref":
                return [self._definitions.get(node["schema_ref"], _ANY)]
            case kind if kind in _WRAPPERS or node.get("root_model"):
                return [node["schema"]]
            case "function-before" | "function-wrap" if _is_pydantics(node["function"]["function"]):
                return [node["schema"]]
            case "json-or-python":
                return [node["json_schema"]]
            case "lax-or-strict":
                return [node["lax_schema"], node["strict_schema"]]
            case "chain":
                return [node["steps"][0]]
            case "union":
                return [choice[0] if isinstance(choice, tuple) else choice for choice in node["choices"]]
            case "tagged-union":
                return list(node["choices"].values())
            case kind if kind in CLASSES and not node.get("custom_init"):
                level.members.update({name: [(_ANY, config)] for name in (TYPE, ZONES)})
                return [node["schema"], *_subclass_schemas(node["cls"], registered)]
            case "model-fields" | "dataclass-args" | "typed-dict":
                level.add_fields(node, config)
            case "dict" | "ordered-dict" | "frozendict":
                values = (node.get("values_schema", _ANY), config)
                level.others.append(values)
                level.mappings.append(values)
            case "list" | "deque" | "set" | "frozenset" | "generator":
                level.items.append((node.get("items_schema", _ANY), config))
            case "tuple":
                level.items += [(item, config) for item in node["items_schema"]]
            case "named-tuple":
                level.items += [(item["schema"], config) for item in node["fields"]]
            case "call":  # a NamedTuple in older versions of pydantic
                level.items += [(item["schema"], config) for item in node["arguments_schema"]["arguments_schema"]]
            case kind:
                level.opaque |= kind not in _SCALARS
        return []


def _is_pydantics(function: object) -> bool:
    """Report whether a validator is pydantic's own. One of the application can read any field."""
    module = getattr(getattr(function, "func", function), "__module__", None) or ""
    return module.startswith("pydantic.")


def _subclass_schemas(cls: type[Any], registered: Collection[type[Any]]) -> Iterator[Node]:
    """Yield the schemas that TYPE can select in place of a class, apart from other commands and events."""
    if cls is pydantic.BaseModel:
        yield _ANY
        return
    for subclass in type.__subclasses__(cls):
        if subclass not in registered:
            # No command can contain a class without a schema.
            with contextlib.suppress(GestaError, pydantic.PydanticUserError, pydantic.PydanticUndefinedAnnotation):
                yield codec_for(subclass)._schema._schema
