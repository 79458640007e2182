"""Runs both clients against a real node. Retries, failover and TLS are covered by `gesta conform --client`."""

import asyncio
import inspect
import threading
from datetime import UTC, datetime

import pytest
from gestadb import Append, AsyncClient, Client, Envelope, Event, RecordedEvent, Rejected, RetryAfter
from gestadb._transports import AioPoller

from shared import TIMEOUT, Add, Added, Counter, Threaded, apply, counter, event_for, fails, in_loop


async def take(reader, count=None):
    """Return the first events of a reader, leaving its loop with break."""
    events = []
    if hasattr(reader, "__aiter__"):
        async for event in reader:
            events.append(event)
            if len(events) == count:
                break
    else:
        for event in reader:
            events.append(event)
            if len(events) == count:
                break
    return events


@pytest.fixture(params=["sync", "async", "bridged"])
def db(request, node, monkeypatch):
    monkeypatch.setattr(AioPoller, "lost", request.param == "bridged")
    return Threaded(node.client(TIMEOUT)) if request.param == "sync" else node.async_client(TIMEOUT)


def test_clients_have_the_same_methods():
    def methods(cls):
        return {
            name: [(p.name, p.kind, p.default) for p in inspect.signature(method).parameters.values()]
            for name, method in inspect.getmembers(cls, inspect.isfunction)
            if not name.startswith("_")
        }

    assert methods(Client) == methods(AsyncClient)


@in_loop
async def test_event_attributes_are_stored(db, name):
    time = datetime(2024, 5, 6, 7, 8, 9, 123456, UTC)
    sent = Event("A", Added(1), id="e", schema_version=2, time=time, source="urn:x", metadata={"a": "b"}, tags=["t"])
    await db.append(name, "k", [sent, Event("B", b"\xff\x00"), Event("C")])
    a, b, c = await take(db.read(name, "k"))
    assert (a.id, a.schema_version, a.time, a.source, a.metadata, a.tags) == ("e", 2, time, "urn:x", {"a": "b"}, ("t",))
    assert (a.topic, a.key, a.revision, a.data, a.data_as(Added)) == (name, "k", 1, {"amount": 1}, Added(1))
    assert (b.data, b.content_type, c.data) == (b"\xff\x00", "application/octet-stream", None)
    assert isinstance(a, RecordedEvent)
    assert str(a) == repr(a) == f"<RecordedEvent {name}/k revision=1 type='A'>"
    head = await db.head(name, "k")
    assert (head.revision, head.offset, head.recorded) == (3, c.offset, c.recorded)


@in_loop
async def test_conditions_and_duplicates(db, name):
    with fails("not_found"):
        await db.append(name, "k", Event("A"), no_create=True)
    assert (await db.append(name, "k", Event("A"), expect="none", id="first")).revision == 1
    assert (await db.append(name, "k", Event("A"), expect="none", id="first")).repeated
    with fails("conflict", actual_revision="1"):
        await db.commit([Append(name, "other", Event("A")), Append(name, "k", Event("A"), expect=0)])
    assert (await db.head(name, "other")).revision == 0
    assert (await db.append(name, "k", Event("A"), expect="exists")).revision == 2


@in_loop
async def test_invalid_input_stores_nothing(db, name):
    await db.append(name, "other", Event("A"))
    with fails("invalid", field="data.amount"):
        await db.append(name, "k", [Event("A"), Event("Added", Added("many"))])
    for field, events, expect in [
        ("data", Event("A", object()), "any"),
        ("data.a.1", Event("A", {"a": [None, float("nan")]}), "any"),
        ("events", [{"type": "A"}], "any"),
        ("time", Event("A", time=datetime(2024, 1, 1)), "any"),
        ("metadata.a", Event("A", metadata={"a": 1}), "any"),
        ("tags", Event("A", tags="tag"), "any"),
        ("expect", Event("A"), -1),
        ("expect", Event("A"), True),
        ("expect", Event("A"), None),
    ]:
        with fails("invalid", field=field):
            await db.append(name, "k", events, expect=expect)
    with fails("invalid", field="key"):
        await db.append(name, 1, Event("A"))
    assert (await db.head(name, "k")).revision == 0


@in_loop
async def test_read_options(db, name):
    first = await db.append(name, "a", Event("X", {"n": 1}, tags=["t"]))
    await db.append(name, "b", [Event("Y", {"n": 2}), Event("X", {"n": 3})])

    async def numbers(*args, **options):
        return [event.data["n"] for event in await take(db.read(name, *args, **options))]

    assert await numbers() == await numbers(by_time=True) == await numbers(latest=True, json=True) == [1, 2, 3]
    assert await numbers(start=datetime(2000, 1, 1, tzinfo=UTC)) == [1, 2, 3]
    assert await numbers("b", start=2) == await numbers(backwards=True, limit=1) == [3]
    assert await numbers(after=first.position) == await numbers(key_prefix="b") == [2, 3]
    assert await numbers(types=["X"]) == await numbers(where="data.n != 2") == [1, 3]
    assert await numbers(tags=["t"]) == [1]
    assert await numbers(limit=0) == []


@in_loop
async def test_reader_resumes_after_break(db, name):
    await db.append(name, "k", [Event("A")] * 3)
    reader = db.read(name, follow=True)
    events = await take(reader, 2)
    await db.append(name, "k", Event("A"))
    events += await take(reader, 2)
    assert [event.revision for event in events] == [1, 2, 3, 4]
    reader.close()
    assert await take(reader) == []


@in_loop
async def test_nested_loops_over_a_reader_see_each_event_once(db, name):
    for _ in range(6):
        await db.append(name, "k", [Event("A", bytes(100_000))] * 4)  # the read needs several frames
    reader, events = db.read(name), []
    if hasattr(reader, "__aiter__"):
        async for first in reader:
            events += [first, *await take(reader, 4)]
    else:
        for first in reader:
            events += [first, *await take(reader, 4)]
    assert [event.revision for event in events] == list(range(1, 25))


@in_loop
async def test_closed_client_fails_at_once(db, name):
    await db.append(name, "k", Event("A"))
    reader = db.read(name, follow=True)
    await take(reader, 1)
    await db.close()
    with fails("unavailable"):
        await take(reader)
    with fails("unavailable"):
        await db.append(name, "k", Event("A"))


@in_loop
async def test_entities(db, name):
    entity, stop = counter(name, envelope=lambda event, ctx: Envelope(tags=[ctx.key]), snapshot_every=2), event_for(db)
    serving = asyncio.create_task(db.serve(entity, service=name, cache_size=1, stop=stop))
    for key in "abab":  # each command evicts the other entity
        outcome = await db.execute(entity, key, Add(2), return_state=True)
    assert (outcome.revision, outcome.reply, outcome.reply_as(Counter)) == (2, {"total": 4}, outcome.state)
    with pytest.raises(Rejected) as rejected:
        await db.execute(entity, "a", Add(-5))
    assert (rejected.value.rejection_code, rejected.value.details["total"]) == ("negative", "4")
    with fails("invalid", field="data.amount"):
        await db.execute(name, "a", {"amount": "2"}, name="Add")
    with fails("conflict"):
        await db.execute(entity, "a", Add(1), expect="none")
    assert (await db.state(entity, "a", at=1)).state == Counter(2)
    assert (await db.state(name, "a", from_events=True)).state == {"total": 4}
    assert [(entity.decode_event(e), e.tags) for e in await take(db.read(name, "a"))] == [(Added(2), ("a",))] * 2
    assert (await db.delete_entity(entity, "a", expect=2)).revision == 3
    with fails("gone"):
        await db.execute(entity, "a", Add(1))
    stop.set()
    await serving
    assert (await db.append(name, "a", Event("Added", Added(1)), new_life=True)).revision == 4


@in_loop
async def test_subscription_redelivers_until_the_callback_returns(db, name, node, tmp_path):
    await db.append(name, "k", [Event("A"), Event("B")])
    apply(node, tmp_path, f"kind: subscription\nname: {name}\ntopic: {name}\nfrom: start\n")
    seen, stop = [], event_for(db)

    def callback(event):
        seen.append(event.type)
        if len(seen) == 1:
            raise RetryAfter(0.01)
        if event.type == "B":
            stop.set()
        return RetryAfter(0.01) if len(seen) == 2 else None

    await db.subscribe(name, callback, concurrency=2, stop=stop)
    assert (seen[:3], seen[-1]) == (["A", "A", "A"], "B")
    with fails("not_found"):
        await db.subscribe(name + "-missing", callback)


def test_sync_client_refuses_async_callbacks(node, name, tmp_path):
    async def callback(event):
        pass

    with node.client(TIMEOUT) as db:
        db.append(name, "k", Event("A"))
        apply(node, tmp_path, f"kind: subscription\nname: {name}\ntopic: {name}\nfrom: start\n")
        for refused in (callback, lambda event: callback(event)):
            with fails("invalid", field="callback"):
                db.subscribe(name, refused)
        stop = threading.Event()
        db.subscribe(name, lambda event: stop.set(), stop=stop)  # the event was not acknowledged


def test_async_calls_can_be_canceled(node, name, tmp_path):
    async def main():
        async with node.async_client(TIMEOUT) as db:
            entity, started = counter(name), asyncio.Event()

            async def hang(event):
                started.set()
                await asyncio.Event().wait()

            tasks = [asyncio.create_task(db.serve(entity, service=name))]
            await db.execute(entity, "k", Add(1))
            await asyncio.to_thread(
                apply, node, tmp_path, f"kind: subscription\nname: {name}\ntopic: {name}\nfrom: start\n"
            )
            tasks += [
                asyncio.create_task(db.subscribe(name, hang)),
                asyncio.create_task(take(db.read(name, follow=True))),
            ]
            await started.wait()
            for task in tasks:
                task.cancel()
            await asyncio.wait(tasks)
            assert all(task.cancelled() for task in tasks)

    asyncio.run(asyncio.wait_for(main(), TIMEOUT))
