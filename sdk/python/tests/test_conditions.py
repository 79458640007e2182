"""Runs queries, append conditions and `decide` of both clients against a real node."""

import asyncio
import time
from types import SimpleNamespace

import pytest
from gestadb import (
    Append,
    AppendCondition,
    Event,
    GestaError,
    QueryItem,
    _conditions,
    _errors,
    _position,
    _read,
    _tasks,
    _threads,
)
from gestadb._errors import AttemptFailed
from gestadb._pb import log_pb2

from shared import TIMEOUT
from test_client import Threaded, fails, in_loop, take

GO = QueryItem(tags=["course:go"])


@pytest.fixture(params=["sync", "async"])
def db(request, node):
    return Threaded(node.client(TIMEOUT)) if request.param == "sync" else node.async_client(TIMEOUT)


@pytest.fixture
def other(node):
    with node.client(TIMEOUT) as client:
        yield client


def enrolled(course="go", student="ann"):
    return Event("Enrolled", tags=[f"course:{course}", f"student:{student}"])


@in_loop
async def test_query_and_conditions(db, name):
    await db.append(name, "a", [enrolled(), enrolled("c", "bob"), Event("Opened", tags=["course:c"])])
    query = [GO, QueryItem(types=["Opened", "Closed"])]
    reader = db.read(name, query=query)
    assert reader.head is None
    assert [event.revision for event in await take(reader)] == [1, 3]
    unchanged = AppendCondition(name, query, reader.head)

    await db.append(name, "a", enrolled("c", "cy"))
    first = await db.commit([Append(name, "b", Event("Closed"))], condition=unchanged, id="close")
    assert (await db.append(name, "b", Event("Closed"), condition=unchanged, id="close")).repeated
    unique = AppendCondition(name, QueryItem(tags=["student:dee"]))
    offset = str(first.streams[0].last_offset)
    with fails("conflict", condition="1", item="1", topic=name, key="b", type="Closed", offset=offset):
        await db.append(name, "a", enrolled(student="dee"), condition=[unique, unchanged])
    await db.append(name, "a", enrolled(student="dee"), condition=unique)
    for condition in (unique, AppendCondition(name, [])):
        with fails("conflict", condition="0"):
            await db.append(name, "a", enrolled(), condition=condition)


@in_loop
async def test_head_does_not_hide_unread_events(db, name):
    await db.append(name, "", [enrolled(), enrolled()])
    for options, count in (({}, 1), ({"limit": 1}, None)):
        reader = db.read(name, query=GO, **options)
        await take(reader, count)
        with fails("conflict"):
            await db.append(name, "", Event("Seen"), condition=AppendCondition(name, GO, reader.head))
    for options, count in (({}, 2), ({"backwards": True}, 1)):
        reader = db.read(name, query=GO, **options)
        await take(reader, count)
        await db.append(name, "", Event("Seen"), condition=AppendCondition(name, GO, reader.head))


@pytest.mark.parametrize(
    ("backwards", "sent", "expected"),
    [(False, ["a", "b", ""], "b"), (True, ["a", "b"], "a"), (False, [""], None), (True, ["", "b"], None)],
)
def test_head_of_a_resumed_read(other, backwards, sent, expected):
    reader = other.read("unused", backwards=backwards)
    for head in sent:
        reader._read.received(log_pb2.ReadResponse(head=head).SerializeToString())
    if expected:
        assert reader.head == expected
    else:
        with fails("unsupported"):
            _ = reader.head


def test_long_search_is_completed(other, name):
    """Every event has one tag of each item, which exhausts the server's budget for one search."""
    other.append(name, "", [enrolled("go", "bob"), enrolled("c", "ann")] * 2000)
    unique = AppendCondition(name, [QueryItem(tags=enrolled().tags), QueryItem(tags=enrolled("c", "bob").tags)])
    other.append(name, "", enrolled(), condition=unique)
    with fails("conflict"):
        other.append(name, "", enrolled(), condition=unique)


def test_decide_reads_again_after_an_erasure(other, name):
    other.append(name, "", enrolled())
    calls = []

    def decision(past):
        calls.append(past)
        if len(calls) == 1:
            other.append(name, "bob", Event("Joined"))
            other.erase(name, "bob", now=True)
            deadline = time.monotonic() + TIMEOUT
            while other.erasure(name, "bob").state == "requested" and time.monotonic() < deadline:
                time.sleep(0.02)
        return Append(name, "", enrolled())

    other.decide(name, GO, decision, timeout=2 * TIMEOUT)
    assert len(calls) == 2

    limited = other.read(name, limit=1)
    list(limited)
    with pytest.raises(GestaError, match=r"trimmed.*without a limit"):
        other.append(name, "", enrolled(), condition=AppendCondition(name, GO, limited.head))
    for query in ([], QueryItem(types=["gesta.deleted"])):
        other.decide(name, query, lambda past: calls.append([event.type for event in past]) or [])
    assert calls[2:] == [["Enrolled", "Enrolled"], ["gesta.deleted"]]


@in_loop
async def test_decide_reads_again_after_a_trimmed_read(db, name, other, monkeypatch):
    other.append(name, "", enrolled())
    received, errors = _read.Read.received, [GestaError("trimmed", "deleted")]

    def fail_once(read, data):
        if errors:
            raise errors.pop()
        received(read, data)

    monkeypatch.setattr(_read.Read, "received", fail_once)
    assert await db.decide(name, GO, lambda past: Append(name, "", enrolled()))
    assert not errors


def test_decide_refuses_partitions():
    with pytest.raises(GestaError, match="has 2 partitions"):
        _conditions.Decide(TIMEOUT, GO, print).past([], _position.join(b"\x01\x02", 0))


def test_older_node_is_named(monkeypatch):
    for message, feature in (("request has unknown field 6 (wire", "append"), ("filter has a field that", "reads")):
        monkeypatch.setattr(_errors, "_server_error", lambda text: GestaError("unsupported", text))
        assert f"node a:1 does not support {feature}" in str(_errors.failure_of("a:1", message).error)


@in_loop
async def test_decide_runs_again_after_a_conflict(db, name, other):
    seen = []

    def decision(past):
        seen.append(len(past))
        other.append(name, "", enrolled("go" if len(seen) < 3 else "c"))
        return Append(name, "mine", enrolled())

    assert (await db.decide(name, GO, decision)).streams[0].last_revision == 1
    assert seen == [0, 1, 2]
    assert await db.decide(name, GO, lambda past: []) is None


def test_concurrent_decisions_do_not_overfill_a_course(node, name):
    async def decision(past):
        await asyncio.sleep(0)
        return [Append(name, "", enrolled())] if len(past) < 3 else []

    async def main():
        async with node.async_client(TIMEOUT) as db:
            results = await asyncio.gather(*(db.decide(name, GO, decision) for _ in range(8)))
            assert sum(result is not None for result in results) == len(await take(db.read(name))) == 3

    asyncio.run(main())


@in_loop
async def test_decide_retries_only_its_own_condition(db, name):
    calls = []

    def refuse(past):
        calls.append(past)
        raise GestaError("conflict", "from a nested call", {"condition": "0"})

    def expect_too_much(past):
        calls.append(past)
        return Append(name, "a", enrolled(), expect=7)

    for function in (refuse, expect_too_much):
        with fails("conflict"):
            await db.decide(name, GO, function)
    assert len(calls) == 2


@in_loop
async def test_decide_ends_with_the_last_conflict(db, name, other, monkeypatch):
    skipped = []
    monkeypatch.setattr(_conditions, "time", SimpleNamespace(monotonic=lambda: time.monotonic() + sum(skipped)))

    def decision(past):
        other.append(name, "", enrolled())
        skipped.append(TIMEOUT if past else 0)
        return Append(name, "mine", enrolled())

    for code in ("conflict", "unavailable"):  # the second call is too slow in its first attempt
        with fails(code):
            await db.decide(name, GO, decision)
    assert other.head(name, "mine").revision == 0


@in_loop
async def test_decide_does_not_repeat_a_commit_whose_response_was_lost(db, name, monkeypatch):
    module, lost, calls = _threads if isinstance(db, Threaded) else _tasks, [], []
    check = module.require_response

    def lose_first(addr, response):
        if calls and not lost and name.encode() in response:  # the response names the topic that it has created
            lost.append(response)
            raise AttemptFailed(GestaError("unavailable", "connection reset"))
        return check(addr, response)

    def decision(past):
        calls.append(past)
        return Append(name, "", enrolled())

    monkeypatch.setattr(module, "require_response", lose_first)
    assert (await db.decide(name, GO, decision)).repeated
    assert len(calls) == len(await take(db.read(name))) == 1


def test_invalid_arguments(other, name):
    for field, call in [
        ("query", lambda: other.read(name, query={"tags": ["a"]})),
        ("query.tags", lambda: other.read(name, query=QueryItem(tags="a"))),
        ("condition", lambda: other.append(name, "", enrolled(), condition=GO)),
        ("condition.after", lambda: other.append(name, "", enrolled(), condition=AppendCondition(name, GO, 0))),
        ("function", lambda: other.decide(name, GO, None)),
        ("decision", lambda: other.decide(name, GO, lambda past: None)),
    ]:
        with fails("invalid", field=field):
            call()
