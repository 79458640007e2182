"""The SDK's guarantees also apply to what the oldest Python lacks: deferred annotations, frozendict and `type`."""

from dataclasses import dataclass
from typing import TYPE_CHECKING, Annotated

from gestadb import _codec
from gestadb._findings import Rules
from pydantic import Field

if TYPE_CHECKING:
    from decimal import Decimal

STARTED = Rules(strict=True, started=True)


@dataclass
class Order:
    line: Line


@dataclass
class Line:
    cents: int


def test_annotation_may_name_a_later_class():
    order = Order(Line(1))
    assert _codec.decode(*_codec.encode(order, rules=STARTED), Order) == order


def test_field_is_excluded_although_only_the_type_checker_knows_its_type():
    @dataclass
    class Sale:
        price: int
        cost: Annotated[Decimal, Field(exclude=True)]

    assert _codec.encode([Sale(2, 1)])[1] == b'[{"price":2}]'
    assert _codec.encode_reply([Sale(2, 1)])[1] == b'[{"price":2}]'
