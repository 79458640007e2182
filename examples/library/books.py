"""A title and its copies. A book does not record who borrows it, so its history outlasts a member's erasure."""

from dataclasses import dataclass, replace
from typing import Annotated

from gestadb import Context, Decision, Entity, Rejected
from pydantic import BaseModel, Field, StringConstraints

Text = Annotated[str, StringConstraints(strip_whitespace=True, min_length=1, max_length=200)]


@dataclass(frozen=True)
class Book:
    title: str = ""
    author: str = ""
    copies: int = 0
    available: int = 0


# Commands


class Add(BaseModel):
    title: Text
    author: Text
    copies: Annotated[int, Field(ge=1, le=99)]


@dataclass
class Lend:
    pass


@dataclass
class Shelve:
    pass


# Events


@dataclass
class Added:
    title: str
    author: str
    copies: int


@dataclass
class Lent:
    pass


@dataclass
class Shelved:
    pass


type Event = Added | Lent | Shelved


def decide(book: Book, command: Add | Lend | Shelve, ctx: Context) -> Decision[Event]:
    match command:
        case Add() if book.copies:
            raise Rejected("exists", "This book is already in the catalog.")
        case Add(title=title, author=author, copies=copies):
            return Decision([Added(title, author, copies)])
        case Lend() if not book.available:
            raise Rejected("no_copy", "No copy of this book is available.")
        case Lend():
            return Decision([Lent()])
        case Shelve():
            return Decision([Shelved()])


def fold(book: Book, event: Event) -> Book:
    match event:
        case Added(title, author, copies):
            return Book(title, author, copies, available=copies)
        case Lent():
            return replace(book, available=book.available - 1)
        case Shelved():
            return replace(book, available=book.available + 1)


books = Entity(
    "book",
    state=Book,
    state_version=1,
    commands={"Add": Add, "Lend": Lend, "Shelve": Shelve},
    events={"Added": Added, "Lent": Lent, "Shelved": Shelved},
    decide=decide,
    fold=fold,
)
