"""Tests unique constraints on a real node."""

import threading
import time

import pytest
from gestadb import Command, GestaError, Rejected

from shared import TIMEOUT, Add, counter


@pytest.fixture
def db(node):
    with node.client(TIMEOUT) as client:
        yield client


def test_unique_values(db, name):
    db.apply(f"{{kind: topic, name: {name}, writers: handler}}")
    db.apply(f"{{kind: unique, name: {name}, topic: {name}, value: state.total}}")
    counters, stop = counter(name), threading.Event()
    handler = threading.Thread(target=db.serve, args=[counters], kwargs={"service": name, "stop": stop})
    handler.start()
    try:
        db.execute(counters, "a", Add(1))
        with pytest.raises(Rejected) as refused:
            db.execute(counters, "b", Add(1))
        assert (refused.value.rejection_code, refused.value.details["constraint"]) == ("not_unique", name)
        db.transact([Command(counters, "b", Add(1)), Command(counters, "a", Add(1))])
        assert db.state(counters, "b").state.total == 1
        assert db.constraint(name).state == "valid"
        db.apply(f"{{kind: unique, name: {name}, topic: {name}, value: state.total > 0}}")
        deadline = time.monotonic() + TIMEOUT
        while (status := db.constraint(name)).state == "building":  # apply waits only for the first entity
            assert time.monotonic() < deadline
            time.sleep(0.02)
        assert (status.state, status.checked_entities, status.duplicates) == ("violated", 2, (("a", "b"),))
        for unknown, code in ("missing", "not_found"), ("", "invalid"):
            with pytest.raises(GestaError) as failed:
                db.constraint(unknown)
            assert failed.value.code == code
    finally:
        stop.set()
        handler.join(TIMEOUT)
