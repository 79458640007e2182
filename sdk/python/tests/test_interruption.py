"""With `start`, an exception during a wait neither ends a read or a live query nor loses or repeats an event."""

import asyncio
import contextlib
import inspect
from collections.abc import Generator

import pytest
from gestadb import Event, GestaError, _async, _query, _read, start, start_async
from gestadb._interruption import reopening
from gestadb._threads import Threads

from shared import TIMEOUT

EVENTS = 12


@pytest.fixture
def interrupted(monkeypatch):
    """Interrupt every read and live query after its first frame."""
    frames, stream = Threads.frames, _async._stream

    def first_frame(*args):
        with contextlib.closing(frames(*args)) as received:
            for frame in received:
                yield frame
                if args[2] in (_read.METHOD, _query.METHOD) and next(interruptions, False):
                    raise KeyboardInterrupt

    async def first_async_frame(*args):
        async with contextlib.aclosing(stream(*args)) as received:
            async for frame in received:
                yield frame
                if next(interruptions, False):
                    raise asyncio.CancelledError

    interruptions = iter([True] * 2 * EVENTS)  # a finished read may answer each new call with an empty frame
    monkeypatch.setattr(Threads, "frames", first_frame)
    monkeypatch.setattr(_async, "_stream", first_async_frame)


@pytest.fixture(scope="module")
def topic(node):
    with node.client(TIMEOUT) as db:
        for _ in range(EVENTS):
            db.append("interrupted", "a", Event("E", bytes(300_000)))  # a read needs several frames
    return "interrupted"


@pytest.mark.parametrize("key", [None, "a"])
@pytest.mark.parametrize("limit", [None, 9])
@pytest.mark.parametrize("backwards", [False, True])
@pytest.mark.parametrize("call", ["events", "batches", "async"])
def test_read_returns_each_event_once(node, name, topic, interrupted, call, backwards, limit, key):
    events = []

    def read():
        with start(name, [], addrs=node.addr, timeout=TIMEOUT) as db:
            reader = db.read(topic, key, backwards=backwards, limit=limit)
            iterator = reader.batches() if call == "batches" else iter(reader)
            while True:
                with contextlib.suppress(KeyboardInterrupt):
                    for item in iterator:
                        events.extend(item.events if call == "batches" else [item])
                    return

    async def read_async():
        async with start_async(name, [], addrs=node.addr, timeout=TIMEOUT) as db:
            iterator = aiter(db.read(topic, key, backwards=backwards, limit=limit))
            while True:
                with contextlib.suppress(asyncio.CancelledError):
                    while event := await anext(iterator, None):
                        events.append(event)
                    return

    if call == "async":
        asyncio.run(read_async())
    else:
        read()
    assert [event.revision for event in events] == sorted(range(1, EVENTS + 1), reverse=backwards)[:limit]


def test_live_query_continues_with_its_current_result(node, name, interrupted):
    with start(name, [], addrs=node.addr, timeout=TIMEOUT) as db:
        db.append(name, "a", Event("E", {}))
        db.apply(f"{{kind: view, name: {name}, topic: {name}, columns: {{n: revision}}}}")
        results = db.watch(f"select n from {name}")
        for _ in range(2):
            assert next(results) == [{"n": 1}]
            with pytest.raises(KeyboardInterrupt):
                next(results)


def test_iterators_are_native_generators_without_start(node, topic, interrupted):
    with node.client(TIMEOUT) as db:
        assert inspect.isgeneratorfunction(db.read(topic).batches)
        assert inspect.isgenerator(db.watch("select 1"))
        for iterator in iter(db.read(topic)), db.read(topic).batches():
            assert inspect.isgenerator(iterator)
            with pytest.raises(KeyboardInterrupt):
                list(iterator)
            assert list(iterator) == []


@pytest.mark.parametrize("end", ["close", "throw", "error", "abandon"])
def test_generator_still_ends(end):
    ended = []

    @reopening
    def items():
        try:
            yield 1
            raise GestaError("invalid", "refused")
        finally:
            ended.append(True)

    iterator = items()
    assert isinstance(iterator, Generator)
    assert iterator.send(None) == 1
    if end == "abandon":
        iterator = iter(())
    elif end == "close":
        iterator.close()
    elif end == "throw":
        with pytest.raises(KeyError):
            iterator.throw(KeyError())
    else:
        with pytest.raises(GestaError):
            next(iterator)
    assert ended == [True]
    assert list(iterator) == []
