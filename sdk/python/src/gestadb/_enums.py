"""Finds the members of enums and literals by their JSON.

pydantic compares the parsed JSON with each member's value, which fails for a value such as a Decimal or a tuple.
"""

from collections.abc import Callable, Mapping
from enum import Flag
from typing import Any

from pydantic_core import to_json, to_jsonable_python


def _members(node: Mapping[str, Any]) -> list[Any]:
    """Return the members of an enum's or a literal's schema. Other schemas have none."""
    members: list[Any] = node.get("members") or node.get("expected") or []
    return members


def _flag(cls: type[Flag], key: Any) -> Flag | None:
    """Return the flags that are written as a dict's key, or None. The schema does not list their combinations."""
    try:
        flag = cls(int(key))
    except (ValueError, TypeError):
        return None
    is_exact = isinstance(flag, cls) and str(flag.value) == key  # a class may drop unknown bits, or return an int
    return flag if is_exact else None


def finder(node: Mapping[str, Any], as_key: bool) -> Callable[[Any], Any]:
    """Return a function that returns the member with the same JSON as its argument, or None."""
    if as_key and issubclass(node.get("cls", object), Flag):
        return lambda key: _flag(node["cls"], key)

    def encode(value: Any) -> bytes | None:
        try:
            return to_json({value: None} if as_key else value)
        except (ValueError, TypeError):
            return None

    by_json = {encode(member): member for member in _members(node)}
    by_json.pop(None, None)
    return lambda data: by_json.get(encode(data))


def with_json_tags(choices: dict[Any, Any]) -> dict[Any, Any]:
    """Return the choices of a discriminated union, also under the JSON of their tags."""
    written = [(to_jsonable_python(tag, serialize_unknown=True), choice) for tag, choice in choices.items()]
    return {tag: choice for tag, choice in written if not isinstance(tag, (list, dict))} | choices


def is_unread(node: Mapping[str, Any], as_key: bool) -> bool:
    """Report whether pydantic may refuse the JSON that it writes for a member."""
    values = [member.value if node["type"] == "enum" else member for member in _members(node)]
    readable = (str,) if as_key else (str, int, float, bool, type(None))
    return any(type(value) not in readable for value in values)
