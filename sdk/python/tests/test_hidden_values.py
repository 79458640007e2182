"""What a type hides stays hidden, and what a release has accepted is accepted with a warning."""

import asyncio
import inspect
import json
import pickle
from dataclasses import dataclass
from datetime import timedelta
from pathlib import Path
from typing import Annotated, Any

import pydantic
import pytest
from gestadb import Append, Command, Decision, Entity, Event, GestaError, Rejected, Send, Timer, _codec, _findings
from gestadb._findings import Rules
from gestadb.testing import World, given
from pydantic import BaseModel, Field, PlainSerializer, SecretStr

import samples
from samples import ALL, CHANGED, CODE, EXACT, EXCLUDED, KEPT, SERIALIZED, Card, Required, model
from shared import TIMEOUT, Add, Added, counter

RELEASED = json.loads(Path(__file__).with_name("released.json").read_text())
# In a set, 32ad92ea also stored a class name that no reader needs.
REVEALED = {
    name: by["32ad92ea"].replace(',"_gesta_type":"Card"', "") for name, by in RELEASED.items() if by["32ad92ea"]
}


@pytest.fixture(autouse=True)
def forget_warnings():
    _findings._warned.clear()


def stored(value, **options):
    return _codec.encode(value, None, Rules(**options))[1].decode()


def replied(value, **options):
    return _codec.encode_reply(value, Rules(**options))[1].decode()


def warning(caplog):
    """Return the only warning, which must name a field and quote no value."""
    (message,) = caplog.messages
    assert "data." in message
    assert CODE not in message
    return message


@pytest.mark.parametrize("encode", [stored, replied])
@pytest.mark.parametrize("sample", EXCLUDED)
def test_excluded_field_is_omitted(sample, encode, caplog):
    assert CODE not in encode(ALL[sample]) + encode(ALL[sample], strict=True)
    assert "reveal_hidden" in warning(caplog)


@pytest.mark.skipif("exclude_if" not in inspect.signature(Field).parameters, reason="it needs pydantic 2.12")
def test_conditional_exclusion(caplog):
    cls = pydantic.create_model("Note", text=(str, Field("", exclude_if=lambda text: text == CODE)))
    assert [stored(cls(text=text), strict=True) for text in ("a", CODE)] == ['{"text":"a"}', "{}"]
    assert "data.text" in warning(caplog)


@pytest.mark.parametrize("value", [Card(cvv=CODE), samples.PlainCard(CODE), samples.record(samples.Masked, CODE)])
def test_hidden_field_is_omitted_where_its_class_is_not_declared(value):
    for outer in (model(Any, [value]), model(dict, {"a": value}), samples.Open(a=value), [samples.Credit(value)]):
        assert CODE not in stored(outer) + replied(outer)


@pytest.mark.parametrize("unknown", ["Undefined", asyncio.Lock])
@pytest.mark.parametrize("hidden", [Annotated[str, Field(exclude=True)], "Annotated[str, Field(exclude=True)]"])
def test_unknown_annotation_does_not_reveal_another_field(unknown, hidden, caplog, recwarn):
    @dataclass
    class Payment:
        cvv: hidden
        other: unknown = None

    assert stored([Payment(CODE)], strict=True) == '[{"other":null}]'
    assert "data.*.cvv" in warning(caplog)
    assert CODE not in replied([Payment(CODE)]) + stored(model(Any, Payment(CODE)))
    assert CODE not in _codec.redact(Payment(CODE), "payment", Rules())
    assert CODE in stored([Payment(CODE)], reveal_hidden=True)
    assert not recwarn.list


def test_invalid_dataclass_in_a_reply_is_serialized_as_its_declared_types():
    @dataclass
    class Page:
        count: int
        user: samples.User

    class Administrator(samples.User):
        password: str = CODE

    assert replied([Page(None, Administrator(name="a"))]) == '[{"count":null,"user":{"name":"a"}}]'


@pytest.mark.parametrize("sample", SERIALIZED)
def test_serializer_is_applied(sample, caplog):
    assert CODE not in stored(ALL[sample]) + replied(ALL[sample], strict=True) + caplog.text
    assert "serializer" in caplog.text
    with pytest.raises(GestaError, match=r"data\..*serializer"):
        stored(ALL[sample], strict=True)


@pytest.mark.parametrize("sample", KEPT)
def test_secrets_and_subclasses_are_stored_but_not_returned(sample, caplog):
    assert stored(ALL[sample]) == stored(ALL[sample], strict=True) == RELEASED[sample]["32ad92ea"]
    assert "stored" in warning(caplog)
    caplog.clear()
    assert CODE not in replied(ALL[sample], strict=True)
    assert "reveal_hidden" in warning(caplog)


@pytest.mark.parametrize("sample", CHANGED)
def test_changed_value_warns_once_or_is_refused(sample, caplog):
    assert stored(ALL[sample]) == stored(ALL[sample]) == RELEASED[sample]["10b97c4e"]
    warning(caplog)
    with pytest.raises(GestaError) as refused:
        stored(ALL[sample], strict=True)
    assert refused.value.code == "invalid"
    assert refused.value.details["field"].startswith("data.")


@pytest.mark.parametrize("sample", EXACT)
def test_exact_value_does_not_warn(sample, caplog):
    assert stored(ALL[sample]) == replied(ALL[sample]) == RELEASED[sample]["32ad92ea"]
    assert not caplog.messages


@pytest.mark.parametrize("sample", REVEALED)
def test_option_restores_the_released_encoding(sample):
    for encode in (stored, replied):
        assert encode(ALL[sample], reveal_hidden=True) == REVEALED[sample]


@pytest.mark.parametrize("sample", sorted(ALL.keys() - {"invalid tuple"}))
def test_released_data_is_readable(sample):
    cls = type(ALL[sample])
    read = {by: _codec.decode(_codec.JSON, data.encode(), cls) for by, data in RELEASED[sample].items() if data}
    assert read
    if "32ad92ea" in read:
        assert stored(read["32ad92ea"], reveal_hidden=True) == REVEALED[sample]


def test_each_part_is_treated_on_its_own(caplog):
    parts = (samples.NINE.date(), Card(cvv=CODE), SecretStr("1"), samples.Debit(1))
    value = model(tuple[Any, Card, SecretStr, samples.Credit | samples.Debit], parts)
    assert json.loads(stored(value))["x"] == ["2024-03-30", {"cents": 1}, "1", {"cents": 1, "_gesta_type": "Debit"}]
    assert len(caplog.messages) == 3


def test_warnings_do_not_quote_or_multiply_with_keys(caplog):
    stored({f"user{n}@example.com": Card(cvv=CODE) for n in range(50)})
    assert "data.*.cvv" in warning(caplog)


def test_iterator_is_stored_from_its_only_pass(caplog):
    assert stored({"x": iter([1]), "y": KEPT["secret"]}) == '{"x":[1],"y":{"x":"**********"}}'
    warning(caplog)
    assert stored(model(Any, iter([1]))) == '{"x":[1]}'


@pytest.mark.parametrize("event", [Required(cvv=CODE), model(Annotated[int, PlainSerializer(lambda _: "***")], 1)])
def test_event_that_a_replay_could_not_decode_is_refused(event):
    entity = counter(events={"Paid": type(event)}, decide=lambda *_: Decision([event]))
    with pytest.raises(GestaError, match=r"data\..*reveal_hidden"):
        given(entity).when(Add(1))


def test_rejection_with_an_object_can_be_pickled():
    rejection = Rejected("no", value=EXCLUDED["without JSON"])
    assert pickle.loads(pickle.dumps(rejection)).details == rejection.details


class Wallet(BaseModel):
    seen: list[str] = []


def wallets(kind, code, **options):
    """Return a kind that passes on a card in every way, and records each code that arrives."""

    def decide(state, command, ctx):
        card = Card(cents=0, cvv=CODE)
        if command.cents < 0:
            raise Rejected("no", card=card)
        actions = [Send(kind, ctx.key, "Pay", card), Timer("t", ctx.now + timedelta(hours=1), "Pay", card)]
        paid = Card(cents=0, cvv=code)  # fold reads the code, so it must be cleared unless it is stored
        return Decision([paid, samples.User(name=command.cvv)], actions=actions * command.cents, reply=card)

    def fold(state, event):
        return Wallet(seen=[*state.seen, event.cvv if isinstance(event, Card) else event.name])

    types = {"state": Wallet, "commands": {"Pay": Card}, "events": {"Paid": Card, "Received": samples.User}}
    return Entity(kind, **types, sends=[kind], decide=decide, fold=fold, strict=True, **options)


@pytest.mark.parametrize("reveal", [False, True])
def test_test_kits(reveal):
    code = CODE if reveal else ""
    entity = wallets("wallet", code, reveal_hidden=reveal)
    given(entity).when(Card(cvv=CODE)).state(Wallet(seen=[code] * 2)).replies(Card(cents=0, cvv=code))
    given(entity).when(Card(cents=-1)).rejects("no", card=Card(cents=0, cvv=CODE))
    world = World()
    kind = world.add(entity)
    assert world.transact([Command(entity, "k", Card(cvv=CODE))]).results[0].reply_as(Card).cvv == code
    world.advance(3600)
    assert kind.state("k").seen == [code] * 6


@pytest.mark.parametrize("reveal", [False, True])
def test_every_path_through_a_server(node, name, reveal):
    code = CODE if reveal else ""
    entity = wallets(name, code)
    card = Card(cvv=CODE)
    with node.client(TIMEOUT, reveal_hidden=reveal) as db, db.serving(entity, service=name):
        assert db.execute(entity, "a", card).reply_as(Card).cvv == code
        assert db.transact([Command(name, "a", card, name="Pay")]).results[0].reply_as(Card).cvv == code
        with pytest.raises(Rejected) as rejected:
            db.execute(entity, "a", Card(cents=-1))
        assert (CODE in rejected.value.details["card"]) == reveal
        assert (CODE in str(db.query("select ? as card", [card]))) == reveal
        db.append(name, "b", Event("Paid", card))
        db.commit([Append(name, "b", Event("Paid", card))])
        node.advance(3600)
        assert db.state(entity, "a").state.seen == db.state(entity, "a", from_events=True).state.seen == [code] * 10
        assert {CODE.encode() in event.raw for event in db.read(name)} == {reveal}


def test_strict_client_applies_to_its_calls_and_its_handlers(node, name):
    value = CHANGED["UUID in Any"]
    entity = counter(name, decide=lambda *_: Decision(reply=value))

    async def main():
        async with node.async_client(TIMEOUT, strict=True) as db, db.serving(entity, service=name):
            for call in (
                lambda: db.append(name, "k", Event("A", value)),
                lambda: db.execute(name, "k", value, name="Add"),
                lambda: db.transact([Command(entity, "k", value, name="Add")]),
                lambda: db.execute(entity, "k", Add(1)),
            ):
                with pytest.raises(GestaError, match=r"data\.x\.user"):
                    await call()

    asyncio.run(main())
    given(entity).when(Add(1)).emits()


class ExcludedSum(BaseModel):
    total: int = 0
    sum: int = Field(0, exclude=True)


class PrivateSum(BaseModel):
    total: int = 0
    _sum: int = 0


class MaskedSum(BaseModel):
    total: int = 0
    sum: Annotated[int, PlainSerializer(lambda _: 0)] = 0


@dataclass
class AssignedSum:
    total: int = 0

    def __post_init__(self):
        self.sum = 0


@pytest.mark.parametrize("cls", [ExcludedSum, PrivateSum, MaskedSum, AssignedSum])
def test_state_that_would_lose_a_value_takes_no_snapshot(node, name, cls, caplog):
    hidden = "_sum" if cls is PrivateSum else "sum"

    def fold(state, event):
        state.total = getattr(state, hidden) + event.amount
        setattr(state, hidden, state.total)
        return state

    options = {"snapshot_every": 1, "strict": cls is not MaskedSum}
    entity = counter(name, state=cls, decide=lambda *_: Decision([Added(1)] * 2), fold=fold, **options)
    with node.client(TIMEOUT) as db:
        for total in (4, 8):
            with db.serving(entity, service=name):
                db.execute(entity, "k", Add(1))
                assert db.execute(entity, "k", Add(1), return_state=True).state == cls(total=total)
                assert [db.state(entity, "k", at=at).state.total for at in (1, 2, 3)] == [1, 2, 3]
    assert "no snapshot" in warning(caplog)
    if cls is not MaskedSum:
        given(entity, Added(1)).when(Add(1)).emits(Added(1), Added(1))


def test_snapshot_with_an_excluded_field_passes_the_replay_check(node, name):
    def fold(state, event):
        return ExcludedSum(total=state.sum + event.amount, sum=state.sum + event.amount)

    entity = counter(name, state=ExcludedSum, fold=fold, snapshot_every=1, check_replay=True)
    for total, reveal in enumerate([True, False, False], 1):
        with node.client(TIMEOUT, reveal_hidden=reveal) as db, db.serving(entity, service=name):
            outcome = db.execute(entity, "k", Add(1), return_state=True)
            assert outcome.state.total == total
            assert outcome._pb.state.type == entity._kind.state.name  # released callers refuse any other type
