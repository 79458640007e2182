"""An export in several parts. It takes too long for a command, so a consumer does the work."""

from collections.abc import Callable
from dataclasses import dataclass, replace

from gestadb import Client, Context, Decision, Delivery, Entity, Rejected


@dataclass(frozen=True)
class Export:
    parts: int = 0
    done: int = 0
    cancelled: bool = False


@dataclass(frozen=True)
class Request:
    parts: int


@dataclass(frozen=True)
class ReportProgress:
    done: int


@dataclass(frozen=True)
class CancelExport:
    pass


@dataclass(frozen=True)
class Requested:
    parts: int


@dataclass(frozen=True)
class Progressed:
    done: int


@dataclass(frozen=True)
class Cancelled:
    pass


type Event = Requested | Progressed | Cancelled


def decide(export: Export, command: Request | ReportProgress | CancelExport, ctx: Context) -> Decision[Event]:
    match command:
        case Request(parts) if not export.parts:
            return Decision([Requested(parts)])
        case _ if export.cancelled:
            return Decision([])
        case ReportProgress(done) if export.parts:
            return Decision([Progressed(done)] if done > export.done else [])
        case CancelExport() if export.done < export.parts:
            return Decision([Cancelled()])
    raise Rejected("wrong_status", "an export is requested once, and can be cancelled until it is complete")


def fold(export: Export, event: Event) -> Export:
    match event:
        case Requested(parts):
            return Export(parts)
        case Progressed(done):
            return replace(export, done=done)
        case Cancelled():
            return replace(export, cancelled=True)


exports = Entity(
    "export",
    state=Export,
    state_version=1,
    commands={"Request": Request, "ReportProgress": ReportProgress, "CancelExport": CancelExport},
    events={"Requested": Requested, "Progressed": Progressed, "Cancelled": Cancelled},
    decide=decide,
    fold=fold,
)


def run_export(db: Client, write_part: Callable[[str, int], None], event: Delivery) -> None:
    if event.type != "Requested":  # a tombstone
        return
    export = db.state(exports, event.key).state
    while export.done < export.parts and not export.cancelled:
        write_part(event.key, export.done)
        db.execute(exports, event.key, ReportProgress(export.done + 1))
        export = db.state(exports, event.key).state
