"""Variants of a type's pydantic schema, for the values that pydantic's own JSON would change.

The reader understands the three keys below, which _writer adds, and JSON numbers that have more digits than a float.
No variant changes the application's classes.
"""

import base64
import contextlib
import dataclasses
import math
import threading
from collections.abc import Callable, Iterator, Mapping
from datetime import date, datetime, time
from decimal import Decimal
from pathlib import PurePath
from typing import Any, TypeAlias, TypeVar
from uuid import UUID
from zoneinfo import ZoneInfo

from gestadb import _enums, _numbers
from gestadb._compare import FROZENDICTS, SEQUENCES, fields_of
from pydantic_core import SchemaSerializer, SchemaValidator, ValidationError, core_schema, to_json, to_jsonable_python

T = TypeVar("T")

PREFIX = "_gesta_"
TYPE = PREFIX + "type"  # in an object: the name of its class
ZONES = PREFIX + "zones"  # in an object: the names of the time zones in its fields, by path
BASE64 = PREFIX + "base64"  # the only key of an object that replaces bytes which are not UTF-8

Node: TypeAlias = Any
"""A pydantic core schema, or one of its fields."""
Visit: TypeAlias = Callable[[Node, Mapping[str, Any]], Node]


CLASSES = ("model", "dataclass")
_CHILDREN = (
    *("schema", "items_schema", "values_schema"),
    *("choices", "definitions", "fields", "steps", "serialization", "arguments_schema", "extras_schema"),
    *("json_schema", "python_schema", "lax_schema", "strict_schema", "return_schema"),
)
_NOT_SETS = (
    *CLASSES,
    *("model-fields", "model-field", "dataclass-args", "dataclass-field", "definitions", "definition-ref"),
    *("default", "nullable", "union", "tagged-union", "list", "tuple", "dict", "literal", "enum"),
    *("none", "bool", "int", "float", "decimal", "str", "bytes", "uuid", "date", "time", "datetime", "timedelta"),
)
_building = threading.Lock()


class Schema:
    """The schema of one type. Each variant is compiled when a value first needs it."""

    def __init__(self, schema: Node, schema_of: Callable[[type[Any]], "Schema"], strict: bool | None) -> None:
        self._schema, self._schema_of, self._strict = schema, schema_of, strict
        self._compiled: dict[str, Any] = {}
        self._enums = {node["ref"]: node for node in schema.get("definitions", ()) if node["type"] == "enum"}
        self._config: Any = {}
        self._classes: set[type[Any]] = set()
        self.has_decimals = self.has_secrets = self.has_unions = False
        self.has_exclusions = self.has_serializers = self.has_private = self.has_typed_dicts = self._has_as_any = False
        self.has_iterables = False
        self.has_frozensets = False
        self._allows_sets = False
        self.typed_dict_keys: set[str] = set()
        self._has_unread_members = False
        self.has_unread_keys = False
        """Whether pydantic writes a field or a dict's item under a key that it does not read."""
        _rewrite(schema, self._inspect, {})
        has_dataclasses = any(map(dataclasses.is_dataclass, self._classes))
        self.may_infer_dataclasses = has_dataclasses and (
            self._has_as_any or self.has_exclusions or self.has_serializers
        )
        """Whether pydantic may write a declared dataclass without regard to its annotations."""

    @property
    def may_have_sets(self) -> bool:
        """Whether a value that matches its annotations can contain a set. A subclass can add any field."""
        return self._allows_sets or any(map(type.__subclasses__, self._classes))

    @property
    def reader(self) -> SchemaValidator:
        return self._variant("reader", SchemaValidator, self._read)

    @property
    def validator(self) -> SchemaValidator:
        """The validator that pydantic would compile."""
        return self._variant("validator", SchemaValidator, lambda node, *_: node)

    @property
    def key_reader(self) -> SchemaValidator:
        """pydantic's validator, except that it reads every key that pydantic writes."""
        return self._variant("key_reader", SchemaValidator, lambda node, config, _: self._read_keys(node, config))

    @property
    def _member_reader(self) -> SchemaValidator:
        """The reader, except that it finds the members of enums and literals by their JSON.

        It gets only data that has been refused, so that it cannot change how a union reads a stored value.
        """
        return self._variant("member_reader", SchemaValidator, self._read_members)

    def reordered(self) -> list["Schema"]:
        """Return this schema with each other member first in its unions, except for those within classes."""
        _, size = _rotate(self._schema, 0)
        return [Schema(_rotate(self._schema, n)[0], self._schema_of, self._strict) for n in range(1, size)]

    def serializer(self, name: str, visit: Visit) -> SchemaSerializer:
        """Return the serializer of a variant in which `visit` has replaced each node."""
        return self._variant(name, SchemaSerializer, lambda node, config, _: visit(node, config))

    def class_node(self) -> Node:
        """Return the node of the dataclass or model that this type is, or an empty one."""
        node = self._schema
        definitions = {definition["ref"]: definition for definition in node.get("definitions", ())}
        while node and node["type"] not in CLASSES:
            node = definitions.get(node.get("schema_ref")) or node.get("schema", {})
        return node

    def read(self, data: bytes, validator: SchemaValidator | None = None) -> Any:
        try:
            return (validator or self.reader).validate_json(data, strict=self._strict)
        except ValidationError:
            if not self._has_unread_members:
                raise
        return self._member_reader.validate_json(data, strict=self._strict)

    def read_row(self, row: dict[str, Any], validator: SchemaValidator) -> Any:
        try:
            return validator.validate_python(row)
        except ValidationError:
            if not self._has_unread_members:
                raise
        return self._member_reader.validate_python(row)

    def convert(self, value: Any) -> Any:
        """Return a value as its annotations and validators define it, such as a UUID for a string in a UUID field."""
        converter = self._variant("converter", SchemaValidator, lambda node, config, _: self._convert(node, config))
        return converter.validate_python(value, strict=False)

    def _inspect(self, node: Node, config: Mapping[str, Any]) -> Node:
        if node["type"] in CLASSES:
            self._classes.add(node["cls"])
            self.has_private |= bool(getattr(node["cls"], "__private_attributes__", None))
        self.has_exclusions |= may_exclude(node)
        self.has_serializers |= is_custom(node.get("serialization", {}))
        self._has_as_any |= is_as_any(node.get("serialization", {}))
        self.has_typed_dicts |= node["type"] == "typed-dict"
        if node["type"] == "typed-dict":
            self.typed_dict_keys.update(node["fields"])
        self.has_iterables |= node["type"] == "generator"
        self.has_frozensets |= node["type"] == "frozenset"
        self._allows_sets |= node["type"] not in _NOT_SETS or config.get("extra_fields_behavior") == "allow"
        self.has_unions |= node["type"] == "union"
        self.has_secrets |= is_secret(node) or may_exclude(node)
        self.has_decimals |= node["type"] == "decimal"
        self.has_unread_keys |= self._read_keys(node, config) is not node
        self._has_unread_members |= _enums.is_unread(node, as_key=False)
        self._has_unread_members |= _enums.is_unread(self._keys_of(node), as_key=True)
        if "ser_json_inf_nan" in config:
            self._config["ser_json_inf_nan"] = config["ser_json_inf_nan"]
        return node

    def _variant(self, name: str, compile: Callable[..., T], visit: Callable[[Node, Any, list[Node]], Node]) -> T:
        if name not in self._compiled:
            definitions: list[Node] = []
            root = _rewrite(self._schema, lambda node, config: visit(node, config, definitions), {})
            if root["type"] == "definitions":
                root, definitions = root["schema"], definitions + root["definitions"]
            with _without_prebuilt(self._classes):
                self._compiled[name] = compile(core_schema.definitions_schema(root, definitions), self._config)
        compiled: T = self._compiled[name]
        return compiled

    def _keys_of(self, node: Node) -> Node:
        keys = node.get("keys_schema", {})
        return self._enums.get(keys.get("schema_ref"), keys)

    def _read_members(self, node: Node, config: Mapping[str, Any], definitions: list[Node]) -> Node:
        if _enums.is_unread(node, as_key=False):
            return _member_or(node, _enums.finder(node, as_key=False))
        if node["type"] == "tagged-union":
            return {**node, "choices": _enums.with_json_tags(node["choices"])}
        keys = self._keys_of(node)
        node = self._read(node, config, definitions)
        if _enums.is_unread(keys, as_key=True):
            return {**node, "keys_schema": _member_or(node["keys_schema"], _enums.finder(keys, as_key=True))}
        return node

    def _read_keys(self, node: Node, config: Mapping[str, Any]) -> Node:
        keys = node.get("keys_schema", {})
        enum = self._keys_of(node)
        if enum.get("type") == "enum" and not enum.get("sub_type"):
            members = {str(member.value): member for member in enum["members"] if type(member.value) in (int, float)}
            if members:
                member = core_schema.no_info_plain_validator_function(members.get)
                return {**node, "keys_schema": _either(lambda key: key in members, member, keys)}
        return _read_aliases(node, config)

    def _read(self, node: Node, config: Mapping[str, Any], definitions: list[Node]) -> Node:
        if node["type"] == "decimal":
            exact = core_schema.no_info_before_validator_function(lambda data: _numbers.lookup.get()(data), node)
            return _either(lambda data: type(data) is float and _numbers.lookup.get()(data), exact, node)
        if node["type"] == "bytes":
            decoded = core_schema.no_info_before_validator_function(lambda d: base64.b64decode(str(d[BASE64])), node)
            return _either(lambda data: type(data) is dict and BASE64 in data, decoded, node)
        if node["type"] not in CLASSES:
            return self._read_keys(node, config)
        cls = node["cls"]

        def read_object(data: dict[str, Any], read: Callable[[str], Any]) -> Any:
            data = dict(data)
            own = _subclass(cls, data.pop(TYPE)) if TYPE in data else cls
            if own is not cls:
                return self._schema_of(own).read(to_json(data))
            zones = data.pop(ZONES, None)
            value = read(to_json(data).decode())
            if isinstance(zones, dict):
                _set_zones(value, zones)
            return value

        ref = f"{PREFIX}{len(definitions)}"
        definitions.append({**_read_aliases(node, config), "ref": ref})
        plain = core_schema.definition_reference_schema(ref)
        marked = core_schema.no_info_wrap_validator_function(read_object, core_schema.json_schema(plain))
        return _either(lambda data: type(data) is dict and (TYPE in data or ZONES in data), marked, plain)

    def _convert(self, node: Node, config: Mapping[str, Any]) -> Node:
        node.pop("validation_alias", None)
        if node["type"] == "str":
            return core_schema.no_info_before_validator_function(_to_str, node)
        if node["type"] == "float":
            number = core_schema.no_info_before_validator_function(_to_float, node)
            if config.get("ser_json_inf_nan") != "null":
                return number
            return core_schema.no_info_after_validator_function(lambda x: x if math.isfinite(x) else None, number)
        if node["type"] not in CLASSES:
            return node
        cls = node["cls"]
        node["config"] = {**config, "validate_by_alias": True}

        def convert_object(value: Any, convert: Callable[[Any], Any]) -> Any:
            if not isinstance(value, cls):
                if fields_of(value.__class__) is not None:
                    raise ValueError("an instance of another class")  # even with from_attributes
                return convert(value)
            if type(value) is not cls:
                return self._schema_of(type(value)).convert(value)
            converted = convert(value)
            for field in dataclasses.fields(cls) if dataclasses.is_dataclass(cls) else ():
                if not field.init and hasattr(value, field.name):  # validation has reset it
                    object.__setattr__(converted, field.name, getattr(value, field.name))
            return converted

        return core_schema.no_info_wrap_validator_function(convert_object, {**node, "revalidate_instances": "always"})


def _rewrite(node: Any, visit: Visit, config: Mapping[str, Any]) -> Any:
    """Return a copy of a schema in which `visit` has replaced each node, from the leaves up."""
    if isinstance(node, (list, tuple)):
        return type(node)(_rewrite(item, visit, config) for item in node)
    if not isinstance(node, dict):
        return node
    if not isinstance(node.get("type"), str):  # the fields of a model, or the choices of a union
        return {name: _rewrite(item, visit, config) for name, item in node.items()}
    config = node.get("config", config)
    copy = {key: _rewrite(item, visit, config) if key in _CHILDREN else item for key, item in node.items()}
    ref = copy.pop("ref", None)
    replaced = visit(copy, config)
    return {**replaced, "ref": ref} if ref else replaced


def _rotate(schema: Node, n: int) -> tuple[Node, int]:
    """Move n members to the end of each union outside classes. Also return the size of the largest such union."""
    root, originals = (schema["schema"], schema["definitions"]) if schema["type"] == "definitions" else (schema, [])
    by_ref = {node["ref"]: node for node in originals}
    copies: dict[str, Node] = {}  # of definitions, since classes may refer to the originals
    sizes = [1]

    def rotate(node: Any) -> Any:
        if isinstance(node, (list, tuple)):
            return type(node)(map(rotate, node))
        if not isinstance(node, dict) or node.get("type") in CLASSES:
            return node
        if not isinstance(node.get("type"), str):
            return {name: rotate(item) for name, item in node.items()}
        if node["type"] == "definition-ref" and node["schema_ref"] in by_ref:
            ref = PREFIX + node["schema_ref"]
            if ref not in copies:
                copies[ref] = {}  # ends the recursion
                copies[ref] = {**rotate(by_ref[node["schema_ref"]]), "ref": ref}
            return {**node, "schema_ref": ref}
        copy = {key: rotate(item) if key in _CHILDREN else item for key, item in node.items()}
        if node["type"] == "union" and node.get("mode") != "left_to_right":
            choices = copy["choices"]
            sizes.append(len(choices))
            copy["choices"] = choices[n % len(choices) :] + choices[: n % len(choices)]
        return copy

    root = rotate(root)
    return core_schema.definitions_schema(root, [*originals, *copies.values()]), max(sizes)


@contextlib.contextmanager
def _without_prebuilt(classes: set[type[Any]]) -> Iterator[None]:
    """Make pydantic compile the given schema. For a class that is marked complete, it would reuse the class's own."""
    with _building:
        complete = [cls for cls in classes if vars(cls).get("__pydantic_complete__")]
        try:
            for cls in complete:
                cls.__pydantic_complete__ = False
            yield
        finally:
            for cls in complete:
                cls.__pydantic_complete__ = True


def is_secret(node: Node) -> bool:
    serializer = node.get("serialization", {})
    module = getattr(serializer.get("function"), "__module__", "")
    return bool(serializer.get("type") == "function-plain" and module == "pydantic.types")


def is_custom(serializer: Node) -> bool:
    """Report whether a serializer is the application's."""
    module = getattr(serializer.get("function"), "__module__", None) or ""
    return "function" in serializer and not module.startswith("pydantic.")


def is_as_any(serializer: Node) -> bool:
    name = getattr(serializer.get("function"), "__qualname__", "")
    return bool(serializer.get("type") == "any" or name.startswith("SerializeAsAny."))


def may_exclude(field: Node) -> bool:
    return bool(field.get("serialization_exclude") or field.get("serialization_exclude_if"))


def _either(condition: Callable[[Any], object], then: Node, otherwise: Node) -> Node:
    """Choose a schema by the input. Unlike a validator function, this passes the input on as JSON."""
    choices = {PREFIX + "then": then, PREFIX + "else": otherwise}
    return core_schema.tagged_union_schema(choices, lambda data: PREFIX + ("then" if condition(data) else "else"))


def _member_or(otherwise: Node, find: Callable[[Any], Any]) -> Node:
    return _either(lambda data: find(data) is not None, core_schema.no_info_plain_validator_function(find), otherwise)


def _read_aliases(node: Node, config: Mapping[str, Any]) -> Node:
    """Let the fields of a class be read from the keys under which they are written, after their own aliases."""
    by_alias = config.get("validate_by_alias") is not False
    if "config" in node and not by_alias:
        node = {**node, "config": {**config, "validate_by_alias": True}}
    if "fields" not in node or node["type"] == "dataclass":
        return node
    fields = dict(node["fields"]) if isinstance(node["fields"], dict) else {f["name"]: f for f in node["fields"]}
    read = {name: _paths(f.get("validation_alias", name) if by_alias else name) for name, f in fields.items()}
    changed = {}
    for name, field in fields.items():
        written = [field.get("serialization_alias", name)]
        if all(written not in paths for paths in read.values()):
            changed[name] = {**field, "validation_alias": [*read[name], written]}
        elif not by_alias:
            changed[name] = {**field, "validation_alias": read[name]}
    fields |= changed
    return {**node, "fields": fields if isinstance(node["fields"], dict) else [*fields.values()]} if changed else node


def _paths(alias: Any) -> list[list[Any]]:
    return [[alias]] if isinstance(alias, str) else alias if isinstance(alias[0], list) else [alias]


def _subclass(cls: type[Any], name: object) -> type[Any]:
    """Return the class of this name among cls and its subclasses. It never imports a module."""
    found, classes = {}, [cls]
    for candidate in classes:
        classes.extend(type.__subclasses__(candidate))
        if candidate.__name__ == name:
            found[candidate.__module__, candidate.__qualname__] = candidate  # a redefinition replaces the original
    if len(found) != 1:
        problem = "which names several classes; rename one" if found else "so declare it in the field or import it"
        raise ValueError(f"the value has the class {name}, {problem}")
    return found.popitem()[1]


def _to_str(value: Any) -> Any:
    # Bytes are an inexact match for str, so a union still prefers the value's own type.
    return to_jsonable_python(value).encode() if isinstance(value, (UUID, Decimal, date, time, PurePath)) else value


def _to_float(value: Any) -> Any:
    if isinstance(value, (int, Decimal)) and value not in (float(value), Decimal(repr(float(value)))):
        raise ValueError("a float would round the number")
    return value


def map_times(value: Any, path: str, replace: Callable[[str, datetime], datetime]) -> Any:
    """Replace the datetimes in a field. Nested classes store their own zones."""
    if isinstance(value, datetime):
        return replace(path, value)
    if not isinstance(value, (Mapping, *SEQUENCES)):
        return value
    container: Any = value
    for step, item in value.items() if isinstance(value, Mapping) else enumerate(list(value)):
        if isinstance(item, (datetime, Mapping, *SEQUENCES)):
            replaced = map_times(item, f"{path}.{to_jsonable_python(step)}", replace)
            if replaced is not item:
                container = dict(container) if isinstance(container, FROZENDICTS) else container
                container = list(container) if isinstance(container, tuple) else container
                container[step] = replaced
    if container is value:
        return value
    rebuild: Any = type(value) if isinstance(value, FROZENDICTS) else getattr(value, "_make", tuple)
    return rebuild(container)


def _set_zones(value: Any, zones: Mapping[str, Any]) -> None:
    def restore(path: str, at: datetime) -> datetime:
        if path not in zones or at.tzinfo is None:
            return at
        try:
            zone = ZoneInfo(str(zones[path]))
        except (KeyError, OSError) as e:
            raise ValueError(f"unknown time zone {zones[path]}; install or update the package tzdata") from e
        for fold in (0, 1):
            if (local := at.replace(tzinfo=zone, fold=fold)).utcoffset() == at.utcoffset():
                return local
        return at.astimezone(zone)  # the rules of the zone have changed since

    for name in fields_of(value.__class__) or ():
        field = getattr(value, name, None)
        if (restored := map_times(field, name, restore)) is not field:
            object.__setattr__(value, name, restored)
