"""A job that runs every day at six in the morning, local time."""

from collections.abc import Callable
from dataclasses import dataclass
from datetime import UTC, date, datetime, time, timedelta
from zoneinfo import ZoneInfo

from gestadb import Cancel, Context, Decision, Delivery, Entity, StartedClient, Timer

ZONE = ZoneInfo("Europe/Berlin")


@dataclass(frozen=True)
class Job:
    next: datetime | None = None


@dataclass(frozen=True)
class Install:
    pass


@dataclass(frozen=True)
class Tick:
    at: datetime


@dataclass(frozen=True)
class Pause:
    pass


@dataclass(frozen=True)
class Resume:
    pass


@dataclass(frozen=True)
class Scheduled:
    at: datetime


@dataclass(frozen=True)
class Due:
    day: date


@dataclass(frozen=True)
class Paused:
    pass


type Event = Scheduled | Due | Paused


def decide(job: Job, command: Install | Tick | Pause | Resume, ctx: Context) -> Decision[Event]:
    match command:
        case Install() if ctx.revision == 0:
            return schedule([], after=ctx.now)
        case Tick(at) if at == job.next:
            return schedule([Due(at.astimezone(ZONE).date())], after=max(at, ctx.now))
        case Pause() if job.next:
            return Decision([Paused()], actions=[Cancel("next")])
        case Resume() if not job.next:
            return schedule([], after=ctx.now)
    return Decision([])


def schedule(events: list[Event], after: datetime) -> Decision[Event]:
    at = next_run(after)
    return Decision([*events, Scheduled(at)], actions=[Timer("next", at, "Tick", Tick(at))])


def next_run(after: datetime) -> datetime:
    run = datetime.combine(after.astimezone(ZONE).date(), time(6), ZONE)
    if run <= after:
        run += timedelta(days=1)  # in local time, so it is still at six after the clocks change
    return run.astimezone(UTC)


def fold(job: Job, event: Event) -> Job:
    return Job(next=event.at if isinstance(event, Scheduled) else None)


jobs = Entity(
    "job",
    state=Job,
    state_version=1,
    commands={"Install": Install, "Tick": Tick, "Pause": Pause, "Resume": Resume},
    events={"Scheduled": Scheduled, "Due": Due, "Paused": Paused},
    sends=["job"],
    decide=decide,
    fold=fold,
)


def run_daily(db: StartedClient, write_report: Callable[[date], None]) -> None:
    def run(event: Delivery) -> None:
        if event.type == "Due":  # and not a tombstone
            write_report(event.data_as(Due).day)

    db.consume("daily-report", run)
    db.execute(jobs, "daily-report", Install())
