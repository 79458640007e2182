"""Applying resources, waits and erasure against a real node, with both clients."""

import asyncio
import contextlib
import dataclasses
import threading
from concurrent.futures import ThreadPoolExecutor

import pytest
from gestadb import Append, Client, Command, Event, GestaError, Park
from gestadb._errors import AttemptFailed

from shared import TIMEOUT, Add, Counter, counter


def view(name, column="amount"):
    return f"{{kind: view, name: {name}, topic: {name}, columns: {{{column}: data.amount}}}}"


@contextlib.contextmanager
def running(function, *args, **options):
    """Run `serve` or `subscribe` in a thread for the duration of the block."""
    stop = threading.Event()
    with ThreadPoolExecutor(1) as pool:
        done = pool.submit(function, *args, stop=stop, **options)
        try:
            yield
        finally:
            stop.set()
        done.result()


@pytest.fixture
def db(node):
    with node.client(TIMEOUT) as client:
        yield client


@pytest.fixture
def counters(db, name):
    entity = counter(name)
    with running(db.serve, entity, service=name):
        db.execute(entity, "first", Add(1))
        yield entity


def test_replicas_apply_at_once(node, db, name):
    def start(replica):
        with node.client(TIMEOUT) as own:
            return own.apply(f"{view(name)}\n---\n{view(f'{name}_{replica}')}")

    with ThreadPoolExecutor(8) as pool:
        effects = list(pool.map(start, range(8)))
    assert sorted(shared.action for shared, _ in effects) == ["created"] + ["unchanged"] * 7
    assert [own.action for _, own in effects] == ["created"] * 8
    assert db.apply(view(name, "n"), dry_run=True)[0].action == "changed"
    assert db.apply(view(name))[0].action == "unchanged"
    db.append(name + "_7", "a", Event("Added", {"amount": 2}))
    assert db.query(f"select amount from {name}_7") == [{"amount": 2}]


def test_apply_reports_bad_input(db, tmp_path):
    file = tmp_path / "views.yaml"
    file.write_text("kind: view\nname: v\ntopci: t\n")
    with pytest.raises(GestaError, match=r"views\.yaml.*topci"):
        db.apply(file)
    with pytest.raises(GestaError, match=r"pathlib\.Path"):
        db.apply("views.yaml")


def test_apply_retries_only_concurrent_changes(db):
    call = db._apply(view("v"), False, None)
    call.cluster.check_process()
    call.begin()
    assert call.failed(AttemptFailed(GestaError("conflict", "modified", {"actual": "7"}), answered=True)) >= 0
    with pytest.raises(GestaError, match="conflict: in use"):
        call.failed(AttemptFailed(GestaError("conflict", "in use"), answered=True))


def test_wait_for_a_write_ignores_other_parked_streams(db, counters, name):
    db.apply(f"{{kind: subscription, name: {name}, topic: {name}}}")
    db.apply(f"{{kind: subscription, name: {name}-idle, topic: {name}}}")
    seen = []

    def deliver(event):
        if event.key == "bad":
            raise Park("poison")
        seen.append(event.key)

    with running(db.subscribe, name, deliver):
        bad = db.execute(counters, "bad", Add(1))
        with pytest.raises(GestaError, match="bad is parked"):
            db.wait_for_subscription(name, bad)
        added = Event("Added", {"amount": 1})
        writes = {
            "executed": lambda key: db.execute(counters, key, Add(1)),
            "appended": lambda key: db.append(name, key, added),
            "committed": lambda key: db.commit(iter([Append(name, key, added)])),
            "transacted": lambda key: db.transact([Command(counters, key, Add(1))]),
            "first": lambda key: db.delete_entity(counters, key),
        }
        for key, write in writes.items():
            result = write(key)
            db.wait_for_subscription(name, result)
            assert seen[-1] == key
        both = db.transact([Command(counters, key, Add(1)) for key in ("good", "bad")])
        for awaited in (both, result.position, None):
            with pytest.raises(GestaError, match="bad is parked"):
                db.wait_for_subscription(name, awaited)
    assert list(dataclasses.asdict(result)) == ["revision", "position", "repeated", "overtaken"]
    with pytest.raises(GestaError, match="unavailable"):
        db.wait_for_subscription(name + "-idle", result, timeout=0.5)


@pytest.mark.parametrize("code", ["unsupported", "too_large"])  # an older server, and too many streams
def test_wait_for_a_write_falls_back_to_all_streams(db, name, code):
    written = db.append(name, "a", Event("Seen"))
    call, for_all = (db._subscription_wait("s", awaited, None) for awaited in (written, written.position))
    refusal = AttemptFailed(GestaError(code, "refused"), answered=True)
    assert call.request != for_all.request
    assert (call.failed(refusal), call.request) == (0, for_all.request)
    with pytest.raises(GestaError, match=code):
        call.failed(refusal)


def test_wait_for_state(db, counters):
    tested = []

    def reached(state):
        tested.append(state.total)
        if state.total < 3:
            db.execute(counters, "saga", Add(1))  # arrives between the test of a state and the read
        return state.total == 3

    with ThreadPoolExecutor(1) as pool:
        waiting = pool.submit(db.wait_for_state, counters, "saga", reached)
        db.execute(counters, "saga", Add(1))
        found = waiting.result()
    assert (found.state, found.revision, tested) == (Counter(3), 3, [1, 2, 3])
    assert db.wait_for_state(counters.kind, "saga", lambda state: state["total"]).revision == 3


def test_wait_for_state_ends(node, db, counters):
    tested = []
    for key in ("first", "absent"):
        with pytest.raises(GestaError, match="unavailable"):
            db.wait_for_state(counters, key, tested.append, timeout=0.7)
    assert len(tested) <= 1  # it does not poll

    async def never(_):
        return False

    with pytest.raises(GestaError, match="synchronous"):
        db.wait_for_state(counters, "first", never)
    with pytest.raises(GestaError, match="gone"):
        db.wait_for_state(counters, "first", lambda _: not db.erase(counters, "first"))
    with Client(node.addr, timeout=TIMEOUT) as closing, pytest.raises(GestaError, match="closed"):
        db.execute(counters, "second", Add(1))
        closing.wait_for_state(counters, "second", lambda _: closing.close())


def test_erase(db, name):
    db.append(name, "ann", [Event("Joined"), Event("Moved")])
    with pytest.raises(GestaError, match="not_found"):
        db.erasure(name, "ann")
    receipt = db.erase(name, "ann", id="request-1")
    assert (receipt.topic, receipt.key, receipt.events, receipt.revision) == (name, "ann", 2, 3)
    assert receipt.requested <= receipt.due
    assert "node" in [holder.kind for holder in db.erasure(name, "ann").holders]
    db.append(name, "ann", Event("Returned"), new_life=True)
    db.erase(name, "ann", id="request-1")
    assert [event.type for event in db.read(name, "ann")][-1] == "Returned"
    assert db.erase(name, "bob").state == ""


def test_async_client(node, db, counters, name):
    async def main():
        async with node.async_client(TIMEOUT) as own:
            effects = await own.apply(f"{{kind: subscription, name: {name}, topic: {name}}}")
            assert [(e.kind, e.name, e.action) for e in effects] == [("subscription", name, "created")]
            waiting = asyncio.create_task(own.wait_for_state(counters, "saga", lambda state: state.total >= 2))
            await own.execute(counters, "saga", Add(1))
            written = await own.execute(counters, "saga", Add(1))
            assert (await waiting).state == Counter(2)
            seen, stop = [], asyncio.Event()
            consumer = asyncio.create_task(own.subscribe(name, lambda event: seen.append(event.revision), stop=stop))
            await own.wait_for_subscription(name, written)
            assert seen == [1, 2]
            stop.set()
            await consumer
            with pytest.raises(GestaError, match="unavailable"):
                await own.wait_for_state(counters, "saga", lambda _: False, timeout=0.3)
            assert (await own.erase(counters, "saga", now=True)).events == 2
            assert (await own.erasure(counters, "saga")).revision == 3

    asyncio.run(main())
