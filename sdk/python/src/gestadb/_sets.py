"""Sorts encoded sets, because the server compares repeated requests and recomputed states by their encoding."""

import copy
import math
from collections import deque
from collections.abc import Iterable, Iterator
from collections.abc import Set as AbstractSet
from enum import Enum
from typing import Any, TypeVar

from gestadb._bulk import parts_by_class
from gestadb._compare import FROZENDICTS, SCALARS, SECRETS, fields_of, parts_of
from gestadb._iterators import with_changes

T = TypeVar("T")


class _Sorted:
    """Iterates in order. A serializer that prints or pickles it must store a plain set."""

    def __iter__(self) -> Iterator[Any]:
        plain: Any = original_class(self)
        return _in_order(plain.__iter__(self))

    def __repr__(self) -> str:
        members = ", ".join(map(repr, self))
        if not members:
            return repr(original_class(self)())
        return f"{{{members}}}" if isinstance(self, set) else f"frozenset({{{members}}})"

    def __reduce__(self) -> tuple[Any, ...]:
        return original_class(self), (list(self),)

    def __deepcopy__(self, memo: dict[int, Any]) -> Any:
        return _SORTED[original_class(self)](copy.deepcopy(list(self), memo))


class _SortedSet(_Sorted, set[Any]):
    pass


class _SortedFrozenset(_Sorted, frozenset[Any]):
    pass


_SORTED: dict[type, type] = {set: _SortedSet, frozenset: _SortedFrozenset}
_PLAIN = {replacement: plain for plain, replacement in _SORTED.items()}


def sort_sets(value: T) -> T:
    """Return a value for the encoder in which sets iterate in order. The original is not modified."""
    if isinstance(value, dict) and SCALARS.issuperset(map(type, value.values())):
        return value
    parts = parts_by_class(value)
    if not any(len(part) > 1 for cls in _SORTED for part in parts.get(cls, ())):
        return value
    replaced: T = _replace(value, {})
    return replaced


def sort_like(value: T, original: object) -> T:
    """Sort the sets of a value that validation has rebuilt, if those of the original were sorted."""
    return value if _PLAIN.keys().isdisjoint(parts_by_class(original)) else _replace(value, {})


def original_class(value: object) -> type:
    """Return the class that a value had before `sort_sets`."""
    return _PLAIN.get(type(value), type(value))


def _replace(value: Any, replaced: dict[int, tuple[Any, Any]]) -> Any:
    """Replace the sets in copies of their owners. `replaced` keeps each part alive, so that no ID is reused."""
    if id(value) not in replaced:
        replaced[id(value)] = value, value  # ends a cycle
        items = {step: item for step, item in parts_of(value) or () if type(item) not in SCALARS}
        changes = {step: new for step, item in items.items() if (new := _replace(item, replaced)) is not item}
        replaced[id(value)] = value, _rebuild(value, changes)
    return replaced[id(value)][1]


def _rebuild(value: Any, changes: dict[Any, Any]) -> Any:
    """Apply changes to a copy of the same class, on which the application's serializers may depend."""
    if type(value) in _SORTED:
        return _SORTED[type(value)](with_changes(value, changes) if changes else value)
    if not changes or isinstance(value, Enum):
        return value
    try:
        if type(value) is tuple or (isinstance(value, tuple) and hasattr(value, "_make")):
            return with_changes(value, changes)
        if type(value) in FROZENDICTS:
            return value | changes
        copied = copy.copy(value)
        if copied is value:
            return value
        if fields_of(value.__class__) is not None:
            return with_changes(value, changes)
        if not isinstance(value, (dict, list, deque)):  # a copy may share its storage with the original
            return value
        for step, item in changes.items():
            copied[step] = item
    except Exception:  # the application's class is immutable, or cannot be copied
        return value
    return copied


def _in_order(members: Iterable[Any]) -> Iterator[Any]:
    items = list(members)
    is_comparable = set(map(type, items)) in ({str}, {int})
    return iter(sorted(items, key=None if is_comparable else _sort_key))


def _sort_key(value: Any, owners: tuple[int, ...] = ()) -> tuple[Any, ...]:
    """Return a key that depends only on the content of a value, and can be compared with that of any other value."""
    if isinstance(value, SECRETS):
        return _sort_key(value.get_secret_value(), owners)
    if isinstance(value, str):
        return "string", str.__str__(value)
    if isinstance(value, int) or (isinstance(value, float) and not math.isnan(value)):
        return "number", value
    parts = parts_of(value)
    if parts is None:
        return "scalar", str(value)
    owners = (*owners, id(value))
    keys = [_sort_key(item, owners) for _, item in parts if id(item) not in owners]
    return "parts", sorted(keys) if isinstance(value, AbstractSet) else keys, original_class(value).__name__
