"""With `start`, equal sets have the same encoding in every process."""

import dataclasses
import enum
import json
import os
import pickle
import subprocess
import sys
from collections import defaultdict
from datetime import date, datetime
from typing import Annotated, Any
from zoneinfo import ZoneInfo

import pydantic
import pytest
from gestadb import _codec
from gestadb._findings import Rules

from shared import TIMEOUT, counter

WORDS = "abcdefghijkl"
Letter = enum.Enum("Letter", list(WORDS))


@dataclasses.dataclass(frozen=True)
class Group:
    members: frozenset[str]


class Tag(pydantic.BaseModel, frozen=True):
    name: str


SAMPLES = [
    (set[str], set(WORDS)),
    (frozenset[str] | int, frozenset(WORDS)),
    (set[str | int | None], {*WORDS, 1, None}),
    (set[Letter], set(Letter)),
    (set[date], {date(2020, 1, day) for day in range(1, 20)}),
    (set[tuple[int, str]], set(enumerate(WORDS))),
    (set[Tag], {Tag(name=word) for word in WORDS}),
    (set[Group], {Group(frozenset(WORDS[n:])) for n in range(9)}),
    (dict[str, set[str]], defaultdict(set, a=set(WORDS))),
    (list[set[str]], [set(WORDS)]),
    (tuple[set[str], datetime], (set(WORDS), datetime(2020, 1, 1, tzinfo=ZoneInfo("Europe/Paris")))),
    (Any, {"a": set(WORDS)}),
]


def print_encodings(rules):
    for annotation, item in SAMPLES:
        for cls in (
            dataclasses.make_dataclass("R", [("x", annotation)]),
            pydantic.create_model("R", x=(annotation, ...)),
        ):
            value = cls(x=item)
            before = repr(value)
            entity = counter(state=cls, initial=lambda value=value: value, events={"R": cls})._served_with(rules)
            state, complete = entity._write_state(value, 1)
            assert complete or annotation is Any
            print(state.data, entity._write_event(value).data)
            for sent in value, [item], {"nested": value}, set(WORDS):
                print(_codec.encode(sent, rules=rules), entity._write_reply(sent))
            assert repr(value) == before


def run_with_seed(seed):
    env = os.environ | {"PYTHONHASHSEED": seed}
    return subprocess.check_output([sys.executable, __file__], env=env, text=True, timeout=TIMEOUT).splitlines()


def test_processes_agree():
    assert run_with_seed("1") == run_with_seed("2")


@pytest.mark.parametrize("members", [{16, 8, 1}, set(WORDS)], ids=["numbers", "strings"])
def test_only_a_started_client_changes_the_order(members):
    assert json.loads(_codec.encode(members)[1]) == list(members)
    assert json.loads(_codec.encode(members, rules=Rules(started=True))[1]) == sorted(members)


def with_serializer(serialize):
    return pydantic.create_model("R", x=(Annotated[Any, pydantic.PlainSerializer(serialize)], ...))


@pytest.mark.parametrize(("cls", "text"), [(set, "{1, 8, 16}"), (frozenset, "frozenset({1, 8, 16})")])
def test_serializer_stores_no_class_of_the_sdk(cls, text):
    model = with_serializer(lambda members: [str(members), b"gestadb" in pickle.dumps(members)])
    _, data = _codec.encode(model(x=cls([16, 8, 1])), rules=Rules(started=True))
    assert json.loads(data) == {"x": [text, False]}


def test_object_that_is_its_own_copy_is_not_modified():
    members = frozenset(WORDS)
    value = dataclasses.make_dataclass("R", [("x", frozenset[str])], namespace={"__copy__": lambda self: self})(members)
    _codec.encode(value, rules=Rules(started=True))
    assert value.x is members


def test_sets_that_the_annotations_do_not_name_are_sorted():
    members = {16, 8, 1}
    base = dataclasses.make_dataclass("Base", [])
    derived = dataclasses.make_dataclass("Derived", [("x", set[int])], bases=(base,))
    extensible = pydantic.create_model("Extensible", __config__={"extra": "allow"})
    for annotation, item in [
        (base, derived(members)),
        (extensible, extensible(x=members)),
        (list, [members]),
        (tuple, (members,)),
        (dict, {"x": members}),
    ]:
        value = dataclasses.make_dataclass("R", [("x", annotation)])(item)
        assert b"[1,8,16]" in _codec.encode(value, rules=Rules(started=True))[1], annotation


if __name__ == "__main__":
    print_encodings(Rules(started=True))
