"""The SDK's guarantees also apply to what the oldest Python lacks: deferred annotations, frozendict and `type`."""

import json
from collections import deque
from collections.abc import Mapping
from dataclasses import dataclass, field, make_dataclass
from datetime import datetime
from typing import TYPE_CHECKING, Annotated
from zoneinfo import ZoneInfo

import pytest
from gestadb import _codec
from gestadb._findings import Rules
from gestadb._results import snapshot_of
from pydantic import Field

from shared import counter

if TYPE_CHECKING:
    from decimal import Decimal

STARTED = Rules(strict=True, started=True)


@dataclass
class Order:
    line: Line


@dataclass
class Line:
    cents: int


def test_annotation_may_name_a_later_class():
    order = Order(Line(1))
    assert _codec.decode(*_codec.encode(order, rules=STARTED), Order) == order


def test_field_is_excluded_although_only_the_type_checker_knows_its_type():
    @dataclass
    class Sale:
        price: int
        cost: Annotated[Decimal, Field(exclude=True)]
        margin: "Annotated[Decimal | None, Field(exclude=True)]" = 1  # noqa: UP037

    assert _codec.encode([Sale(2, 1)])[1] == b'[{"price":2}]'
    assert _codec.encode_reply([Sale(2, 1)])[1] == b'[{"price":2}]'


def record(annotation):
    return make_dataclass("Record", [("x", annotation)])


def test_sets_in_a_frozendict_are_sorted():
    members = frozendict(a=frozenset({16, 8, 1}))
    value = record(frozendict[str, frozenset[int]])(members)
    assert json.loads(_codec.encode(value, rules=STARTED)[1]) == {"x": {"a": [1, 8, 16]}}
    assert json.loads(_codec.encode(members, rules=STARTED)[1]) == {"a": [1, 8, 16]}


@pytest.mark.parametrize("written", [dict, frozendict])
def test_times_in_a_frozendict_keep_their_zones(written):
    zone = ZoneInfo("Europe/Paris")
    times = written(a=datetime(2020, 1, 1, tzinfo=zone), b=datetime(2020, 7, 1, tzinfo=zone))
    encoded = _codec.encode(record(written[str, datetime])(times), rules=STARTED)
    read = _codec.decode(*encoded, record(frozendict[str, datetime])).x
    assert type(read) is frozendict
    assert read == times
    assert [at.tzinfo for at in read.values()] == [zone, zone]


def reloaded(state):
    entity = counter(state=type(state))
    return entity.decode_state(snapshot_of(entity._write_state(state, 1)[0]))


@pytest.mark.parametrize("annotation", [frozendict, Mapping])
def test_snapshot_restores_the_collections_in_a_frozendict(annotation):
    initial = field(default_factory=lambda: frozendict(a=deque([1], maxlen=2)))
    state = make_dataclass("State", [("x", annotation[str, deque[int]], initial)])()
    loaded = reloaded(state)
    assert loaded == state
    assert loaded.x["a"].maxlen == 2


def test_warning_names_a_collection_in_a_frozendict_that_a_snapshot_changes(caplog):
    cls = make_dataclass("State", [("x", frozendict[str, deque[int]], frozendict())])
    reloaded(cls(frozendict(a=deque(maxlen=2))))
    (message,) = caplog.messages
    assert "another maxlen" in message


@dataclass
class Refund:
    cents: int


@dataclass
class Page[T]:
    item: T


type Entry = Line | Refund


def test_ambiguous_type_argument_is_reported_through_an_alias(caplog):
    _codec.decode(_codec.JSON, b'{"item":{"cents":1}}', Page[Entry])
    (message,) = caplog.messages
    assert "several members of the union" in message


type OrRefund[T] = T | Refund


def test_generic_alias_keeps_its_argument(caplog):
    page = _codec.decode(_codec.JSON, b'{"item":{"line":{"cents":1}}}', Page[OrRefund[Order]])
    assert page == Page(Order(Line(1)))
    assert not caplog.messages
