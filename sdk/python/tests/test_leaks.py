"""Hidden values do not escape through rejections, errors, warnings or pydantic's inference."""

from collections.abc import Iterable, Sequence
from typing import Any
from uuid import UUID

import pytest
from gestadb import GestaError, Rejected, _codec, _findings
from gestadb._findings import Rules
from pydantic import BaseModel, Field, RootModel, SecretStr, ValidationError

from samples import CODE, Card, Open, PlainCard, User, model, record
from shared import TIMEOUT, Add, counter


class Administrator(User):
    password: str = CODE


class Login(BaseModel):
    user: str
    password: SecretStr = CODE


class Order(BaseModel):
    count: int = 0
    ids: Any = Field(None, exclude=True)


def cards():
    yield PlainCard(CODE)
    yield "last"


@pytest.mark.parametrize("wrap", [lambda x: x, lambda x: {"a": [x]}])
@pytest.mark.parametrize(
    "detail",
    [
        model(Sequence[User], [Administrator(name="a")]),
        record(User, Administrator(name="a")),
        model(SecretStr | int, CODE),
    ],
)
def test_detail_is_serialized_like_a_reply(detail, wrap):
    text = _codec.redact(wrap(detail), "d", Rules())
    assert CODE not in text
    assert text == _codec.encode_reply(wrap(detail))[1].decode()


def test_detail_that_cannot_be_a_reply_is_only_named():
    assert _codec.redact(Login(user="a"), "d", Rules()) == "Login"  # its default is not a SecretStr


@pytest.mark.parametrize("detail", [Administrator(name="a"), model(Any, UUID(int=1)), record(int, object())])
def test_detail_that_hides_nothing_keeps_its_text(detail):
    assert _codec.redact(detail, "d", Rules()) is None


@pytest.mark.parametrize("function", ["decide", "fold"])
@pytest.mark.parametrize("wrap", [lambda e: e, lambda e: KeyError(str(e)), lambda e: Rejected("no", str(e), cause=e)])
def test_validation_error_omits_its_input(node, name, function, wrap):
    def fail(*_):
        try:
            Login(password="hunter")
        except ValidationError as e:
            raise wrap(e) from None

    entity = counter(name, **{function: fail})
    with node.client(TIMEOUT) as db, db.serving(entity, service=name), pytest.raises(GestaError) as failed:
        db.execute(entity, "k", Add(1))
    assert "Field required" in failed.value.message
    assert "hunter" not in f"{failed.value} {failed.value.details}"


@pytest.mark.parametrize("encode", [_codec.encode, _codec.encode_reply])
@pytest.mark.parametrize(
    "build",
    [
        lambda: {"a": cards()},
        lambda: [iter([{"a": (cards(),)}])],
        lambda: model(Any, cards()),
        lambda: record(Iterable[Any], cards()),
        lambda: model(Iterable[PlainCard | str], cards()),
        lambda: Open(a=cards()),
        lambda: [model(int, cards())],
        lambda: [Order.model_construct(count=[*cards()])],
        lambda: [Order.model_construct(count={1: model(Any, [*cards()])})],
        lambda: [RootModel[int].model_construct([*cards()])],
    ],
)
def test_inferred_dataclass_omits_its_excluded_field(build, encode):
    data = encode(build())[1].decode()
    assert CODE not in data
    assert "last" in data


def test_excluded_iterator_is_not_read():
    order = Order(ids=iter([1]))
    assert _codec.encode(order)[1] == b'{"count":0}'
    assert list(order.ids) == [1]


def test_warning_has_no_keys(caplog):
    _findings._warned.clear()
    _codec.encode({"first": SecretStr(CODE), "second": SecretStr(CODE), "third": Card(cvv=CODE)})
    assert [message.split(": ")[1] for message in caplog.messages] == ["data.*", "data.*.cvv"]
