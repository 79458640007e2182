"""The error for a type without JSON names the field, the class and a replacement."""

from dataclasses import dataclass, make_dataclass
from typing import Annotated, Any, ClassVar, NamedTuple, NewType

import pytest
from gestadb import GestaError, _codec, _query


class Sku(str):
    pass


class Plain:
    pass


class Pair(NamedTuple):
    sku: Sku


@dataclass
class Tree:
    shared: ClassVar[Plain]
    children: "list[Tree] | None"
    sku: Sku


@pytest.mark.parametrize(
    ("annotation", "field", "text"),
    [
        (dict[Sku, int] | None, "data.x", "Sku; use str"),
        (Annotated[NewType("Code", Sku), "note"], "data.x", "Sku; use str"),
        (tuple[Plain, ...], "data.x", "Plain; use a dataclass"),
        (list[Pair], "data.x.sku", "Sku; use str"),
        (Tree, "data.x.sku", "Sku; use str"),
    ],
)
def test_error_names_the_field(annotation: Any, field: str, text: str) -> None:
    holder = make_dataclass("Holder", [("n", int), ("x", annotation)])
    with pytest.raises(GestaError, match=f"{field}: .*{text}") as refused:
        _codec.codec_for(holder)
    assert refused.value.details["field"] == "data"
    with pytest.raises(GestaError, match=f"{field}: .*{text}"):
        _query._codec_for(holder)
