"""Actions: the commands and timers that a decision stores together with its events."""

from collections.abc import Mapping
from dataclasses import KW_ONLY, dataclass, field
from datetime import UTC, datetime, timedelta
from typing import Any, Literal, TypeAlias

from gestadb import _codec
from gestadb._errors import invalid
from gestadb._findings import Rules
from gestadb._pb import runtime_pb2 as pb

_EPOCH = datetime.fromtimestamp(0, UTC)


@dataclass(frozen=True, slots=True)
class Send:
    """Send a command to an entity, whose kind must be listed in the sender's `sends`. The reply is discarded."""

    kind: str
    key: str
    command: str
    data: object = None
    _: KW_ONLY
    on_failure: str = ""
    """The sender's command that receives an `ActionFailure` if this command is not accepted."""
    metadata: Mapping[str, str] = field(default_factory=dict)
    """The metadata of the command, and of its failure command."""


@dataclass(frozen=True, slots=True)
class Timer:
    """Send a command at a time, which should be computed from `Context.now`.

    It replaces the sender's pending timer of the same name. If the name is empty, it cannot be replaced or cancelled.
    Once it has fired, its command arrives even if it is cancelled, so `decide` must check that it still applies.
    """

    name: str
    at: datetime
    command: str
    data: object = None
    _: KW_ONLY
    to: tuple[str, str] | None = None
    """The target's kind and key. The default is the sender. The kind must be listed in `sends` in either case."""
    on_failure: str = ""
    """The sender's command that receives an `ActionFailure` if this command is not accepted."""
    metadata: Mapping[str, str] = field(default_factory=dict)
    """The metadata of the command, and of its failure command."""


@dataclass(frozen=True, slots=True)
class Cancel:
    """Cancel the sender's timer of this name. An unknown name is not an error."""

    name: str


Action: TypeAlias = Send | Timer | Cancel


@dataclass(frozen=True, kw_only=True)
class ActionFailure:
    """The data of the command that `on_failure` names. Register this class or a subclass as that command."""

    action_id: str = ""
    name: str = ""
    """The timer's name, if the action had one."""
    kind: str
    """The target's kind."""
    key: str
    """The target's key."""
    command: str
    """The name of the failed command."""
    outcome: Literal["rejected", "gone", "abandoned"]
    code: str = ""
    """The code of the rejection. For other outcomes, it equals `outcome`."""
    message: str = ""
    details: dict[str, str] = field(default_factory=dict)


def write_action(action: object, kind: str, key: str, commands: Mapping[str, type[Any]], rules: Rules) -> pb.Action:
    """Encode an action of the entity with this kind, key and commands."""
    name, at, sender = "", 0, kind
    match action:
        case Cancel():
            return pb.Action(name=action.name, cancel=True)
        case Send():
            kind, key = action.kind, action.key
        case Timer():
            name, at = action.name, _unix_nanos(action.at)
            kind, key = action.to or (kind, key)
        case _:
            raise invalid("actions", f"an action must be a Send, a Timer or a Cancel, not {type(action).__name__}")
    send = pb.SendCommand(
        kind=kind,
        key=key,
        command=action.command,
        at_unix_nanos=at,
        metadata=action.metadata,
        on_failure=action.on_failure,
    )
    if action.data is not None:
        declared = commands.get(action.command) if kind == sender else None
        _codec.set_payload(send.payload, action.data, _codec.encode(action.data, declared, rules, action.command))
    return pb.Action(name=name, send=send)


def _unix_nanos(at: object) -> int:
    if not isinstance(at, datetime) or at.utcoffset() is None:
        raise invalid("actions", f"a timer's time must be a datetime with a time zone, not {at!r}")
    nanos = (at - _EPOCH) // timedelta(microseconds=1) * 1000
    if not 0 < nanos < 2**63:
        raise invalid("actions", f"a timer's time must be between the years 1970 and 2262, not {at}")
    return nanos
