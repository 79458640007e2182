"""Declares a type to the server, as the JSON Schema of what its codec writes. See docs/reference/declared-types.md.

A different declaration can refuse a start, so it must not depend on the version of pydantic or on unrelated imports.
pydantic's own JSON Schema is not used, because it misdescribes decimals and serializers, and lacks the keys of _writer.
"""

import contextlib
import json
import logging
from collections.abc import Collection, Hashable
from typing import Any, Literal, NamedTuple

import pydantic
from gestadb._codec import JSON, codec_for
from gestadb._compare import origin_of
from gestadb._declared_scalars import Config, Json, any_of, record, refined, scalar
from gestadb._errors import GestaError
from gestadb._fields import _SCALARS, _is_pydantics, read_keys
from gestadb._schema import _CHILDREN, CLASSES, TYPE, ZONES, Node, is_custom, is_secret

log = logging.getLogger("gestadb")

MAX_BYTES = 64 << 10

_DEFINITION_BYTES = 16  # for the name of a definition, and an opaque body
_ENUMS = ("enum", "literal")
_DEFINED = (*CLASSES, *_ENUMS, "typed-dict")
_ANY: Node = {"type": "any"}


def declare(
    cls: type[Any],
    role: Literal["state", "command", "event"],
    registered: Collection[type[Any]] = (),
    reveal: bool = False,
) -> str:
    """Return the declaration of a type, or "" if it is not JSON. `registered` has all types of its kind."""
    codec = codec_for(cls)
    if codec.content_type != JSON:
        return ""
    try:
        is_exact = role == "event" and isinstance(cls, type)  # an event has exactly its registered class
        place = _Place({}, unrelated=frozenset(type.__subclasses__(cls) if is_exact else registered))
        return _Declaration(role == "command", reveal).write(codec._schema._schema, place)
    except Exception:  # a declaration must never keep a handler from attaching
        log.debug("cannot describe %s, so it is declared as opaque", cls, exc_info=True)
        return "{}"


class _Place(NamedTuple):
    """What the enclosing types contribute to the schema of a value."""

    config: Config
    ambiguous: bool = False  # a reader may need the name of the value's class
    subclass: bool = False  # only that name selects the class
    discriminator: str = ""
    unrelated: frozenset[type[Any]] = frozenset()  # subclasses that do not occur here


class _Declaration:
    """Describes each class once, breadth first. Those that exceed the size limit are opaque."""

    def __init__(self, command: bool, reveal: bool) -> None:
        self._command = command  # other programs write commands too, so everything that is read counts
        self._reveal = reveal
        self._nodes: dict[str, Node] = {}  # by pydantic's references
        self._numbers: dict[Hashable, int] = {}
        self._queue: list[tuple[Node, _Place]] = []

    def write(self, node: Node, place: _Place) -> str:
        root = self._reference(node, place)
        definitions: dict[str, Json] = {}
        size = len(_compact({**root, "$defs": {}}))
        for number, entry in enumerate(self._queue):  # the queue grows during the loop
            queued = len(self._queue)
            schema = self._body(*entry)
            needed = size + len(_compact(schema))
            if needed + len(self._queue) * _DEFINITION_BYTES <= MAX_BYTES:
                size = needed
            else:
                schema = {}
                self._forget_references(queued)
            definitions[str(number)] = schema
        return _compact({**root, "$defs": definitions})

    def _forget_references(self, first: int) -> None:
        while len(self._queue) > first:
            self._queue.pop()
            self._numbers.popitem()

    def _reference(self, node: Node, place: _Place) -> Json:
        place = place._replace(config=node.get("config", place.config))
        key = id(node) if node["type"] in _ENUMS else (id(node), id(place.config), *place[1:])
        if key not in self._numbers:
            self._numbers[key] = len(self._queue)
            self._queue.append((node, place))
        return {"$ref": f"#/$defs/{self._numbers[key]}"}

    def _describe(self, node: Node, place: _Place) -> Json:
        return self._reference(node, place) if node["type"] in _DEFINED else self._body(node, place)

    def _body(self, node: Node, place: _Place) -> Json:
        if is_custom(node.get("serialization", {})):
            return {}
        parts = _Place(place.config, place.ambiguous)
        match node["type"]:
            case "definitions":
                for definition in node["definitions"]:
                    self._nodes.setdefault(definition["ref"], definition)
                return self._describe(node["schema"], place)
            case "definition-ref":
                return self._reference(self._nodes[node["schema_ref"]], place)
            case "default" | "custom-error":
                return self._describe(node["schema"], place)
            case "json-or-python":
                return self._describe(_unwrap_secret(node, "json_schema"), place)
            case "lax-or-strict":
                return self._describe(_unwrap_secret(node, "strict_schema"), place)
            case "chain":  # pydantic adds the later steps for constraints
                return refined(self._describe(node["steps"][0], place))
            case "function-after" | "function-before" | "function-wrap":
                return self._validated(node, place)
            case "nullable":
                return any_of([self._describe(node["schema"], place), {"type": "null"}])
            case "union":
                return self._union(node, place)
            case "tagged-union":
                return self._tagged_union(node, place)
            case "model" | "dataclass":
                return self._class(node, place)
            case "model-fields" | "dataclass-args" | "typed-dict":
                return self._fields(node, place)
            case "dict" | "ordered-dict" | "frozendict" | "counter":
                return self._mapping(node, parts)
            case "list" | "deque" | "set" | "frozenset" | "generator":
                return self._list(node, node.get("items_schema", _ANY), parts)
            case "tuple" if node.get("variadic_item_index") is None:
                return self._tuple(node["items_schema"], parts)
            case "tuple" if len(node["items_schema"]) == 1:
                return self._list(node, node["items_schema"][0], parts)
            case "named-tuple":
                return self._tuple([item["schema"] for item in node["fields"]], parts)
            case "call":  # a NamedTuple in older versions of pydantic
                return self._tuple([item["schema"] for item in node["arguments_schema"]["arguments_schema"]], parts)
        return scalar(node, place.config)

    def _resolve(self, node: Node) -> Node:
        return self._nodes[node["schema_ref"]] if node["type"] == "definition-ref" else node

    def _validated(self, node: Node, place: _Place) -> Json:
        function = node["function"]["function"]
        sees_input = node["type"] != "function-after" and not _is_pydantics(function)
        if self._command and sees_input and self._resolve(node["schema"])["type"] not in _SCALARS:
            return {}  # it can read any field
        return refined(self._describe(node["schema"], place))

    def _union(self, node: Node, place: _Place) -> Json:
        choices = [choice[0] if isinstance(choice, tuple) else choice for choice in node["choices"]]
        if sum(self._resolve(choice)["type"] not in _SCALARS for choice in choices) > 1:
            place = place._replace(ambiguous=True)
        return any_of([self._describe(choice, place) for choice in choices])

    def _tagged_union(self, node: Node, place: _Place) -> Json:
        discriminator = node["discriminator"]
        while isinstance(discriminator, list):  # the paths of a field's name and its alias
            discriminator = discriminator[0]
        if isinstance(discriminator, str):
            place = place._replace(discriminator=discriminator)
        choices = [self._describe(choice, place) for choice in node["choices"].values()]
        return refined(any_of(choices), callable(discriminator))

    def _class(self, node: Node, place: _Place) -> Json:
        """Describe a class, and the subclasses that its module defines. Others differ between processes."""
        cls = node["cls"]
        if cls is pydantic.BaseModel or (self._command and node.get("custom_init")):
            return {}
        subclasses = [] if place.subclass else _subclasses(cls, place.unrelated)
        local = [sub for sub in subclasses if sub.__module__ == cls.__module__ and origin_of(sub) is sub]
        choices = [self._own_fields(node, place._replace(ambiguous=place.ambiguous or bool(local)))]
        for subclass in local:
            with contextlib.suppress(GestaError):  # no value can contain a class without a schema
                choices.append(self._describe(codec_for(subclass)._schema._schema, place._replace(subclass=True)))
        return refined(any_of(choices), local != subclasses)

    def _own_fields(self, node: Node, place: _Place) -> Json:
        schema = self._describe(node["schema"], _Place(place.config, discriminator=place.discriminator))
        if schema and not node.get("root_model"):
            if place.ambiguous or place.subclass:
                schema["properties"][TYPE] = {"const": node["cls"].__name__}
            if place.subclass:
                schema["required"].append(TYPE)
            if self._has_times(node["schema"]):
                schema["properties"][ZONES] = {"type": "object", "additionalProperties": {"type": "string"}}
        return refined(schema, node.get("post_init") or node.get("custom_init"))

    def _fields(self, node: Node, place: _Place) -> Json:
        parts = _Place(place.config, place.ambiguous)
        properties: dict[str, Json] = {}
        aliases: dict[str, Json] = {}
        required = []
        for name, field, keys in read_keys(node, place.config):
            omitted = field.get("init_only") or (field.get("serialization_exclude") and not self._reveal)
            if omitted and not self._command:
                continue
            written = field.get("serialization_alias", name)
            schema = properties[written] = self._describe(field["schema"], parts)
            for key, *below in keys:
                aliases[key] = {**({} if below else schema), "deprecated": True, "x-alias-of": written}
            is_needed = field.get("required", node.get("total", True)) and field.get("init") is not False
            if (is_needed and field["schema"]["type"] != "default") or name == place.discriminator:
                required.append(written)
        extra = node.get("extra_behavior") or place.config.get("extra_fields_behavior")
        others = self._describe(node.get("extras_schema", _ANY), parts) if extra == "allow" else False
        # A closed object is assumed to drop an unknown field, and not to refuse it.
        return refined(record(aliases | properties, required, others), extra == "forbid")

    def _mapping(self, node: Node, place: _Place) -> Json:
        keys = self._resolve(node.get("keys_schema", _ANY))
        values = node.get("values_schema", _ANY)
        bounded = node.get("min_length") or node.get("max_length") is not None
        described = scalar(keys, place.config)
        names = described.get("enum", ())
        if names and all(isinstance(name, str) for name in names):
            return refined(record(dict.fromkeys(names, self._reference(values, place)), []))  # it refuses other keys
        accepts_any_key = keys["type"] == "any" or described == {"type": "string"}
        schema = {"type": "object", "additionalProperties": self._describe(values, place)}
        return refined(schema, bounded or not accepts_any_key)

    def _list(self, node: Node, items: Node, place: _Place) -> Json:
        lengths = {"minItems": node.get("min_length"), "maxItems": node.get("max_length")}
        schema = {"type": "array", "items": self._describe(items, place)}
        return schema | {keyword: length for keyword, length in lengths.items() if length is not None}

    def _tuple(self, items: list[Node], place: _Place) -> Json:
        required = sum(item["type"] != "default" for item in items)
        schema: Json = {"type": "array", "minItems": required, "maxItems": len(items)}
        if items:
            schema["prefixItems"] = [self._describe(item, place) for item in items]
        return schema

    def _has_times(self, fields: Node) -> bool:
        """Report whether a class has a datetime outside of its nested classes, which store their own zones."""
        pending = [fields]
        seen = set()
        for node in pending:
            if isinstance(node, (list, tuple)):
                pending += node
            elif isinstance(node, dict) and id(node) not in seen:
                seen.add(id(node))
                kind = node.get("type")
                if kind == "datetime":
                    return True
                if not isinstance(kind, str):  # the fields of a model, or the choices of a union
                    pending += node.values()
                elif kind not in CLASSES:
                    pending += [self._resolve(node), *map(node.get, _CHILDREN)]
        return False


def _unwrap_secret(node: Node, key: str) -> Node:
    """Return a part of a node. For a secret, skip the function that constructs it, which refuses nothing."""
    part = node[key]
    return part["schema"] if is_secret(node) and part["type"] == "function-after" else part


def _subclasses(cls: type[Any], unrelated: Collection[type[Any]]) -> list[type[Any]]:
    """Return the subclasses at any depth. A redefinition, as by `dataclass(slots=True)`, replaces the original."""
    found: dict[tuple[str, str], type[Any]] = {}
    pending = [cls]
    for parent in pending:
        children = {(child.__module__, child.__qualname__): child for child in type.__subclasses__(parent)}
        new = {name: child for name, child in children.items() if child not in unrelated and name not in found}
        found |= new
        pending += new.values()
    return [found[name] for name in sorted(found)]


def _compact(schema: Json) -> str:
    return json.dumps(schema, separators=(",", ":"), sort_keys=True, allow_nan=False)
