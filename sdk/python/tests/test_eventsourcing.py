"""Runs the adapter for the package `eventsourcing` against real nodes."""

import json
import random
import threading
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from types import SimpleNamespace
from unittest.mock import patch

import pytest
from eventsourcing.dcb import tests as upstream
from eventsourcing.dcb.api import DCBAppendCondition, DCBEvent, DCBQuery, DCBQueryItem
from eventsourcing.dcb.application import DCBApplication
from eventsourcing.dcb.domain import Decision, EnduringObject, Group, InitialDecision, Tagged
from eventsourcing.dcb.persistence import DCBMapper
from eventsourcing.domain import event
from eventsourcing.persistence import IntegrityError, OperationalError, ProgrammingError
from eventsourcing.utils import get_topic, resolve_topic
from gestadb import Client, Event, _position
from gestadb.eventsourcing import Recorder
from gestadb.testing import server

from shared import TIMEOUT

EVENT = DCBEvent("Seen", b"\xff", ["b", "a"])


class DeliveryEvent(threading.Event):
    """Extends the one second that the package's test allows for a delivery, which a loaded machine can exceed."""

    def wait(self, timeout=None):
        return super().wait(TIMEOUT if timeout == 1 else timeout)


class TestRecorder(upstream.DCBRecorderTestCase):
    """The package's own tests. They require positions without gaps, so each has a new node."""

    def setUp(self):
        self.recorder = Recorder(self.enterContext(self.enterContext(server()).client(TIMEOUT)), "events")

    def test_append_read(self):
        self._test_append_read(self.recorder)

    def test_append_subscribe(self):
        with patch.object(upstream, "threading", SimpleNamespace(Event=DeliveryEvent)):
            self._test_append_subscribe(self.recorder)


class Mapper(DCBMapper):
    def to_dcb_event(self, event):
        return DCBEvent(get_topic(type(event.decision)), json.dumps(event.decision.as_dict()).encode(), event.tags)

    def to_domain_event(self, event):
        return Tagged(event.tags, resolve_topic(event.type)(**json.loads(event.data)))


@dataclass
class Joined(Decision):
    student_id: str


class Student(EnduringObject):
    @dataclass
    class Registered(InitialDecision):
        originator_topic: str
        student_id: str


class Course(EnduringObject):
    @dataclass
    class Registered(InitialDecision):
        originator_topic: str
        course_id: str

    def __init__(self):
        self.students = []

    @event(Joined)
    def _(self, student_id):
        self.students.append(student_id)


class Enrollment(Group):
    def __init__(self, student, course):
        self.student = student

    def join(self):
        self.trigger_event(Joined, student_id=self.student.id)


class School(DCBApplication):
    pass


@pytest.fixture
def db(node):
    with node.client(TIMEOUT) as client:
        yield client


def test_application(node, db, monkeypatch):
    monkeypatch.setitem(Client.__init__.__kwdefaults__, "timeout", TIMEOUT)
    env = {"PERSISTENCE_MODULE": "gestadb.eventsourcing", "MAPPER_TOPIC": get_topic(Mapper), "GESTA_ADDR": node.addr}
    with School(env) as app:
        ann, bob, course = Student(), Student(), Course()
        for registered in (ann, bob, course):
            app.repository.save(registered)
        first, second = (app.repository.get_group(Enrollment, student.id, course.id) for student in (ann, bob))
        first.join()
        second.join()
        db.append("unrelated", "", Event("Seen"))  # leaves a gap in the positions
        app.repository.save(first)
        with pytest.raises(IntegrityError):
            app.repository.save(second)
    with School({**env, "GESTA_TOPIC": "school"}) as app:
        assert app.repository.get(course.id).students == [ann.id]


def test_new_recorder_accepts_stored_positions(db, name):
    assert Recorder(db, name).read(after=5).head is None
    position = Recorder(db, name).append([EVENT] * 200)  # the offset needs two bytes
    assert [(e.event, e.position) for e in Recorder(db, name).read(after=position - 1)] == [(EVENT, position)]
    with pytest.raises(IntegrityError):
        Recorder(db, name).append([EVENT], DCBAppendCondition(after=position - 1))
    Recorder(db, name).append([EVENT], DCBAppendCondition(after=position))


def test_subscription_waits_for_its_topic_and_stops(db, name):
    recorder = Recorder(db, name)
    with ThreadPoolExecutor(1) as pool, recorder.subscribe() as subscription:
        first = pool.submit(next, subscription)
        assert recorder.append([EVENT]) == first.result(TIMEOUT).position
        rest = pool.submit(list, subscription)
        subscription.stop()
        assert rest.result(TIMEOUT) == []


def test_positions_of_another_history_are_refused(db, name):
    recorder = Recorder(db, name)
    position = recorder.append([EVENT])
    log, _ = _position.split(db.head(name, "").position)
    recorder._log = log[:-1] + bytes([log[-1] ^ 1])
    with pytest.raises(OperationalError, match="have changed"):
        recorder.read()
    with pytest.raises(OperationalError, match="have changed"), recorder.subscribe() as subscription:
        next(subscription)
    with pytest.raises(OperationalError, match="have changed"), recorder.subscribe(after=position) as subscription:
        next(subscription)
    with pytest.raises(OperationalError, match="have changed"):
        recorder.append([EVENT], DCBAppendCondition(after=position))


def test_tombstones_are_skipped(db, name):
    recorder = Recorder(db, name)
    db.append(name, "bob", Event("Joined"))
    db.erase(name, "bob")
    position = recorder.append([EVENT])
    assert "gesta.deleted" in [e.type for e in db.read(name)]
    assert "gesta.deleted" not in [e.event.type for e in recorder.read()]
    with recorder.subscribe() as subscription:  # the erased event may still be readable
        assert next(e for e in subscription if e.event.type != "Joined").position == position


def test_repeated_tag_is_stored_once(db, name):
    Recorder(db, name).append([DCBEvent("Seen", b"", ["b", "a", "b"])])
    assert next(Recorder(db, name).read()).event == DCBEvent("Seen", b"", ["b", "a"])


def test_invalid_input(db, name):
    with pytest.raises(ProgrammingError):
        Recorder(db, name).append([])
    with pytest.raises(ProgrammingError):
        Recorder(db, name).read(after=-1)


def tagged(*numbers, type="Seen"):
    return DCBEvent(type, b"", [f"t{n}" for n in numbers])


def any_of(count):
    return DCBQuery([DCBQueryItem(tags=[f"t{n}"]) for n in range(count)])


@pytest.mark.parametrize("size", [17, 128, 129, 400])
def test_large_queries_agree_with_a_model(db, name, size):
    rng = random.Random(size)
    recorder = Recorder(db, name)
    recorder.append([tagged(*rng.sample(range(2 * size), 2), type=rng.choice("AB")) for _ in range(100)])
    stored = list(recorder.read())
    query = any_of(size)
    for item in query.items:
        item.types = rng.choice([[], ["A"], ["B"]])
    if size == 17:
        query.items[0].types = [*map(str, range(300)), "A"]
    expected = [
        found
        for found in stored
        if any(i.tags[0] in found.event.tags and found.event.type in (i.types or "AB") for i in query.items)
    ]
    assert list(recorder.read(query)) == expected
    for limit in (0, 1, 5):
        assert list(recorder.read(query, after=expected[2].position, limit=limit)) == expected[3 : 3 + limit]
    with recorder.subscribe(query) as subscription:
        assert [next(subscription) for _ in expected] == expected
    for n in (0, size - 1):
        condition = DCBAppendCondition(any_of(size), recorder.read(query).head)
        recorder.append([tagged(size)])
        recorder.append([tagged(n)], condition)
        with pytest.raises(IntegrityError):
            recorder.append([EVENT], condition)


def interleave(monkeypatch, db, method, actions):
    """Run the next action, if any remain, before each call of a client's method."""
    original = getattr(db, method)
    pending = iter(actions)

    def call(*args, **options):
        next(pending, list)()
        return original(*args, **options)

    monkeypatch.setattr(db, method, call)


def test_large_read_sees_no_partial_commit(db, name, monkeypatch):
    recorder = Recorder(db, name)
    recorder.append([EVENT])
    interleave(monkeypatch, db, "read", [list, lambda: recorder.append([tagged(0), tagged(20)])])
    response = recorder.read(any_of(30))
    assert list(response) == []
    assert len(list(recorder.read(any_of(30), after=response.head))) == 2


def test_large_condition_sees_concurrent_writes(db, name, monkeypatch):
    def write(tag):
        return lambda: db.append(name, "", Event("Seen", tags=[tag]))

    recorder = Recorder(db, name)
    interleave(monkeypatch, db, "commit", [write("other"), list, write("other"), write("t299")])
    recorder.append([EVENT], DCBAppendCondition(any_of(300)))
    with pytest.raises(IntegrityError):
        recorder.append([EVENT], DCBAppendCondition(any_of(300)))
    assert [found.event for found in recorder.read()].count(EVENT) == 1
