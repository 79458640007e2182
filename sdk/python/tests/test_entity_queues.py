"""A slow entity delays only its own commands."""

import functools
import random
from typing import Any

import pytest
from gestadb import Client, Command
from gestadb._entity_queues import ALLOWANCE_BYTES, EntityQueues
from gestadb._retry import Call
from gestadb._windows import WINDOW_BYTES, Windows, assign


@pytest.mark.parametrize("entities", [8, 60])  # the large commands of 60 entities fill their window
def test_entities_are_admitted_independently_and_in_order(entities: int) -> None:
    rng = random.Random(1)
    queues = EntityQueues(Windows())
    requests = [bytes(size) for size in (10, 5000, 500_000)]
    calls: list[Call[Any]] = []
    woken: set[Call[Any]] = set()
    for _ in range(2000):
        if rng.randrange(200) < len(calls):
            queues.leave(calls.pop(rng.randrange(len(calls))))
        else:
            call = Call(None, 1, "idempotent", "method", rng.choice(requests), bytes)
            assign(call, "kind", [rng.randrange(entities)])
            calls.append(call)
            if queues.try_enter(call):
                woken.add(call)
            else:
                queues.enqueue(call, functools.partial(woken.add, call))
        previous = {}
        for call in calls:
            before = previous.get(call.entities[0])
            previous[call.entities[0]] = call
            assert call.admitted == (call in woken)
            if before:
                assert before.admitted or not call.admitted
            elif entities == 8 or call.weight <= ALLOWANCE_BYTES:
                assert call.admitted
        assert sum(call.weight for call in calls if call.admitted) <= 2 * WINDOW_BYTES + entities * ALLOWANCE_BYTES
    for call in calls:
        queues.leave(call)
    assert not (queues._active or queues._used or queues._waiting)


def test_transactions_queue_at_the_entity_that_they_share() -> None:
    queues = EntityQueues(Windows())
    with Client("127.0.0.1:1") as db:  # it only encodes

        def enters(*keys: str) -> bool:
            commands = [Command("doc", key, bytes(100_000), name="Add") for key in keys]
            return queues.try_enter(db._transact(commands, None, None))

        assert sum(enters(str(n), "slow") for n in range(50)) == 20
        assert enters("a", "b")
