"""Refuses a decision whose effect on the stored state depends on a field that its events omit.

The events are folded on copies of the state: as a replay reads them, and again with the omitted values put back. What
else their encoding changes, such as the precision of a time, is the same in both and so has no influence.
"""

import contextlib
import functools
from collections import defaultdict
from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import MISSING, dataclass
from typing import Any, NamedTuple

import pydantic
from gestadb._backup import clone
from gestadb._codec import codec_for
from gestadb._compare import Attribute, Path, difference, differences, fields_of, part_at, walk
from gestadb._errors import GestaError, invalid
from gestadb._findings import Effect, dotted, without_keys
from gestadb._iterators import with_changes
from gestadb._round_trip import PRIVATE_ATTRIBUTE, Encoded, _prefixes
from gestadb._writer import Mode


class Emitted(NamedTuple):
    """An event of a decision."""

    name: str
    decided: Any
    encoded: Encoded

    def omitted(self) -> list[Path]:
        paths = []
        for found in self.encoded.findings:
            if found.effect is Effect.HIDDEN or found.dropped:
                paths.append(found.path)
            elif found.effect is Effect.CHANGED:  # a model in Any becomes a dict, and its fields have no findings
                part = functools.reduce(part_at, found.path, self.decided)
                paths += [(*found.path, *path) for path in _excluded_in_models(part)]
        return paths

    def remedy(self, path: Path) -> str:
        """Return the advice for storing an omitted part."""
        for found in self.encoded.findings:
            if found.path == path and found.dropped:
                return "make the serializer keep the field"
            if found.path == path and found.problem == PRIVATE_ATTRIBUTE:
                return "make the private attribute a field"
        return "remove that one exclusion"

    def derived(self) -> set[Path]:
        """Return the parts that change only because a validator computes them from an excluded field."""
        paths = {found.path for found in self.encoded.findings if found.effect is Effect.CHANGED}
        if paths:
            with contextlib.suppress(GestaError):  # an excluded value need not have an encoding
                revealed = codec_for(type(self.decided)).encode_and_read(self.decided, Mode.REVEAL)
                return paths - {found.path for found in revealed.findings}
        return set()

    def read(self, restored: Sequence[Path] = ()) -> Any:
        """Return a new instance of the event as a replay reads it, but with the decided values at some paths."""
        codec = codec_for(type(self.decided))
        read = codec.decode(codec.content_type, self.encoded.data)
        return _restore(read, clone(self.decided), restored) if restored else read


@dataclass(frozen=True, slots=True)
class OmissionCheck:
    """The check of one decision."""

    kind: str
    state: Any
    events: Sequence[Emitted]
    fold: Callable[[Any, Any], Any]
    encode_state: Callable[[Any], Encoded]

    def run(self) -> None:
        """Raise `invalid` if the omitted fields change the state that is stored."""
        if not any(event.omitted() for event in self.events):
            return
        replayed = self._stored_after(event.read() for event in self.events)
        decided = self._stored_after(clone(event.decided) for event in self.events)
        if _changed_parts(replayed, decided) and self._loses_effect(event.read() for event in self.events):
            raise self._refusal()

    def _loses_effect(self, events: Iterable[Any]) -> bool:
        """Report whether these events produce another state than those that omit nothing.

        A state may read a clock, as in a field's default. The complete events are therefore folded both before and
        after the others, and the parts in which those two states differ are ignored.
        """
        before = self._stored_after(self._without(None))
        stored = self._stored_after(events)
        after = self._stored_after(self._without(None))
        if before is None:
            return False
        unstable = _changed_parts(before, after)
        return any(unstable.isdisjoint(_prefixes(path)) for path in _changed_parts(before, stored))

    def _stored_after(self, events: Iterable[Any]) -> Encoded | None:
        """Return the state after the events, or None if it cannot be folded or encoded."""
        state = clone(self.state)
        try:
            for event in events:
                state = self.fold(state, event)
            return self.encode_state(state)
        except Exception:
            return None

    def _refusal(self) -> GestaError:
        fields = {_field(event, path): (event, path) for event in self.events for path in event.omitted()}
        needed = [field for field in fields if self._loses_effect(self._without(field))] or list(fields)
        listed = " and ".join(f"{path} of the event {name}" for name, path in needed)
        problem = f"the state of {self.kind} depends on {listed}, which is excluded from the stored event"
        causes = (fields[field] for field in needed)
        remedies = dict.fromkeys(event.remedy(path) for event, path in causes)
        remedy = f"{' and '.join(remedies)}, or clear the field in decide"
        return invalid(needed[0][1], f"the command's effect would be lost: {problem}; {remedy}")

    def _without(self, field: tuple[str, str] | None) -> Iterator[Any]:
        """Yield the events as if they omitted only this field, or none."""
        for event in self.events:
            yield event.read([*event.derived(), *(path for path in event.omitted() if _field(event, path) != field)])


def _excluded_in_models(value: Any) -> Iterator[Path]:
    """Yield the excluded fields of the models in a value, except those that have their defaults."""
    models = ((path, part) for path, part in walk(value) if isinstance(part, pydantic.BaseModel))
    for path, model in models:
        for name, declared in type(model).model_fields.items():
            item = getattr(model, name, None)
            condition = getattr(declared, "exclude_if", None)  # since pydantic 2.12
            excluded = declared.exclude or (condition and condition(item))
            if excluded and difference(item, declared.default):
                yield (*path, Attribute(name))


def _field(event: Emitted, path: Path) -> tuple[str, str]:
    return event.name, dotted(without_keys(path))


def _changed_parts(a: Encoded | None, b: Encoded | None) -> set[Path]:
    """Return the paths at which two stored states differ. The empty path is the whole state."""
    if a is None or b is None:
        return set() if a is b else {()}
    if a.data == b.data:
        return set()
    if a.unreadable or b.unreadable:
        return {()}
    return {found.path for found in differences(a.read, b.read) if not found.private}


def _restore(read: Any, decided: Any, paths: Sequence[Path]) -> Any:
    """Return `read` with the decided values at the paths. A set, which no path can enter, is replaced whole."""
    if () in paths:
        return decided
    rests: defaultdict[Any, list[Path]] = defaultdict(list)
    for path in paths:
        rests[path[0]].append(path[1:])
    has_names = isinstance(read, dict) or fields_of(read.__class__) is not None
    changes = {}
    for step, rest in rests.items():
        part = part_at(read, step)
        original = part_at(decided, step)
        can_enter = original is not MISSING and (has_names or part is not MISSING)
        if not can_enter:
            return decided
        changes[step] = _restore(part, original, rest)
    restored = with_changes(read, changes)
    if isinstance(restored, pydantic.BaseModel) and isinstance(decided, pydantic.BaseModel):
        restored.model_fields_set.update(changes.keys() & decided.model_fields_set)  # fold may apply only these
    return restored
