"""The handler for `gesta conform -- python handler.py [--async]`."""

import asyncio
import signal
import sys

from gestadb import AsyncClient, Client

from account import accounts


async def serve_async() -> None:
    stop = asyncio.Event()
    for number in (signal.SIGINT, signal.SIGTERM):
        asyncio.get_running_loop().add_signal_handler(number, stop.set)
    async with AsyncClient() as db:
        await db.serve(accounts, service="bank", build="python-async", stop=stop)


if "--async" in sys.argv:
    asyncio.run(serve_async())
else:
    with Client() as db:
        db.serve(accounts, service="bank", build="python")
