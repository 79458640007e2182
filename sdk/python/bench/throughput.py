"""Compare the clients with bare loops over the generated gRPC stubs. It needs `gesta` on PATH.

Both sides do the same work: an append encodes a JSON event with a new ID, and a read takes each event's revision and
bytes. The rounds alternate, and the program fails if the median ratio of a workload is below the target.
"""

import argparse
import asyncio
import inspect
import json
import os
import statistics
import sys
import time
from concurrent.futures import ThreadPoolExecutor

import grpc
from gestadb import Event
from gestadb._pb import log_pb2
from gestadb.testing import server

from log_pb2_grpc import LogStub

TARGET = 0.8
STREAM_EVENTS = 2000
DATA = {"total": 120, "note": "x" * 200}


def append_request(key):
    data = json.dumps(DATA).encode()
    event = {"id": os.urandom(16).hex(), "type": "Placed", "content_type": "application/json", "data": data}
    return log_pb2.AppendRequest(streams=[{"topic": "appends", "key": key, "events": [event]}])


def read_request(key):
    return log_pb2.ReadRequest(stream={"topic": "reads", "key": key})


def sync_workloads(db, stub):
    """Return a bare and an SDK function for each workload. Each makes one call and returns its number of events."""

    def bare_append(key):
        return len(stub.Append(append_request(key), timeout=60).streams)

    def sdk_append(key):
        db.append("appends", key, Event("Placed", DATA))
        return 1

    def bare_read(key):
        for frame in stub.Read(read_request(key)):
            for event in frame.events:
                revision, _ = event.revision, event.event.data
        return revision

    def sdk_read(key):
        for event in db.read("reads", key):
            revision, _ = event.revision, event.raw
        return revision

    return {"sync append": (bare_append, sdk_append), "sync read": (bare_read, sdk_read)}


def async_workloads(db, stub):
    async def bare_append(key):
        return len((await stub.Append(append_request(key), timeout=60)).streams)

    async def sdk_append(key):
        await db.append("appends", key, Event("Placed", DATA))
        return 1

    async def bare_read(key):
        async for frame in stub.Read(read_request(key)):
            for event in frame.events:
                revision, _ = event.revision, event.event.data
        return revision

    async def sdk_read(key):
        async for event in db.read("reads", key):
            revision, _ = event.revision, event.raw
        return revision

    return {"async append": (bare_append, sdk_append), "async read": (bare_read, sdk_read)}


async def rate(call, keys, seconds):
    """Run one caller for each key, and return the events per second of elapsed time and of this process's CPU time."""
    start, cpu = time.perf_counter(), time.process_time()

    def in_thread(key):
        events = 0
        while time.perf_counter() - start < seconds:
            events += call(key)
        return events

    async def in_task(key):
        events = 0
        while time.perf_counter() - start < seconds:
            events += await call(key)
        return events

    if inspect.iscoroutinefunction(call):
        events = sum(await asyncio.gather(*map(in_task, keys)))
    else:
        with ThreadPoolExecutor(len(keys)) as pool:
            events = sum(pool.map(in_thread, keys))
    return events / (time.perf_counter() - start), events / (time.process_time() - cpu)


def report(name, bare, sdk):
    """Print the medians of a workload's rounds, and return the ratio."""
    ratios, cpu_ratios = ([s[i] / b[i] for b, s in zip(bare, sdk, strict=True)] for i in (0, 1))
    rates = "".join(f"{statistics.median(rate for rate, _ in side):>10.0f}" for side in (bare, sdk))
    ratio, each = statistics.median(ratios), " ".join(f"{r:.2f}" for r in ratios)
    print(f"{name:<14}{rates}{ratio:>7.2f}{statistics.median(cpu_ratios):>9.2f}  {each}")
    return ratio


async def main(node, args):
    keys, passed = [str(n) for n in range(args.callers)], True
    with node.client(60) as db, grpc.insecure_channel(node.addr) as channel:
        async with node.async_client(60) as async_db, grpc.aio.insecure_channel(node.addr) as async_channel:
            for key in keys:
                db.append("reads", key, [Event("Placed", DATA)] * STREAM_EVENTS)
            workloads = sync_workloads(db, LogStub(channel)) | async_workloads(async_db, LogStub(async_channel))
            print(f"{'workload':<14}{'stubs/s':>10}{'SDK/s':>10}{'ratio':>7}{'per CPU':>9}  rounds")
            for name, calls in workloads.items():
                if args.only not in name:
                    continue
                rates = {call: [] for call in calls}
                for call in calls:
                    await rate(call, keys, args.seconds / 10)  # warm up
                for n in range(args.rounds):
                    for call in calls[:: -1 if n % 2 else 1]:
                        rates[call].append(await rate(call, keys, args.seconds))
                passed = report(name, *rates.values()) >= TARGET and passed
    return passed


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--callers", type=int, default=64)
    parser.add_argument("--rounds", type=int, default=5)
    parser.add_argument("--seconds", type=float, default=2, help="duration of each side of a round")
    parser.add_argument("--only", default="", help="run the workloads whose name contains this text")
    args = parser.parse_args()
    with server() as node:
        if not asyncio.run(main(node, args)):
            sys.exit(f"a workload is below {TARGET} times the generated stubs")
