"""Gives the collections of a decoded state the classes that they have after a fold.

JSON records no class, `maxlen` or `default_factory`, and == ignores them. They are taken from a template: the same part
of the initial state, the default of a nested class's field, or the default item of a defaultdict.
"""

import contextlib
import dataclasses
import functools
from collections import Counter, OrderedDict, defaultdict, deque
from collections.abc import Callable, Hashable, Iterator
from types import CellType, FunctionType, MethodType
from typing import Any, TypeVar

import pydantic
from gestadb._backup import _identical, clone, is_mutable
from gestadb._compare import (
    DICTS,
    SCALARS,
    SEQUENCES,
    Attribute,
    Path,
    distinct_parts,
    fields_of,
    has_only_scalars,
    parts_of,
)
from gestadb._findings import Effect, Finding
from gestadb._repairs import Repairs
from gestadb._schema import Schema

T = TypeVar("T")

_DECODED = frozenset({dict, defaultdict, OrderedDict, Counter, list, deque, tuple, set, frozenset})
_REMEDY = "make the field's default or annotation match it, or convert it in __post_init__ or a validator"
_DUPLICATED = "the state refers to this object twice, but a snapshot loads two objects; store its key or a copy"


def has_templates(schema: Schema, initial: object) -> bool:
    """Report whether `restore_classes` can change a state that has only the classes of its schema."""
    records: set[type] = schema._classes
    defaults = [_default_of(cls, name) for cls in records for name in fields_of(cls) or ()]
    plain = {dict, list, tuple, frozenset} | (set() if schema.has_frozensets else {set})
    classes = set(map(type, distinct_parts([initial, *defaults])))
    return any(issubclass(cls, tuple(_DECODED)) for cls in classes - plain)


def restore_classes(state: T, initial: Callable[[], T], repairs: Callable[[], Repairs]) -> tuple[T, list[Finding]]:
    """Convert the collections of a decoded state in place. Return the state, and the conversions that have failed.

    `repairs` reads the application's source, so it is called only for a collection that needs a conversion.
    """
    if has_only_scalars(state):
        return state, []
    restorer = _Restorer(repairs)
    return restorer.visit(state, initial(), ()), restorer.failures


class _Restorer:
    """One pass over a state."""

    def __init__(self, repairs: Callable[[], Repairs]) -> None:
        self._repairs = repairs
        self.failures: list[Finding] = []
        self._records: set[int] = set()  # validators may have created cycles
        self._defaults: dict[tuple[type, str], Any] = {}

    def visit(self, value: Any, template: Any, path: Path) -> Any:
        if fields_of(value.__class__) is not None:
            self._visit_fields(value, template, path)
            return value
        if isinstance(value, DICTS) and not SCALARS.issuperset(map(type, value.values())):
            value = self._visit_values(value, template, path)
        elif isinstance(value, SEQUENCES) and not SCALARS.issuperset(map(type, value)):
            value = self._visit_items(value, template, path)
        with contextlib.suppress(Exception):  # from the application's class
            if not _needs_conversion(value, template) or self._repairs().detects(value, template):
                return value
            converted = _convert(value, template)
            if converted == value:  # a bounded collection must not drop items
                return converted
        problem = f"the snapshot's items do not fit the field's initial {type(template).__name__}"
        effect = f"they are loaded as a plain {type(value).__name__}"
        remedy = "convert the field in __post_init__ or a validator"
        self.failures.append(Finding(Effect.CHANGED, path, f"{problem}, so {effect}; {remedy}"))
        return value

    def _visit_fields(self, record: Any, template: Any, path: Path) -> None:
        if has_only_scalars(record) or id(record) in self._records:
            return
        self._records.add(id(record))
        cls: type = type(record)
        for name in fields_of(cls) or ():
            value = getattr(record, name, None)
            if type(value) in SCALARS:
                continue
            initial = getattr(template, name, None) if type(template) is cls else self._default(cls, name)
            restored = self.visit(value, initial, (*path, Attribute(name)))
            if restored is not value:
                attributes = {} if isinstance(value, Hashable) else getattr(record, "__dict__", {})
                aliases = [alias for alias, item in attributes.items() if item is value]  # as from __post_init__
                for alias in aliases or [name]:
                    object.__setattr__(record, alias, restored)

    def _visit_values(self, mapping: Any, template: Any, path: Path) -> Any:
        initial = dict(template.items()) if isinstance(template, DICTS) else {}
        default = _result_of(getattr(template, "default_factory", None))
        items = mapping if isinstance(mapping, dict) else dict(mapping)
        changed = False
        for key, value in list(mapping.items()):
            restored = self.visit(value, initial.get(key, default), (*path, key))
            if restored is not value:
                items[key] = restored
                changed = True
        return _convert(items, mapping) if changed and items is not mapping else mapping

    def _visit_items(self, sequence: Any, template: Any, path: Path) -> Any:
        initial = iter(template if isinstance(template, SEQUENCES) else ())
        items = list(sequence) if isinstance(sequence, tuple) else sequence
        changed = False
        for index, value in enumerate(list(sequence)):
            restored = self.visit(value, next(initial, None), (*path, index))
            if restored is not value:
                items[index] = restored
                changed = True
        return _convert(items, sequence) if changed and isinstance(sequence, tuple) else sequence

    def _default(self, cls: Any, name: str) -> Any:
        if (cls, name) not in self._defaults:
            self._defaults[cls, name] = _default_of(cls, name)
        return self._defaults[cls, name]


def _default_of(cls: Any, name: str) -> Any:
    field = (cls.model_fields if issubclass(cls, pydantic.BaseModel) else cls.__dataclass_fields__).get(name)
    if isinstance(field, dataclasses.Field) and isinstance(field.default, pydantic.fields.FieldInfo):
        field = field.default
    factory = getattr(field, "default_factory", None)
    return _result_of(factory) if callable(factory) else getattr(field, "default", None)


def _result_of(factory: Callable[[], Any] | None) -> Any:
    try:
        return factory() if factory else None
    except Exception:  # it needs arguments, or exists only to raise an error
        return None


def _needs_conversion(value: Any, template: Any) -> bool:
    """Report whether a template is more specific than a collection that the application has not converted itself."""
    cls = type(value)
    if cls not in _DECODED or not isinstance(template, (set, cls) if cls is frozenset else cls):
        return False
    if cls is deque and value.maxlen is not None:
        return False
    if cls is defaultdict and not isinstance(value.default_factory, type):  # pydantic infers only classes
        return False
    return cls is not type(template) or (cls in (deque, defaultdict) and _settings(value) != _settings(template))


def _convert(value: Any, template: Any) -> Any:
    """Return a collection like the template, with the items of `value`."""
    if isinstance(template, Hashable):  # and so immutable
        cls: Any = type(template)
        return getattr(cls, "_make", cls)(value)
    if _is_built_from_items(template, type(value)):
        built = type(template)(value)  # which also computes derived attributes, such as an index
        if built == value:
            return built
    converted = clone(template)
    if converted is template:
        raise TypeError("the collection cannot be copied")
    converted.clear()
    if isinstance(converted, dict):
        for key, item in value.items():
            converted[key] = item
    else:
        add = converted.add if isinstance(converted, set) else converted.append
        for item in value:
            add(item)
    return converted


def _is_built_from_items(template: Any, plain: type) -> bool:
    """Report whether a collection has attributes, and its constructor reproduces them from the items alone."""
    try:
        return bool(vars(template)) and _identical(type(template)(plain(template)), template)
    except Exception:  # it has other parameters, or no attributes
        return False


def _settings(collection: Any) -> dict[str, Any]:
    """Return what determines the behavior of a collection, apart from its class and its items."""
    attributes = getattr(collection, "__dict__", {})
    settings = {name: _comparable(item) for name, item in attributes.items() if type(item) in (*SCALARS, FunctionType)}
    settings |= {name: len(item) for name, item in attributes.items() if type(item) in _DECODED}
    if isinstance(collection, deque):
        settings["maxlen"] = collection.maxlen
    if isinstance(collection, defaultdict):
        settings["default_factory"] = _comparable(collection.default_factory)
    return settings


def _comparable(setting: Any) -> Any:
    """Return a value that is equal for two evaluations of one lambda or partial."""
    if isinstance(setting, functools.partial):
        return [*map(_comparable, (setting.func, *setting.args, *setting.keywords.values()))]
    if isinstance(setting, FunctionType):
        code = setting.__code__
        cells = [cell for cell in setting.__closure__ or () if cell != CellType()]  # an empty one has no contents
        captured = [*(setting.__defaults__ or ()), *(cell.cell_contents for cell in cells)]
        return code.co_code, code.co_consts, code.co_names, [item for item in captured if type(item) in SCALARS]
    return setting.__func__ if isinstance(setting, MethodType) else setting


def _nested(part: Any) -> list[tuple[Any, Any]]:
    """Return the fields or items of a value that are not scalars, with their keys. The members of a set have none."""
    if isinstance(part, (*DICTS, *SEQUENCES)):
        items: Any = part.values() if isinstance(part, DICTS) else part
        flat = SCALARS.issuperset(map(type, items))
    else:
        flat = fields_of(part.__class__) is None or has_only_scalars(part)
    return [] if flat else [(step, item) for step, item in parts_of(part) or () if type(item) not in SCALARS]


def changed_parts(state: Any, loaded: Any, in_place: bool) -> list[Finding]:
    """Return the parts of a state that behave differently in an equal state from a snapshot.

    A second reference to an object matters only if `fold` works `in_place`.
    """
    seen: dict[int, tuple[Any, Any]] = {}  # it keeps each part alive, so that no ID is reused

    def visit(part: Any, other: Any, path: Path) -> Iterator[Finding]:
        if id(part) in seen:
            if in_place and seen[id(part)][1] is not other and is_mutable(part):
                yield Finding(Effect.CHANGED, path, _DUPLICATED)
            return
        seen[id(part)] = part, other
        problem = _problem(part, other)
        if problem:
            yield Finding(Effect.CHANGED, path, problem)
        nested = _nested(part)
        others = dict(parts_of(other) or ()) if nested else {}
        for step, item in nested:
            if step in others:
                yield from visit(item, others[step], (*path, step))

    findings: list[Finding] = []
    with contextlib.suppress(Exception):  # a search for warnings must not fail a command
        findings.extend(visit(state, loaded, ()))
    seen.clear()  # `visit` refers to itself, and would keep both states until a garbage collection
    return findings


def _problem(part: Any, loaded: Any) -> str | None:
    cls: type = type(part)
    if fields_of(cls) is not None or parts_of(part) is None:  # _retyped checks scalars
        return None
    if cls is not type(loaded):
        return f"this {cls.__name__} is loaded from a snapshot as {type(loaded).__name__}; {_REMEDY}"
    if isinstance(part, (dict, set, list, deque)) and cls not in (dict, set, list):
        others = _settings(loaded)
        lost = [name for name, setting in _settings(part).items() if setting != others.get(name)]
        if lost:
            return f"this {cls.__name__} is loaded from a snapshot with another {lost[0]}; {_REMEDY}"
    return None
