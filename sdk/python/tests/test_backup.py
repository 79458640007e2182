"""A `decide` that modifies its state leaves no trace unless its events are stored."""

import json
import random
import threading
from collections import defaultdict, deque
from dataclasses import dataclass, field

import pytest
from gestadb import Command, Decision, Rejected, RetryAfter
from gestadb._backup import Backup, clone
from gestadb._handler import Handler, Service
from gestadb._pb import runtime_pb2 as pb
from pydantic import BaseModel, PrivateAttr, RootModel

from shared import TIMEOUT, Add, Added, Counter, counter


@dataclass(frozen=True, slots=True)
class Cart:
    prices: list[int] = field(default_factory=list)


def fold(cart, event):
    cart.prices.append(event.amount)
    return cart


def decide(cart, command, ctx):
    if command.amount > 0:
        return Decision([Added(command.amount)], reply=list(cart.prices))
    cart.prices.append(command.amount)
    outcomes = [Decision(), Rejected("no"), RetryAfter(1), Decision([Added("invalid")]), None, Decision([Added(1)])]
    return outcomes[-command.amount]


@pytest.mark.parametrize("failures", [0.004, 0.3])
def test_state_follows_only_the_events(failures):
    rng = random.Random(1)
    sent = []
    handler = Handler(Service([counter(state=Cart, decide=decide, fold=fold)], "s", "", "", 10), sent.append)
    prices = []
    for n in range(300):
        task = pb.Task(id=n + 1, kind="counter", key="k", session=1, base=pb.TASK_BASE_WARM if n else pb.TASK_BASE_COLD)
        if rng.random() < failures:  # an event from another writer
            prices.append(7)
            task.events.add(revision=len(prices), event={"type": "Added", "data": b'{"amount":7}'})
        task.revision = len(prices)
        amounts = [-rng.randrange(5) if rng.random() < failures else n + 1 for _ in range(3)]
        for amount in amounts:
            task.commands.add(name="Add", payload={"data": b'{"amount":%d}' % amount})
        handler.receive(pb.ServerFrame(tasks=[task]).SerializeToString())
        (result,) = pb.HandlerFrame.FromString(sent[-1]).results
        for amount, decision in zip(amounts, result.decisions, strict=True):
            if amount > 0:
                assert json.loads(decision.acceptance.reply.data) == prices
                prices.append(amount)


class Rich(BaseModel, extra="allow"):
    order: dict[str, int] = {"a": 1, "b": 1}
    nested: tuple[Counter, ...] = (Counter(),)
    root: RootModel[list[int]] = RootModel[list[int]]([])
    members: set[int] = set()
    queue: deque[int] = deque()
    _index: dict = PrivateAttr(default_factory=lambda: defaultdict(list))
    _lock: object = PrivateAttr(default_factory=threading.Lock)

    def __eq__(self, other):
        return True


@pytest.mark.parametrize(
    "modify",
    [
        lambda state: state.order.update(a=state.order.pop("a")),
        lambda state: state.order.update(a=True),
        lambda state: setattr(state.nested[0], "total", 1),
        lambda state: setattr(state, "extra", 1),
        lambda state: state.root.root.append(1),
        lambda state: state.members.add(1),
        lambda state: state.queue.append(1),
        lambda state: setattr(state, "queue", deque(maxlen=1)),
        lambda state: state._index["a"].append(1),
    ],
)
def test_every_modification_is_undone(modify):
    state = Rich()
    backup = Backup(state)
    assert backup.restore(state, fold) is state
    for _ in range(2):
        modify(state)
        state = backup.restore(state, fold)
        assert repr(state) == repr(Rich())
        assert not state._index


def test_clone_keeps_aliases_cycles_and_constants():
    cart = Cart()
    value = [cart, cart, Added(1)]
    value.append(value)
    cloned = clone(value)
    assert cloned[0] is cloned[1] is not cart
    assert cloned[2] is value[2]
    assert cloned[3] is cloned


@pytest.mark.parametrize("amount", [0, -5], ids=["guard", "write"])
def test_aborted_transaction_leaves_no_trace(node, name, amount):
    shared = Cart()
    entity = counter(name, state=Cart, initial=lambda: shared, decide=decide, fold=fold, snapshot_every=1)
    with node.client(TIMEOUT) as db, db.serving(entity, service=name):
        db.execute(entity, "a", Add(1))
        with pytest.raises(Rejected):
            db.transact([Command(entity, "a", Add(amount)), Command(entity, "b", Add(-1))])
        assert [db.execute(entity, key, Add(2)).reply for key in "abc"] == [[1], [], []]
