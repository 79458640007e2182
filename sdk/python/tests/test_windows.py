"""A stalled kind delays only its own commands."""

import asyncio
import random

import pytest
from gestadb._retry import Call
from gestadb._windows import WINDOW_BYTES, Windows, assign

from shared import TIMEOUT, Add, Threaded, counter, fails, in_loop


def new_call(window, weight):
    call = Call(None, 1, "idempotent", "method", b"", bytes)
    call.window = window
    call.weight = weight
    return call


def test_windows_are_bounded_ordered_and_never_idle():
    rng = random.Random(1)
    windows = Windows()
    calls = []
    woken = set()
    for _ in range(3000):
        if calls and rng.random() < 0.5:
            windows.leave(calls.pop(rng.randrange(len(calls))))
        else:
            call = new_call(rng.choice("ab"), rng.choice([1, WINDOW_BYTES // 3, WINDOW_BYTES + 1]))
            calls.append(call)
            if windows.try_enter(call):
                woken.add(call)
            else:
                windows.enqueue(call, lambda call=call: woken.add(call))
        assert set(windows._windows) == {call.window for call in calls}
        for kind in "ab":
            own = [call for call in calls if call.window == kind]
            used = 0
            for call in own:
                used += call.weight
                assert (call in woken) == call.admitted == (call is own[0] or used <= WINDOW_BYTES)


def test_a_thousand_commands_can_wait_for_their_states():
    windows = Windows()
    for _ in range(1000):
        call = new_call("", 0)
        assign(call, "kind", return_state=True)
        assert windows.try_enter(call)


@pytest.fixture(params=["sync", "async"])
def db(request, node):
    return Threaded(node.client(TIMEOUT)) if request.param == "sync" else node.async_client(TIMEOUT)


@in_loop
async def test_full_window_delays_only_its_kind(db, node, name):
    stalled = counter(name + "-stalled")
    healthy = counter(name)
    windows = getattr(db, "client", db)._cluster.driver._windows
    in_flight = new_call(stalled.kind, WINDOW_BYTES)
    assert windows.try_enter(in_flight)
    with node.client(TIMEOUT) as handler, handler.serving(stalled, healthy, service=name):
        waiting = asyncio.create_task(db.execute(stalled, "k", Add(1)))
        with fails("unavailable"):
            await db.execute(stalled, "k", Add(5), timeout=0.05)
        await db.execute(healthy, "k", Add(1))
        assert not waiting.done()
        windows.leave(in_flight)
        assert (await waiting).reply == {"total": 1}
