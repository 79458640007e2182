"""Problems that users of other SDKs have reported, as far as the conformance scripts do not cover them."""

import asyncio
import contextlib
import enum
import json
import pickle
import re
import threading
import tomllib
import uuid
from dataclasses import dataclass, make_dataclass
from datetime import UTC, date, datetime, timedelta
from decimal import Decimal
from pathlib import Path

import gestadb
import pytest
from gestadb import Decision, Event, GestaError, Park, Rejected, RetryAfter
from gestadb._pb import event_pb2
from google.protobuf import descriptor_pool
from pydantic import BaseModel, field_validator

from shared import ROOT, TIMEOUT, Add, Counter, counter, python


def test_fork_without_grpcs_handlers_is_an_error_instead_of_a_hang(node, name):
    program = f"""
import os, gestadb
db = gestadb.Client(timeout={TIMEOUT})
def in_child():
    if not (pid := os.fork()):
        try:
            print(db.append("{name}", "k", gestadb.Event("A")).revision, flush=True)
        except gestadb.GestaError as e:
            print(e.code, "fork" in e.message, flush=True)
        db.close()
        os._exit(0)
    os.waitpid(pid, 0)
in_child()  # an unused client survives a fork
db.head("{name}", "k")
in_child()
"""
    assert (
        python(node, "-c", "import os; os.environ['GRPC_ENABLE_FORK_SUPPORT'] = '0'" + program) == "1\ninvalid True\n"
    )


BAD = "a\ud800"


@pytest.mark.parametrize(
    ("field", "cls", "call"),
    [
        ("topic", UnicodeEncodeError, lambda db: db.append(BAD, "k", Event("A"))),
        ("key", UnicodeEncodeError, lambda db: db.append("t", BAD, Event("A"))),
        ("type", UnicodeEncodeError, lambda db: db.append("t", "k", Event(BAD))),
        ("id", UnicodeEncodeError, lambda db: db.append("t", "k", Event("A", id=BAD))),
        ("id", UnicodeEncodeError, lambda db: db.append("t", "k", Event("A"), id=BAD)),
        ("tags", UnicodeEncodeError, lambda db: db.append("t", "k", Event("A", tags=[BAD]))),
        ("metadata", UnicodeEncodeError, lambda db: db.append("t", "k", Event("A", metadata={BAD: "v"}))),
        ("metadata.m", UnicodeEncodeError, lambda db: db.append("t", "k", Event("A", metadata={"m": BAD}))),
        ("name", UnicodeEncodeError, lambda db: db.execute("t", "k", None, name=BAD)),
        ("name", UnicodeEncodeError, lambda db: db.cursor(BAD)),
        ("where", UnicodeEncodeError, lambda db: db.read("t", where=BAD)),
        ("params.0", UnicodeEncodeError, lambda db: db.query("SELECT ?", [BAD])),
        ("schema_version", ValueError, lambda db: db.append("t", "k", Event("A", schema_version=2**32))),
        ("schema_version", ValueError, lambda db: db.append("t", "k", Event("A", schema_version=-1))),
        ("expect", ValueError, lambda db: db.append("t", "k", Event("A"), expect=2**64)),
        ("expect", ValueError, lambda db: db.execute("t", "k", None, name="A", expect=2**64)),
        ("at", ValueError, lambda db: db.state("t", "k", at=2**64)),
        ("shard", ValueError, lambda db: db.read(shard=-1)),
        ("limit", ValueError, lambda db: db.read("t", limit=2**64)),
    ],
)
def test_argument_that_cannot_be_encoded_is_invalid(node, field, cls, call):
    with node.client(TIMEOUT) as db, pytest.raises(cls) as caught:
        call(db)
    for error in (caught.value, pickle.loads(pickle.dumps(caught.value))):
        assert isinstance(error, GestaError)
        assert (error.code, error.details) == ("invalid", {"field": field})
        assert str(error).startswith(f"invalid: {field} ")


def test_async_client_created_outside_a_loop_works_in_successive_loops(node, name):
    db = node.async_client(TIMEOUT)

    async def last():
        async with db:
            revision = (await db.append(name, "k", Event("A"))).revision
            assert (await asyncio.to_thread(asyncio.run, db.head(name, "k"))).revision == revision
            return revision

    assert asyncio.run(db.append(name, "k", Event("A"))).revision == 1
    assert asyncio.run(last()) == 2


def test_sync_client_has_no_event_loop(node, name, monkeypatch):
    loops = []
    monkeypatch.setattr(asyncio.BaseEventLoop, "run_forever", loops.append)
    with node.client(TIMEOUT) as db:
        db.append(name, "k", Event("A"))
        assert next(db.read(name, follow=True)).revision == 1
    assert not loops


def test_package_has_no_native_code_or_proto_files():
    files = [f for f in Path(gestadb.__file__).parent.rglob("*") if f.is_file() and "__pycache__" not in f.parts]
    assert {f.suffix for f in files} == {".py", ".pyi", ".typed"}


def test_dependencies_have_no_upper_bounds_and_the_lower_bounds_are_tested():
    required = tomllib.loads((ROOT / "sdk/python/pyproject.toml").read_text())["project"]["dependencies"]
    oldest = (ROOT / "sdk/python/requirements-oldest.txt").read_text()
    for requirement in required:
        assert re.fullmatch(r"[\w-]+>=[\d.]+", requirement)
        assert "\n" + requirement.replace(">=", "==") + "." in oldest


def test_application_may_have_its_own_stubs():
    with pytest.raises(KeyError):
        descriptor_pool.Default().FindFileByName(event_pb2.DESCRIPTOR.name)


@pytest.mark.parametrize(
    "error", [GestaError("conflict", "m", {"a": "b"}), Rejected("sold_out", "m", code=1), RetryAfter(1, "r"), Park("r")]
)
def test_errors_keep_their_class_and_fields_in_another_process(error):
    copy = pickle.loads(pickle.dumps(error))
    assert (type(copy), vars(copy)) == (type(error), vars(error))


class Color(enum.Enum):
    RED = "red"


@dataclass(frozen=True)
class Rich:
    at: datetime
    day: date
    big: int
    price: Decimal
    id: uuid.UUID
    color: Color
    pair: tuple[int, str]
    by_number: dict[int, float]


def test_dates_and_big_integers_survive_storage(node, name):
    now = datetime(2024, 5, 6, 7, 8, 9, 123456, UTC)
    value = Rich(now, now.date(), 2**80 + 1, Decimal("0.10"), uuid.uuid4(), Color.RED, (1, "a"), {1: 0.5})
    with node.client(TIMEOUT) as db:
        db.append(name, "k", Event("Rich", value))
        (event,) = db.read(name, "k")
    assert event.data_as(Rich) == value
    assert json.loads(json.dumps([event.revision, event.data["big"]])) == [1, 2**80 + 1]


@contextlib.contextmanager
def serving(db, entity):
    stop = threading.Event()
    thread = threading.Thread(target=db.serve, args=[entity], kwargs={"service": entity.kind, "stop": stop})
    thread.start()
    try:
        yield
    finally:
        stop.set()
        thread.join()


def test_renamed_classes_read_old_events_and_snapshots(node, name):
    event, state = make_dataclass("Increased", [("amount", int)]), make_dataclass("Sum", [("total", int, 0)])
    renamed = counter(name, state=state, events={"Added": event}, fold=lambda s, e: state(s.total + e.amount))
    with node.client(TIMEOUT) as db:
        with serving(db, counter(name, snapshot_every=2)):
            for _ in range(3):
                db.execute(name, "k", Add(1), name="Add")
        with serving(db, renamed):
            assert db.state(renamed, "k").state == state(3)


def test_fold_gets_the_event_as_it_is_read_back(node, name):
    class Rounded(BaseModel):
        amount: int

        @field_validator("amount")
        @classmethod
        def round_down(cls, amount):
            if amount < 0:
                raise ValueError("must not be negative")
            return amount // 10 * 10

    def decide(state, command, ctx):
        return Decision([Rounded.model_construct(amount=command.amount)])

    entity = counter(name, events={"Added": Rounded}, decide=decide)
    with node.client(TIMEOUT) as db, serving(db, entity):
        cached = db.execute(entity, "k", Add(25), return_state=True).state
        assert cached == db.state(entity, "k", from_events=True).state == Counter(20)
        with pytest.raises(GestaError, match=r"internal: .*data\.amount"):
            db.execute(entity, "k", Add(-1))
        assert db.head(name, "k").revision == 1


@pytest.mark.parametrize("duration", [timedelta(seconds=5), timedelta(days=1), "5s"])
def test_a_duration_that_is_not_a_number_is_refused(duration):
    with pytest.raises(GestaError, match="timeout must be a number of seconds"):
        gestadb.Client(timeout=duration)
    for option in ("idle", "timeout"):
        with pytest.raises(GestaError, match=f"{option} must be a number of seconds"):
            gestadb.Entity("k", state=dict, commands={}, events={}, decide=print, fold=print, **{option: duration})
