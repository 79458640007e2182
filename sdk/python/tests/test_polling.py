"""Tests that idle streams cost an event loop little."""

import asyncio

from gestadb import AsyncClient, Event

from shared import TIMEOUT


def test_readers_share_a_timer_that_still_ends_each_of_them(node, name):
    async def main():
        async with asyncio.timeout(TIMEOUT), AsyncClient(node.addr, timeout=TIMEOUT) as db:
            await db.append(name, "key", Event("Added", {}))
            readers = [db.read(name, "key", follow=True) for _ in range(50)]
            iterators = [aiter(reader) for reader in readers]
            await asyncio.gather(*map(anext, iterators))
            timers = [timer for timer in asyncio.get_running_loop()._scheduled if not timer.cancelled()]
            assert len(timers) < 10

            ends = asyncio.gather(*(anext(iterator, None) for iterator in iterators))
            await db.append(name, "other", Event("Added", {}))  # the readers start to wait meanwhile
            for reader in readers:
                reader.close()
            assert await ends == [None] * len(readers)

    asyncio.run(main())
