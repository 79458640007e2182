"""If `decide` modifies the state and accepts the command, `start` undoes the change and warns."""

import functools
import json
import threading
from collections.abc import Iterable
from dataclasses import dataclass

import pytest
from gestadb import Decision
from gestadb._handler import Handler, Service
from gestadb._pb import runtime_pb2 as pb

from shared import Added, counter

NEVER = 1000


@dataclass
class Count:
    n: int = 0
    padding: str = ""

    @functools.cached_property
    def cache(self):
        return []


@pytest.mark.parametrize(
    ("started", "padding", "first_modified", "occasion", "wrong_inputs"),
    [
        (True, 0, 0, "", 0),
        (True, 0, 50, "", 0),
        (True, 1000, 0, "", 0),
        (True, 1000, 50, "", 25),  # until the backup is outdated
        (True, 1000, 50, "read", 4),
        (True, 1000, 50, "other writer", 4),
        (True, 1000, 50, "view", 0),
        (True, 0, NEVER, "", 0),
        (False, 0, NEVER, "", 0),
        (False, 0, 0, "", 59),
    ],
)
def test_accepted_decide_modifies_state(caplog, started, padding, first_modified, occasion, wrong_inputs):
    wrong = []

    def decide(state, command, ctx):
        wrong.append(state.n != ctx.revision)
        state.cache.append(1)
        state.n += ctx.revision >= first_modified
        return Decision([Added(1), Added(1)])

    def fold(state, event):
        state.n += 1
        state.padding = "x" * padding
        return state

    sent = []
    entity = counter(state=Count, decide=decide, fold=fold)
    handler = Handler(Service([entity], "s", "", "", 10, started=started), sent.append)
    revision = 0
    for n in range(60):
        base = pb.TASK_BASE_WARM if n else pb.TASK_BASE_COLD
        task = pb.Task(kind="counter", session=1, base=base, revision=revision, every_state=occasion == "view")
        task.want_state = n == 30 and occasion == "read"
        if n == 30 and occasion == "other writer":
            task.revision += 1
            task.events.add(revision=task.revision, event={"type": "Added", "data": b'{"amount":1}'})
        task.commands.add(name="Add", payload={"data": b'{"amount":1}'}, return_state=n == 59)
        handler.receive(pb.ServerFrame(tasks=[task]).SerializeToString())
        (result,) = pb.HandlerFrame.FromString(sent[-1]).results
        revision = result.revision
        accepted = result.decisions[0].acceptance
        for state in result.state, *accepted.earlier_states, accepted.state:
            if started and state.data:
                assert json.loads(state.data)["n"] == state.revision
    assert sum(wrong) == wrong_inputs
    assert caplog.text.count("decide modified the state") == (started and first_modified != NEVER)


def decide_all(entity, started, amounts, **fields):
    sent = []
    task = pb.Task(kind="counter", session=1, base=pb.TASK_BASE_COLD, **fields)
    for amount in amounts:
        task.commands.add(name="Add", payload={"data": b'{"amount":%d}' % amount}, return_state=True)
    handler = Handler(Service([entity], "s", "", "", 10, started=started), sent.append)
    handler.receive(pb.ServerFrame(tasks=[task]).SerializeToString())
    (result,) = pb.HandlerFrame.FromString(sent[-1]).results
    return json.loads(result.decisions[-1].acceptance.state.data)


@dataclass
class Amounts:
    items: Iterable[int] = ()  # pydantic loads it as an iterator


@pytest.mark.parametrize("started", [False, True])
def test_only_fold_reads_an_iterator(started):
    entity = counter(
        state=Amounts,
        decide=lambda state, command, ctx: Decision([Added(command.amount)]),
        fold=lambda state, event: Amounts([*state.items, event.amount]),
    )
    snapshot = {"type": entity._kind.state.name, "revision": 2, "data": b'{"items":[1,2]}'}
    assert decide_all(entity, started, [3, 4], revision=2, carried=snapshot) == {"items": [1, 2, 3, 4]}


class LockedTotal:
    def __init__(self, n):
        self.lock = threading.Lock()
        self.n = n


@dataclass
class Indexed:
    n: int = 0

    @functools.cached_property
    def total(self):
        return LockedTotal(self.n)


def test_part_that_cannot_be_copied_receives_each_event_once():
    def decide(state, command, ctx):
        return Decision([Added(1)] * command.amount)

    def fold(state, event):
        state.total.n += event.amount
        state.n = state.total.n
        return state

    entity = counter(state=Indexed, decide=decide, fold=fold)
    stored = {"revision": 1, "event": {"type": "Added", "data": b'{"amount":1}'}}
    assert decide_all(entity, True, [1, 2, 0, 1], revision=1, events=[stored]) == {"n": 5}
