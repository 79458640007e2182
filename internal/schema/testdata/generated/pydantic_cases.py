import datetime as dt, enum, ipaddress as ip, json, pathlib, re, uuid
from decimal import Decimal
from fractions import Fraction
from typing import Annotated, Any, Generic, Literal, NamedTuple, Optional, TypeVar, Union
import pydantic as p
from pydantic import BaseModel, ConfigDict, Field
from typing_extensions import TypedDict

class Address(BaseModel):
    city: str
    zip: Optional[str] = Field(None, max_length=5)
class Card(BaseModel):
    by: Literal["card"]
    last4: str = Field(pattern=r"^\d{4}$")
class Cash(BaseModel):
    by: Literal["cash", "coins"]
class Tree(BaseModel):
    name: str
    children: list["Tree"] = []
class Strict(BaseModel):
    model_config = ConfigDict(extra="forbid")
    n: int = 3
class Described(BaseModel):
    to: Address = Field(description="Destination", deprecated=True, json_schema_extra={"unit": "none", "example": {"city": "Porto"}})
class Password(BaseModel):
    model_config = ConfigDict(regex_engine="python-re")
    text: str = Field(pattern=r"^(?=.*[A-Z])(?=.*\d)(?!.*\s).{8,}$")
class State(str, enum.Enum):
    open = "open"
    paid = "paid"
class Level(enum.IntEnum):
    low = 1
    high = 2
class Point(NamedTuple):
    x: int
    y: int = 0
class Options(TypedDict, total=False):
    gift: bool
T = TypeVar("T")
class Page(BaseModel, Generic[T]):
    items: list[T]
U = "3f2b8c1e-7a4d-4e9b-8c21-5d6e7f8a9b0c"
# name: (type, values that pydantic parses and then serializes, invalid JSON values)
cases = {
 "tagged union": (Annotated[Union[Card, Cash], Field(discriminator="by")], [{"by": "card", "last4": "1234"}, {"by": "coins"}], [{"by": "gold"}, {"by": "card", "last4": "1"}]),
 "optional model": (Optional[Address], [None, {"city": "Porto"}], [{}, {"city": "a", "zip": "123456"}]),
 "recursive model": (Tree, [{"name": "a", "children": [{"name": "b"}]}], [{"name": "a", "children": [{}]}]),
 "closed model": (Strict, [{}], [{"m": 1}]),
 "described model": (Described, [{"to": {"city": "a"}}], [{"to": {}}]),
 "generic model": (Page[Address], [{"items": [{"city": "a"}]}], [{"items": [1]}]),
 "lookahead": (Password, [{"text": "Secret123"}], [{"text": "secret123"}, {"text": "Secret 123"}]),
 "string enum": (State, ["open"], ["x"]), "integer enum": (Level, [2], [3]),
 "literal": (Literal["a", 1, None], ["a", 1, None], [2]),
 "tuple": (tuple[int, str], [[1, "a"]], [[1], ["a", 1]]), "named tuple": (Point, [[1, 2]], [[]]),
 "typed dict": (Options, [{}], [{"gift": "x"}]), "set": (set[int], [[1, 2]], [[1, "a"]]),
 "dict": (dict[str, int], [{"a": 1}], [{"a": "x"}]), "dict with enum keys": (dict[State, int], [{"open": 1}], [{"x": 1}]),
 "dict with uuid keys": (dict[uuid.UUID, int], [{U: 1}], [{"x": 1}]),
 "decimal": (Decimal, ["12.50", "-0.1"], [[]]),
 "bounded decimal": (Annotated[Decimal, Field(max_digits=5, decimal_places=2, ge=0)], ["123.45", "0.5"], [-1]),
 "fraction": (Fraction, ["1/3"], [[]]), "complex": (complex, ["1+2j"], [[]]),
 "bounded integer": (Annotated[int, Field(gt=0, le=10, multiple_of=2)], [2], [0, 3]),
 "bounded float": (Annotated[float, Field(ge=0, multiple_of=0.01)], [19.99], [-1]),
 "datetime": (dt.datetime, ["2026-01-31T10:11:12.5+01:00"], ["2026-02-30T10:11:12Z"]),
 "date": (dt.date, ["2024-02-29"], ["2026-02-29"]), "time": (dt.time, ["10:11:12Z"], ["25:00:00Z"]),
 "timedelta": (dt.timedelta, [1.5, 90, -86400, 0, 400 * 86400 + 5, 3605], ["P", "soon"]),
 "uuid": (uuid.UUID, [U], ["x"]), "uuid4": (p.UUID4, [U], [1]),
 "email": (p.EmailStr, ["ann+x@example.com"], ["ann"]), "name and email": (p.NameEmail, ["Ann <ann@example.com>"], [1]),
 "url": (p.AnyUrl, ["https://example.com/a b?q=ä#f", "mailto:a@example.com"], ["/a"]), "http url": (p.HttpUrl, ["https://example.com"], [""]),
 "dsn": (p.PostgresDsn, ["postgres://u@a:1,b:2/db"], [1]),
 "ipv4": (ip.IPv4Address, ["10.0.0.1"], ["10.0.0.256"]), "ipv6": (ip.IPv6Address, ["::1"], ["::g"]),
 "any ip": (p.IPvAnyAddress, ["::1"], [[]]), "network": (ip.IPv4Network, ["10.0.0.0/8"], [[]]),
 "path": (pathlib.Path, ["/a"], [1]), "bytes": (bytes, ["abc"], [1]), "base64": (p.Base64Str, ["YWJj"], [1]),
 "secret": (p.SecretStr, ["a"], [1]), "regex": (re.Pattern, ["^a(?=b)"], ["("]),
 "byte size": (p.ByteSize, ["1KiB"], [-1]), "any": (Any, [1, None], []), "json value": (p.JsonValue, [{"a": [1]}], []),
 "decimal pattern": (Annotated[str, p.WithJsonSchema({"type": "string", "pattern": r"^(?!^[-+.]*$)[+-]?0*\d*\.?\d*$"}), p.AfterValidator(Decimal), p.PlainSerializer(str)], ["1.50"], ["+."]),
 "unicode pattern": (Annotated[str, Field(pattern=r"^[\p{L}\u00a0 ]+$")], ["Jörg\u00a0B"], ["1"]),
}
for name, (t, valid, invalid) in cases.items():
    a = p.TypeAdapter(t)
    for v in invalid:
        try:
            a.validate_json(json.dumps(v))
        except Exception:
            continue
        raise AssertionError((name, v))
    valid = [json.loads(a.dump_json(a.validate_json(json.dumps(v)))) for v in valid]
    print(json.dumps({"name": name, "schema": a.json_schema(), "valid": valid, "invalid": invalid}, separators=(",", ":"), ensure_ascii=False))
