"""Finds and replaces the iterators in a value, whose items cannot be examined after pydantic has read them."""

import copy
from collections import OrderedDict
from collections.abc import Callable, Iterator, Mapping
from typing import Any

from gestadb._bulk import parts_by_class
from gestadb._compare import Attribute, fields_of, parts_of


def has_iterator(value: Any) -> bool:
    """Report whether any part of a value is an iterator."""
    return any(isinstance(part, Iterator) for part in unprepared_parts(value))


def unprepared_parts(value: Any) -> list[Any]:
    """Return the iterators in a value, and the OrderedDicts whose order pydantic would lose in a dict field."""
    found = []
    for cls, parts in parts_by_class(value).items():
        if cls not in (dict, list, tuple) and fields_of(cls) is None:
            found += [part for part in parts if _is_unprepared(part)]
    return found


def _is_unprepared(part: Any) -> bool:
    if isinstance(part, OrderedDict):
        return list(part) != list(dict.keys(part))  # after move_to_end
    return fields_of(part.__class__) is None and isinstance(part, Iterator)


def replace_parts(value: Any, replace: Callable[[Any], Any], skipped: Callable[[Any], set[str]]) -> Any:
    """Replace the parts of a value from the top down, in copies of their owners. `skipped` names fields to leave."""

    def visit(part: Any, owners: tuple[int, ...]) -> Any:
        if id(part) in owners:
            return part
        owners = (*owners, id(part))
        part = replace(part)
        items = dict(parts_of(part) or ())
        kept = skipped(part) if fields_of(part.__class__) is not None else set()
        visited = {key: visit(item, owners) for key, item in items.items() if key not in kept}
        changes = {key: item for key, item in visited.items() if item is not items[key]}
        return with_changes(part, changes) if changes else part

    return visit(value, ())


def with_changes(value: Any, changes: dict[Any, Any]) -> Any:
    """Return a shallow copy of a value with other attributes or items."""
    if fields_of(value.__class__) is not None:
        value = copy.copy(value)
        for name, item in changes.items():
            if isinstance(name, Attribute):
                object.__setattr__(value, name, item)
            else:
                value.__pydantic_extra__[name] = item
        return value
    if isinstance(value, Mapping):
        return {**value, **changes}
    items = [changes.get(i, item) for i, item in enumerate(value)]
    return getattr(value, "_make", tuple)(items) if isinstance(value, tuple) else items
