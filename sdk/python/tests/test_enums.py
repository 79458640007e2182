"""An enum accepts its own members, whatever their values are."""

from dataclasses import make_dataclass
from datetime import UTC, date, datetime, timedelta
from decimal import Decimal
from enum import CONFORM, EJECT, STRICT, Enum, Flag, FlagBoundary, IntFlag
from pathlib import Path
from typing import Annotated, Any, Literal
from uuid import UUID

import pydantic
import pytest
from gestadb import GestaError, _codec
from gestadb._findings import Rules


class Rate(Enum):
    LOW = Decimal("0.07")


class Price(Decimal, Enum):
    FREE = "0.00"


VALUES = [date.max, datetime(2024, 1, 1, tzinfo=UTC), timedelta(1), UUID(int=7), Path("a"), b"a", (1, 2), 1, 0.5, True]
MEMBERS = [Rate.LOW, Price.FREE, *(Enum("Choice", {"OTHER": "other", "A": value}).A for value in VALUES)]


@pytest.mark.parametrize("member", MEMBERS, ids=repr)
@pytest.mark.parametrize("shape", ["field", "key", "both", "literal", "literal key", "marked"])
def test_member_arrives_unchanged(member: Any, shape: str) -> None:
    cls = type(member)
    annotation, value = {
        "field": (cls | None, member),
        "key": (dict[cls, int], {member: 1}),
        "both": (dict[cls, list[cls]], {member: [member]}),
        "literal": (Literal[member], member),
        "literal key": (dict[Literal[member], int], {member: 1}),
        "marked": (tuple[cls, bytes], (member, b"\xff")),
    }[shape]
    for holder in make_dataclass("Holder", [("x", annotation)]), pydantic.create_model("Holder", x=(annotation, ...)):
        encoded = _codec.encode(holder(x=value), None, Rules(strict=True))
        assert repr(_codec.decode(*encoded, holder).x) == repr(value)


@pytest.mark.parametrize("base", [Flag, IntFlag])
def test_combined_flags_are_keys(base: Any) -> None:
    cls = base("Access", "READ WRITE RUN")
    value = {cls(bits): cls(bits) for bits in range(8)}
    annotation = dict[cls, cls]
    for holder in make_dataclass("Holder", [("x", annotation)]), pydantic.create_model("Holder", x=(annotation, ...)):
        encoded = _codec.encode(holder(x=value), None, Rules(strict=True))
        assert repr(_codec.decode(*encoded, holder).x) == repr(value)


@pytest.mark.parametrize("boundary", [STRICT, CONFORM, EJECT])
@pytest.mark.parametrize("key", [b"9", b"-1", b"READ"])
def test_unknown_flag_is_refused_as_a_key(boundary: FlagBoundary, key: bytes) -> None:
    holder = make_dataclass("Holder", [("x", dict[Flag("Access", "READ WRITE", boundary=boundary), int])])
    with pytest.raises(GestaError):
        _codec.decode(_codec.JSON, b'{"x":{"%s":1}}' % key, holder)


def test_member_selects_the_class_of_a_union() -> None:
    low = make_dataclass("Low", [("tag", Literal[Rate.LOW])])
    other = make_dataclass("Other", [("tag", Literal["other"])])
    holder = make_dataclass("Holder", [("x", Annotated[low | other, pydantic.Field(discriminator="tag")])])
    assert _codec.decode(*_codec.encode(holder(low(Rate.LOW))), holder).x == low(Rate.LOW)


def test_row_has_the_member() -> None:
    codec = _codec.codec_for(make_dataclass("Row", [("x", Rate)]))
    assert codec.decode_row({"x": "0.07"}, {}, "rows.0").x is Rate.LOW


def test_other_value_is_refused() -> None:
    holder = make_dataclass("Holder", [("x", list[Rate])])
    with pytest.raises(GestaError) as refused:
        _codec.decode(_codec.JSON, b'{"x":["0.07","0.08"]}', holder)
    assert refused.value.details["field"] == "data.x.1"


def test_union_reads_a_stored_value_as_before() -> None:
    holder = make_dataclass("Holder", [("x", Rate | Decimal)])
    assert _codec.decode(_codec.JSON, b'{"x":"0.07"}', holder).x == Decimal("0.07")
    with pytest.raises(GestaError):
        _codec.encode(holder(Rate.LOW), None, Rules(strict=True))
