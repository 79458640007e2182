"""An entity and helpers that several tests use."""

import asyncio
import contextlib
import functools
import os
import subprocess
import sys
import threading
from dataclasses import dataclass
from pathlib import Path

import pytest
from gestadb import Context, Decision, Entity, GestaError, Rejected

ROOT = Path(__file__).resolve().parents[3]
TIMEOUT = 120  # a loaded machine can stall for many seconds


@dataclass(frozen=True)
class Add:
    amount: int


@dataclass(frozen=True)
class Added:
    amount: int


@dataclass
class Counter:
    total: int = 0


def decide(counter: Counter, command: Add, ctx: Context) -> Decision[Added]:
    if counter.total + command.amount < 0:
        raise Rejected("negative", "the total must not be negative", total=counter.total)
    return Decision([Added(command.amount)], reply=Counter(counter.total + command.amount), delete=not command.amount)


def counter(kind="counter", **options):
    defaults = {
        "state": Counter,
        "commands": {"Add": Add},
        "events": {"Added": Added},
        "decide": decide,
        "fold": lambda state, event: Counter(state.total + event.amount),
    }
    return Entity(kind, **defaults | options)


def run(node, *command, cwd=None):
    """Run a program against a node, and return its output."""
    env = os.environ | {"GESTA_ADDR": node.addr}
    done = subprocess.run(command, cwd=cwd, env=env, capture_output=True, text=True, timeout=TIMEOUT)
    assert done.returncode == 0, done.stdout + done.stderr
    return done.stdout


def python(node, *args, **options):
    return run(node, sys.executable, *args, **options)


def apply(node, directory, yaml):
    file = Path(directory, "resources.yaml")
    file.write_text(yaml)
    run(node, "gesta", "apply", "--timeout=60s", file)


@contextlib.contextmanager
def background(node, *args, cwd=None):
    """Run a Python program for the duration of the block, and check that SIGTERM stops it cleanly."""
    with subprocess.Popen([sys.executable, *args], cwd=cwd, env=os.environ | {"GESTA_ADDR": node.addr}) as process:
        try:
            yield
            process.terminate()
            assert process.wait(TIMEOUT) == 0
        finally:
            process.kill()


class Threaded:
    """Gives a Client the interface of an AsyncClient, so that one test covers both."""

    def __init__(self, client):
        self.client = client

    def __getattr__(self, name):
        return functools.partial(asyncio.to_thread, getattr(self.client, name))

    def read(self, *args, **options):
        return self.client.read(*args, **options)


def event_for(db):
    return threading.Event() if isinstance(db, Threaded) else asyncio.Event()


def in_loop(test):
    @functools.wraps(test)
    def run(db, **fixtures):
        async def main():
            try:
                await asyncio.wait_for(test(db, **fixtures), TIMEOUT)
            finally:
                await db.close()

        asyncio.run(main())

    return run


@contextlib.contextmanager
def fails(code, **details):
    with pytest.raises(GestaError) as caught:
        yield caught
    assert caught.value.code == code
    assert details.items() <= caught.value.details.items()
