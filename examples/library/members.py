"""A member and their loans. This is the only stream with personal data, so erasing it removes all of it."""

from dataclasses import dataclass, replace
from datetime import datetime, timedelta
from typing import Annotated, Literal

from gestadb import Cancel, Context, Decision, Entity, Rejected, Timer
from pydantic import BaseModel, StringConstraints

MAX_LOANS = 5
LOAN_PERIOD = timedelta(days=21)
REMINDER_LEAD = timedelta(days=3)

Status = Literal["current", "due_soon", "overdue"]


@dataclass(frozen=True)
class Loan:
    book: str
    due: datetime
    status: Status = "current"


@dataclass(frozen=True)
class Member:
    name: str = ""
    email: str = ""
    active: bool = False
    loans: tuple[Loan, ...] = ()


# Commands


class Join(BaseModel):
    name: Annotated[str, StringConstraints(strip_whitespace=True, min_length=1, max_length=100)]
    email: Annotated[str, StringConstraints(strip_whitespace=True, max_length=254, pattern=r"^[^@\s]+@[^@\s]+$")]


@dataclass
class Borrow:
    book: str


@dataclass
class Return:
    book: str


@dataclass
class Remind:
    book: str
    due: datetime
    status: Status


@dataclass
class Leave:
    pass


# Events


@dataclass
class Joined:
    name: str
    email: str


@dataclass
class Borrowed:
    book: str
    due: datetime


@dataclass
class Returned:
    book: str


@dataclass
class Reminded:
    book: str
    status: Status


@dataclass
class Left:
    pass


type Event = Joined | Borrowed | Returned | Reminded | Left


def decide(member: Member, command: Join | Borrow | Return | Remind | Leave, ctx: Context) -> Decision[Event]:
    due_dates = {loan.book: loan.due for loan in member.loans}
    match command:
        case Join() if member.name:
            raise Rejected("exists", "This member has already joined.")
        case Join(name=name, email=email):
            return Decision([Joined(name, email)])
        case Leave() if member.name and not member.active:  # an interrupted deletion is being repeated
            return Decision([])
        case _ if not member.active:
            raise Rejected("no_member", "There is no such member.")

        case Borrow(book) if book in due_dates:
            raise Rejected("already_borrowed", "This member already has a copy of this book.")
        case Borrow() if len(member.loans) >= MAX_LOANS:
            raise Rejected("too_many_loans", f"A member can borrow at most {MAX_LOANS} books.")
        case Borrow(book):
            due = ctx.now + LOAN_PERIOD
            timers = [
                Timer(f"{book}/due_soon", due - REMINDER_LEAD, "Remind", Remind(book, due, "due_soon")),
                Timer(f"{book}/overdue", due, "Remind", Remind(book, due, "overdue")),
            ]
            return Decision([Borrowed(book, due)], actions=timers)

        case Return(book) if book not in due_dates:
            raise Rejected("not_borrowed", "This member does not have this book.")
        case Return(book):
            return Decision([Returned(book)], actions=[Cancel(f"{book}/due_soon"), Cancel(f"{book}/overdue")])

        case Remind(book, due, status):  # a timer can fire just before the return that cancels it
            return Decision([Reminded(book, status)] if due_dates.get(book) == due else [])

        case Leave() if member.loans:
            raise Rejected("has_loans", "This member must return all books first.")
        case Leave():
            return Decision([Left()])


def fold(member: Member, event: Event) -> Member:
    match event:
        case Joined(name, email):
            return Member(name, email, active=True)
        case Borrowed(book, due):
            return replace(member, loans=(*member.loans, Loan(book, due)))
        case Returned(book):
            return replace(member, loans=tuple(loan for loan in member.loans if loan.book != book))
        case Reminded(book, status):
            loans = (replace(loan, status=status) if loan.book == book else loan for loan in member.loans)
            return replace(member, loans=tuple(loans))
        case Left():
            return replace(member, active=False)


members = Entity(
    "member",
    state=Member,
    state_version=1,
    commands={"Join": Join, "Borrow": Borrow, "Return": Return, "Remind": Remind, "Leave": Leave},
    events={"Joined": Joined, "Borrowed": Borrowed, "Returned": Returned, "Reminded": Reminded, "Left": Left},
    decide=decide,
    fold=fold,
    sends=["member"],
)
