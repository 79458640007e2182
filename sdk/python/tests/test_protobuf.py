"""Entities whose commands, events, replies and states are generated Protobuf classes, here those of googleapis."""

import math

import pytest
from gestadb import Command, Decision, Entity, Event, Rejected, Send, _codec
from gestadb._fields import command_fields
from gestadb._handler import Service
from gestadb._pb import runtime_pb2
from gestadb.testing import given
from google.protobuf.descriptor_pb2 import FileDescriptorSet, UninterpretedOption
from google.protobuf.empty_pb2 import Empty
from google.protobuf.wrappers_pb2 import DoubleValue
from google.type.fraction_pb2 import Fraction
from google.type.interval_pb2 import Interval
from google.type.money_pb2 import Money

from shared import TIMEOUT, Added, fails

BIG = 2**60 + 1


def decide(balance, command, ctx):
    if isinstance(command, Empty):
        return Decision([Money()], actions=[Send(ctx.kind, "copy", "Deposit", balance)], reply=Empty())
    if command.units < 0:
        balance.units = 0  # the handler must undo this
        raise Rejected("negative")
    return Decision([command], reply=Fraction(numerator=balance.units + command.units))


def fold(balance, event):
    balance.units += event.units
    return balance


def wallet(kind="wallet", **options):
    defaults = {
        "state": Money,
        "commands": {"Deposit": Money, "Copy": Empty},
        "events": {"Deposited": Money},
        "replies": {"Deposit": Fraction},
        "decide": decide,
        "fold": fold,
    }
    return Entity(kind, sends=[kind], snapshot_every=2, check_replay=True, strict=True, **defaults | options)


def test_entity_on_a_real_node(node, name, caplog):
    entity = wallet(name)
    with node.client(TIMEOUT) as db, db.serving(entity, service=name, cache_size=1):
        outcome = db.execute(entity, "k", Money(units=BIG), return_state=True)
        assert (outcome.reply_as(Fraction), outcome.state) == (Fraction(numerator=BIG), Money(units=BIG))
        with fails("rejected"):
            db.execute(entity, "k", Money(units=-1))
        with fails("invalid", field="data"):
            db.execute(entity, "k", Fraction(denominator=1), name="Deposit")

        # A caller without the classes relies on the descriptors.
        untyped = db.execute(name, "k", {"units": 1}, name="Deposit")
        assert untyped.reply["numerator"] == db.state(name, "k").state["units"] == str(BIG + 1)
        assert untyped.reply_as(Fraction).numerator == BIG + 1

        assert db.transact([Command(entity, "k", Empty())]).results[0].reply_as(Empty) == Empty()
        assert db.wait_for_state(entity, "copy", lambda state: state.units).state.units == BIG + 1
        db.append(name, "k", Event("Deposited", Money(units=2)))
        assert db.execute(entity, "k", Money()).reply_as(Fraction).numerator == BIG + 3
        events = list(db.read(name, "k", types=["Deposited"]))
        assert {event.content_type for event in events} == {"application/protobuf"}
        assert [entity.decode_event(event).units for event in events] == [BIG, 1, 0, 2, 0]
        assert next(db.read(name, "k", json=True)).data_as(Money).units == BIG
    assert not caplog.records


def test_declaration():
    entity = wallet(events={"Deposited": {0: Added, 1: Interval, 2: Money}})
    hello = runtime_pb2.HandlerFrame.FromString(Service([entity], "s", "", "", 1).hello).hello
    files = [file.name.rpartition("/")[2] for file in FileDescriptorSet.FromString(hello.descriptors).file]
    assert files == ["empty.proto", "fraction.proto", "timestamp.proto", "interval.proto", "money.proto"]
    (kind,) = hello.kinds
    assert kind.state.name == kind.commands[0].type == kind.events[0].type == "google.type.Money"
    assert kind.commands[0].reply_type == "google.type.Fraction"
    assert {version: own.type for version, own in kind.events[0].fields.items()} == {1: "google.type.Interval", 2: ""}
    with fails("invalid", field="replies"):
        wallet(replies={"Withdraw": Money})


def test_unknown_field_is_not_covered():
    fields = command_fields(Interval, [])
    command = Interval(start_time={"seconds": 1})
    assert fields.covers(*_codec.encode(command))
    command.start_time.MergeFromString(Money(nanos=1).SerializeToString())
    assert not fields.covers(*_codec.encode(command))


def test_kit():
    result = given(wallet(), Money(units=1)).when(Money(units=2))
    result.emits(Money(units=2)).replies(Fraction(numerator=3)).state(Money(units=3))
    with pytest.raises(AssertionError, match="numerator: 3"):
        result.replies(Fraction(numerator=4))
    with pytest.raises(AssertionError, match="modified the state"):
        result.when(Money(units=-1))


def test_state_with_nan_is_complete():
    assert wallet(state=DoubleValue)._write_state(DoubleValue(value=math.nan), 1)[1]


@pytest.mark.parametrize(
    ("cls", "content_type", "data"),
    [
        (Money, "application/protobuf", b"\xff"),
        (Money, "application/json", b'{"units": "many"}'),
        (Money, "application/json", b"\xff"),
        (Money, "application/json", b"1"),
        (Money, "application/json", b'"text"'),
        (Money, "application/json", b"[]"),
        (UninterpretedOption.NamePart, "application/protobuf", b""),
    ],
)
def test_invalid_data(cls, content_type, data):
    with fails("invalid"):
        _codec.decode(content_type, data, cls)
