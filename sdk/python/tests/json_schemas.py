"""Validates and generates JSON for the subset of JSON Schema in which types are declared."""

import json
import math
import random
import re
from typing import Any

TYPES = {"null": type(None), "boolean": bool, "integer": int, "string": str, "array": list, "object": dict}
# The pattern of each format, and a value.
FORMATS = {
    "byte": (r"[\w+/]*=*", "/w=="),
    "date": (r"\d{4}-\d\d-\d\d", "2026-02-28"),
    "date-time": (r"\d{4}-\d\d-\d\dT[\d:.]+(Z|[+-]\d\d:\d\d)?", "2026-02-28T09:00:00.5+01:00"),
    "decimal": (r"-?\d+(\.\d+)?(E[+-]\d+)?", "-12.50"),
    "duration": (r"-?P[\w.]+", "PT90S"),
    "local-date-time": (r"\d{4}-\d\d-\d\dT[\d:.]+", "2026-02-28T09:00:00"),
    "uuid": (r"[\da-f-]{36}", "00000000-0000-4000-8000-000000000007"),
}


class Declared:
    """A declaration."""

    def __init__(self, text: str) -> None:
        self.root = json.loads(text)
        self._definitions = self.root.pop("$defs", {})

    def resolve(self, schema: Any) -> Any:
        while "$ref" in schema:
            siblings = {key: value for key, value in schema.items() if key != "$ref"}
            schema = self._definitions[schema["$ref"].removeprefix("#/$defs/")] | siblings
        return schema

    def expand(self, part: Any) -> Any:
        """Return a schema that is not recursive without its references."""
        if isinstance(part, dict):
            return {key: self.expand(value) for key, value in self.resolve(part).items()}
        return [*map(self.expand, part)] if isinstance(part, list) else part

    def accepts(self, schema: Any, value: Any) -> bool:
        if isinstance(schema, bool):
            return schema
        schema = self.resolve(schema)
        if "anyOf" in schema:
            return any(self.accepts(choice, value) for choice in schema["anyOf"])
        if "type" not in schema:
            return value in schema.get("enum", [schema.get("const", value)])
        if type(value) not in ((int, float) if schema["type"] == "number" else (TYPES[schema["type"]],)):
            return False
        if isinstance(value, dict):
            known, others = schema.get("properties", {}), schema["additionalProperties"]
            complete = value.keys() >= {*schema.get("required", ())}
            return complete and all(self.accepts(known.get(name, others), item) for name, item in value.items())
        if isinstance(value, list):
            items = schema.get("prefixItems") or [schema.get("items")] * len(value)
            fits = schema.get("minItems", 0) <= len(value) <= schema.get("maxItems", math.inf)
            return fits and all(map(self.accepts, items, value))
        return "format" not in schema or bool(re.fullmatch(FORMATS[schema["format"]][0], value))

    def generate(self, schema: Any, rng: random.Random) -> Any:
        schema = self.resolve(schema)
        if "anyOf" in schema:
            return self.generate(rng.choice(schema["anyOf"]), rng)
        if "type" not in schema:
            return rng.choice(schema.get("enum", [schema.get("const")]))
        if "format" in schema:
            return FORMATS[schema["format"]][1]
        if schema["type"] == "object":
            return self._generate_object(schema, rng)
        if schema["type"] == "array":
            items = schema.get("prefixItems") or [schema["items"]] * rng.randrange(3)
            return [self.generate(item, rng) for item in items]
        values = {"null": [None], "boolean": [True], "integer": [-1, 1 << 70], "number": [2, 0.5], "string": ["", "é"]}
        return rng.choice(values[schema["type"]])

    def _generate_object(self, schema: Any, rng: random.Random) -> Any:
        value = {}
        for name, field in schema.get("properties", {}).items():
            if name in schema["required"] or rng.random() < 0.5:
                value[name] = self.generate(field, rng)
        if schema["additionalProperties"] is not False and not schema.get("x-refined"):
            value["other"] = self.generate(schema["additionalProperties"], rng)
        return value
