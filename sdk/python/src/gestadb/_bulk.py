"""Walks a value one class at a time, because the checks of every encoded value cannot afford a call per part."""

from itertools import chain
from typing import Any

from gestadb._compare import SCALARS, fields_of, parts_of


def parts_by_class(value: Any) -> dict[type, list[Any]]:
    """Return a value and its parts by class, except for common scalars. It does not read iterators."""
    found: dict[type, list[Any]] = {}
    seen = set()
    level = [value]
    while level:
        added: dict[type, list[Any]] = {}
        for part in level:
            cls = type(part)
            if cls not in SCALARS and id(part) not in seen:
                seen.add(id(part))
                added.setdefault(cls, []).append(part)
        level = []
        for cls, parts in added.items():
            found.setdefault(cls, []).extend(parts)
            items = items_of(cls, parts)
            if not SCALARS.issuperset(map(type, items)):
                level += items
    return found


def items_of(cls: type, values: list[Any]) -> list[Any]:
    """Return the fields or items of several values of one class. The keys of a mapping are not included."""
    if cls is dict:
        return list(chain.from_iterable(map(dict.values, values)))
    if cls in (list, tuple, set, frozenset):
        return list(chain.from_iterable(values))
    if (fields := fields_of(cls)) is not None:
        return [getattr(value, name, None) for name in fields for value in values]
    return [item for value in values for _, item in parts_of(value) or ()]
