"""Finds the scalars that a snapshot loads with another type although they are equal, such as 10 in a Decimal field."""

from collections.abc import Iterable, Mapping
from collections.abc import Set as AbstractSet
from itertools import chain
from typing import Any

from gestadb._bulk import items_of
from gestadb._compare import SCALARS, Path, parts_of
from gestadb._findings import Effect, Finding


def retyped_scalars(state: Any, loaded: Any) -> list[Finding]:
    """Compare a state with an equal one from a snapshot. As in Python's type system, an int counts as a float."""
    if _has_same_types(state, loaded):
        return []
    findings = []
    seen = set()
    pending: list[tuple[Any, Any, Path]] = [(state, loaded, ())]
    for part, other, path in pending:
        parts = parts_of(part)
        if parts is None:
            if type(part) is not type(other) and (type(part), type(other)) != (int, float):
                findings.append(_finding(part, other, path))
        elif (id(part), id(other)) not in seen:  # validators may have created cycles
            seen.add((id(part), id(other)))
            pending += [(a, b, (*path, step)) for step, a, b in _pairs(part, parts, other) if _may_differ(a, b)]
    return findings


def _may_differ(part: Any, other: Any) -> bool:
    return type(part) is not type(other) or type(part) not in SCALARS


def _has_same_types(state: Any, loaded: Any) -> bool:
    """Accept most states in bulk, because a started client checks every state. If in doubt, return False."""
    seen: set[int] = set()
    pending = [([state], [loaded])]
    for parts, others in pending:
        if len(parts) != len(others):
            return False
        for cls, other_class in set(zip(map(type, parts), map(type, others), strict=True)) - {(int, float)}:
            if cls is not other_class:
                return False
            if cls in SCALARS:
                continue
            written: list[Any] = [part for part in parts if type(part) is cls]
            read: list[Any] = [other for other in others if type(other) is cls]
            if items := items_of(cls, read):
                if not seen.isdisjoint(map(id, read)):  # possibly a cycle
                    return False
                seen.update(map(id, read))
                pending.append((items_of(cls, written), items))
            if issubclass(cls, Mapping):
                pending.append(([*chain(*written)], [*chain(*read)]))
    return True


def _pairs(part: Any, parts: Iterable[tuple[Any, Any]], other: Any) -> list[tuple[Any, Any, Any]]:
    """Pair the members, keys, items and fields of two equal values."""
    pairs = []
    if isinstance(part, (AbstractSet, Mapping)) and isinstance(other, (AbstractSet, Mapping)):
        keys = {key: key for key in other}
        pairs += [("*", key, keys[key]) for key in part if key in keys]
    if not isinstance(part, AbstractSet):
        others = dict(parts_of(other) or ())
        pairs += [(step, item, others[step]) for step, item in parts if step in others]
    return pairs


def _finding(part: Any, other: Any, path: Path) -> Finding:
    written, read = type(part).__name__, type(other).__name__
    remedy = f"convert it to {read} in the field's default and in fold, or annotate the field as {written}"
    return Finding(Effect.CHANGED, path, f"this {written} is loaded from a snapshot as {read}; {remedy}")
