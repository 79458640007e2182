"""Undoes what `decide` has done to a state.

Copying a state for each command would take time in proportion to its size. A backup is copied rarely, and is brought
up to date and compared only after a command without events.
"""

import copy
import functools
import itertools
import operator
from collections import OrderedDict, defaultdict, deque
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
_IMMUTABLE = frozenset(
    {str, int, float, bool, bytes, type(None), Decimal, UUID, date, datetime, time, timedelta, object}
)


class _Layout(NamedTuple):
    """Describes a dataclass or a model that consists only of its attributes."""

    slots: dict[str, MemberDescriptorType]
    frozen: bool


class Backup:
    """A copy of an earlier state, which `decide` has never seen, and the events since then."""

    __slots__ = ("_events", "_state")

    def __init__(self, state: Any) -> None:
        self._state = clone(state)
        self._events: list[Any] = []

    @property
    def outdated(self) -> bool:
        return len(self._events) >= MAX_EVENTS

    def add(self, event: Any) -> None:
        """Record an event before it is folded, which may make it a part of the state."""
        self._events.append(clone(event))

    def restore(self, state: Any, fold: Callable[[Any, Any], Any]) -> Any:
        """Return the state that the events produce. This is `state` itself, unless it has been modified."""
        for event in self._events:
            self._state = fold(self._state, event)
        self._events.clear()
        try:
            intact = _identical(state, self._state)
        except Exception:  # a cycle, or a value whose == fails
            intact = False
        return state if intact else clone(self._state)


def clone(value: T) -> T:
    """Return a deep copy that shares the immutable parts, and those that cannot be copied, such as locks."""
    cloned: T = _clone(value, {})
    return cloned


def _clone(value: Any, memo: dict[int, Any]) -> Any:
    cls: type = type(value)
    if cls in _IMMUTABLE:
        return value
    if id(value) in memo:
        return memo[id(value)]
    cloned: Any
    layout = _layout(cls)
    if layout:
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
    for name, item in copies.items():
        if name in layout.slots:
            layout.slots[name].__set__(cloned, item)
        else:
            cloned.__dict__[name] = item
    if layout.slots and isinstance(value, pydantic.BaseModel):
        object.__setattr__(cloned, _FIELDS_SET, set(value.model_fields_set))
    return cloned


@functools.lru_cache(maxsize=4096)
def _layout(cls: type) -> _Layout | None:
    if fields_of(cls) is None or cast(object, cls.__new__) is not object.__new__:
        return None
    members = (member for base in cls.__mro__ for member in vars(base).items())
    slots = {name: slot for name, slot in members if isinstance(slot, MemberDescriptorType) and name != _FIELDS_SET}
    if issubclass(cls, pydantic.BaseModel):
        return _Layout(slots, cls.model_config.get("frozen", False))
    return _Layout(slots, cast(Any, cls).__dataclass_params__.frozen)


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
        a = _attributes(a, layout)
        b = _attributes(b, layout)
        return list(a) == list(b) and _all_identical(a.values(), b.values())
    if cls in _IMMUTABLE:
        return bool(a == b) and (cls in (str, int) or repr(a) == repr(b))
    if cls in (list, tuple, deque):
        return _all_identical(a, b)
    if cls in (dict, defaultdict, OrderedDict):
        return _all_identical(a, b) and _all_identical(a.values(), b.values())
    if cls in (set, frozenset):
        return bool(a == b) and (_IMMUTABLE.issuperset(map(type, a)) or _all_identical(a, b))
    return bool(a == b) and _identical(a.__reduce_ex__(4)[1:], b.__reduce_ex__(4)[1:])


def _all_identical(a: Collection[Any], b: Collection[Any]) -> bool:
    if len(a) != len(b):
        return False
    if all(map(operator.is_, a, b)):
        return True
    unshared = itertools.compress(zip(a, b, strict=True), map(operator.is_not, a, b))
    return all(itertools.starmap(_identical, unshared))
