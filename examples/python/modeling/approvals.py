"""A request that several people approve in turn. Each has three days to answer."""

from dataclasses import dataclass, replace
from datetime import datetime, timedelta
from typing import Annotated, Literal

from gestadb import Cancel, Context, Decision, Entity, Rejected, Timer
from pydantic import Field


@dataclass(frozen=True)
class Approval:
    status: Literal["new", "pending", "approved", "declined", "expired"] = "new"
    approvers: tuple[str, ...] = ()
    step: int = 0
    deadline: datetime | None = None

    def is_at(self, step: int) -> bool:
        return self.status == "pending" and self.step == step

    def accepts(self, step: int, ctx: Context) -> bool:
        in_time = self.deadline is not None and ctx.now < self.deadline
        return self.is_at(step) and in_time and ctx.metadata.get("actor") == self.approvers[step]


@dataclass(frozen=True)
class Submit:
    approvers: Annotated[tuple[str, ...], Field(min_length=1)]


@dataclass(frozen=True)
class Answer:
    step: int
    approved: bool


@dataclass(frozen=True)
class Expire:
    step: int


@dataclass(frozen=True)
class Submitted:
    approvers: tuple[str, ...]


@dataclass(frozen=True)
class StepOpened:
    step: int
    deadline: datetime


@dataclass(frozen=True)
class StepApproved:
    step: int


@dataclass(frozen=True)
class Ended:
    status: Literal["approved", "declined", "expired"]


type Event = Submitted | StepOpened | StepApproved | Ended


def decide(approval: Approval, command: Submit | Answer | Expire, ctx: Context) -> Decision[Event]:
    match command:
        case Submit(approvers) if approval.status == "new":
            return open_step(Submitted(approvers), 0, ctx)
        case Answer(step, approved) if approval.accepts(step, ctx):  # checks the step, the deadline and the user
            if approved and step + 1 < len(approval.approvers):
                return open_step(StepApproved(step), step + 1, ctx)
            return Decision([Ended("approved" if approved else "declined")], actions=[Cancel("deadline")])
        case Expire(step):
            return Decision([Ended("expired")] if approval.is_at(step) else [])
    raise Rejected("not_possible", "the step, its deadline or the user does not allow this command")


def open_step(cause: Event, step: int, ctx: Context) -> Decision[Event]:
    deadline = ctx.now + timedelta(days=3)
    timer = Timer("deadline", deadline, "Expire", Expire(step))  # replaces the previous step's timer
    return Decision([cause, StepOpened(step, deadline)], actions=[timer])


def fold(approval: Approval, event: Event) -> Approval:
    match event:
        case Submitted(approvers):
            return Approval("pending", approvers)
        case StepOpened(step, deadline):
            return replace(approval, step=step, deadline=deadline)
        case StepApproved():
            return approval
        case Ended(status):
            return replace(approval, status=status)


approvals = Entity(
    "approval",
    state=Approval,
    state_version=1,
    commands={"Submit": Submit, "Answer": Answer, "Expire": Expire},
    events={"Submitted": Submitted, "StepOpened": StepOpened, "StepApproved": StepApproved, "Ended": Ended},
    sends=["approval"],
    decide=decide,
    fold=fold,
)
