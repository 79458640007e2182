"""With `start_async`, a canceled wait, as after a timeout, neither ends a read or a live query nor loses an item."""

import asyncio
import inspect

import pytest
from gestadb import Event, start_async
from gestadb._cancellation import Shielded

from shared import TIMEOUT


async def time_out(iterator):
    with pytest.raises(TimeoutError):
        async with asyncio.timeout(0):
            while True:
                assert not (await anext(iterator)).events  # only an empty batch can be ready


@pytest.mark.parametrize("call", ["read", "batches", "watch"])
def test_iterator_continues_after_a_timeout(node, name, call):
    async def main():
        async with asyncio.timeout(TIMEOUT), start_async(name, [], addrs=node.addr, timeout=TIMEOUT) as db:
            await db.append(name, "a", Event("E", {}))
            await db.apply(f"{{kind: view, name: {name}, topic: {name}, columns: {{n: revision}}}}")
            iterator, revisions_of = {
                "read": (aiter(db.read(name, follow=True)), lambda event: [event.revision]),
                "batches": (db.read(name, follow=True).batches(), lambda batch: [e.revision for e in batch.events]),
                "watch": (db.watch(f"select n from {name}"), lambda rows: [row["n"] for row in rows]),
            }[call]
            for revision in (1, 2, 3):
                while not (revisions := revisions_of(await anext(iterator))):
                    pass
                assert revisions == [revision]
                await time_out(iterator)
                await db.append(name, "a", Event("E", {}))
            for _ in range(2):
                await iterator.aclose()
            assert await anext(iterator, None) is None

    asyncio.run(main())


def test_iterators_are_native_generators_without_start(node, name):
    async def main():
        async with node.async_client(TIMEOUT) as db:
            reader = db.read(name, follow=True)
            assert inspect.isasyncgenfunction(reader.batches)
            for iterator in aiter(reader), reader.batches(), db.watch("select 1"):
                assert inspect.isasyncgen(iterator)

    asyncio.run(main())


@pytest.mark.parametrize("closed", [False, True])
def test_live_query_ends_when_it_is_closed_or_abandoned_after_a_timeout(closed):
    opened, ended = asyncio.Event(), asyncio.Event()

    async def results():
        try:
            opened.set()
            yield await asyncio.Future()
        finally:
            ended.set()

    async def main():
        iterator = Shielded(results())
        with pytest.raises(TimeoutError) as _traceback:
            async with asyncio.timeout(0):
                await anext(iterator)
        await opened.wait()
        assert not ended.is_set()
        if closed:
            await iterator.aclose()
        else:
            del iterator
        await asyncio.wait_for(ended.wait(), TIMEOUT)

    asyncio.run(main())
