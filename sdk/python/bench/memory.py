"""Measure the peak memory of a follower while it reads a million events. It needs `gesta` on PATH.

Each client runs in its own process. The program fails if the peak grows by more than the limit in the second half of
the read, by when gRPC's flow control window has opened.
"""

import argparse
import asyncio
import resource
import subprocess
import sys

from gestadb import AsyncClient, Client, Event
from gestadb.testing import server

MAX_GROWTH_MIB = 16
BATCH = 1000


def follow(mode, addr, events):
    peaks = []

    def finished(event):
        if event.data and event.revision % (events // 10) == 0:
            peaks.append(resource.getrusage(resource.RUSAGE_SELF).ru_maxrss >> (20 if sys.platform == "darwin" else 10))
        return event.revision == events

    async def follow_async():
        async with AsyncClient(addr, token="", tls=False) as db:
            async for event in db.read("events", follow=True):
                if finished(event):
                    break

    if mode == "async":
        asyncio.run(follow_async())
    else:
        with Client(addr, token="", tls=False) as db:
            any(map(finished, db.read("events", follow=True)))
    print(f"{mode:<6}peak MiB after each tenth:", *peaks)
    if peaks[-1] - peaks[4] > MAX_GROWTH_MIB:
        sys.exit(f"the follower's memory grew by more than {MAX_GROWTH_MIB} MiB")


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--events", type=int, default=1_000_000, help=f"a multiple of {BATCH}")
    parser.add_argument("--follow", nargs=2, help=argparse.SUPPRESS)
    args = parser.parse_args()
    if args.follow:
        follow(*args.follow, args.events)
        sys.exit()
    with server() as node, node.client(60) as db:
        batch = [Event("Seen", b'{"note":"%s"}' % (b"x" * 200), content_type="application/json")] * BATCH
        for n in range(args.events // BATCH):
            db.append("events", "k", batch, id=str(n))
        command = [sys.executable, __file__, f"--events={args.events}", "--follow"]
        sys.exit(max([subprocess.run([*command, mode, node.addr]).returncode for mode in ("sync", "async")]))
