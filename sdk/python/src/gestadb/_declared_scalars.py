"""The JSON Schemas of pydantic's scalar types."""

import enum
import json
import math
from collections.abc import Mapping
from typing import Any, TypeAlias

from gestadb._schema import BASE64, Node
from pydantic_core import to_jsonable_python

Json: TypeAlias = dict[str, Any]
"""A JSON Schema. An empty one is opaque."""
Config: TypeAlias = Mapping[str, Any]

REFINED = "x-refined"

_BOUNDS = {"ge": "minimum", "le": "maximum", "gt": "exclusiveMinimum", "lt": "exclusiveMaximum"}
_FORMATS = {"datetime": "date-time", "timedelta": "duration", "url": "uri", "multi-host-url": "uri"}
_CONSTRAINTS = (*_BOUNDS, "min_length", "max_length", "now_op", "version", "allowed_schemes", "host_required")
_DIGIT_CONSTRAINTS = ("multiple_of", "max_digits", "decimal_places")


def refined(schema: Json, condition: object = True) -> Json:
    """Mark a type whose validation the schema does not fully express."""
    return {**schema, REFINED: True} if schema and condition else schema


def any_of(choices: list[Json]) -> Json:
    if not all(choices):
        return {}
    return choices[0] if len(choices) == 1 else {"anyOf": choices}


def record(properties: dict[str, Json], required: list[str], others: Json | bool = False) -> Json:
    return {"type": "object", "properties": properties, "required": sorted(required), "additionalProperties": others}


def scalar(node: Node, config: Config) -> Json:
    """Return the schema of a type without parts. An unknown type is opaque."""
    constrained = any(node.get(key) is not None for key in _CONSTRAINTS)
    match node["type"]:
        case "none":
            return {"type": "null"}
        case "bool":
            return {"type": "boolean"}
        case "int":
            return _number("integer", node)
        case "float" if config.get("ser_json_inf_nan") == "strings":
            return any_of([_number("number", node), {"enum": ["-Infinity", "Infinity", "NaN"]}])
        case "float":
            return _number("number", node)
        case "str":
            return _string(node, config)
        case "bytes":
            return refined(_bytes(config), constrained)
        case "enum" | "literal":
            return _enum(node)
        case "datetime" | "date" | "time" | "timedelta":
            return refined(_time(node, config), constrained)
        case "decimal" if node.get("allow_inf_nan", config.get("allow_inf_nan")):
            return {}
        case "decimal":
            return _number("string", node) | {"format": "decimal"}
        case "uuid" | "url" | "multi-host-url" as kind:
            return refined({"type": "string", "format": _FORMATS.get(kind, kind)}, constrained)
        case "complex" | "fraction" | "json":
            return refined({"type": "string"})
    return {}


def _number(kind: str, node: Node) -> Json:
    bounds = {keyword: node[key] for key, keyword in _BOUNDS.items() if node.get(key) is not None}
    numbers = {key: bound if type(bound) is int else float(bound) for key, bound in bounds.items()}
    finite = {key: number for key, number in numbers.items() if abs(number) < math.inf}
    return refined({"type": kind, **finite}, any(node.get(key) is not None for key in _DIGIT_CONSTRAINTS))


def _string(node: Node, config: Config) -> Json:
    def option(name: str) -> Any:
        return node.get(name, config.get("str_" + name))

    lengths = {"minLength": option("min_length"), "maxLength": option("max_length")}
    schema = {"type": "string"} | {keyword: length for keyword, length in lengths.items() if length is not None}
    return refined(schema, any(map(option, ("pattern", "ascii_only", "strip_whitespace", "to_lower", "to_upper"))))


def _bytes(config: Config) -> Json:
    encoding = config.get("ser_json_bytes", "utf8")
    if encoding == "utf8":
        return any_of([{"type": "string"}, record({BASE64: {"type": "string", "format": "byte"}}, [BASE64])])
    return {"type": "string", "format": "base64url" if encoding == "base64" else encoding}


def _enum(node: Node) -> Json:
    if issubclass(node.get("cls", object), enum.Flag):  # its members can be combined
        return refined({"type": "integer"})
    values = to_jsonable_python(node["members"] if node["type"] == "enum" else node["expected"])
    if any(isinstance(value, (list, dict)) for value in values):
        return {}
    distinct = {json.dumps(value): value for value in values}
    return {"enum": [distinct[text] for text in sorted(distinct)]}


def _time(node: Node, config: Config) -> Json:
    kind = node["type"]
    unit = config.get("ser_json_temporal") or (kind == "timedelta" and config.get("ser_json_timedelta"))
    if unit and unit != "iso8601":
        return refined({"type": "number"})
    prefix = "local-" if node.get("tz_constraint") == "naive" else ""
    return {"type": "string", "format": prefix + _FORMATS.get(kind, kind)}
