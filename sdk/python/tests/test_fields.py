"""A handler declares the fields of its commands, and calls reach the build that fits them."""

from collections import OrderedDict, defaultdict, deque
from collections.abc import Sequence
from dataclasses import dataclass, make_dataclass
from typing import Annotated, Any, NamedTuple

import pytest
from gestadb import Client, Command, Decision, GestaError
from gestadb._fields import MAX_TOTAL_BYTES, command_fields
from gestadb._handler import Service
from gestadb.testing import Server
from pydantic import AliasChoices, AliasPath, BaseModel, BeforeValidator, Field, RootModel, model_validator

from shared import TIMEOUT, Add, Added, counter


@dataclass
class Line:
    sku: str


@dataclass
class Pet:
    name: str


@dataclass
class Dog(Pet):
    breed: str


class Pair(NamedTuple):
    line: Line
    amount: int


class Aliased(BaseModel):
    first: int = Field(alias="a.b")
    second: int = Field(validation_alias=AliasChoices("two", AliasPath("deep", 0)), serialization_alias="out")


class Open(BaseModel, extra="allow", populate_by_name=True):
    line: Line = Field(alias="l")


class Tree(BaseModel):
    op: str
    left: "Tree | None" = None
    right: "Tree | None" = None


class Raw(BaseModel):
    @model_validator(mode="before")
    @classmethod
    def convert(cls, data: Any) -> Any:
        return data


@dataclass
class AddTimes:
    amount: int
    times: int = 1


@pytest.mark.parametrize(
    ("annotation", "paths"),
    [
        (Aliased, r"x.a\.b x.deep x.out x.two"),
        (Open, "x.* x.l.* x.l.sku x.line.* x.line.sku"),  # a dataclass inherits the configuration
        (Line | Pet | None, "x.breed x.name x.sku"),
        (Line | list[Line] | int, "x.sku x[].sku"),
        *[(cls[str, Line], "x.*.sku") for cls in (dict, OrderedDict)],
        (defaultdict[str, list[Line]], "x.*[].sku"),
        *[(cls, "x[].sku") for cls in (Sequence[Line], deque[Line], tuple[Line, ...], Pair, RootModel[list[Line]])],
        *[(cls, "x") for cls in (dict[str, int], bytes, Any, Raw, Annotated[Line, BeforeValidator(lambda v: v)])],
    ],
)
def test_paths(annotation: Any, paths: str) -> None:
    fields = command_fields(make_dataclass("Holder", [("x", annotation)]), ())
    assert [path for path in fields.paths if "_gesta_" not in path] == paths.split()


def test_a_command_does_not_declare_the_fields_of_another_that_extends_it() -> None:
    assert "breed" not in command_fields(Pet, [Pet, Dog]).paths


def test_recursive_type() -> None:
    fields = command_fields(Tree, ())
    assert len("".join(fields.paths)) <= MAX_TOTAL_BYTES
    assert fields.covers("application/json", b'{"left": {"right": {"op": "+", "_gesta_type": "Tree"}}}')
    assert not fields.covers("application/json", b'{"left": {"right": {"new": 1}}}')


def test_unlisted_fields_cause_a_warning(caplog: pytest.LogCaptureFixture) -> None:
    service = Service([counter(commands={"Add": Add, "Raw": Raw, "Blob": bytes})], "s", "", "", 1)
    assert list(service.fields) == [("counter", "Add")]
    assert [record.args for record in caplog.records] == [("Raw", "counter")]


def test_rehearsal_refuses_other_addresses(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("GESTA_REHEARSAL", "0")
    monkeypatch.setenv("GESTA_ADDR", "127.0.0.1:1")  # a client connects only when it is used
    Client().close()
    with pytest.raises(GestaError, match="during a rehearsal"):
        Client("127.0.0.1:1,127.0.0.1:2")


def test_calls_reach_the_build_that_fits(node: Server, name: str) -> None:
    old = counter(name)
    new = counter(
        name, state_version=2, commands={"Add": AddTimes}, decide=lambda _, c, __: Decision([Added(c.amount * c.times)])
    )
    with Client(node.addr, timeout=TIMEOUT) as db, db.serving(old, service=name), db.serving(new, service=name):
        for key in "abcdefgh":
            assert db.execute(old, key, Add(1), return_state=True).state.total == 1
            db.execute(new, key, AddTimes(1, 2))
            db.transact([Command(new, key, AddTimes(1, 3))])
            assert db.state(old, key).state.total == db.state(new, key).state.total == 6
        rollback = counter(name, events={"Increased": Added}, allow_unreadable=True)
        with db.serving(rollback, service=name):
            assert db.state(old, "a").revision == 3
