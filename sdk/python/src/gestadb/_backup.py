"""Undoes what `decide` has done to a state.

Copying a state for each command would take time in proportion to its size. A backup is copied rarely, and is brought
up to date and compared only when the handler asks for it.
"""

import copy
import functools
import itertools
import operator
import threading
from collections import OrderedDict, deque
from collections.abc import Callable, Collection
from datetime import date, datetime, time, timedelta
from decimal import Decimal
from types import MemberDescriptorType
from typing import Any, NamedTuple, TypeVar, cast
from uuid import UUID

import pydantic
from gestadb._compare import fields_of

T = TypeVar("T")

MAX_EVENTS = 100  # a backup that is further behind is replaced, which limits its memory and the time to restore it

_FIELDS_SET = "__pydantic_fields_set__"  # mutable even in a frozen model, and not a part of its value
_COPY_METHODS = ("__new__", "__deepcopy__", "__reduce__", "__reduce_ex__", "__getstate__")
_LOCKS = (type(threading.Lock()), type(threading.RLock()))
_UNCOPIED = 0  # a key of the memo that is no object's ID
_IMMUTABLE = frozenset(
    {str, int, float, bool, bytes, type(None), Decimal, UUID, date, datetime, time, timedelta, object}
)


class _Layout(NamedTuple):
    """Describes a dataclass or a model that consists only of its attributes, or a collection that also has items."""

    slots: dict[str, MemberDescriptorType]
    frozen: bool
    base: Any = None  # the standard class that holds the items of a collection
    only_dict: bool = False  # all attributes are in __dict__, which is assigned as usual unless the class is frozen


class Backup:
    """A copy of an earlier state, which `decide` has never seen, and the events since then."""

    __slots__ = ("_events", "_state", "outdated", "shares_data")

    def __init__(self, state: Any) -> None:
        self.shares_data = False  # a part could not be copied, so folding the backup may modify the state
        self._state = self._copy(state)
        self._events: list[Any] = []
        self.outdated = False

    def add(self, event: Any) -> None:
        """Record an event before it is folded, which may make it a part of the state."""
        self._events.append(clone(event))
        self.outdated = len(self._events) >= MAX_EVENTS

    def restore(
        self, state: Any, fold: Callable[[Any, Any], Any], matches: Callable[[Any, Any], bool] | None = None
    ) -> Any:
        """Return the state that the events produce. This is `state` itself, unless it has been modified.

        `matches` receives the two states if they are not identical, and may accept the difference.
        """
        for event in self._events:
            self._state = fold(self._state, event)
        self._events.clear()
        self.outdated = False
        try:
            intact = _identical(state, self._state)
        except Exception:  # a cycle, or a value whose == fails
            intact = False
        if intact or (matches and matches(state, self._state)):
            return state
        return self._copy(self._state)

    def _copy(self, state: Any) -> Any:
        memo: dict[int, Any] = {}
        cloned = _clone(state, memo)
        self.shares_data = _UNCOPIED in memo
        return cloned


def clone(value: T) -> T:
    """Return a deep copy that shares the immutable parts, and those that cannot be copied, such as locks."""
    cls: type = type(value)
    layout = _layout(cls)
    cloned: Any
    if not (layout and layout.only_dict and _IMMUTABLE.issuperset(map(type, value.__dict__.values()))):
        cloned = _clone(value, {})
    elif layout.frozen:
        cloned = value
    else:  # most events, which need no memo
        cloned = object.__new__(cls)
        cloned.__dict__ = value.__dict__.copy()
    result: T = cloned
    return result


def is_mutable(value: Any) -> bool:
    """Report whether a value is a collection, a dataclass or a model that can be modified."""
    layout = _layout(value.__class__)
    return not layout.frozen if layout else isinstance(value, (dict, list, set, deque))


def _clone(value: Any, memo: dict[int, Any]) -> Any:
    cls: type = type(value)
    if cls in _IMMUTABLE:
        return value
    if id(value) in memo:
        return memo[id(value)]
    cloned: Any
    layout = _layout(cls)
    if layout and layout.base:
        cloned = _clone_collection(value, layout, memo)
    elif layout:
        cloned = _clone_record(value, layout, memo)
    elif cls is list:
        cloned = memo[id(value)] = []
        cloned.extend(_clone_all(value, memo))
    elif cls is dict:
        cloned = memo[id(value)] = {}
        cloned.update(zip(_clone_all(value, memo), _clone_all(value.values(), memo), strict=True))
    elif cls in (set, frozenset, tuple):
        items = _clone_all(value, memo)
        cloned = value if cls is not set and all(map(operator.is_, items, value)) else cls(items)
    else:
        try:
            cloned = copy.deepcopy(value, memo)
        except Exception:
            cloned = value
            if cls not in _LOCKS:
                memo[_UNCOPIED] = value
    memo[id(value)] = cloned
    return cloned


def _clone_all(items: Collection[Any], memo: dict[int, Any]) -> Collection[Any]:
    return items if _IMMUTABLE.issuperset(map(type, items)) else [_clone(item, memo) for item in items]


def _clone_record(value: Any, layout: _Layout, memo: dict[int, Any]) -> Any:
    attributes = _attributes(value, layout)
    flat = _IMMUTABLE.issuperset(map(type, attributes.values()))
    if flat and layout.frozen:
        return value
    cloned = memo[id(value)] = object.__new__(type(value))
    copies = attributes if flat else {name: _clone(item, memo) for name, item in attributes.items()}
    if layout.frozen and all(map(operator.is_, copies.values(), attributes.values())):
        return value
    _assign(cloned, layout, copies)
    if layout.slots and isinstance(value, pydantic.BaseModel):
        object.__setattr__(cloned, _FIELDS_SET, set(value.model_fields_set))
    return cloned


def _clone_collection(value: Any, layout: _Layout, memo: dict[int, Any]) -> Any:
    """Copy a collection without its class's constructor, for which `deepcopy` would guess the arguments."""
    base = layout.base
    cloned = memo[id(value)] = base.__new__(type(value))
    _assign(cloned, layout, {name: _clone(item, memo) for name, item in _attributes(value, layout).items()})
    items = _clone_all(list(base.__iter__(value)), memo)
    if issubclass(base, dict):
        for key, item in zip(items, _clone_all(_values(value, base), memo), strict=True):
            base.__setitem__(cloned, key, item)
    elif base is deque:
        base.__init__(cloned, items, value.maxlen)
    else:
        base.__init__(cloned, items)
    return cloned


def _values(mapping: Any, base: Any) -> list[Any]:
    """Return the values in order, without a subclass's __getitem__, which may reorder them."""
    return list(map(functools.partial(dict.__getitem__, mapping), base.__iter__(mapping)))


def _assign(value: Any, layout: _Layout, attributes: dict[str, Any]) -> None:
    for name, item in attributes.items():
        if name in layout.slots:
            layout.slots[name].__set__(value, item)
        else:
            value.__dict__[name] = item


def _collection_base(cls: type) -> type | None:
    """Return the standard class of a collection, unless it is a plain one or defines how it is copied."""
    own = [base for base in cls.__mro__ if base.__module__ not in ("builtins", "collections")]
    if cls in (dict, list, set) or any(name in vars(base) for base in own for name in _COPY_METHODS):
        return None
    return next((base for base in (OrderedDict, dict, deque, list, set) if issubclass(cls, base)), None)


@functools.lru_cache(maxsize=4096)
def _layout(cls: type) -> _Layout | None:
    collection = _collection_base(cls)
    if not collection and (fields_of(cls) is None or cast(object, cls.__new__) is not object.__new__):
        return None
    members = (member for base in cls.__mro__ for member in vars(base).items())
    slots = {name: slot for name, slot in members if isinstance(slot, MemberDescriptorType) and name != _FIELDS_SET}
    if collection:
        return _Layout(slots, False, collection)
    if issubclass(cls, pydantic.BaseModel):
        return _Layout(slots, cls.model_config.get("frozen", False))
    frozen = cast(Any, cls).__dataclass_params__.frozen
    assignable = frozen or cast(object, cls.__setattr__) is object.__setattr__
    return _Layout(slots, frozen, only_dict=not slots and cls.__dictoffset__ != 0 and assignable)


def _attributes(value: Any, layout: _Layout) -> dict[str, Any]:
    attributes: dict[str, Any] = getattr(value, "__dict__", {})
    if not layout.slots:
        return attributes
    return attributes | {name: getattr(value, name) for name in layout.slots if hasattr(value, name)}


def _identical(a: Any, b: Any) -> bool:
    """Compare two values without their classes' __eq__, which may ignore fields. If in doubt, they differ."""
    if a is b:
        return True
    cls = a.__class__
    if cls is not b.__class__:
        return False
    layout = _layout(cls)
    if layout:
        if layout.base and not _identical_items(a, b, layout.base):
            return False
        a = _attributes(a, layout)
        b = _attributes(b, layout)
        return list(a) == list(b) and _all_identical(a.values(), b.values())
    if cls in _IMMUTABLE:
        return bool(a == b) and (cls in (str, int) or repr(a) == repr(b))
    if cls in (list, tuple):
        return _all_identical(a, b)
    if cls is dict:
        return _all_identical(a, b) and _all_identical(a.values(), b.values())
    if cls in (set, frozenset):
        return bool(a == b) and (_IMMUTABLE.issuperset(map(type, a)) or _all_identical(a, b))
    return bool(a == b) and _identical(a.__reduce_ex__(4)[1:], b.__reduce_ex__(4)[1:])


def _identical_items(a: Any, b: Any, base: Any) -> bool:
    if base is deque and a.maxlen != b.maxlen:
        return False
    if not _all_identical(list(base.__iter__(a)), list(base.__iter__(b))):
        return False
    return not issubclass(base, dict) or _all_identical(_values(a, base), _values(b, base))


def _all_identical(a: Collection[Any], b: Collection[Any]) -> bool:
    if len(a) != len(b):
        return False
    if all(map(operator.is_, a, b)):
        return True
    unshared = itertools.compress(zip(a, b, strict=True), map(operator.is_not, a, b))
    return all(itertools.starmap(_identical, unshared))
