"""Finds the encoding from which a reader gets back as much of a value as its type allows, and reports the rest."""

import contextlib
import functools
import math
from collections import Counter, deque
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from collections.abc import Set as AbstractSet
from dataclasses import MISSING, dataclass, field, replace
from datetime import datetime
from enum import Enum
from typing import Any, NamedTuple

import pydantic
from gestadb._compare import (
    SECRETS,
    Attribute,
    Difference,
    Path,
    classes_in,
    difference,
    differences,
    distinct_parts,
    fields_of,
    part_at,
    parts_of,
    walk,
    with_names,
)
from gestadb._errors import invalid
from gestadb._findings import REVEAL, Effect, Finding, dotted
from gestadb._iterators import has_iterator
from gestadb._schema import ZONES, Schema
from gestadb._sets import original_class, sort_like
from gestadb._writer import Mode, Plan, Trace, Writer

EXCLUDED_FIELD = (
    "this field is excluded, so its value is omitted; to include it, remove that one exclusion "
    "(reveal_hidden=True would expose all excluded fields and secrets)"
)
ITERATOR = "an iterator can be read only once; pass a list"
MASKED_SECRET = f"this secret is masked; to return it, {REVEAL}"
PRIVATE_ATTRIBUTE = "this private attribute is omitted, even with reveal_hidden=True; make it a field to keep its value"
STORED_SECRET = "this secret is sent and stored in plain text; exclude or encrypt it to keep it out of the log"


class Encoded(NamedTuple):
    """An encoded value, and what a reader gets from it."""

    data: bytes
    read: Any = None
    findings: Sequence[Finding] = ()
    unreadable: Exception | None = None
    """The reader's error, if it needs something that the type hides."""


@dataclass(slots=True)
class Attempt:
    """One encoding of a value. After an error, it has no data or cannot be read."""

    plan: Plan = field(default_factory=Plan)
    trace: Trace = field(default_factory=Trace)
    data: bytes = b""
    read: Any = None
    error: Exception | None = None
    parts: dict[Path, Any] = field(default_factory=dict)
    """The parts of the value that are not omitted."""
    hidden: dict[Path, str] = field(default_factory=dict)
    """The parts that are omitted or masked on purpose, with the reasons."""
    changes: list[Difference] = field(default_factory=list)
    """The differences in the other parts."""

    def is_serialized(self, path: Path) -> bool:
        """Report whether a serializer of the application has written a part."""
        return any(id(self.parts[p]) in self.trace.serialized for p in _prefixes(path) if p in self.parts)

    def is_dropped(self, path: Path) -> bool:
        """Report whether a part is a field or a key that is missing from the data."""
        owner = functools.reduce(part_at, path[:-1], self.read)
        if not path or owner is MISSING:
            return False
        if isinstance(owner, pydantic.BaseModel):
            return path[-1] not in owner.model_fields_set
        read = part_at(owner, path[-1])
        return read is MISSING or not difference(_default_of(owner, path[-1]), read)


class RoundTrip:
    """The search for the encoding of one value, which pydantic's own JSON does not preserve."""

    def __init__(self, writer: Writer, schema: Schema, decode: Callable[[bytes], Any], value: Any, mode: Mode) -> None:
        self._writer = writer
        self._schema = schema
        self._decode = decode
        self._value = value
        self._mode = mode

    def encode(self, plain: Attempt) -> Encoded:
        """Return the best encoding, given pydantic's own. Raise the writer's or reader's error for an invalid value."""
        usable = not plain.error and not self._writer.is_required(self._schema, self._value, self._mode)
        if usable and self._mode is Mode.REPLY and self._schema.has_secrets:
            usable = _count_secrets(self._converted) <= _count_secrets(self._value)  # pydantic does not mask a str
        if usable and not difference(self._converted, plain.read):
            return Encoded(plain.data, plain.read, _private(differences(self._value, plain.read)))
        # The writer needs the annotated types. But validation resets private attributes, which serializers may use.
        original = self._value
        uses_private = self._schema.has_serializers and _private(differences(original, self._converted))
        if not plain.error and not uses_private:
            self._value = self._converted
        first = self._first_attempt()
        consumed = [path for path, part in first.parts.items() if isinstance(part, Iterator)]
        if consumed and plain.error:
            raise invalid(dotted(consumed[0]), f"{dotted(consumed[0])}: {ITERATOR}")
        best = first if consumed else self._with_class_names(first)
        if consumed or (best is first and best.error and usable):
            best = self._examine(replace(plain, trace=replace(first.trace, secrets=set())))
        elif best.error:
            best = self._unreadable(best, best.error)
        else:
            best = self._without_useless_additions(best)
        findings = self._findings(best)
        if not best.error:
            findings += _private(differences(original, best.read))
        if consumed and best.changes:
            findings.insert(0, Finding(Effect.CHANGED, consumed[0], ITERATOR))
        return Encoded(best.data, best.read, findings, best.error)

    def encode_invalid(self) -> Encoded:
        """Encode a value that no reader of its type accepts."""
        attempt = self._first_attempt()
        if attempt.error and not attempt.data:
            raise attempt.error
        for path, part in attempt.parts.items():
            self._check_finite(attempt, path, part)
        return Encoded(attempt.data, attempt.read, self._findings(attempt), attempt.error)

    @functools.cached_property
    def _converted(self) -> Any:
        """What validation makes of the value, unless it would change it again at each transfer."""
        with contextlib.suppress(Exception):  # validators need not accept their own results
            converted = self._schema.convert(self._value)
            if has_iterator(converted) and self._writer.needs_schema(self._value):
                return self._value  # validation has turned the list in an Iterable field into an iterator
            if not difference(converted, self._schema.convert(converted)):
                return sort_like(converted, self._value)
        return self._value

    def _first_attempt(self) -> Attempt:
        return self._attempt(
            Plan(secrets={id(part) for part in distinct_parts(self._value) if isinstance(part, SECRETS)})
        )

    def _attempt(self, plan: Plan) -> Attempt:
        attempt = Attempt(plan)
        try:
            attempt.data = self._writer.write(self._schema, self._value, self._mode, plan, attempt.trace)
            attempt.read = self._decode(attempt.data)
        except Exception as e:  # possibly from the validation of a look-alike class
            attempt.error = e
        return self._examine(attempt)

    def _examine(self, attempt: Attempt) -> Attempt:
        """Fill in the parts of an attempt, what it hides, and what else it changes."""
        trace = attempt.trace
        reply = self._mode is Mode.REPLY

        def omits(owner: Any, path: Path) -> bool:
            declared = trace.narrowed.get(id(owner))
            if (id(owner), path[-1]) in trace.excluded:
                attempt.hidden[path] = EXCLUDED_FIELD
            elif reply and declared and path[-1] not in (fields_of(declared) or ()):
                attempt.hidden[path] = f"{declared.__name__} lacks this field, so it is omitted; to return it, {REVEAL}"
            return path in attempt.hidden

        attempt.parts = dict(walk(self._value, omits))
        if reply:
            attempt.hidden |= {path: MASKED_SECRET for path, part in attempt.parts.items() if isinstance(part, SECRETS)}
        if attempt.error:
            return attempt
        around_hidden = _all_prefixes(attempt.hidden)

        def is_intended(found: Difference) -> bool:
            if found.private or not attempt.hidden.keys().isdisjoint(_prefixes(found.path)):
                return True
            if isinstance(found.written, AbstractSet):  # its members have no paths by which to compare them
                return found.path in around_hidden and (reply or not _suspects(found))
            return reply and trace.narrowed.get(id(attempt.parts.get(found.path))) is type(found.read)

        if not all(map(is_intended, differences(self._value, attempt.read))):
            attempt.changes = [found for found in differences(self._converted, attempt.read) if not is_intended(found)]
        return attempt

    def _with_class_names(self, best: Attempt) -> Attempt:
        """Store the name of each class that a reader needs it for."""
        if best.error:
            named = self._attempt(replace(best.plan, tagged=set(classes_in(self._value)) - {type(self._value)}))
            if named.error:
                return best
            best = named
        tried = set(best.plan.tagged)
        while suspects := next(filter(None, (_suspects(found) - tried for found in best.changes)), None):
            tried |= suspects
            misread = [found for found in best.changes if _suspects(found) & suspects]
            named = self._attempt(replace(best.plan, tagged=best.plan.tagged | suspects))
            if named.error:  # perhaps from a class within one that is only now stored in full
                inner = set(classes_in([found.written for found in misread]))
                named = self._attempt(replace(best.plan, tagged=best.plan.tagged | inner))
            remaining = {found.path for found in named.changes if _suspects(found)}
            if not named.error and any(found.path not in remaining for found in misread):
                best = named
            elif named.error and named.hidden and not isinstance(misread[0].written, type(misread[0].read)):
                return named  # an error is better than an instance of an unrelated class
        return best

    def _without_useless_additions(self, best: Attempt) -> Attempt:
        """Leave to pydantic the secrets and time zones that a reader does not get back in any case."""
        if not best.changes or not (best.trace.secrets or ZONES.encode() in best.data):
            return best
        secrets = set(best.plan.secrets)
        unzoned = set()
        for found in best.changes:
            if isinstance(found.written, type(found.read)) and fields_of(found.read.__class__) is not None:
                continue  # the fields of the base class are read
            if best.is_serialized(found.path):
                secrets -= {id(part) for part in distinct_parts(best.parts.get(found.path))}
            for path in [p for p in _prefixes(found.path) if p and isinstance(p[-1], Attribute)][-1:]:
                unzoned.add((id(best.parts.get(path[:-1])), path[-1]))
        reduced = self._attempt(replace(best.plan, secrets=secrets, unzoned=unzoned))
        return best if reduced.error else reduced

    def _unreadable(self, attempt: Attempt, error: Exception) -> Attempt:
        """Return an encoding that cannot be read only because of what the type hides, or else raise the error."""
        if not attempt.data:
            raise error
        revealing = RoundTrip(self._writer, self._schema, self._decode, self._value, Mode.REVEAL)
        complete = revealing._with_class_names(revealing._first_attempt())
        if not complete.error:
            tagged = complete.plan.tagged
            if self._mode is Mode.REPLY:
                tagged -= {type(part) for part in attempt.parts.values() if id(part) in attempt.trace.narrowed}
            result = self._attempt(replace(attempt.plan, tagged=tagged))
            result.changes = [found for found in complete.changes if found.path in result.parts]
        elif attempt.trace.serialized and self._converted is not self._value:
            if difference(self._value, self._converted):
                raise error
            result = self._attempt(replace(attempt.plan, secrets=set()))
            path = next((path for path in result.parts if result.is_serialized(path)), ())
            result.changes = [Difference(path, result.parts[path], None)]
        else:
            raise complete.error if complete.data else error
        if not result.data:
            raise error
        return result

    def _findings(self, attempt: Attempt) -> list[Finding]:
        findings = [self._change(attempt, found) for found in attempt.changes]
        lost = [] if attempt.error else differences(self._value, attempt.read)
        lost_paths = {found.path for found in lost}
        around_lost = _all_prefixes(lost_paths)
        for path, problem in attempt.hidden.items():
            if attempt.error or path in around_lost or not lost_paths.isdisjoint(_prefixes(path)):
                findings.append(Finding(Effect.HIDDEN, path, problem))
        for path, part in attempt.parts.items() if self._mode is Mode.STORE else ():
            declared = attempt.trace.widened.get(id(attempt.parts[path[:-1]])) if path else None
            if id(part) in attempt.trace.secrets and path not in lost_paths:
                findings.append(Finding(Effect.EXPOSED, path, STORED_SECRET))
            elif declared and path[-1] not in (fields_of(declared) or ()):
                problem = f"this field of a subclass is stored, although {declared.__name__} lacks it"
                findings.append(Finding(Effect.EXPOSED, path, f"{problem}; exclude it to keep it out of the log"))
        return [finding._replace(path=with_names(finding.path, self._schema.typed_dict_keys)) for finding in findings]

    def _change(self, attempt: Attempt, found: Difference) -> Finding:
        self._check_finite(attempt, found.path, found.written)
        if isinstance(found.written, datetime) and not difference(found.written, found.read):
            problem = "this datetime keeps its offset, but not the name of its time zone, which needs an extra key"
            return Finding(Effect.UNZONED, found.path, f"{problem}; convert it to UTC, allow extra keys, or {REVEAL}")
        if attempt.is_serialized(found.path):
            effect = Effect.HIDDEN if self._mode is Mode.REPLY else Effect.CHANGED
            problem = "a serializer changes or omits this value, which reveal_hidden=True does not prevent"
            remedy = "assign the value that is to be stored, or exclude the field"
            return Finding(effect, found.path, f"{problem}; {remedy}", dropped=attempt.is_dropped(found.path))
        finding = changed(found)
        if id(attempt.parts.get(found.path)) in attempt.trace.narrowed:
            return finding._replace(problem=f"{finding.problem}; if it requires an excluded field, {REVEAL}")
        return finding

    def _check_finite(self, attempt: Attempt, path: Path, part: Any) -> None:
        """Refuse NaN and infinity, except in the places where a release has accepted them."""
        if not isinstance(part, float) or math.isfinite(part) or attempt.is_serialized(path):
            return
        for owner in map(attempt.parts.get, _prefixes(path)):
            if isinstance(owner, deque) or "ser_json_inf_nan" in getattr(owner, "model_config", {}):
                return
        raise invalid(dotted(path), f"{dotted(path)}: {not_finite(part)}")


def _default_of(owner: Any, name: Any) -> Any:
    """Return the default of a field of a dataclass, or MISSING."""
    declared = getattr(owner, "__dataclass_fields__", {}).get(name)
    if declared is None:
        return MISSING
    return declared.default if declared.default_factory is MISSING else declared.default_factory()


def _count_secrets(value: Any) -> int:
    return sum(isinstance(part, SECRETS) for part in distinct_parts(value))


def changed(found: Difference) -> Finding:
    """Describe a difference and its remedy."""
    written = original_class(found.written).__name__
    read = type(found.read).__name__
    if isinstance(found.written, Mapping) and isinstance(found.read, Mapping):
        remedy = "annotate their type, such as dict[int, Decimal] instead of dict"
        problem = composite_key(found.written) or f"its keys would change; {remedy}"
    elif written != read:
        problem = (
            f"this {written} would be read back as {read}; annotate the field as {written}, "
            "without Any or another type that has the same JSON, or convert the value first"
        )
    else:
        problem = (
            f"this {written} would be read back with another value; annotate it precisely, and check that its "
            "serializers, validators and aliases reverse each other, and that it does not have init=False"
        )
    return Finding(Effect.CHANGED, found.path, problem, original_class(found.written))


def composite_key(value: Any) -> str | None:
    """Describe the problem of a dict with a key that consists of several values, if this is one."""
    for key in value if isinstance(value, Mapping) else ():
        if parts_of(key) is not None and not isinstance(key, Enum):
            return f"a {type(key).__name__} cannot be a key in JSON; use string keys, or a list of (key, value) pairs"
    return None


def not_finite(value: float) -> str:
    return f'cannot encode {value} as JSON; use None, or a pydantic model with ser_json_inf_nan="strings"'


def _private(lost: Iterable[Difference]) -> list[Finding]:
    return [Finding(Effect.HIDDEN, found.path, PRIVATE_ATTRIBUTE) for found in lost if found.private]


def _suspects(found: Difference) -> set[type[Any]]:
    """Return the classes whose names may remove a difference."""
    cls: type = type(found.written)
    if fields_of(cls) is not None:
        return {cls}
    written = Counter(classes_in(found.written))
    read = Counter(classes_in(found.read))
    merged = written.keys() == read.keys() and not read - written  # members of a set that have become equal
    return set() if merged and (written == read or len(written) == 1) else set(written)


def _prefixes(path: Path) -> list[Path]:
    return [path[:n] for n in range(len(path) + 1)]


def _all_prefixes(paths: Iterable[Path]) -> set[Path]:
    return {prefix for path in paths for prefix in _prefixes(path)}
