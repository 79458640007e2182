"""Tests transactions and guards, in a World and on a real node."""

import asyncio
import threading
from datetime import UTC, datetime

import pytest
from gestadb import Append, AsyncClient, Command, Decision, Event, GestaError, Guard, Rejected, Send, Timer
from gestadb.testing import World

from shared import TIMEOUT, Add, Added, Counter, counter


def check_transactions(transact, counters, state):
    """Run the checks that a World and a node must both pass."""
    result = transact([Command(counters, "a", Add(5)), Command(counters, "b", Add(1)), Command(counters, "a", Add(-2))])
    assert [(r.revision, r.events, r.reply_as(Counter).total) for r in result.results] == [
        (1, 1, 5),
        (1, 1, 1),
        (2, 1, 3),
    ]

    with pytest.raises(Rejected) as refused:
        transact([Command(counters, "b", Add(4)), Command(counters.kind, "a", {"amount": -4}, name="Add")])
    error = refused.value
    assert (error.rejection_code, error.command_index) == ("negative", 1)
    assert (error.details["total"], error.details["command_key"]) == ("3", "a")

    for code, last in [
        ("conflict", Command(counters, "a", Add(1), expect=1)),
        ("gone", Command(counters, "b", Add(1))),
    ]:
        with pytest.raises(GestaError) as failed:
            transact([Command(counters, "b", Add(0)), last])
        assert (failed.value.code, failed.value.command_index) == (code, 1)
    with pytest.raises(GestaError) as failed:
        transact([Command(counters, "a", Add(1)), Command(counters, "a", Add(1), expect=2)])
    assert (failed.value.code, failed.value.details["actual_revision"]) == ("conflict", "2")
    with pytest.raises(GestaError) as failed:
        transact([])
    assert failed.value.code == "invalid"
    assert (state("a"), state("b")) == (Counter(3), Counter(1))


def test_world():
    world, counters = World(), counter()
    check_transactions(world.transact, counters, world.add(counters).state)


def test_world_delivers_only_the_actions_of_accepted_transactions():
    sending = Decision([Added(1)], actions=[Send("counter", "a", "Add", Add(1))])
    world, counters, senders = World(), counter(), counter("sender", sends=["counter"], decide=lambda *_: sending)
    kind = world.add(counters)
    world.add(senders)
    with pytest.raises(Rejected):
        world.transact([Command(senders, "s", Add(1)), Command(counters, "a", Add(-1))])
    world.transact([Command(senders, "s", Add(1))])
    assert kind.state("a") == Counter(1)


LATER = datetime(2030, 1, 1, tzinfo=UTC)
MERGED = [Send("counter", "k", "Add", Add(1)), Timer("t", LATER, "Add", Add(1))] * 50


@pytest.mark.parametrize(
    ("decision", "fits", "limit"),
    [
        (Decision([Added(1)]), 32, "transaction_commands"),
        (Decision([Added(1)], actions=MERGED), 32, "transaction_commands"),
        (
            Decision([Added(1)], actions=[Send("counter", str(i), "Add", Add(1)) for i in range(51)]),
            4,
            "commit_streams",
        ),
        (Decision([Added(1)], actions=[Timer("", LATER, "Add", Add(1))] * 51), 4, "commit_streams"),
        (Decision([Added(1)] * 1024), 4, "commit_events"),
        (Decision([Added(1)], reply="x" * (250 << 10)), 16, "commit_bytes"),
    ],
)
def test_world_enforces_limits(decision, fits, limit):
    world, senders = World(), counter("sender", sends=["counter", "sender"], decide=lambda *_: decision)
    kind = world.add(senders)
    world.add(counter()).pause()
    commands = [Command(senders, str(i), Add(1)) for i in range(fits + 1)]
    with pytest.raises(GestaError) as failed:
        world.transact(commands)
    assert (failed.value.code, failed.value.details["limit"], failed.value.command_index) == ("too_large", limit, None)
    assert not kind.events("0")
    assert not kind.timers("0")
    world.transact(commands[1:])


@pytest.fixture
def db(node):
    with node.client(timeout=TIMEOUT) as client:
        yield client


def test_node(node, db, name):
    counters, stop = counter(name), threading.Event()
    handler = threading.Thread(target=db.serve, args=[counters], kwargs={"service": name, "stop": stop})
    handler.start()

    async def retry():
        async with AsyncClient(node.addr, timeout=TIMEOUT) as other:
            return await other.transact([Command(counters, "c", Add(1))], id=name)

    try:
        check_transactions(db.transact, counters, lambda key: db.state(counters, key).state)
        first, again = db.transact([Command(counters, "c", Add(1))], id=name), asyncio.run(retry())
        assert (first.repeated, again.repeated, again.position) == (False, True, first.position)
        assert again.results[0].reply == {"total": 1}
    finally:
        stop.set()
        handler.join()


def test_guards(db, name):
    db.append(name, "a", Event("E"), guards=[Guard(name, "b", "none")])
    db.commit([Append(name, "b", Event("E"))], guards=[Guard(name, "a", 1)])
    for write in (
        lambda: db.append(name, "c", Event("E"), guards=[Guard(name, "a", 0)]),
        lambda: db.commit([Append(name, "c", Event("E"))], guards=[Guard(name, "d", "exists")]),
    ):
        with pytest.raises(GestaError, match="conflict"):
            write()
