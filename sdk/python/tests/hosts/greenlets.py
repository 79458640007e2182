"""Under gevent, waiting calls block no other greenlet, can be interrupted, and do not prevent a fork."""

import asyncio
import os

import gevent
from gestadb import Event

from application import TOPIC, async_work, db, work
from shared import Add, counter

entity = counter(TOPIC + "-counter")
with db.serving(entity, service=TOPIC):
    db.execute(entity, "first", Add(1))

readers = [gevent.spawn(next, db.read(TOPIC, "awaited", follow=True)) for _ in range(30)]
commands = [gevent.spawn(db.execute, entity, "k", Add(1), return_state=bool(n % 2)) for n in range(30)]
for return_state in (False, True):
    with gevent.Timeout(0.1, False):
        db.execute(entity, "interrupted", Add(1), return_state=return_state)
queries = [gevent.spawn(lambda n=n: [db.query("select ? as n", [n]) for _ in range(10)]) for n in range(10)]
assert [query.get() for query in queries] == [[[{"n": n}]] * 10 for n in range(10)]
assert work() == asyncio.run(async_work()) == 3

pid = os.fork()
if not pid:
    os._exit(db.query("select ? as n", [work()])[0]["n"])
assert os.waitstatus_to_exitcode(os.waitpid(pid, 0)[1]) == 3

db.append(TOPIC, "awaited", Event("Arrived"))
assert {reader.get().type for reader in readers} == {"Arrived"}
with db.serving(entity, service=TOPIC):
    assert sorted(command.get().revision for command in commands) == list(range(1, 31))
