"""Equal sets have the same encoding in every process."""

import dataclasses
import enum
import json
import os
import subprocess
import sys
from collections import defaultdict
from datetime import date, datetime
from typing import Any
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


def run_with_seed(seed, *args):
    env = os.environ | {"PYTHONHASHSEED": seed}
    return subprocess.check_output([sys.executable, *args], env=env, text=True, timeout=TIMEOUT).splitlines()


@pytest.mark.parametrize(("client", "seeds"), [("plain", ["random", "random"]), ("started", ["1", "2"])])
def test_processes_agree(client, seeds):
    first, second = (run_with_seed(seed, __file__, client) for seed in seeds)
    assert first == second


def test_only_a_started_client_changes_a_reproducible_order():
    members = {16, 8, 1}
    assert json.loads(_codec.encode(members)[1]) == list(members) != [1, 8, 16]
    assert json.loads(_codec.encode(members, rules=Rules(started=True))[1]) == [1, 8, 16]


def test_fixed_hash_seed_keeps_its_order():
    program = f"from gestadb import _codec; s = set({WORDS!r}); print(_codec.encode(s)[1].decode()); print(*s)"
    encoded, members = run_with_seed("1", "-c", program)
    assert json.loads(encoded) == members.split()


if __name__ == "__main__":
    print_encodings(Rules(started=sys.argv[1] == "started"))
