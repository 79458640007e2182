"""The comparison of a value with what a reader decodes. Unlike ==, it sees classes and time zones, and accepts NaN."""

import builtins
import dataclasses
import functools
import itertools
import sys
from collections import deque
from collections.abc import Callable, Container, Iterable, Iterator, Mapping
from collections.abc import Set as AbstractSet
from datetime import date, datetime, time, timedelta
from decimal import Decimal
from enum import Enum
from typing import Any, NamedTuple, TypeAlias, cast
from uuid import UUID
from zoneinfo import ZoneInfo

import pydantic

SECRETS = (pydantic.SecretStr, pydantic.SecretBytes, pydantic.Secret)
SEQUENCES = (list, tuple, deque)
FROZENDICTS: tuple[type[Any], ...] = ()
if sys.version_info >= (3, 15):
    FROZENDICTS = (builtins.frozendict,)  # which is not a subclass of dict
DICTS: tuple[type[Any], ...] = (dict, *FROZENDICTS)

SCALARS = frozenset({str, int, float, bool, bytes, type(None), Decimal, UUID, date})

_EXTRA = "__pydantic_extra__"

Path: TypeAlias = tuple[Any, ...]
"""The attributes, keys and indexes that lead to a part of a value."""
_Seen: TypeAlias = dict[tuple[int, int], tuple[Any, Any, Path]]
"""The pairs of objects that have been compared, with their paths, by their IDs."""


class Attribute(str):
    """A step of a path that is an attribute of a class, and not a key of a dict."""


def with_names(path: Path, names: Container[str]) -> Path:
    """Mark as attributes the steps that a TypedDict or a NamedTuple declares."""
    return tuple(Attribute(step) if step in names else step for step in path)


class Difference(NamedTuple):
    """A part of a value that a reader does not get."""

    path: Path
    written: Any
    read: Any
    private: bool = False
    """Whether the part is an attribute that is not a field."""


@functools.lru_cache(maxsize=4096)
def fields_of(cls: type[Any]) -> tuple[str, ...] | None:
    """Return the fields that hold the data of a dataclass or a model, or None for another class."""
    if issubclass(cls, pydantic.BaseModel):
        return (*cls.model_fields, *([_EXTRA] if cls.model_config.get("extra") == "allow" else []))
    if dataclasses.is_dataclass(cls):
        return tuple(field.name for field in dataclasses.fields(cls) if field.init or (field.compare and field.repr))
    return None


def parts_of(value: Any) -> Iterable[tuple[Any, Any]] | None:
    """Return the fields or items of a value with their keys, or None for a scalar."""
    if type(value) in SCALARS:
        return None
    fields = fields_of(value.__class__)
    if fields is not None:
        extra = getattr(value, _EXTRA, None) or {}
        return [*((Attribute(name), getattr(value, name, None)) for name in fields if name != _EXTRA), *extra.items()]
    if isinstance(value, Mapping):
        return value.items()
    return enumerate(value) if isinstance(value, (AbstractSet, *SEQUENCES)) else None


def part_at(value: Any, step: Any) -> Any:
    """Return an attribute or an item of a value, or dataclasses.MISSING. The members of a set have no steps."""
    if isinstance(value, Mapping):
        return value.get(step, dataclasses.MISSING)
    if isinstance(step, str):
        return getattr(value, step, dataclasses.MISSING)
    has_index = isinstance(value, SEQUENCES) and isinstance(step, int) and step < len(value)
    return value[step] if has_index else dataclasses.MISSING


def walk(value: Any, omits: Callable[[Any, Path], bool] | None = None) -> Iterator[tuple[Path, Any]]:
    """Yield a value and all its parts, except those for whose owner and path `omits` is true. It ends at a cycle."""
    pending: list[tuple[Path, Any, tuple[int, ...]]] = [((), value, ())]
    while pending:
        path, part, owners = pending.pop()
        yield path, part
        items = parts_of(part)
        if items is None:
            continue
        owners = (*owners, id(part))
        for step, item in reversed(list(items)):
            omitted = omits and omits(part, (*path, step))
            if not omitted and id(item) not in owners:
                pending.append(((*path, step), item, owners))


def distinct_parts(value: Any) -> list[Any]:
    """Return a value and each of its parts once, however they refer to each other."""
    parts = [value]
    seen = {id(value)}
    for part in parts:
        for _, item in parts_of(part) or ():
            if id(item) not in seen:
                seen.add(id(item))
                parts.append(item)
    return parts


def classes_in(value: Any) -> list[type[Any]]:
    """Return the class of each dataclass and model in a value."""
    return [type(part) for part in distinct_parts(value) if fields_of(part.__class__) is not None]


def zone_of(value: datetime) -> str | None:
    """Return the name of a datetime's time zone, if its offset alone does not describe it."""
    zone = value.tzinfo
    return zone.key if isinstance(zone, ZoneInfo) and zone.utcoffset(None) is None else None


def difference(written: Any, read: Any) -> Difference | None:
    """Return the first difference between the fields of two values."""
    return next((found for found in differences(written, read) if not found.private), None)


def differences(written: Any, read: Any) -> list[Difference]:
    """Return all differences between two values, including those of private attributes."""
    if _same_scalars(written, read):
        return []
    found: list[Difference] = []
    seen: _Seen = {}
    _compare(written, read, (), False, found, seen)
    pending = list(seen.values())  # after the fields, because a private attribute may refer to one
    for owner, other, path in pending:
        for name in _private_names(owner) if isinstance(owner, type(other)) else ():
            a = getattr(owner, name, None)
            b = getattr(other, name, None)
            if not _same_private(a, b, seen):
                found.append(Difference((*path, Attribute(name)), a, b, private=True))
    return found


def _same_scalars(written: Any, read: Any) -> bool:
    """Report quickly whether two objects have only scalar fields, which are equal. Most events do."""
    return type(written) is type(read) and has_only_scalars(written) and written.__dict__ == read.__dict__


def has_only_scalars(value: Any) -> bool:
    """Report whether a value is a dataclass or a model that consists of the scalars in its __dict__."""
    cls: type = type(value)
    return _has_only_dict(cls) and SCALARS.issuperset(map(type, value.__dict__.values()))


@functools.lru_cache(maxsize=4096)
def _has_only_dict(cls: type) -> bool:
    """Report whether a class is a dataclass or a model whose attributes are all in __dict__."""
    if issubclass(cls, pydantic.BaseModel):
        return not cls.__private_attributes__ and cls.model_config.get("extra") != "allow"
    return dataclasses.is_dataclass(cls) and not any("__slots__" in vars(base) for base in cls.__mro__)


def _compare(written: Any, read: Any, path: Path, zones: bool, found: list[Difference], seen: _Seen) -> None:
    """Add differences to `found`. `zones` is whether the enclosing class can store the names of time zones."""
    if fields_of(written.__class__) is not None:
        pair = id(written), id(read)
        if pair not in seen and not _same_scalars(written, read):  # hidden attributes may form cycles
            seen[pair] = written, read, path
            _compare_objects(written, read, path, found, seen)
        return
    pairs: Iterable[tuple[Any, Any, Any]] = ()
    if isinstance(written, datetime):
        if not _same_time(written, read, zones):
            found.append(Difference(path, written, read))
    elif isinstance(written, SEQUENCES) and isinstance(read, SEQUENCES) and len(written) == len(read):
        pairs = zip(itertools.count(), written, read)
    elif isinstance(written, Mapping) and isinstance(read, Mapping):
        keys = _match(written.keys(), read.keys())
        if keys is not None:
            pairs = ((key, item, read[keys.get(key, key)]) for key, item in written.items())
        elif read.keys() < written.keys() and all(type(key) is str for key in written):  # as in a TypedDict
            found += [Difference((*path, key), item, None) for key, item in written.items() if key not in read]
            pairs = ((key, written[key], item) for key, item in read.items())
        else:
            found.append(Difference(path, written, read))
            if len(written) == len(read):  # JSON keeps the order
                pairs = zip(written, written.values(), read.values(), strict=True)
    elif not _same(written, read):
        found.append(Difference(path, written, read))
    for step, a, b in pairs:
        if type(a) not in SCALARS or type(b) is not type(a) or a != b:
            _compare(a, b, (*path, step), zones, found, seen)


def _compare_objects(written: Any, read: Any, path: Path, found: list[Difference], seen: _Seen) -> None:
    cls: type = type(read)
    fields = fields_of(cls)
    if cls is not type(written) and origin_of(cls) is not origin_of(type(written)):
        found.append(Difference(path, written, read))
        if not isinstance(written, cls):
            return
    for name in fields or ():
        a = getattr(written, name, None)
        b = getattr(read, name, None)
        if type(a) not in SCALARS or type(b) is not type(a) or a != b:
            zones = name != "root" or not issubclass(cls, pydantic.RootModel)
            _compare(a, b, path if name == _EXTRA else (*path, Attribute(name)), zones, found, seen)


def _private_names(value: Any) -> Iterable[str]:
    """Return the attributes of a dataclass or a model that are neither stored nor declared to be caches."""
    declared, known = _attributes_of(value.__class__)
    assigned = getattr(value, "__dict__", ())
    return declared if known.issuperset(assigned) else (*declared, *(name for name in assigned if name not in known))


@functools.lru_cache(maxsize=4096)
def _attributes_of(cls: type) -> tuple[tuple[str, ...], frozenset[str]]:
    """Return the private attributes that a class declares, and all attributes that it declares."""
    stored = fields_of(cls) or ()
    fields = dataclasses.fields(cls) if dataclasses.is_dataclass(cls) else ()
    private = [*getattr(cls, "__private_attributes__", ())]
    private += [field.name for field in fields if field.compare and field.name not in stored]
    members = (member for base in cls.__mro__ for member in vars(base).items())
    caches = [name for name, member in members if isinstance(member, functools.cached_property)]
    return tuple(private), frozenset([*stored, *private, *caches, *(field.name for field in fields), "__orig_class__"])


def _same_private(written: Any, read: Any, seen: _Seen) -> bool:
    found: list[Difference] = []
    try:
        _compare(written, read, (), True, found, seen)
    except Exception:  # the attribute can hold anything
        return False
    return not found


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
    except Exception:
        pass  # a signaling NaN, an array, or a class that expects only its own instances
    if type(written) is not type(read):
        return False
    if cast(object, type(written).__eq__) is object.__eq__:
        try:
            return not difference(written.__getstate__(), read.__getstate__())
        except (RecursionError, TypeError):  # a cycle, or a resource such as a file
            return False
    return repr(written) == repr(read)
