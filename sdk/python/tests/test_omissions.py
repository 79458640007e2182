"""A command is refused if omitting an excluded field of its events changes the state that is stored."""

import inspect
import itertools
from collections import deque
from collections.abc import Callable, Mapping
from dataclasses import dataclass, field
from datetime import UTC, datetime
from typing import Annotated, Any, NamedTuple, Self

import pydantic
import pytest
from gestadb import Command, Context, Decision, Entity, GestaError
from gestadb._compare import parts_of
from gestadb._pb.runtime_pb2 import Acceptance
from gestadb.testing import Server, given
from pydantic import BaseModel, Field, PlainSerializer

import samples
from samples import CODE, Card, model, record
from shared import TIMEOUT, Add, counter, fails


class Vault(BaseModel):
    seen: list[Any] = []
    card: Card = Card()


@dataclass
class InMetadata:
    cvv: str = field(default="", metadata={"exclude": True})


@dataclass
class Dropping:
    cvv: str = ""

    @pydantic.model_serializer
    def drop(self) -> dict[str, str]:
        return {}


class Pair(NamedTuple):
    card: Card


class Derived(BaseModel):
    cvv: str = Field("", exclude=True)
    has_cvv: bool = False

    @pydantic.model_validator(mode="after")
    def derive(self) -> Self:
        self.has_cvv = bool(self.cvv)
        return self


class Paid(BaseModel):
    note: str = Field("", exclude=True)
    cards: dict[str, Card] = {}
    rate: Annotated[float, PlainSerializer(lambda rate: round(rate, 1))] = 0


CARD = Card(cvv=CODE)
UNSUITABLE = {"required", "without JSON"}  # one is always refused, and the other has no code
EVENTS = {name: event for name, event in samples.EXCLUDED.items() if name not in UNSUITABLE} | {
    "metadata": InMetadata(CODE),
    "model serializer": samples.ModelMask(cvv=CODE),
    "nested serializer": record(list[Dropping], [Dropping(CODE)]),
    "key that a serializer drops": model(Annotated[dict[str, str], PlainSerializer(lambda _: {})], {"cvv": CODE}),
    "nested private attribute": model(list[samples.Private], [samples.private()]),
    "any": model(Any, [CARD]),
    "extra": samples.Open(card=CARD),
    "named tuple": model(Pair, Pair(CARD)),
    "deque": record(deque[Card], deque([CARD])),
    "integer keys": model(dict[int, Card], {7: CARD}),
    "converted dict": record(list[Card], [CARD, {"cents": 2}]),
}
if "exclude_if" in inspect.signature(Field).parameters:
    EVENTS["conditional"] = pydantic.create_model("Note", cvv=(str, Field("", exclude_if=bool)))(cvv=CODE)


def has_code(value: Any) -> bool:
    if isinstance(value, str):
        return value == CODE
    parts = [item for step, item in parts_of(value) or () if step != "parent"]
    keys = list(value) if isinstance(value, Mapping) else []
    return any(map(has_code, [*parts, *keys, getattr(value, "_cvv", "")]))


def vaults(event: Any, read: Callable[[Any], object], kind: str = "vault", **options: Any) -> Entity[Vault, Add, Any]:
    """Return a kind that emits an event, and whose fold adds what it reads of it to the state, in place."""

    def fold(state: Vault, event: Any) -> Vault:
        state.seen.append(read(event))
        return state

    defaults = {"state": Vault, "events": {"Paid": type(event)}, "decide": lambda *_: Decision([event]), "fold": fold}
    return counter(kind, **defaults | options)


@pytest.mark.parametrize("sample", EVENTS)
def test_command_is_refused_only_if_fold_needs_the_field(sample: str) -> None:
    given(vaults(EVENTS[sample], lambda _: 1)).when(Add(1)).state(Vault(seen=[1]))
    with pytest.raises(GestaError, match="clear the field in decide") as refused:
        given(vaults(EVENTS[sample], has_code)).when(Add(1))
    assert CODE not in str(refused.value)


def test_error_names_only_the_field_that_matters() -> None:
    entity = vaults(Paid(note="thanks", cards={"ann": CARD}), has_code)
    with fails("invalid", field="data.cards.*.cvv") as refused:
        given(entity).when(Add(1))
    assert "note" not in str(refused.value)


@pytest.mark.parametrize("read", [lambda event: event.has_cvv, lambda event: event.cvv[0]], ids=["derived", "fails"])
def test_indirect_effect_is_refused(read: Callable[[Derived], object]) -> None:
    with fails("invalid", field="data.cvv"):
        given(vaults(Derived(cvv=CODE), read)).when(Add(1))


def test_generated_default_is_refused() -> None:
    serials = itertools.count()
    issued = pydantic.create_model("Issued", serial=(int, Field(default_factory=lambda: next(serials), exclude=True)))
    with fails("invalid", field="data.serial"):
        given(vaults(issued(), lambda event: event.serial)).when(Add(1))


def test_other_changes_of_the_event_are_no_reason() -> None:
    given(vaults(Paid(note=CODE, rate=0.123), lambda event: event.rate)).when(Add(1)).state(Vault(seen=[0.1]))
    given(vaults(samples.FieldMask(cvv=CODE), lambda event: event.cvv)).when(Add(1)).state(Vault(seen=["***"]))


def test_field_that_the_state_also_excludes_is_no_reason() -> None:
    given(vaults(CARD, has_code, fold=lambda _, event: Vault(card=event))).when(Add(1)).state(Vault())
    given(vaults(model(Any, CARD), lambda event: event.x)).when(Add(1)).state(Vault(seen=[{"cents": 1}]))


def test_remedies() -> None:
    given(vaults(Card(cvv=""), has_code)).when(Add(1)).state(Vault(seen=[False]))
    given(vaults(CARD, has_code, reveal_hidden=True)).when(Add(1)).state(Vault(seen=[True]))


def test_refusal_stores_nothing_and_leaves_the_state(node: Server, name: str) -> None:
    def decide(state: Vault, command: Add, _: object) -> Decision[Paid]:
        return Decision([Paid(note="thanks"), Paid(cards={"ann": CARD} if command.amount else {})])

    entity = vaults(Paid(), has_code, name, decide=decide)
    with node.client(TIMEOUT) as db, db.serving(entity, service=name):
        db.execute(entity, "k", Add(0))
        with pytest.raises(GestaError, match="cvv"):
            db.execute(entity, "k", Add(1))
        with pytest.raises(GestaError, match="cvv"):
            db.transact([Command(entity, "k", Add(1))])
        outcome = db.execute(entity, "k", Add(0), return_state=True)
        assert (outcome.revision, outcome.state.seen) == (4, [False] * 4)


def test_impure_fold_is_not_blamed_on_the_field(node: Server, name: str) -> None:
    clock = itertools.count()
    entity = vaults(CARD, lambda _: next(clock), name)
    with node.client(TIMEOUT) as db, db.serving(entity, service=name):
        assert db.execute(entity, "k", Add(1)).revision == 1


def decide_once(entity: Entity[Vault, Add, Any]) -> None:
    """Emit the events of a command as a handler does. Unlike `given`, this accepts an impure fold."""
    context = Context(entity.kind, "k", "Add", "id", 0, {}, datetime.now(UTC))
    entity._emit_all(Acceptance(), Vault(), entity.decide(Vault(), Add(1), context).events, context)


@pytest.mark.parametrize("tick", range(1, 6))
def test_clock_that_ticks_during_the_check_is_no_reason(tick: int) -> None:
    folds = itertools.count()
    decide_once(vaults(CARD, lambda _: next(folds) >= tick))


def test_clock_in_the_state_hides_no_loss() -> None:
    clock = itertools.count()
    entity = vaults(Paid(note="thanks", cards={"ann": CARD}), lambda event: [next(clock), has_code(event)])
    with fails("invalid", field="data.cards.*.cvv") as refused:
        decide_once(entity)
    assert "note" not in str(refused.value)


def test_fold_that_applies_the_fields_that_are_set_is_refused() -> None:
    def changes(event: Card) -> dict[str, object]:
        return {name: getattr(event, name) for name in sorted(event.model_fields_set)}

    with fails("invalid", field="data.cvv"):
        given(vaults(Card(cents=1, cvv=CODE), changes)).when(Add(1))


def test_state_of_a_deleted_entity_is_no_reason() -> None:
    entity = vaults(CARD, has_code, decide=lambda *_: Decision([CARD], delete=True))
    given(entity).when(Add(1)).deletes()


@pytest.mark.parametrize(
    ("sample", "remedy"),
    [
        ("metadata", "remove that one exclusion"),
        ("any", "remove that one exclusion"),
        ("nested private attribute", "make the private attribute a field"),
        ("nested serializer", "make the serializer keep the field"),
    ],
)
def test_remedy_fits_the_cause(sample: str, remedy: str) -> None:
    with pytest.raises(GestaError, match=f"; {remedy}, or clear"):
        given(vaults(EVENTS[sample], has_code)).when(Add(1))
