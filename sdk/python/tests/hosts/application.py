"""An application with module-level clients, which it uses at import time, and its entry point for each host."""

import asyncio
import os
import uuid

from gestadb import AsyncClient, Client, Event

from shared import TIMEOUT

TOPIC = os.environ["TOPIC"]

db = Client(timeout=TIMEOUT)
async_db = AsyncClient(timeout=TIMEOUT)

db.apply(f"{{kind: topic, name: {TOPIC}}}")
db.append(TOPIC, "startup", Event("Started"))


def work():
    key = uuid.uuid4().hex
    for _ in range(3):
        db.append(TOPIC, key, Event("Worked"))
    assert db.head(TOPIC, key).revision == 3
    return len(list(db.read(TOPIC, key)))


async def async_work():
    key = uuid.uuid4().hex
    await asyncio.gather(*(async_db.append(TOPIC, key, Event("Worked")) for _ in range(3)))
    assert (await async_db.head(TOPIC, key)).revision == 3
    return len([event async for event in async_db.read(TOPIC, key)])


def wsgi(environ, start_response):
    start_response("200 OK", [])
    return [b"%d" % work()]


async def asgi(scope, receive, send):
    await send({"type": "http.response.start", "status": 200})
    await send({"type": "http.response.body", "body": b"%d" % await async_work()})
