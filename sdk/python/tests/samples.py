"""Values that the releases encode differently. released.json has their encodings, or null if they refused the value."""

import math
import threading
from collections import deque
from dataclasses import dataclass, make_dataclass
from datetime import UTC, datetime
from decimal import Decimal
from typing import Annotated, Any, Literal, NamedTuple, NotRequired
from uuid import UUID
from zoneinfo import ZoneInfo

import pydantic
from pydantic import AfterValidator, BaseModel, Field, PlainSerializer, SecretStr, WrapSerializer
from typing_extensions import TypedDict

CODE = "s3cr3t"
NINE = datetime(2024, 3, 30, 9, 0, 0, 678901, ZoneInfo("Europe/Berlin"))


def model(annotation, value):
    return pydantic.create_model("Holder", x=(annotation, ...)).model_construct(x=value)


def record(annotation, value):
    return make_dataclass("Holder", [("x", annotation)])(value)


class Card(BaseModel, frozen=True):
    cents: int = 1
    cvv: str = Field("", exclude=True)


class Required(BaseModel):
    cvv: str = Field(exclude=True)


@dataclass
class PlainCard:
    cvv: Annotated[str, Field(exclude=True)] = ""


@pydantic.dataclasses.dataclass
class ValidatedCard:
    cvv: str = Field("", exclude=True)


class CardDict(TypedDict):
    cents: int
    cvv: NotRequired[Annotated[str, Field(exclude=True)]]


class User(BaseModel):
    name: str = "ann"


class Admin(User):
    hash: str


class Customer(User):
    cvv: str = Field("", exclude=True)


class Anonymous(User):
    name: str = Field("", exclude=True)


class Guest(BaseModel):
    role: Literal["guest"] = "guest"


class Member(BaseModel):
    role: Literal["member"] = "member"


class StoredMember(Member):
    hash: str


class Private(BaseModel):
    _cvv: str = ""


def private():
    value = Private()
    value._cvv = CODE
    return value


class Locked(BaseModel):
    lock: Any = Field(None, exclude=True)
    times: dict[str, datetime] = Field({}, exclude=True)


class Node(BaseModel):
    children: "list[Node]" = []
    parent: "Node | None" = Field(None, exclude=True)
    cvv: str = Field("", exclude=True)

    def model_post_init(self, _):
        for child in self.children:
            child.parent = self


class FieldMask(BaseModel):
    cvv: str

    @pydantic.field_serializer("cvv")
    def mask(self, value):
        return "***"


class ModelMask(BaseModel):
    cvv: str = ""

    @pydantic.model_serializer(mode="wrap")
    def drop(self, write):
        return {key: value for key, value in write(self).items() if key != "cvv"}


class Session(BaseModel):
    user: User | None

    @pydantic.field_serializer("user")
    def public(self, user) -> User:
        return user


class MaskedChild(ModelMask):
    level: int = 1


class Closed(BaseModel, extra="forbid"):
    at: datetime = datetime(2024, 1, 1, tzinfo=UTC)


class Open(BaseModel, extra="allow"):
    pass


@dataclass
class Credit:
    cents: int


@dataclass
class Debit:
    cents: int


@dataclass
class Fee(Debit):
    hash: str


class Point(NamedTuple):
    x: int


Masked = Annotated[str, PlainSerializer(lambda _: "***")]

EXCLUDED = {
    "model": Card(cvv=CODE),
    "required": Required(cvv=CODE),
    "dataclass": PlainCard(CODE),
    "pydantic dataclass": ValidatedCard(CODE),
    "typed dict": model(list[CardDict], [{"cents": 1, "cvv": CODE}]),
    "typed dict in a union": record(int | CardDict, {"cents": 1, "cvv": CODE}),
    "containers": record(dict[str, tuple[Card | None, ...]], {"a": (None, Card(cvv=CODE), Card(cvv=CODE))}),
    "set": model(frozenset[Card], frozenset([Card(cvv=CODE)])),
    "union": model(User | Card, Card(cvv=CODE)),
    "subclass": model(User, Customer(cvv=CODE)),
    "only in the subclass": model(User, Anonymous(name=CODE)),
    "as any": model(pydantic.SerializeAsAny[User], Customer(cvv=CODE)),
    "dataclass as any": model(pydantic.SerializeAsAny[PlainCard], PlainCard(CODE)),
    "from a serializer": model(Annotated[list[PlainCard], PlainSerializer(lambda v: v[::-1])], [PlainCard(CODE)]),
    "tuple for a list": record(list[PlainCard], (PlainCard(CODE),)),
    "tuple of typed dicts": record(list[CardDict], ({"cents": 1, "cvv": CODE},)),
    "root model": pydantic.RootModel[list[Card]]([Card(cvv=CODE)]),
    "model in a dict": {"a": [Card(cvv=CODE)]},
    "dataclass in a dict": {"a": [PlainCard(CODE)]},
    "invalid model in a list": [Card.model_construct(cents="many", cvv=CODE)],
    "private": private(),
    "without JSON": Locked(lock=threading.Lock()),
    "zones": Locked(times={CODE: NINE}),
    "cycle": Node(children=[Node(), Node()], cvv=CODE),
}
SERIALIZED = {
    "annotated": model(Masked, CODE),
    "field serializer": FieldMask(cvv=CODE),
    "model serializer": ModelMask(cvv=CODE),
    "inherited serializer": model(ModelMask, MaskedChild(cvv=CODE)),
    "masked in a list": [record(list[Masked], [CODE])],
    "masked secret": model(Annotated[SecretStr, PlainSerializer(lambda _: "***")], SecretStr(CODE)),
    "masked as a secret": model(Annotated[str, PlainSerializer(lambda v: SecretStr(v), SecretStr)], CODE),
    "wrapped secret": model(
        Annotated[list[SecretStr], WrapSerializer(lambda v, write: [f"<{write(v)[0]}>"])], [SecretStr(CODE)]
    ),
    "serialized subclass": model(Annotated[User, PlainSerializer(lambda user: {"name": user.name})], Admin(hash=CODE)),
    "wrapped subclass": model(
        Annotated[User, WrapSerializer(lambda v, write: {"name": write(v)["name"]})], Admin(hash=CODE)
    ),
    "return type": Session(user=Admin(hash=CODE)),
}
KEPT = {
    "secret": model(SecretStr, SecretStr(CODE)),
    "constrained secret": model(Annotated[SecretStr, Field(max_length=6)], SecretStr(CODE)),
    "secret in a dict": {"pin": SecretStr(CODE)},
    "subclass's field": model(list[User], [Admin(hash=CODE), Admin(hash=CODE)]),
    "subclass in a union": model(Credit | Debit, Fee(1, CODE)),
    "discriminated": model(Annotated[Guest | Member, Field(discriminator="role")], StoredMember(hash=CODE)),
    "subclass in a list": [record(Debit, Fee(1, CODE))],
    "wrapped, but kept": model(Annotated[User, WrapSerializer(lambda v, write: write(v))], Admin(hash=CODE)),
}
CHANGED = {
    "UUID in Any": model(dict[str, Any], {"user": UUID(int=7)}),
    "time in Any": model(Any, NINE),
    "secret in Any": model(Any, SecretStr(CODE)),
    "class in Any": model(Any, Debit(1)),
    "extra": Open(price=Decimal(1)),
    "milliseconds": model(Annotated[datetime, PlainSerializer(lambda t: t.isoformat(timespec="milliseconds"))], NINE),
    "validator": record(Annotated[int, AfterValidator(lambda n: n * 2)], 1),
    "scalar union": record(str | Decimal, Decimal(1)),
    "keys": record(dict, {1: CODE}),
    "tuple key": {"x": {(1, 2): "a"}},
    "colliding keys": {"x": {1: 1, "1": 2}},
    "invalid tuple": Point("a"),
    "NaN in a deque": record(deque[float | None], deque([math.nan])),
    "forbidden zone": Closed(at=NINE),
}
EXACT = {
    "plain": Card(),
    "member": model(Credit | Debit, Debit(1)),
    "zone": record(datetime, NINE),
    "bytes": record(bytes, b"\xff"),
}
ALL = EXCLUDED | SERIALIZED | KEPT | CHANGED | EXACT
