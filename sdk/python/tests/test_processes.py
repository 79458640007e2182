"""One client is shared by forked processes and by event loops. tests/hosts has the tests in third-party hosts."""

import asyncio
import gc
import threading
import weakref
from concurrent.futures import ThreadPoolExecutor

import pytest
from gestadb import Event

from shared import ROOT, TIMEOUT, fails, python

PROGRAM = """
import asyncio, gc, multiprocessing
from application import *
from shared import Add, counter
def task(_):
    gc.collect()
    return work() + asyncio.run(async_work())
def in_children(function=task):
    with multiprocessing.get_context("fork").Pool(2) as pool:
        return pool.map(function, range(4))
"""

PARENTS = {
    "idle": """
for _ in range(2):
    assert task(0) == 6
    assert in_children() == [6] * 4
""",
    "in a loop": """
async def main():
    await async_work()
    assert in_children() == [6] * 4
    await async_work()
asyncio.run(main())
""",
    "repeatedly in a loop": """
async def main():
    for _ in range(10):
        await async_work()
        child = multiprocessing.get_context("fork").Process(target=work)
        child.start()
        child.join()
        assert child.exitcode == 0
asyncio.run(main())
""",
    "serving": """
entity = counter(TOPIC + "-counter")
def execute(_):
    return db.execute(entity, "k", Add(1)).revision
with db.serving(entity, service=TOPIC):
    assert sorted(in_children(execute)) == [1, 2, 3, 4]
    assert execute(0) == 5
""",
    "reading": """
reader = db.read(TOPIC, "startup", follow=True)
next(reader)
def resume(_):
    db.append(TOPIC, "startup", Event("Started"))
    return next(reader).revision
assert min(in_children(resume)) == 2
assert next(reader).revision == 2
""",
}


@pytest.mark.parametrize("parent", PARENTS)
def test_multiprocessing(node, name, monkeypatch, parent):
    monkeypatch.setenv("TOPIC", name)
    tests = ROOT / "sdk/python/tests"
    python(node, "-c", "import sys; sys.path.append('hosts')" + PROGRAM + PARENTS[parent], cwd=tests)


def test_overlapping_loops_leave_nothing_behind(node, name, caplog):
    db = node.async_client(TIMEOUT)
    overlap = threading.Barrier(4, timeout=TIMEOUT)
    clusters = []

    async def request():
        await db.append(name, "k", Event("A"))
        clusters.append(db._cluster)
        await asyncio.to_thread(overlap.wait)
        return (await db.append(name, "k", Event("A"))).revision

    with ThreadPoolExecutor(4) as pool:
        assert max(pool.map(lambda _: asyncio.run(request()), range(12))) == 24
    assert not any(cluster.is_connected() for cluster in clusters)
    alive = weakref.WeakSet(clusters)
    clusters.clear()
    gc.collect()
    assert set(alive) == {db._transports.newest}
    assert not caplog.records


def test_reader_continues_in_another_loop(node, name):
    db = node.async_client(TIMEOUT)
    reader = db.read(name, follow=True)

    async def step():
        await db.append(name, "k", Event("A"))
        return (await anext(reader)).revision

    assert [asyncio.run(step()) for _ in range(3)] == [1, 2, 3]


def test_close_applies_to_every_loop(node, name):
    db = node.async_client(TIMEOUT)

    async def main():
        await db.append(name, "k", Event("A"))
        async for _ in db.read(name, follow=True):
            await asyncio.to_thread(asyncio.run, db.close())

    for _ in range(2):
        with fails("unavailable"):
            asyncio.run(main())
