"""Reads JSON numbers into Decimal fields exactly, although pydantic parses them as floats.

Each number that a float would round is replaced with a float that occurs nowhere else in the document. The validator
of a Decimal field then looks up the number that the float stands for.
"""

import contextlib
import math
import re
from collections.abc import Callable
from contextvars import ContextVar
from decimal import Decimal
from typing import TypeVar

T = TypeVar("T")

lookup: ContextVar[Callable[[float], Decimal | None]] = ContextVar("lookup", default=lambda _: None)
"""Returns the number that a float stands for, or None if it stands for itself."""

_STRING_OR_FRACTION = re.compile(rb'"(?:[^"\\]+|\\.)*+"?|(-?\d++[.eE][\d.eE+-]*)|\d+')
_SHAPES = bytes.maketrans(b"123456789.,[E", b"0000000000::e")
_LONG_NUMBER = re.compile(rb":0(?:0{16}|0*+e000)")


def may_be_rounded(data: bytes) -> bool:
    """Report whether JSON may have a number with more than 15 digits or a large exponent. It does not skip strings."""
    return _LONG_NUMBER.search(b":" + data.translate(_SHAPES, b" \t\r\n+-")) is not None


def parse(text: str) -> float | Decimal:
    """Parse a JSON number as a float, unless that would round it."""
    number, exact = float(text), Decimal(text)
    return number if Decimal(repr(number)) == exact else exact


def validate_exactly(data: bytes, validate: Callable[[bytes], T]) -> T:
    """Call a validator that uses `lookup`."""
    exact: dict[float, Decimal | None] = {}
    rounded: dict[bytes, Decimal] = {}
    for text in filter(None, _STRING_OR_FRACTION.findall(data)):
        with contextlib.suppress(ArithmeticError, ValueError):  # the validator reports malformed JSON
            if isinstance(number := parse(text.decode()), Decimal):
                rounded[text] = number
            else:
                exact[number] = None
    stand_ins: dict[bytes, float] = {}
    latest: dict[float, float] = {}
    for text, number in rounded.items():
        nearest = float(text)
        stand_in = latest.get(nearest, nearest)
        while stand_in in exact or math.isinf(stand_in):
            stand_in = math.nextafter(stand_in, -math.inf if nearest > 0 else math.inf)
        latest[nearest] = stand_ins[text] = stand_in
        exact[stand_in] = number
    used = set()

    def find(stand_in: float) -> Decimal | None:
        used.add(stand_in)
        return exact.get(stand_in)

    def run() -> T:
        return validate(_STRING_OR_FRACTION.sub(lambda m: b"%r" % stand_ins[m[0]] if m[0] in stand_ins else m[0], data))

    token = lookup.set(find)
    try:
        value = run() if stand_ins else validate(data)
        others = [text for text, stand_in in stand_ins.items() if stand_in not in used and stand_in != float(text)]
        for text in others:  # these belong to fields of other types, which must get the nearest float
            del stand_ins[text]
        return run() if others else value
    finally:
        lookup.reset(token)
