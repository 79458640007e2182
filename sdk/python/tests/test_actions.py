"""Tests actions and timers: their encoding, the test kit's assertions, the World, and a real node."""

import asyncio
from dataclasses import dataclass, replace
from datetime import UTC, datetime, timedelta

import pytest
from gestadb import ActionFailure, Cancel, Decision, Entity, GestaError, Rejected, RetryAfter, Send, Timer
from gestadb._handler import Handler, Service
from gestadb._pb import runtime_pb2 as pb
from gestadb.testing import PendingTimer, World, given, server

from shared import TIMEOUT, Add, Added, Counter, counter

NOW = datetime(2024, 1, 1, tzinfo=UTC)
HOUR = timedelta(hours=1)


def acting(*actions, events=(1,), delete=False, sends=("counter", "other")):
    """Return a counter whose every decision has these actions."""
    return counter(sends=sends, decide=lambda *_: Decision([*map(Added, events)], actions=actions, delete=delete))


@pytest.mark.parametrize(
    ("action", "message"),
    [
        ("Add", "must be a Send"),
        (Send("other", "k", "Do", object()), "cannot encode"),
        (Send("other", "k", "Do", on_failure="Ad"), "no failure command"),
        (Send("other", "k", "Do", metadata={"a": 1}), "TypeError"),
        (Timer("t", NOW, "Ad"), "no command"),
        (Timer("t", datetime(2024, 1, 1), "Add"), "time zone"),
        (Timer("t", HOUR, "Add"), "must be a datetime"),
        (Timer("t", NOW.replace(year=1970), "Add"), "1970 and 2262"),
        (Timer("t", NOW.replace(year=2300), "Add"), "1970 and 2262"),
        (Cancel("\ud800"), "Error"),
    ],
)
def test_invalid_action_fails_only_its_command(action, message):
    sent, commands = [], [{"name": "Add", "payload": {"data": b'{"amount":1}'}}]
    task = pb.Task(id=1, kind="counter", key="k", session=1, base=pb.TASK_BASE_COLD, commands=commands)
    handler = Handler(Service([acting(action)], "s", "", "", 10), sent.append)
    handler.receive(pb.ServerFrame(tasks=[task]).SerializeToString())
    result = pb.HandlerFrame.FromString(sent[-1]).results[0]
    assert message in result.decisions[0].failure.message
    assert (result.kept, result.revision) == (True, 0)


def test_sends_must_not_be_a_string():
    with pytest.raises(GestaError, match="list of kinds"):
        counter(sends="counter")


@pytest.mark.parametrize(
    ("entity", "message"),
    [
        (acting(Cancel("t"), sends=()), "sends is empty"),
        (acting(Cancel("t"), events=()), "no event"),
        (acting(*[Cancel("t")] * 101), "101 actions"),
        (acting(Cancel("")), "no name"),
        (acting(Cancel("é" * 129)), "256 bytes"),
        (acting(Send("other", "", "Do")), "needs a kind, a key"),
        (acting(Send("third", "k", "Do")), "not in sends"),
        (acting(Send("other", "k", "Do", bytes(65537))), "65537 bytes"),
        (acting(Timer("t", NOW, "Add"), delete=True), "deletes the entity"),
    ],
)
def test_kit_refuses_what_the_server_refuses(entity, message):
    with pytest.raises(AssertionError, match=message):
        given(entity).when(Add(1))


def test_assertions():
    send = Send("other", "k", "Do", Add(1), on_failure="Add", metadata={"a": "b"})
    timer = Timer("t", NOW + HOUR, "Do", to=("other", "k"))
    result = given(acting(send, timer, Cancel("u"))).when(Add(1)).emits(Added(1))
    result.sends("other", "k", "Do", {"amount": 1}).sets_timer("t", HOUR, "Do").cancels("u")
    result.actions(send, timer, Cancel("u"))
    for mismatch in (
        lambda: result.sends("other", "k", "Do"),
        lambda: result.sends("other", "j", "Do", Add(1)),
        lambda: result.sets_timer("t", 1, "Do"),
        lambda: result.cancels("t"),
        lambda: result.actions(timer, send, Cancel("u")),
        lambda: result.actions(replace(send, metadata={}), timer, Cancel("u")),
        given(counter()).when(Add(-1)).actions,
    ):
        with pytest.raises(AssertionError, match="expected the action"):
            mismatch()


def test_actions_must_be_deterministic():
    names = iter("abcd")
    entity = counter(sends=["counter"], decide=lambda *_: Decision([Added(1)], actions=[Cancel(next(names))]))
    with pytest.raises(AssertionError, match="not deterministic"):
        given(entity).when(Add(1))


@dataclass
class Run:
    script: str


class Failed(ActionFailure):
    pass


@dataclass
class Ran:
    script: str
    now: datetime
    metadata: dict[str, str]


def scripted(kind, **scripts):
    """Return a kind that records its commands. A script maps the Context to actions, and "delete" deletes."""

    def decide(_, command, ctx):
        script = f"{command.key} {command.code}" if isinstance(command, Failed) else command.script
        actions = scripts[script](ctx) if script in scripts else ()
        return Decision([Ran(script, ctx.now, dict(ctx.metadata))], actions=actions, delete=script == "delete")

    commands, events = {"Run": Run, "Failed": Failed}, {"Ran": Ran}
    return Entity(
        kind, state=Counter, commands=commands, events=events, sends=["a", "b", "c"], decide=decide, fold=lambda s, _: s
    )


def to_b(script, key="k", **options):
    return Send("b", key, "Run", Run(script), **options)


def after(ctx, hours, name, script=None):
    return Timer(name, ctx.now + hours * HOUR, "Run", Run(script or name))


def ran(kind, key="k"):
    return [event.script for event in kind.events(key)]


def throw(error):
    raise error


def test_world_fires_timers_in_order():
    world = World()
    start = world.now
    a = world.add(
        scripted(
            "a",
            set=lambda c: [after(c, 3, "x", "old"), after(c, 2, "x"), after(c, 2, "y"), after(c, -1, "", "overdue")],
            x=lambda c: [after(c, 1, "z")],
        )
    )
    a.when("k", Run("set"))
    assert a.timers("k") == [PendingTimer(name, start + 2 * HOUR, "a", "k", "Run") for name in "xy"]
    a.deliver_cancelled("k", "x")
    assert world.now == start
    world.advance(4 * HOUR)
    times = [(event.script, (event.now - start) / HOUR) for event in a.events("k")]
    assert times == [("set", 0), ("overdue", 0), ("old", 3), ("x", 2), ("y", 2), ("z", 3)]
    with pytest.raises(AssertionError, match="no cancelled or replaced timer"):
        a.deliver_cancelled("k", "x")
    a.when("k", Run("set"))
    a.when("k", Run("delete")).deletes()
    assert a.timers("k") == []


def test_world_reports_failures():
    world = World()
    sends = [to_b("no", on_failure="Failed", metadata={"n": "1"}), to_b("x", "old", on_failure="Failed"), to_b("no")]
    a = world.add(scripted("a", go=lambda _: sends))
    b = world.add(scripted("b", no=lambda _: throw(Rejected("refused", "no", why="test"))))
    b.when("old", Run("delete"))
    a.when("k", Run("go"), metadata={"actor": "ann", "private": "x"})
    assert ran(a) == ["go", "k refused", "old gone"]
    first = world.failures[0]
    assert [failure.outcome for failure in world.failures] == ["rejected", "gone", "rejected"]
    assert first.details == {"why": "test"}
    assert a.events("k")[1].metadata == {"actor": "ann", "n": "1", "causation_id": first.action_id}


def test_world_keeps_the_order_of_a_pair_through_pauses_and_retries():
    world = World()
    ready = world.now + HOUR
    a = world.add(scripted("a", go=lambda _: [to_b("slow"), to_b("next"), to_b("other", "j")]))
    b = world.add(scripted("b", slow=lambda c: throw(RetryAfter(1)) if c.now < ready else []))
    b.pause()
    a.when("k", Run("go"))
    assert ran(b, "j") == []
    b.resume()
    assert (ran(b), ran(b, "j")) == ([], ["other"])
    world.advance(3600)
    assert ran(b) == ["slow", "next"]


@pytest.mark.parametrize(
    ("action", "message"),
    [
        (Send("b", "k", "Walk"), "would park .* no command"),
        (Send("b", "k", "Run", {"script": 1}), "would park .*data.script"),
        (to_b("crash"), "would park .*ZeroDivisionError"),
        (to_b("loop"), "chain of 100 actions"),
        (Send("c", "k", "Run"), "add the kind c"),
    ],
)
def test_world_fails_where_the_server_parks(action, message):
    world = World()
    a = world.add(scripted("a", go=lambda _: [action]))
    world.add(scripted("b", crash=lambda _: 1 / 0, loop=lambda _: [to_b("loop")]))
    with pytest.raises(AssertionError, match=message):
        a.when("k", Run("go"))


def test_a_timer_starts_a_new_chain():
    world = World()
    a = world.add(scripted("a", tick=lambda c: [after(c, 1, "tick")]))
    a.when("k", Run("tick"))
    world.advance(101 * HOUR)
    assert len(a.events("k")) == 102


def test_real_node():
    def go(ctx):
        return [to_b("no", on_failure="Failed"), after(ctx, 1, "due"), after(ctx, 1, "never"), Cancel("never")]

    a = scripted("a", go=go, due=lambda _: [to_b("done")])
    b = scripted("b", no=lambda _: throw(Rejected("refused")))

    async def main(node):
        async with node.async_client(TIMEOUT) as db:

            async def scripts(entity):
                return [entity.decode_event(event).script async for event in db.read(entity.kind, "k")]

            stop = asyncio.Event()
            handler = asyncio.create_task(db.serve(a, b, service="actions", stop=stop))
            await db.execute(a, "k", Run("go"))
            start = await node.async_advance(0)
            assert await scripts(a) == ["go", "k refused"]
            assert await node.async_advance(HOUR) > start
            assert (await scripts(a), await scripts(b)) == (["go", "k refused", "due"], ["done"])
            stop.set()
            await handler

    with server() as node:
        asyncio.run(main(node))
        with pytest.raises(GestaError) as error:
            node.advance(-1)
        assert error.value.code == "invalid"
