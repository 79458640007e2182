"""Divides event queries that exceed the server's fixed limits. It performs no I/O."""

from collections.abc import Sequence

from gestadb._conditions import QueryItem
from gestadb._results import RecordedEvent

MAX_ITEMS = 16
MAX_TYPES = 256
MAX_CONDITIONS = 8


def split(query: Sequence[QueryItem]) -> list[list[QueryItem]]:
    """Return one or more queries within the limits, which together match the same events."""
    items = [
        QueryItem(types=item.types[start : start + MAX_TYPES], tags=item.tags)
        for item in query
        for start in range(0, len(item.types) or 1, MAX_TYPES)
    ]
    return [items[start : start + MAX_ITEMS] for start in range(0, len(items) or 1, MAX_ITEMS)]


class Cover:
    """Combines the results of `split`. The server selects a superset with `query`, and `matches` narrows it."""

    def __init__(self, parts: Sequence[list[QueryItem]]) -> None:
        items = [item for part in parts for item in part]
        self._items = [(frozenset(item.types), frozenset(item.tags)) for item in items]
        self._exact = len(parts) == 1
        self.query = items if self._exact else [self._widen()]

    def _widen(self) -> QueryItem:
        types = frozenset.union(*(types for types, _ in self._items))
        tags = frozenset.intersection(*(tags for _, tags in self._items))
        typed = len(types) <= MAX_TYPES and all(types for types, _ in self._items)
        return QueryItem(types=sorted(types) if typed else (), tags=sorted(tags))

    def matches(self, event: RecordedEvent) -> bool:
        if self._exact:
            return True
        own = frozenset(event.tags)
        return any(tags <= own and (not types or event.type in types) for types, tags in self._items)
