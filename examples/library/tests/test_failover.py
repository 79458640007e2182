"""Checks the invariants under concurrent requests to two copies of the application, while a leader is killed."""

import random
import socket
import sys
import threading
from collections import Counter
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack
from uuid import uuid4

import httpx
import pytest
from gestadb import Client

from books import books
from conftest import LISTENING, TIMEOUT, submit
from members import MAX_LOANS, members

CLERKS, STEPS, ADDRESSES, TITLES, COPIES = 8, 24, 3, 8, 2


@pytest.fixture
def ports():
    """The first of nine free ports. They are below the ephemeral range, and locked by UDP as in internal/base/ports."""
    for first in random.sample(range(10000, 32000, 9), 100):
        with ExitStack() as locks:
            try:
                for port in range(first, first + 9):
                    locks.enter_context(socket.socket(type=socket.SOCK_DGRAM)).bind(("127.0.0.1", port))
                    socket.create_server(("127.0.0.1", port)).close()
            except OSError:
                continue
            yield first
            return
    pytest.fail("no free ports")


def test_invariants_survive_a_failover(start, directory, ports):
    flags = [f"--{name}=127.0.0.1:{ports + 3 * i}" for i, name in enumerate(["grpc", "http", "peer"])]
    cluster = start("gesta", "dev", f"--data={directory}/data", *flags)
    cluster.wait_for("3 nodes are ready")
    addrs = [f"127.0.0.1:{ports + i}" for i in range(3)]
    apps = [start(sys.executable, "-m", "uvicorn", "app:app", GESTA_ADDR=",".join(addrs)) for _ in range(2)]
    urls = [app.wait_for(LISTENING)[0] for app in apps]
    in_flight = threading.Event()
    killed = threading.Event()

    with httpx.Client(timeout=TIMEOUT, trust_env=False) as http, ThreadPoolExecutor(CLERKS) as pool:

        def post(app, path, **form):
            status = submit(http, "POST", urls[app % 2] + path, **form).status_code
            assert status in (303, 409), path
            return status == 303

        def join(clerk):
            """Compete for the addresses, and return the keys of the accepted members."""
            keys = {str(uuid4()): f"reader{i}@example.com" for i in range(ADDRESSES)}
            return [key for key, email in keys.items() if post(clerk, f"/members/{key}", name="Reader", email=email)]

        def work(clerk):
            """Lend and return at random, submit each form to both applications, and return the accepted IDs."""
            rng, accepted = random.Random(clerk), []
            for step in range(STEPS):
                if step == STEPS // 4:
                    in_flight.set()
                if step == STEPS * 3 // 4:
                    assert killed.wait(TIMEOUT)
                verb, id = rng.choice(["borrow", "borrow", "return"]), str(uuid4())
                path = f"/members/{rng.choice(readers)}/{verb}/{rng.choice(titles)}?id={id}"
                if any([post(clerk, path), post(clerk + 1, path)]):
                    accepted.append(id)
            return accepted

        titles = [str(uuid4()) for _ in range(TITLES)]
        assert all(post(0, f"/books/{key}", title="Title", author="Author", copies=COPIES) for key in titles)
        readers = [key for keys in pool.map(join, range(CLERKS)) for key in keys]
        assert len(readers) == ADDRESSES

        results = pool.map(work, range(CLERKS))
        assert in_flight.wait(TIMEOUT)
        leader = cluster.wait_for(r"shard 1 is led by n(\d)")[-1]
        cluster.process.stdin.write(f"kill {leader}\n".encode())
        cluster.process.stdin.flush()
        cluster.wait_for("was killed")
        killed.set()
        accepted = [id for ids in results for id in ids]
        assert not any(pool.map(join, range(CLERKS)))

    with Client(addrs, token="", tls=False, timeout=TIMEOUT) as db:
        for entity, keys, valid in [
            (members, readers, lambda m: len({loan.book for loan in m.loans}) == len(m.loans) <= MAX_LOANS),
            (books, titles, lambda book: 0 <= book.available <= COPIES),
        ]:
            ids = Counter()
            for key in keys:  # every past state is valid
                state = entity.initial()
                for revision, event in enumerate(db.read(entity.kind, key)):
                    state = entity.fold(state, entity.decode_event(event))
                    assert valid(state)
                    ids[event.id.split("/")[0]] += bool(revision)
            assert accepted and [id for id in accepted if ids[id] != 1] == []  # none is lost or repeated
            assert max(ids.values()) == 1

        # Each copy is either on the shelf or with one member.
        sql = "select available + (select count(*) from loans where book = books.key) as copies from books"
        assert db.query(sql) == [{"copies": COPIES}] * TITLES
