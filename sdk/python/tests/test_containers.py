"""A state behaves the same after a snapshot or a rejected command as after a plain fold, which is the oracle."""

import dataclasses
import functools
import json
import random
from collections import Counter, OrderedDict, defaultdict, deque
from collections.abc import Mapping, Set
from enum import StrEnum
from typing import Any, NamedTuple

import pydantic
import pytest
from gestadb import Decision, Rejected, Snapshot, _entity, _findings
from gestadb._handler import Handler, Service
from gestadb._pb import runtime_pb2 as pb
from gestadb._results import snapshot_of
from sortedcontainers import SortedDict

from shared import Add, Added, counter


class Recent(deque):
    def __init__(self):
        super().__init__(maxlen=2)


class Scores(defaultdict):
    def __init__(self):
        super().__init__(lambda: 100)


class Lru(OrderedDict):
    def __init__(self, capacity):
        self.capacity = capacity

    def __setitem__(self, key, value):
        super().__setitem__(key, value)
        if len(self) > self.capacity:
            self.popitem(last=False)


class Ascending(list):
    def append(self, item):
        super().append(item)
        self.sort()


class Color(StrEnum):
    RED = "red"


class Shape(NamedTuple):
    annotation: Any
    new: Any
    change: Any


def count(mapping, n):
    mapping[str(n % 5)] += n


def put(mapping, n):
    mapping[str(n % 5)] = n


def touch(mapping, n):
    put(mapping, n)
    mapping.move_to_end(str(n % 5), last=n % 3 > 0)


def append(items, n):
    items.append(n)


LEAVES = [
    Shape(dict[str, int], dict, put),
    Shape(dict[str, int], lambda: defaultdict(int), count),
    Shape(Any, functools.partial(defaultdict, int), count),
    Shape(defaultdict[str, int], lambda: defaultdict(lambda: 7), count),
    Shape(dict, Counter, count),
    Shape(Counter[str], Counter, count),
    Shape(dict[str, int], Scores, count),
    Shape(dict[str, int], OrderedDict, touch),
    Shape(OrderedDict[str, int], OrderedDict, touch),
    Shape(dict[str, int], lambda: Lru(3), touch),
    Shape(Mapping[str, int], SortedDict, put),
    Shape(dict[str, int], lambda: SortedDict(lambda key: -int(key)), put),
    Shape(deque[int], lambda: deque([0], maxlen=3), append),
    Shape(deque[int] | None, Recent, append),
    Shape(list[int], Ascending, append),
    Shape(Set[int], set, lambda members, n: members.add(n)),
]
STYLES = ["dataclass", "frozen", "model", "pydantic dataclass"]


def record(style, annotation, **default):
    """Return a class with the field x."""
    if style == "model":
        return pydantic.create_model("Record", x=(annotation, pydantic.Field(**default)))
    if style == "pydantic dataclass":
        members = {"__annotations__": {"x": annotation}, "x": pydantic.Field(**default)}
        return pydantic.dataclasses.dataclass(type("Record", (), members))
    fields = [("x", annotation, dataclasses.field(**default))]
    return dataclasses.make_dataclass("Record", fields, frozen=style == "frozen", slots=style == "frozen")


def nest(rng, inner):
    cls = record(rng.choice(STYLES), inner.annotation, default_factory=inner.new)
    annotation, new, change = inner
    return rng.choice(
        [
            Shape(cls, cls, lambda v, n: change(v.x, n)),
            Shape(dict[int, cls], dict, lambda v, n: change(v.setdefault(n % 2, cls()).x, n)),
            Shape(list[cls], list, lambda v, n: change(v[0].x, n) if v else v.append(cls())),
            Shape(dict[int, annotation], lambda: defaultdict(new), lambda v, n: change(v[n % 2], n)),
            Shape(dict[str, annotation], lambda: {"a": new()}, lambda v, n: change(v["a"], n)),
            Shape(tuple[int, annotation], lambda: (1, new()), lambda v, n: change(v[1], n)),
        ]
    )


def describe(value):
    if isinstance(value, int):
        return value
    if isinstance(value, dict):
        return [type(value).__name__, *([key, describe(item)] for key, item in value.items())]
    items = sorted(value) if isinstance(value, Set) else [value.x] if hasattr(value, "x") else value
    return [type(value).__name__, *map(describe, items)]


def attach(entity):
    """Return a function that decides one command, and returns its decision with a snapshot."""
    sent = []
    handler = Handler(Service([entity], "s", "", "", 10), sent.append)

    def run(data, **fields):
        command = {"name": "Add", "payload": {"data": json.dumps(data).encode()}}
        task = pb.Task(id=1, kind="counter", key="k", session=1, every_state=True, commands=[command], **fields)
        handler.receive(pb.ServerFrame(tasks=[task]).SerializeToString())
        [result] = pb.HandlerFrame.FromString(sent[-1]).results
        assert not result.HasField("failure")
        return result.decisions[0]

    return run


@pytest.fixture(autouse=True)
def new_warnings(monkeypatch):
    monkeypatch.setattr(_findings, "_warned", set())


@pytest.mark.parametrize("seed", range(6 * len(LEAVES)))
def test_handler_agrees_with_a_plain_fold(seed, caplog, monkeypatch):
    monkeypatch.setattr(_entity, "FULLY_CHECKED_STATES", 10)
    rng = random.Random(seed)
    shape = LEAVES[seed % len(LEAVES)]
    if shape.new is Recent and pydantic.VERSION.startswith("2.9."):
        pytest.skip("this version of pydantic refuses to encode a subclass of deque")
    for _ in range(seed % 3):
        shape = nest(rng, shape)
    cls = record(rng.choice(STYLES), shape.annotation, default_factory=shape.new)

    def fold(state, event):
        shape.change(state.x, abs(event.amount))
        return state

    def decide(state, command, _):
        if command.amount < 0:
            fold(state, command)
            raise Rejected("no") if command.amount % 2 else ValueError()
        return Decision([Added(command.amount)], reply=describe(state))

    run = attach(counter(state=cls, decide=decide, fold=fold, strict=True))
    oracle = cls()
    snapshot = None
    revision = 0
    for _ in range(25):
        cold = not snapshot or rng.random() < 0.3
        base = {"base": pb.TASK_BASE_COLD, "carried": snapshot} if cold else {"base": pb.TASK_BASE_WARM}
        amount = rng.randrange(-20, 60)
        acceptance = run({"amount": amount}, revision=revision, **base).acceptance
        if amount >= 0:
            assert json.loads(acceptance.reply.data) == describe(oracle)
            fold(oracle, Add(amount))
            revision += 1
            snapshot = acceptance.state
            assert snapshot.revision == revision
    assert not [entry.message for entry in caplog.records if entry.levelname == "WARNING"]


@pytest.mark.parametrize(
    ("annotation", "initial", "value", "warning"),
    [
        (dict[str, int], dict, Counter(a=1), "data.x: this Counter is loaded from a snapshot as dict"),
        (dict[str, deque[int]], dict, {"a": deque([1], 2)}, "data.x.*: this deque is loaded"),
        (deque[int], lambda: deque(maxlen=1), deque([1], 5), "with another maxlen"),
        (dict[str, int], lambda: defaultdict(lambda: 1), defaultdict(lambda: 2), "with another default_factory"),
        (dict[str, int], lambda: Lru(1), Lru(2), "with another capacity"),
        (str, str, Color.RED, "this Color is loaded from a snapshot as str"),
    ],
)
def test_unknown_class_is_reported_once_and_keeps_its_snapshots(annotation, initial, value, warning, caplog):
    cls = record("dataclass", annotation, default_factory=initial)
    entity = counter(state=cls, strict=True)
    for _ in range(2):
        written, complete = entity._write_state(cls(value), 1)
        assert complete
        assert entity.decode_state(snapshot_of(written)) == cls(value)
    assert [warning in message for message in caplog.messages] == [True]


def stored(data, version=0):
    return Snapshot(type="counter", version=version, revision=1, content_type="application/json", raw=data)


def test_older_snapshots_get_the_classes_of_a_shared_initial_state():
    cls = record("dataclass", dict[str, int])
    initial = cls(SortedDict(z=0))
    entity = counter(state=cls, initial=lambda: initial, state_version=1, old_states={0: lambda old: cls(**old.data)})
    for version in (0, 1):
        assert list(entity.decode_state(stored(b'{"x":{"b":1,"a":2}}', version)).x) == ["a", "b"]
    assert initial.x == {"z": 0}


def test_bounded_collection_drops_no_items_of_a_snapshot(caplog):
    entity = counter(state=record("model", deque[int], default=deque(maxlen=1)))
    assert entity.decode_state(stored(b'{"x":[1,2]}')).x == deque([1, 2])
    assert "data.x: the snapshot's items do not fit" in caplog.text


def test_subclass_keeps_the_collections_of_its_own_fields():
    base = record("dataclass", int, default=0)
    fields = [("counts", dict[str, int], dataclasses.field(default_factory=Counter))]
    derived = dataclasses.make_dataclass("Derived", fields, bases=(base,))
    cls = record("dataclass", base, default_factory=base)
    entity = counter(state=cls)
    written, _ = entity._write_state(cls(derived()), 1)
    assert entity.decode_state(snapshot_of(written)).x.counts["new"] == 0


def test_conversions_of_the_application_and_placeholders_are_respected():
    @dataclasses.dataclass
    class State:
        limit: int = 2
        recent: deque[int] = ()
        scores: dict[str, int] = dataclasses.field(default_factory=dict)
        names: list[str] = ()

        def __post_init__(self):
            self.recent = deque(self.recent, self.limit)
            self.scores = defaultdict(lambda: self.limit, self.scores)

    state = counter(state=State).decode_state(stored(b'{"limit":5,"recent":[1],"scores":{},"names":["a"]}'))
    assert (state.recent.maxlen, state.scores["new"], state.names) == (5, 5, ["a"])


@pytest.mark.parametrize("style", STYLES)
@pytest.mark.parametrize("annotation", [int, float, bool])
def test_missing_field_of_a_command_is_rejected(style, annotation):
    run = attach(counter(commands={"Add": record(style, record(style, annotation))}))
    for data, field in [({}, "data.x"), ({"x": {}}, "data.x.x"), ({"x": {"x": None}}, "data.x.x")]:
        rejection = run(data, base=pb.TASK_BASE_COLD).rejection
        assert (rejection.code, rejection.details["field"]) == ("invalid", field)


class Indexed(list):
    def __init__(self, items=()):
        super().__init__(items)
        self.members = set(self)


def test_constructor_derives_the_attributes_of_a_collection():
    entity = counter(state=record("dataclass", list[int], default_factory=lambda: Indexed([1])))
    assert entity.decode_state(stored(b'{"x":[2,3]}')).x.members == {2, 3}


def test_lost_attribute_of_a_collection_is_reported(caplog):
    cls = record("dataclass", list[int], default_factory=Indexed)
    state = cls()
    state.x.members.add(1)
    counter(state=cls)._write_state(state, 1)
    assert "with another members" in caplog.text


@pytest.mark.parametrize("style", STYLES)
@pytest.mark.parametrize("in_place", [False, True])
def test_second_reference_is_reported_if_fold_may_modify_its_object(style, in_place, caplog):
    item = record(style, int, default=0)
    cls = record("dataclass", list[item], default_factory=list)

    def fold(state, _):
        state = state if in_place else cls()
        state.x = [item()] * 2
        return state

    run = attach(counter(state=cls, decide=lambda *_: Decision([Added(1)]), fold=fold, strict=True))
    assert run({"amount": 1}, base=pb.TASK_BASE_COLD).acceptance.state.revision == 1
    expected = [True] if in_place and style != "frozen" else []
    assert ["data.x.*: the state refers to this object twice" in message for message in caplog.messages] == expected


def bounded(state):
    return deque(state.x, state.limit)


def defaulting(state):
    return defaultdict(lambda: state.limit, state.x)


def evicting(state):
    cache = Lru(state.limit)
    cache.update(state.x)
    return cache


@pytest.mark.parametrize(
    ("shape", "is_lost"),
    [
        (Shape(deque[int], bounded, append), lambda state: state.x.maxlen is None),
        (Shape(deque[int], bounded, append), lambda state: not state.x.maxlen),
        (Shape(deque[int], bounded, append), lambda state: state.x.maxlen != state.limit),
        (Shape(deque[int], bounded, append), lambda state: True),
        (Shape(dict[str, int], defaulting, count), lambda state: not isinstance(state.x, defaultdict)),
        (Shape(dict[str, int], defaulting, count), lambda state: type(state.x) is dict),
        (Shape(defaultdict[str, int], defaulting, count), lambda state: state.x.default_factory is int),
        (Shape(dict[str, int], evicting, put), lambda state: not hasattr(state.x, "capacity")),
    ],
)
@pytest.mark.parametrize("limit", [1, 2, 4])
def test_fold_can_repair_a_collection_that_it_has_replaced(shape, is_lost, limit):
    @dataclasses.dataclass
    class State:
        limit: int
        x: shape.annotation = ()

        def repair(self):
            if is_lost(self):
                self.x = shape.new(self)

    def new(limit):
        return State(limit, shape.new(State(limit)))

    def fold(state, event):
        state.repair()
        shape.change(state.x, event.amount)
        return state

    entity = counter(state=State, initial=lambda: new(2), fold=fold, strict=True)
    state, oracle = new(limit), new(limit)
    for n in range(6):
        written, _ = entity._write_state(state, 1)
        state = fold(entity.decode_state(snapshot_of(written)), Added(n))
        assert state == fold(oracle, Added(n))


def test_fold_that_only_copies_a_bound_receives_it():
    cls = record("frozen", deque[int], default_factory=lambda: deque(maxlen=2))
    entity = counter(state=cls, fold=lambda state, _: cls(deque(state.x, maxlen=state.x.maxlen)))
    assert entity.decode_state(stored(b'{"x":[1]}')).x.maxlen == 2


def is_unbounded(items):
    return items.maxlen is None


def with_comment(state, _):
    return state  # x.maxlen is 2


def with_function_in_comment(state, _):
    # There is no need to call is_unbounded.
    return state


def with_docstring(state, _):
    """Keep the newest items.

    x.maxlen is 2, so there is no need to call is_unbounded.
    """
    return state


def with_docstring_and_repair(state, _):
    """Restore the bound."""
    return None if is_unbounded(state.x) else state


def with_guard(state, _):
    if state.x.maxlen is not None and len(state.x) == state.x.maxlen:
        state.x.popleft()
    return state


def with_repair_after_hash_sign(state, _):
    return None if state == "#" or state.x.maxlen is None else state


@pytest.mark.parametrize(
    ("fold", "maxlen"),
    [
        (with_comment, 2),
        (with_function_in_comment, 2),
        (with_docstring, 2),
        (with_docstring_and_repair, None),
        (with_guard, 2),
        (lambda state, _: state, 2),  # x.maxlen is 2
        (with_repair_after_hash_sign, None),
    ],
)
def test_comments_and_guards_are_not_repairs(fold, maxlen):
    cls = record("dataclass", deque[int], default_factory=lambda: deque(maxlen=2))
    assert counter(state=cls, fold=fold).decode_state(stored(b'{"x":[1]}')).x.maxlen == maxlen


@pytest.mark.parametrize(("stored_type", "initial", "reads"), [(list[int], list, 0), (deque[int], Recent, 1)])
def test_source_is_read_only_for_a_conversion(monkeypatch, stored_type, initial, reads):
    built = []
    repairs = _entity.Repairs
    monkeypatch.setattr(_entity, "Repairs", lambda *args: built.append(args) or repairs(*args))
    cls = record("dataclass", stored_type, default_factory=initial)
    kind = counter(state=cls)
    for _ in range(2):
        kind._encode_state(cls())
    assert len(built) == reads


def test_setting_that_cannot_be_compared_does_not_fail_a_snapshot():
    class Factory:
        __hash__ = None

        def __call__(self):
            return 0

        def __eq__(self, other):
            raise ValueError("ambiguous")

    cls = record("dataclass", defaultdict[str, int], default_factory=lambda: defaultdict(Factory()))
    _, complete = counter(state=cls)._write_state(cls(), 1)
    assert complete
