"""Tests the rules in memory, with a fake clock."""

import re
from datetime import timedelta
from pathlib import Path

import pytest
from gestadb import Command, Rejected
from gestadb.testing import World, given

from books import Add, Added, Lend, Lent, Shelve, books
from members import Borrow, Join, Joined, Leave, Left, Return, members


class Library:
    def __init__(self):
        self.world = World()
        self.members, self.books = self.world.add(members), self.world.add(books)
        for name in ("ann", "bob"):
            self.members.when(name, Join(name=name, email=f"{name}@example.com"))
        for key in "abcdef":
            self.books.when(key, Add(title=key, author="Anonymous", copies=1))

    def borrow(self, member, book):
        self.world.transact([Command(members, member, Borrow(book)), Command(books, book, Lend())])

    def return_book(self, member, book):
        self.world.transact([Command(members, member, Return(book)), Command(books, book, Shelve())])

    def loans(self, member):
        return {loan.book: loan.status for loan in self.members.state(member).loans}


@pytest.fixture
def library():
    return Library()


def rejected(code):
    return pytest.raises(Rejected, check=lambda error: error.rejection_code == code)


def test_each_copy_is_lent_once():
    given(books, Added("Emma", "Jane Austen", 2), Lent()).when(Lend()).emits(Lent()).when(Lend()).rejects("no_copy")


def test_sixth_loan_leaves_the_book_on_the_shelf(library):
    for book in "abcde":
        library.borrow("ann", book)
    with rejected("too_many_loans"):
        library.borrow("ann", "f")
    assert library.books.state("f").available == 1
    library.return_book("ann", "a")
    library.borrow("ann", "f")


def test_missing_copy_leaves_no_loan_or_timer(library):
    library.borrow("ann", "a")
    with rejected("no_copy"):
        library.borrow("bob", "a")
    assert not library.loans("bob") and not library.members.timers("bob")


def test_only_the_borrower_returns_a_book(library):
    library.borrow("ann", "a")
    with rejected("not_borrowed"):
        library.return_book("bob", "a")
    assert library.books.state("a").available == 0


def test_reminders(library):
    library.borrow("ann", "a")
    for days, status in [(17, "current"), (1, "due_soon"), (2, "due_soon"), (1, "overdue")]:
        library.world.advance(timedelta(days))
        assert library.loans("ann") == {"a": status}


def test_late_reminder_does_not_affect_the_next_loan(library):
    library.borrow("ann", "a")
    library.world.advance(timedelta(days=1))
    library.return_book("ann", "a")
    assert not library.members.timers("ann")
    library.borrow("ann", "a")
    library.members.deliver_cancelled("ann", "a/overdue")
    assert library.loans("ann") == {"a": "current"}


def test_member_leaves_after_returning_all_books():
    ann = given(members, Joined("Ann", "ann@example.com")).when(Borrow("a")).when(Leave()).rejects("has_loans")
    ann.when(Return("a")).when(Leave()).emits(Left()).when(Borrow("a")).rejects("no_member")


def test_tutorial_quotes_the_source():
    def unindent(text):
        return re.sub(r"(?m)^ +", "", text)

    app = Path(__file__).parents[1]
    source = unindent("".join(file.read_text() for file in [*app.glob("*.py"), *app.glob("*.yaml"), Path(__file__)]))
    tutorial = (app / "../../docs/getting-started/library.md").read_text()
    blocks = re.findall(r"```(?:python|yaml)\n(.*?)```", tutorial, re.S)
    assert blocks and [block for block in blocks if unindent(block) not in source] == []
