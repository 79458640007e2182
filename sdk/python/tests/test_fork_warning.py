"""A fork is reported only while an event loop is connected, and only once."""

from gestadb.testing import Server

from shared import python

PROGRAM = """
import asyncio, logging, os, signal, sys
from gestadb import AsyncClient, Client, Event
logging.basicConfig(stream=sys.stdout, format="%(levelname)s")
def fork(when):
    print(when, flush=True)
    child = os.fork()
    if not child:
        os._exit(0)
    os.kill(child, signal.SIGKILL)  # it may hang, which is what the warning is about
    os.waitpid(child, 0)
async def main():
    async with AsyncClient(timeout=120) as db:
        fork("unconnected")
        await db.append(sys.argv[1], "k", Event("A"))
        fork("connected")
        fork("again")
with Client(timeout=120) as db:
    db.append(sys.argv[1], "k", Event("A"))
    fork("threads")
asyncio.run(main())
"""


def test_fork_in_a_connected_loop_warns(node: Server, name: str) -> None:
    assert python(node, "-c", PROGRAM, name).split() == ["threads", "unconnected", "connected", "WARNING", "again"]
