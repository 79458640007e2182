"""The declaration of a type describes the JSON that the SDK writes and reads."""

import collections
import enum
import json
import random
from collections.abc import Mapping, Sequence
from dataclasses import InitVar, dataclass, field, make_dataclass
from datetime import datetime
from decimal import Decimal
from ipaddress import IPv4Address
from pathlib import Path
from typing import Annotated, Any, Literal, NamedTuple

import pydantic
import pytest
from gestadb import GestaError, _codec, _handler
from gestadb._declared import MAX_BYTES, declare
from gestadb._findings import Rules
from gestadb._pb import runtime_pb2
from google.protobuf.timestamp_pb2 import Timestamp
from hypothesis import given
from pydantic import AfterValidator, BaseModel, BeforeValidator, Field

import samples
from json_schemas import Declared
from shared import Added, counter
from test_generated_values import EXACT, Color, fixed, objects

INTEGER = {"type": "integer"}
STRING = {"type": "string"}
DECIMAL = {"type": "string", "format": "decimal"}
INTEGERS = {"type": "array", "items": INTEGER}
COUNTS = {"type": "object", "additionalProperties": INTEGER}
REFINED = {"x-refined": True}


def closed(*required: str, **properties: Any) -> Any:
    return {"type": "object", "properties": properties, "required": [*required], "additionalProperties": False}


def expanded(cls: Any, role: Any = "event", **options: Any) -> Any:
    declared = Declared(declare(cls, role, **options))
    return declared.expand(declared.root)


@fixed
@given(objects(ambiguous=False))
def test_generated_values_validate_and_generated_json_decodes(value: Any) -> None:
    declared = Declared(declare(type(value), "event", reveal=True))
    assert "{}" not in json.dumps(declared.expand(declared.root)), "no generated type is opaque"
    _, data = _codec.encode(value, None, EXACT)
    assert declared.accepts(declared.root, json.loads(data))
    for seed in range(5):
        generated = declared.generate(declared.root, random.Random(seed))
        _codec.decode(_codec.JSON, json.dumps(generated).encode(), type(value))


@pytest.mark.parametrize("reveal", [False, True])
def test_samples_validate(reveal: bool) -> None:
    valid = {}
    for name, value in samples.ALL.items():
        try:
            _, data = _codec.encode(value, None, Rules(strict=True, reveal_hidden=reveal))
        except GestaError:
            continue
        declared = Declared(declare(type(value), "event", reveal=reveal))
        valid[name] = bool(declared.root) and declared.accepts(declared.root, json.loads(data))
    assert len(valid) > 25
    assert [name for name in valid if not valid[name]] == []


class Access(enum.Flag):
    READ = 1
    WRITE = 2


class Span(NamedTuple):
    first: int
    last: int = 0


class Cat(BaseModel):
    kind: Literal["cat"] = "cat"


class Dog(BaseModel):
    kind: Literal["dog"] = "dog"


class Renamed(BaseModel):
    author: str = Field(validation_alias=pydantic.AliasChoices("author", "by"))


class Forbidding(BaseModel, extra="forbid", str_max_length=3):
    code: str = ""


@dataclass
class Derived:
    seed: InitVar[int] = 0
    total: int = field(init=False, default=0)

    def __post_init__(self, seed: int) -> None:
        self.total = seed


@dataclass
class Tree:
    children: "list[Tree]"


FIELDS = [
    (Decimal, DECIMAL),
    (Annotated[Decimal, Field(ge=Decimal("0.01"))], DECIMAL | {"minimum": 0.01}),
    (Annotated[Decimal, Field(decimal_places=2)], DECIMAL | REFINED),
    (Annotated[Decimal, BeforeValidator(lambda value: value)], DECIMAL | REFINED),
    (datetime, {"type": "string", "format": "date-time"}),
    (pydantic.NaiveDatetime, {"type": "string", "format": "local-date-time"}),
    (Annotated[int, Field(gt=0, le=9)], INTEGER | {"exclusiveMinimum": 0, "maximum": 9}),
    (Annotated[int, AfterValidator(lambda value: value)], INTEGER | REFINED),
    (Annotated[str, Field(min_length=1, pattern="a")], STRING | {"minLength": 1} | REFINED),
    (int | None, {"anyOf": [INTEGER, {"type": "null"}]}),
    (Color, {"enum": ["blue", "red"]}),
    (Literal[1, Color.RED], {"enum": ["red", 1]}),
    (Access, INTEGER | REFINED),
    (pydantic.SecretStr, STRING),
    (Path, STRING | REFINED),
    (IPv4Address, STRING | REFINED),
    (pydantic.HttpUrl, {"type": "string", "format": "uri"} | REFINED),
    (pydantic.Json[int], STRING | REFINED),
    (Any, {}),
    (samples.Masked, {}),
    (samples.ModelMask, {}),
    *((cls[int], INTEGERS) for cls in (list, set, frozenset, Sequence, collections.deque)),
    (tuple[int, ...], INTEGERS),
    (pydantic.RootModel[list[int]], INTEGERS),
    (Annotated[list[int], Field(max_length=2)], INTEGERS | {"maxItems": 2}),
    (Span, {"type": "array", "prefixItems": [INTEGER, INTEGER], "minItems": 1, "maxItems": 2}),
    *((cls[str, int], COUNTS) for cls in (dict, Mapping, collections.OrderedDict)),
    (collections.defaultdict[str, int], COUNTS | REFINED),
    (collections.Counter[str], COUNTS),
    (dict[int, int], COUNTS | REFINED),
    (dict[Color, int], closed(blue=INTEGER, red=INTEGER) | REFINED),
    (samples.CardDict, closed("cents", cents=INTEGER)),
    (samples.Open, closed() | {"additionalProperties": {}}),
    (Forbidding, closed(code=STRING | {"maxLength": 3}) | REFINED),
    (Renamed, closed("author", author=STRING, by=STRING | {"deprecated": True, "x-alias-of": "author"})),
    (Derived, closed(total=INTEGER) | REFINED),
    (
        Annotated[Cat | Dog, Field(discriminator="kind")],
        {"anyOf": [closed("kind", kind={"enum": [kind]}) for kind in ("cat", "dog")]},
    ),
]


@pytest.mark.parametrize(("annotation", "expected"), FIELDS)
def test_field(annotation: Any, expected: Any) -> None:
    assert expanded(make_dataclass("Holder", [("x", annotation)]))["properties"]["x"] == expected


def test_time_zones_are_declared_in_the_nearest_class() -> None:
    inner = samples.model(dict[str, list[datetime | None]], {"a": [samples.NINE]})
    outer = samples.record(type(inner), inner)
    declared = Declared(declare(type(outer), "event"))
    stored = json.loads(_codec.encode(outer)[1])
    assert "_gesta_zones" in stored["x"] and declared.accepts(declared.root, stored)
    assert [*expanded(type(outer))["properties"]] == ["x"]


def test_command_declares_what_it_only_reads() -> None:
    assert expanded(samples.PlainCard) == closed()
    assert expanded(samples.PlainCard, "command") == expanded(samples.PlainCard, reveal=True) == closed(cvv=STRING)
    assert expanded(Annotated[Cat, BeforeValidator(lambda value: value)], "command") == {}


def test_imports_do_not_change_a_type() -> None:
    base = pydantic.create_model("Base", __module__="domain")
    event = pydantic.create_model("Event", __base__=base, __module__="domain")
    assert expanded(base, "state", registered=[event]) == closed()
    response = pydantic.create_model("Response", __base__=base, __module__="web", link=(str, ""))
    assert response in base.__subclasses__()
    assert expanded(base, "state", registered=[event]) == closed() | REFINED
    assert expanded(base, "event") == closed()


def test_recursive_type() -> None:
    declared = Declared(declare(Tree, "state"))
    assert declared.accepts(declared.root, {"children": [{"children": [{"children": []}]}]})
    assert not declared.accepts(declared.root, {"children": [{"children": [{"children": 1}]}]})


def test_only_the_part_beyond_the_size_limit_is_opaque() -> None:
    large = make_dataclass("Large", [("color", Color), *((f"{'f' * 1000}{i}", int) for i in range(MAX_BYTES // 1000))])
    holder = make_dataclass("Holder", [("large", large), ("small", Added)])
    assert expanded(holder) == closed("large", "small", large={}, small=closed("amount", amount=INTEGER))


def test_hello(monkeypatch: pytest.MonkeyPatch) -> None:
    def kind(started: bool = False) -> runtime_pb2.EntityKind:
        entity = counter(commands={"Add": Added, "Blob": bytes}, events={"Added": {1: Timestamp, 2: Added}})
        service = _handler.Service([entity], "s", "", "", 1, started=started)
        return runtime_pb2.HandlerFrame.FromString(service.hello).hello.kinds[0]

    assert "total" in kind().state.schema
    assert [command.schema for command in kind().commands] == [declare(Added, "command"), ""]
    assert kind().events[0].schemas == {2: declare(Added, "event")}
    monkeypatch.setattr(_handler, "MAX_OPTIONAL_TYPES_BYTES", 100)
    assert not kind().state.schema
    assert kind(started=True).state.schema
