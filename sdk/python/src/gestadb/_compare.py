"""The comparison of a value with what a reader decodes. Unlike ==, it sees classes and time zones, and accepts NaN."""

import dataclasses
import functools
import itertools
from collections import deque
from collections.abc import Iterable, Iterator, Mapping
from collections.abc import Set as AbstractSet
from datetime import date, datetime, time, timedelta
from decimal import Decimal
from enum import Enum
from typing import Any, NamedTuple, cast
from uuid import UUID
from zoneinfo import ZoneInfo

import pydantic

SECRETS = (pydantic.SecretStr, pydantic.SecretBytes, pydantic.Secret)
SEQUENCES = (list, tuple, deque)

_SCALARS = frozenset({str, int, float, bool, bytes, type(None), Decimal, UUID, date})


class Difference(NamedTuple):
    """The first part of a value that a reader does not get."""

    path: tuple[object, ...]
    written: Any
    read: Any

    def within(self, step: object) -> "Difference":
        return self._replace(path=(step, *self.path))


@functools.lru_cache(maxsize=4096)
def fields_of(cls: type[Any]) -> tuple[str, ...] | None:
    """Return the fields that hold the data of a dataclass or a model, or None for another class."""
    if issubclass(cls, pydantic.BaseModel):
        return (*cls.model_fields, *(["__pydantic_extra__"] if cls.model_config.get("extra") == "allow" else []))
    if dataclasses.is_dataclass(cls):
        return tuple(field.name for field in dataclasses.fields(cls) if field.init or (field.compare and field.repr))
    return None


def classes_in(value: Any) -> list[type[Any]]:
    """Return the class of each dataclass and model in a value."""
    cls: type = type(value)
    if (fields := fields_of(cls)) is not None:
        return [cls, *classes_in([getattr(value, name, None) for name in fields])]
    if not isinstance(value, (Mapping, AbstractSet, *SEQUENCES)):
        return []
    return [found for item in (value.values() if isinstance(value, Mapping) else value) for found in classes_in(item)]


def zone_of(value: datetime) -> str | None:
    """Return the name of a datetime's time zone, if its offset alone does not describe it."""
    zone = value.tzinfo
    return zone.key if isinstance(zone, ZoneInfo) and zone.utcoffset(None) is None else None


def difference(written: Any, read: Any, zones: bool = False) -> Difference | None:
    """Compare two values. `zones` is whether the enclosing class can store the names of time zones."""
    cls: type = type(written)
    if (fields := fields_of(cls)) is not None:
        if cls is not type(read) and origin_of(cls) is not origin_of(type(read)):
            return Difference((), written, read)
        for name in fields:
            a, b = getattr(written, name, None), getattr(read, name, None)
            if type(a) in _SCALARS and type(b) is type(a) and a == b:
                continue
            if found := difference(a, b, name != "root" or not issubclass(cls, pydantic.RootModel)):
                return found if name == "__pydantic_extra__" else found.within(name)
        return None
    pairs: Iterable[tuple[Any, Any, Any]]
    if isinstance(written, datetime):
        return None if _same_time(written, read, zones) else Difference((), written, read)
    if isinstance(written, SEQUENCES) and isinstance(read, SEQUENCES) and len(written) == len(read):
        pairs = zip(itertools.count(), written, read)
    elif isinstance(written, Mapping) and isinstance(read, Mapping):
        if (keys := _match(written.keys(), read.keys())) is None:
            return Difference((), written, read)
        pairs = ((key, item, read[keys.get(key, key)]) for key, item in written.items())
    else:
        return None if _same(written, read) else Difference((), written, read)
    for step, a, b in pairs:
        if type(a) in _SCALARS and type(b) is type(a) and a == b:
            continue
        if found := difference(a, b, zones):
            return found.within(step)
    return None


def origin_of(cls: type[Any]) -> Any:
    """Return a generic model without its parameters, or any other class itself."""
    return getattr(cls, "__pydantic_generic_metadata__", {}).get("origin") or cls


def _same_time(written: datetime, read: Any, zones: bool) -> bool:
    if not isinstance(read, datetime):
        return False
    if written.utcoffset() is None or read.utcoffset() is None:
        return written == read
    if zones and (zone := zone_of(written)) and zone != zone_of(read):
        return False
    # == is false across zones while the clocks change, and ignores that change within a zone.
    shift = cast(timedelta, written.utcoffset()) - cast(timedelta, read.utcoffset())
    return (not shift and written == read) or written.replace(tzinfo=None) - read.replace(tzinfo=None) == shift


def _match(written: AbstractSet[Any], read: AbstractSet[Any]) -> dict[Any, Any] | None:
    """Pair the members of two sets that are the same although they are not equal. Return None if the sets differ."""
    if len(written) != len(read):
        return None
    pairs = {}
    unpaired = sorted((b for b in read if b not in written), key=repr)  # so that the first one usually matches
    for a in sorted(written, key=repr) if unpaired else ():
        if a not in read:
            index = next((i for i, b in enumerate(unpaired) if not difference(a, b)), None)
            if index is None:
                return None
            pairs[a] = unpaired.pop(index)
    return pairs


def _same(written: Any, read: Any) -> bool:
    if isinstance(written, SECRETS):
        return isinstance(read, SECRETS) and not difference(written.get_secret_value(), read.get_secret_value())
    if isinstance(written, AbstractSet) and isinstance(read, AbstractSet):
        return _match(written, read) is not None
    if isinstance(written, Enum) and isinstance(read, Enum):
        return written is read
    if isinstance(written, time) and isinstance(read, time) and (written.tzinfo is None) != (read.tzinfo is None):
        return False
    if isinstance(read, Iterator):
        return True  # pydantic validates an Iterable field as it is consumed
    try:
        if written == read:
            return True
    except (ArithmeticError, ValueError):
        pass  # a signaling NaN or an array
    if type(written) is not type(read):
        return False
    if cast(object, type(written).__eq__) is object.__eq__:
        return not difference(written.__getstate__(), read.__getstate__())
    return repr(written) == repr(read)
