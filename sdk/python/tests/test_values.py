"""With `strict`, a value arrives unchanged, or the call is refused with the field's path."""

import asyncio
import enum
import json
import math
import threading
import traceback
from collections.abc import Sequence
from dataclasses import dataclass, field, make_dataclass
from datetime import UTC, date, datetime, timedelta
from decimal import Decimal
from pathlib import Path
from typing import Annotated, Any, Generic, Literal, NamedTuple, TypeVar
from uuid import UUID
from zoneinfo import ZoneInfo

import pydantic
import pytest
from gestadb import Command, Decision, Entity, Event, GestaError, Timer, _codec
from gestadb._findings import Rules
from gestadb._pb import event_pb2
from gestadb.testing import World, given
from pydantic import AfterValidator, AliasPath, BaseModel, ConfigDict, Field, PlainSerializer, SecretBytes, SecretStr
from typing_extensions import TypedDict

from shared import TIMEOUT, apply

T = TypeVar("T")
BERLIN = ZoneInfo("Europe/Berlin")
NINE = datetime(2024, 3, 30, 9, tzinfo=BERLIN)
ID = UUID(int=7)


@dataclass(frozen=True)
class Credit:
    cents: int


@dataclass(frozen=True)
class Debit:
    cents: int


@dataclass(frozen=True)
class Fee(Debit):
    reason: str


@dataclass(frozen=True)
class Posted:
    line: Credit | Debit


@dataclass(frozen=True)
class Refund:
    cents: int

    def __post_init__(self):
        assert self.cents < 0


@dataclass
class Box(Generic[T]):
    item: T
    at: datetime = NINE


class Cat(BaseModel, extra="forbid", frozen=True):
    name: str


class Dog(BaseModel, extra="forbid", frozen=True):
    name: str


class Puppy(Dog):
    toy: SecretStr


class Page(BaseModel, Generic[T]):
    items: list[T]


class Tree(BaseModel):
    pet: Cat | Dog
    children: "list[Tree]" = []


class Aliased(BaseModel):
    written: int = Field(0, serialization_alias="Written")
    read: int = Field(0, validation_alias="Read")
    nested: int = Field(0, validation_alias=AliasPath("a", 0))
    both: int = Field(0, alias="Both")


class Unbounded(BaseModel, ser_json_inf_nan="strings"):
    x: float
    pin: SecretStr


class Orm(BaseModel, from_attributes=True):
    id: int


class OtherOrm(BaseModel):
    id: int


class Later(BaseModel, defer_build=True):
    line: Credit | Debit


class Open(BaseModel, extra="allow"):
    pass


class Size(enum.Enum):
    S = 1


class Left(enum.StrEnum):
    X = "x"


class Right(enum.StrEnum):
    X = "x"


class Ledger(TypedDict):
    line: Credit | Debit
    parts: "list[Ledger]"


class Pair(NamedTuple):
    line: Credit | Debit


class Span(NamedTuple):
    start: datetime
    days: int


@dataclass
class Counted:
    count: int = field(default=0, init=False)


def counted():
    value = Counted()
    value.count = 1
    return value


def holder(kind, annotation, value):
    """Return an object whose field x has this annotation and holds exactly this value."""
    if kind == "model":
        return pydantic.create_model("Holder", x=(annotation, ...)).model_construct(x=value)
    return make_dataclass("Holder", [("x", annotation)])(value)


def encode(value, declared=None):
    return _codec.encode(value, declared, Rules(strict=True))


def transfer(value):
    return _codec.decode(*encode(value), type(value))


kinds = pytest.mark.parametrize("kind", ["dataclass", "model"])


@kinds
@pytest.mark.parametrize(
    ("annotation", "value"),
    [
        (Credit | Debit, Debit(1)),
        (Refund | Debit, Debit(1)),
        (list[Credit] | list[Debit], [Debit(1)]),
        (dict[int, list[Credit | Debit | None]], {1: [Debit(1), None, Credit(2), Fee(3, "late")]}),
        (frozenset[Posted], frozenset({Posted(Debit(1)), Posted(Credit(1))})),
        (Sequence[Credit | Debit], [Debit(1)]),
        (Box[Cat | Dog], Box(Dog(name="a"))),
        (Page[Cat | Dog], Page[Cat | Dog](items=[Dog(name="a")])),
        (Tree, Tree(pet=Cat(name="a"), children=[Tree(pet=Puppy(name="b", toy="ball"))])),
        (Aliased, Aliased(written=1, Read=2, a=[3], Both=4)),
        (SecretStr | None, SecretStr("4711")),
        (list[SecretBytes], [SecretBytes(b"a"), SecretBytes(b"\xff")]),
        (pydantic.Secret[date], pydantic.Secret[date](date(2024, 1, 1))),
        (tuple[bytes, bytes | None, int], (b"a", b"\xff\x00", 2**200)),
        (dict[Size, Decimal], {Size.S: Decimal("1.10")}),
        (tuple[dict[Size, int], Size], ({Size.S: 1}, Size.S)),
        (Orm | OtherOrm, OtherOrm(id=1)),
        (pydantic.SerializeAsAny[Dog], Puppy(name="a", toy="ball")),
        (list[pydantic.SerializeAsAny[Debit]], [Fee(1, "a")]),
        (Later, Later(line=Debit(1))),
        (datetime, NINE),
        (datetime, NINE.replace(tzinfo=None)),
        (datetime, datetime(2024, 10, 27, 2, 30, fold=1, tzinfo=BERLIN)),
        (dict[str, tuple[Span, ...]], {"a": (Span(NINE, 1), Span(NINE.astimezone(ZoneInfo("Europe/Paris")), 2))}),
        (dict[str, Any], {"a": [1, 0.5, None, {"b": True}]}),
    ],
)
def test_value_arrives_unchanged(kind, annotation, value):
    read = transfer(holder(kind, annotation, value)).x
    assert read == value
    assert isinstance(value, frozenset) or repr(read) == repr(value)


@kinds
@pytest.mark.parametrize(
    ("annotation", "value", "path"),
    [
        (dict[str, Any], {"at": NINE}, "data.x.at"),
        (Any, SecretStr("4711"), "data.x"),
        (str, SecretStr("4711"), "data.x"),
        (Any, Debit(1), "data.x"),
        (Any, b"\xff", "data.x"),
        (dict, {1: "a"}, "data.x"),
        (Open, Open(price=Decimal(1)), "data.x.price"),
        (list[str | Decimal], ["1", Decimal(1)], "data.x.1"),
        (list[str] | list[Decimal], [Decimal(1)], "data.x.0"),
        (str | Path, Path("a"), "data.x"),
        (str | date, date.max, "data.x"),
        (Left | Right, Right.X, "data.x"),
        (float, 2**63 + 1, "data.x"),
        (float, math.nan, "data.x"),
        (list[float | None], [math.inf], "data.x.0"),
        (Annotated[float, PlainSerializer(round)], 0.25, "data.x"),
        (Annotated[int, AfterValidator(lambda n: n * 2)], 1, "data.x"),
        (Counted, counted(), "data.x.count"),
        (list[str], ["\ud800"], "data.x.0"),
        (list[Any], [threading.Lock()], "data.x.0"),
        (Credit | Debit, Fee(1, 2), "data.x"),
    ],
)
def test_value_that_would_change_is_refused(kind, annotation, value, path):
    with pytest.raises(GestaError) as refused:
        encode(holder(kind, annotation, value))
    assert refused.value.code == "invalid"
    assert refused.value.details["field"].startswith(path)
    assert "4711" not in refused.value.message


@kinds
@pytest.mark.parametrize(
    ("annotation", "value", "read"),
    [
        (UUID, str(ID), ID),
        (str | None, ID, str(ID)),
        (Decimal, 0.1, Decimal("0.1")),
        (float, 1, 1.0),
        (Size, 1, Size.S),
        (Sequence[int], (1,), [1]),
        (Credit, {"cents": 1}, Credit(1)),
        (Annotated[str, AfterValidator(str.lower)], "A", "a"),
        (tuple[UUID, Credit | Debit], [str(ID), Fee(1, "a")], (ID, Fee(1, "a"))),
    ],
)
def test_value_is_converted_to_its_annotation(kind, annotation, value, read):
    assert transfer(holder(kind, annotation, value)).x == read


@pytest.mark.parametrize(
    ("value", "stored"),
    [
        (Posted(Credit(1)), '{"line":{"cents":1}}'),
        (Posted(Debit(1)), '{"line":{"cents":1,"_gesta_type":"Debit"}}'),
        (Box(1), '{"item":1,"at":"2024-03-30T09:00:00+01:00","_gesta_zones":{"at":"Europe/Berlin"}}'),
        (Box(1, datetime(2024, 1, 1, tzinfo=ZoneInfo("UTC"))), '{"item":1,"at":"2024-01-01T00:00:00Z"}'),
        (holder("model", list[bytes], [b"a", b"\xff"]), '{"x":["a",{"_gesta_base64":"/w=="}]}'),
        (Aliased(written=1), '{"Written":1,"read":0,"nested":0,"Both":0}'),
        ({"id": ID, 1: (Credit("x"),)}, '{"id":"00000000-0000-0000-0000-000000000007","1":[{"cents":"x"}]}'),
        (
            {"pin": SecretStr("1"), "a": [Posted(Debit(1))]},
            '{"pin":"1","a":[{"line":{"cents":1,"_gesta_type":"Debit"}}]}',
        ),
    ],
)
def test_stored_format(value, stored):
    assert encode(value)[1].decode() == stored


@pytest.mark.parametrize(
    ("value", "path"),
    [
        ({"a": {1: 1, "1": 2}}, "data.a"),
        ([holder("dataclass", Any, ID)], "data.0.x"),
        ({"a": [math.inf]}, "data.a.0"),
        (math.inf, "data"),
    ],
)
def test_untyped_value_that_would_lose_data_is_refused(value, path):
    with pytest.raises(GestaError) as refused:
        encode(value)
    assert refused.value.details["field"] == path


def test_key_keeps_its_instant_while_the_clocks_change():
    at = datetime(2024, 10, 27, 2, 30, fold=1, tzinfo=BERLIN)
    assert transfer(holder("dataclass", dict[datetime, int], {at: 1})).x == {at.astimezone(UTC): 1}


def test_model_may_allow_infinity():
    assert transfer(Unbounded(x=-math.inf, pin="1")) == Unbounded(x=-math.inf, pin="1")


@pytest.mark.parametrize(
    ("declared", "value", "read"),
    [
        (Credit | Debit, Debit(1), Debit(1)),
        (Debit, Fee(1, "a"), Fee(1, "a")),
        (Posted, {"line": Debit(1)}, Posted(Debit(1))),
        (Credit, Debit(1), Credit(1)),
        (dict, Debit(1), {"cents": 1}),
    ],
)
def test_named_command_is_encoded_for_its_registered_type(declared, value, read):
    assert _codec.decode(*encode(value, declared), declared) == read


def test_value_that_contains_itself_is_refused():
    items = []
    items.append(items)
    for value in (items, Box(items)):
        with pytest.raises(GestaError, match="contains itself"):
            encode(value)


def test_the_classes_of_the_application_are_not_changed():
    puppy = Puppy(name="a", toy="ball")
    transfer(Tree(pet=puppy))
    assert "ball" not in puppy.model_dump_json() + pydantic.TypeAdapter(list[Puppy]).dump_json([puppy]).decode()
    assert Puppy.__pydantic_complete__


def test_serialization_alias_does_not_change_the_member_of_a_stored_union():
    renamed = pydantic.create_model("Renamed", amount=(int, Field(serialization_alias="cents")))
    assert _codec.decode(_codec.JSON, b'{"cents":1}', renamed | Debit) == Debit(1)
    assert transfer(holder("model", renamed | Debit, renamed(amount=1))).x == renamed(amount=1)


@pytest.mark.parametrize(
    ("cls", "value"),
    [
        (Credit | Debit, Debit(1)),
        (Fee | Debit | None | Credit, Debit(1)),
        (dict[str, list[Cat | Dog]] | None, {"a": [Dog(name="a")]}),
        (Ledger, {"line": Debit(1), "parts": []}),
        (list[Ledger], [{"line": Debit(1), "parts": []}]),
        (list[Pair], [Pair(Debit(1))]),
        (Annotated[Credit | Debit, "a line"], Debit(1)),
    ],
)
def test_reader_does_not_guess_the_member_of_a_union_silently(cls, value, caplog):
    with pytest.raises(GestaError, match="several members"):
        _codec.decode(*encode(value), cls, strict=True)
    assert _codec.decode(*encode(value), cls) == pydantic.TypeAdapter(cls).validate_json(encode(value)[1])
    assert "several members" in caplog.text


def test_reader_warns_of_an_ambiguous_type_argument(caplog):
    item = TypeVar("item")
    page = make_dataclass("Page", [("content", list[item])], bases=(Generic[item],))
    value = page([Debit(1)])
    assert _codec.decode(*encode(value), page[Cat | Debit | None], strict=True) == value
    assert not caplog.text
    _codec.decode(*encode(value), page[Credit | Debit], strict=True)
    assert "several members" in caplog.text


def test_check_of_a_type_argument_cannot_fail_a_read():
    item = TypeVar("item")
    methods = {"__post_init__": lambda self: range(self.size)}
    sized = make_dataclass("Sized", [("size", item)], bases=(Generic[item],), namespace=methods)
    assert _codec.decode(*encode(sized(1)), sized[int | float]) == sized(1)


def test_reader_finds_the_member_of_a_union():
    noted = make_dataclass("Noted", [("cents", int), ("note", str, "")])
    for cls, value in [
        (noted | Debit, Debit(1)),
        (Debit | Fee, Fee(1, "a")),
        (list[Posted | Cat], [Posted(Credit(1))]),
        (Pair, Pair(Credit(1))),
    ]:
        assert _codec.decode(*encode(value), cls) == value
    event = event_pb2.RecordedEvent(event={"type": "Debit", "data": b'{"cents":1}'})
    assert event.data_as(Credit | Debit) == Debit(1)


def test_typed_dict_keeps_its_members_if_the_writer_knows_it():
    entry = {"line": Credit(1), "parts": [{"line": Debit(1), "parts": []}]}
    assert _codec.codec_for(Ledger).round_trip(entry)[1] == entry
    assert transfer(holder("dataclass", Ledger, entry)).x == entry


@pytest.mark.parametrize(
    "value",
    [
        holder("dataclass", dict[tuple[int, int], str], {(1, 2): "a"}),
        holder("model", dict[frozenset[int], str], {frozenset([1]): "a"}),
        holder("dataclass", dict, {(1, 2): "a"}),
        {"x": {(1, 2): "a"}},
    ],
)
def test_composite_key_is_refused_with_a_remedy(value):
    with pytest.raises(GestaError, match="cannot be a key in JSON; use string keys") as refused:
        encode(value)
    assert refused.value.details["field"] == "data.x"


def test_reader_chooses_the_parameter_of_a_generic_class():
    for cls, value in [(Box[UUID], Box(ID)), (list[Box[Debit]], [Box(Debit(1))])]:
        assert repr(_codec.decode(*encode(value), cls)) == repr(value)
    assert encode(Page(items=[Dog(name="a")]))[1] == b'{"items":[{"name":"a"}]}'


def test_traceback_does_not_quote_a_secret():
    data = encode({"toy": SecretStr("4711")})
    with pytest.raises(GestaError) as refused:
        _codec.decode(*data, Puppy)
    assert "4711" not in "".join(traceback.format_exception(refused.value))


def test_iterator_is_not_stored_empty():
    assert encode({"ids": map(str, [1, 2])})[1] == b'{"ids":["1","2"]}'
    for value in (
        {"x": iter([1]), "pin": SecretStr("1")},
        holder("dataclass", tuple[Any, datetime], (iter([1]), NINE)),
    ):
        with pytest.raises(GestaError, match=r"data\.x.*only once"):
            encode(value)


def test_stored_name_selects_only_a_subclass():
    with pytest.raises(GestaError, match="has the class Credit"):
        _codec.decode(_codec.JSON, b'{"cents":1,"_gesta_type":"Credit"}', Debit)
    own = {"_gesta_type": "Fee", "_gesta_zones": {"x": "Europe/Berlin"}, "_gesta_base64": "/w=="}
    assert transfer(holder("dataclass", dict[str, Any], own)).x == own


def test_unknown_class_is_not_read_as_another():
    with pytest.raises(GestaError, match=r"data\.line.*Interest"):
        _codec.decode(_codec.JSON, b'{"line":{"cents":1,"_gesta_type":"Interest"}}', Posted)


@kinds
def test_json_numbers_are_read_into_decimals_exactly(kind):
    exact = ["1.000000000000000001", "1.000000000000000002", "1.0", "1e-400", "-1E+400", str(2**200), "0.1"]
    cls = type(holder(kind, tuple[list[Decimal], float, str, Any], None))
    data = f'{{"x": [[{", ".join(exact)}], 1.000000000000000003, "\\":1.000000000000000002", 1.000000000000000004]}}'
    read = _codec.decode(_codec.JSON, data.encode(), cls)
    assert read.x == ([*map(Decimal, exact)], 1.0, '":1.000000000000000002', 1.0)
    with pytest.raises(GestaError, match="invalid"):
        _codec.decode(_codec.JSON, b'{"x": [[1.000000000000000001.e', cls)


class Entry(BaseModel):
    model_config = ConfigDict(extra="forbid")
    lines: list[Credit | Debit] = []
    pin: SecretStr | None = None
    at: datetime = datetime(2024, 1, 1, tzinfo=UTC)
    step: Literal["first", "timer"] = "first"


class Urgent(Entry):
    level: int


ENTRY = Entry(lines=[Credit(1), Debit(2), Fee(3, "late")], pin="4711", at=NINE)
FIRED = ENTRY.model_copy(update={"step": "timer"})


def ledger(kind):
    def decide(state, command, ctx):
        again = Timer("t", ctx.now + timedelta(hours=1), "Post", command.model_copy(update={"step": "timer"}))
        event = Entry(**{name: getattr(command, name) for name in Entry.model_fields})
        return Decision([event], actions=[again] if command.step == "first" else [], reply=[command])

    types = {"state": Entry, "commands": {"Post": Entry}, "events": {"Posted": Entry}}
    return Entity(
        kind,
        **types,
        strict=True,
        reveal_hidden=True,
        sends=[kind],
        snapshot_every=1,
        decide=decide,
        fold=lambda state, event: event,
    )


def check(*values, expected=ENTRY):
    for value in values:
        assert (dict(value), value.at.tzinfo) == (dict(expected), BERLIN)


def test_test_kits_pass_values_unchanged():
    entity, world = ledger("ledger"), World()
    given(entity, ENTRY).when(ENTRY).emits(ENTRY).state(ENTRY).sets_timer("t", 3600, "Post", FIRED)
    with pytest.raises(AssertionError):
        given(entity).when(ENTRY).state(Entry(**dict(ENTRY) | {"pin": "0000"}))
    kind, urgent = world.add(entity), Urgent(**dict(ENTRY), level=2)
    (result,) = world.transact([Command(entity, "k", urgent, name="Post")]).results
    check(*result.reply_as(list[Urgent]), expected=urgent)
    world.advance(3600)
    check(kind.state("k"), expected=FIRED)


def test_every_path_through_a_server_passes_values_unchanged(node, name, tmp_path):
    entity, stop, delivered = ledger(name), asyncio.Event(), []
    resources = [
        {"kind": "topic", "name": name},
        {"kind": "subscription", "name": name, "topic": name, "from": "start"},
    ]
    apply(node, tmp_path, "\n---\n".join(map(json.dumps, resources)))

    @dataclass
    class Row:
        data: Entry

    def use(db):
        outcome = db.execute(entity, "a", ENTRY, return_state=True)
        (result,) = db.transact([Command(entity, "b", ENTRY)]).results
        check(outcome.state, *outcome.reply_as(list[Entry]), *result.reply_as(list[Entry]))
        db.append(name, "c", Event("Posted", ENTRY))
        check(db.state(entity, "a").state, db.state(entity, "c", from_events=True).state)
        check(*(event.data_as(Entry) for event in db.read(name)))
        check(db.query("select data from events where topic = ?", [name], into=Row)[0].data)
        assert db.query("select ? as pin", [ENTRY.pin]) == [{"pin": "4711"}]
        done = threading.Event()
        db.subscribe(name, lambda event: (delivered.append(entity.decode_event(event)), done.set()), stop=done)
        check(delivered[0])
        node.advance(3600)
        check(db.state(entity, "a").state, expected=FIRED)

    async def main():
        async with node.async_client(TIMEOUT) as db:
            handler = asyncio.create_task(db.serve(entity, service=name, stop=stop))
            try:
                with node.client(TIMEOUT, reveal_hidden=True) as sync:
                    await asyncio.to_thread(use, sync)
                check((await db.execute(entity, "d", ENTRY, return_state=True)).state)
                await node.async_advance(3600)  # a timer without its handler would stop the shared node's clock
            finally:
                stop.set()
                await handler

    asyncio.run(main())
