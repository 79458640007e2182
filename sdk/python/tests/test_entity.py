"""Tests entity definitions, the parts of the handler that the conformance scripts do not reach, and the test kit."""

import itertools
import json
from typing import Annotated

import pytest
from gestadb import Decision, Envelope, GestaError, Rejected, RetryAfter
from gestadb._handler import Handler, Service
from gestadb._pb import runtime_pb2 as pb
from gestadb.testing import given, server
from pydantic import BaseModel, PlainSerializer

from shared import Add, Added, Counter, counter


async def coroutine(*_):
    pass


def later(*_):
    raise RetryAfter(3600, "not yet")


@pytest.mark.parametrize(
    ("options", "message"),
    [
        ({"decide": coroutine}, "decide must be synchronous"),
        ({"fold": coroutine}, "fold must be synchronous"),
        ({"state": Add}, "pass initial"),
        ({"events": {"gesta.added": Added}}, "reserved"),
        ({"events": {"A": Added, "B": Added}}, "separate classes"),
        ({"events": {"A": type("Plain", (), {})}}, "use a dataclass"),
    ],
)
def test_invalid_definitions(options, message):
    with pytest.raises(GestaError, match=message):
        counter(**options)


def process(entity, *amounts, **task):
    """Send one cold task to a new handler, and return its result."""
    sent = []
    commands = [{"name": "Add", "payload": {"data": b'{"amount":%d}' % amount}} for amount in amounts]
    task = pb.Task(id=1, kind="counter", key="k", session=1, base=pb.TASK_BASE_COLD, commands=commands, **task)
    Handler(Service([entity], "s", "", "", 10), sent.append).receive(pb.ServerFrame(tasks=[task]).SerializeToString())
    return pb.HandlerFrame.FromString(sent[-1]).results[0]


@pytest.mark.parametrize(
    ("options", "message"),
    [
        ({"decide": lambda *_: coroutine()}, "decide must be synchronous"),
        ({"decide": lambda *_: [Added(1)]}, "must return a Decision"),
        ({"decide": lambda *_: Decision([Add(1)])}, "not a registered event"),
        ({"decide": lambda *_: Decision([Added("1")])}, "data.amount"),
        ({"decide": lambda *_: Decision(reply=object())}, "cannot encode"),
    ],
)
def test_mistakes_in_decide_fail_only_the_command(options, message):
    result = process(counter(**options), 1)
    assert message in result.decisions[0].failure.message
    assert (result.kept, result.revision) == (True, 0)


@pytest.mark.parametrize(
    ("fold", "message"),
    [
        (lambda *_: coroutine(), "synchronous"),
        (lambda *_: None, "returned None"),
        (lambda *_: Counter("x"), "data.total"),
    ],
)
def test_mistakes_in_fold_fail_the_task(fold, message):
    result = process(counter(fold=fold), 1, state_at=1)
    assert message in result.failure.message
    assert not result.kept


@pytest.mark.parametrize("task", [{}, {"state_at": 1}])
def test_state_that_a_snapshot_would_change_fails_a_strict_task(task):
    entity = counter(
        strict=True, state=dict, decide=lambda *_: Decision([Added(1)]), fold=lambda *_: {1: "loaded as a string"}
    )
    assert "changes when it is stored and loaded" in process(entity, 1, **task).failure.message


def test_rejection_may_be_returned():
    assert process(counter(decide=lambda *_: Rejected("no")), 1).decisions[0].rejection.code == "no"


def test_retry_delay_is_limited():
    assert process(counter(decide=later), 1).decisions[0].retry.after.seconds == 60


def test_old_states_ignored_events_and_tombstones():
    entity = counter(
        state_version=2, old_states={1: lambda old: Counter(old.data["sum"])}, ignored={"Noise": [], "Added": [9]}
    )
    carried = {"type": "counter", "version": 1, "data": b'{"sum":5}', "revision": 1}
    added = {"type": "Added", "data": b'{"amount":1}'}

    def total(*events):
        recorded = [{"revision": revision, "event": event} for revision, event in enumerate(events, 2)]
        result = process(entity, carried=carried, events=recorded, revision=len(events) + 1, want_state=True)
        return result.failure.message or json.loads(result.state.data)["total"]

    assert total({"type": "Noise", "schema_version": 3}, added | {"schema_version": 9}, added) == 6
    assert total({"type": "gesta.deleted"}, added) == 1
    assert "not registered" in total(added | {"schema_version": 8})


def test_kit_assertions_pass():
    added = given(counter(), Added(1)).when(Add(2))
    added.emits(Added(2)).replies(Counter(3)).replies({"total": 3}).state(Counter(3))
    added.when(Add(-4)).rejects("negative", total=3).state(Counter(3))
    added.when(Add("2")).rejects("invalid", field="data.amount")
    given(counter(new_life=True), Added(1)).when(Add(0)).deletes().when(Add(2)).state(Counter(2))
    given(counter(decide=later)).when(Add(1)).retries()


@pytest.mark.parametrize(
    "check",
    [
        lambda case: case.when(Add(2)).emits(),
        lambda case: case.when(Add(2)).replies(None),
        lambda case: case.when(Add(2)).rejects("negative"),
        lambda case: case.when(Add(2)).deletes(),
        lambda case: case.when(Add(2)).retries(),
        lambda case: case.when(Add(2)).state(Counter(2)),
        lambda case: case.when(Add(-2)).emits(),
        lambda case: case.when(Add(-2)).rejects("other"),
        lambda case: case.when(Add(-2)).rejects("negative", total=2),
        lambda case: case.when(Add(0)).when(Add(1)),
    ],
)
def test_kit_assertions_fail(check):
    with pytest.raises(AssertionError):
        check(given(counter(), Added(1)))


class Lossy(BaseModel):
    total: Annotated[int, PlainSerializer(lambda total: 0)] = 0


def mutate(state, command, ctx):
    state.total += 1
    return Decision()


@pytest.mark.parametrize(
    ("options", "message"),
    [
        ({"decide": mutate}, "decide modified the state"),
        ({"decide": lambda *_, n=itertools.count(): Decision([Added(next(n))])}, "decide is not deterministic"),  # noqa: B008
        ({"fold": lambda *_, n=itertools.count(): Counter(next(n))}, "fold is not deterministic"),  # noqa: B008
        ({"state": Lossy, "fold": lambda state, event: Lossy(total=event.amount)}, "a snapshot changes the state"),
        (
            {"decide": lambda *_: Decision([Added(1)] * 2), "envelope": lambda *_: Envelope(id="x")},
            "duplicate event IDs",
        ),
    ],
)
def test_kit_finds_impure_entities(options, message):
    with pytest.raises(AssertionError, match=message):
        given(counter(**options), Added(1)).when(Add(1))


def test_server_reports_why_it_did_not_start():
    with pytest.raises(FileNotFoundError, match="PATH"), server(binary="no-such-gesta"):
        pass
    with pytest.raises(RuntimeError, match="no-such-flag"), server("--no-such-flag"):
        pass


@pytest.mark.parametrize("want_state", [False, True])
def test_read_that_ends_early_fails_only_if_its_state_is_wanted(want_state, caplog):
    sent = []
    first = pb.Task(id=1, kind="counter", key="k", revision=9, base=pb.TASK_BASE_COLD, more=True)
    frame = pb.ServerFrame(tasks=[first, pb.Task(id=1, want_state=want_state)])
    Handler(Service([counter()], "s", "", "", 10), sent.append).receive(frame.SerializeToString())
    [result] = pb.HandlerFrame.FromString(sent[-1]).results
    assert result.HasField("failure") == want_state
    assert bool(caplog.records) == want_state
    assert not result.HasField("state")
