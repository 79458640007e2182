"""A state's scalars that are equal after a snapshot, but have another type."""

import dataclasses
import enum
from decimal import Decimal

import pytest
from gestadb import Decision, start
from gestadb._findings import Rules

from shared import TIMEOUT, Add, Added, counter


class Status(enum.StrEnum):
    PAID = "paid"


@pytest.mark.parametrize("started", [False, True])
@pytest.mark.parametrize(
    ("annotation", "value", "changes"),
    [
        (Decimal, 10, True),
        (Decimal, 0.5, True),
        (Status, "paid", True),
        (str, Status.PAID, True),
        (list[Decimal], [Decimal(1), 2], True),
        (dict[str, tuple[Decimal]], {"a": (1,)}, True),
        (dict[Status, int], {"paid": 1}, True),
        (set[Status], {"paid"}, True),
        (float, 0, False),
        (dict[Status, float], {Status.PAID: 1}, False),
        (Decimal | int, 1, False),
    ],
)
def test_change_is_reported_and_prevents_the_snapshot_of_a_started_client(annotation, value, changes, started, caplog):
    cls = dataclasses.make_dataclass("State", [("x", annotation)])
    entity = counter(state=cls, initial=lambda: cls(value))._served_with(Rules(strict=True, started=started))
    for _ in range(2):
        _, complete = entity._write_state(cls(value), 1)
        assert complete == (not (changes and started))
    assert ["is loaded from a snapshot as" in message for message in caplog.messages] == [True] * changes


def test_reply_is_the_same_after_a_restart(node, name):
    @dataclasses.dataclass
    class State:
        total: Decimal = Decimal(0)

    def decide(state, *_):
        return Decision([Added(1)], reply=str(state.total / 3))

    entity = counter(name, state=State, decide=decide, fold=lambda *_: State(10), snapshot_every=1)
    for expected in "0", str(10 / 3):
        with start(name, [entity], addrs=node.addr, timeout=TIMEOUT) as db:
            assert db.execute(entity, "k", Add(1)).reply == expected


def test_view_has_a_state_that_takes_no_snapshot(node, name):
    @dataclasses.dataclass
    class State:
        total: Decimal = 0

    entity = counter(
        name,
        state=State,
        decide=lambda *_: Decision([Added(1), Added(2)]),
        fold=lambda state, event: State(state.total + event.amount),
        snapshot_every=1,
    )
    total = 0
    for view in f"{name}_early", f"{name}_late":
        with start(name, [entity], addrs=node.addr, timeout=TIMEOUT) as db:
            db.apply(f"{{kind: view, name: {view}, topic: {name}, with_state: true, columns: {{total: state.total}}}}")
            for _ in range(3):
                position = db.execute(entity, "k", Add(1)).position
                total += 3
                assert [int(row["total"]) for row in db.query(f"select total from {view}", after=position)] == [total]
