"""What an encoding does to a value, and the options that make this a warning or an error."""

import enum
import logging
from collections.abc import Iterable
from typing import NamedTuple

from gestadb._compare import Attribute, Path
from gestadb._errors import GestaError

log = logging.getLogger("gestadb")

REVEAL = "set reveal_hidden=True on the client or the entity, which exposes all excluded fields and secrets"
MAX_WARNED_FIELDS = 10_000  # for programs that define classes or event types at run time

_warned: set[object] = set()


class Changed(GestaError):
    """A valid value that a reader would not get back."""


class Effect(enum.Enum):
    EXPOSED = enum.auto()  # stored, although pydantic would hide it
    HIDDEN = enum.auto()  # omitted or masked, as its type declares
    UNZONED = enum.auto()  # stored without the name of its time zone
    CHANGED = enum.auto()


class Finding(NamedTuple):
    """The effect of an encoding on one part of a value. `problem` never quotes the value."""

    effect: Effect
    path: Path
    problem: str
    cls: type | None = None
    """The class of a changed part."""
    dropped: bool = False
    """Whether a changed part is a field that a serializer leaves out."""


class Rules(NamedTuple):
    """The options of a client or an entity that concern values."""

    strict: bool = False
    reveal_hidden: bool = False
    started: bool = False
    """Whether the client comes from `start`, and so need not store exactly what release 0.5 did."""

    def __or__(self, other: "Rules") -> "Rules":
        return Rules(*(mine or theirs for mine, theirs in zip(self, other, strict=True)))

    def first_error(self, findings: Iterable[Finding]) -> Finding | None:
        """Return the first finding that prevents a value from being stored."""
        errors = (finding for finding in findings if finding.effect in (Effect.CHANGED, Effect.UNZONED))
        return next(errors, None) if self.strict else None

    def report(self, findings: Iterable[Finding], cls: object, subject: str = "", root: str = "data") -> None:
        """Raise the first finding that is an error, or else warn of each. `subject` describes the value."""
        subject = subject or getattr(cls, "__name__", str(cls))
        findings = list(findings)
        if error := self.first_error(findings):
            field = dotted(error.path, root)
            raise Changed("invalid", f"cannot store {subject}: {field}: {error.problem}", {"field": field})
        for finding in findings:
            _warn_once(finding, cls, subject, root)


DEFAULT = Rules()


def dotted(path: Path, root: str = "data") -> str:
    return ".".join([root, *map(str, path)])


def without_keys(path: Path) -> Path:
    """Replace the keys and indexes of a path, because a key may be personal data."""
    return tuple(step if isinstance(step, Attribute) else "*" for step in path)


def _warn_once(finding: Finding, cls: object, subject: str, root: str) -> None:
    """Log a finding, unless one was logged for the same field. The items of a collection count as one field."""
    path = without_keys(finding.path)
    field = cls, subject, tuple(step for step in path if isinstance(step, Attribute)), finding.problem
    if field in _warned:
        return
    if len(_warned) >= MAX_WARNED_FIELDS:
        _warned.clear()
    _warned.add(field)
    log.warning("%s: %s: %s", subject, dotted(path, root), finding.problem)
