"""Generated types and values. The oracle is independent of the SDK's own comparison."""

import dataclasses
import enum
from datetime import UTC, date, datetime, timedelta, timezone
from decimal import Decimal
from typing import Any
from uuid import UUID
from zoneinfo import ZoneInfo

import pydantic
from gestadb import GestaError, _codec
from gestadb._findings import Rules
from hypothesis import HealthCheck, Phase, given, settings
from hypothesis import strategies as st

EXACT = Rules(strict=True, reveal_hidden=True)

fixed = settings(
    max_examples=100,
    derandomize=True,
    database=None,
    deadline=None,
    suppress_health_check=[*HealthCheck],
    phases=[Phase.generate],  # shrinking a generated class takes minutes
)


class Color(enum.Enum):
    RED = "red"
    BLUE = "blue"


ZONES = [None, UTC, timezone(timedelta(hours=-3.5)), ZoneInfo("Europe/Berlin"), ZoneInfo("Australia/Lord_Howe")]
TEXT = st.text('a1é"\\\0😀', max_size=4)
KEYS = {str: TEXT, int: st.integers(), UUID: st.uuids(), date: st.dates(), Color: st.sampled_from(Color)}
SCALARS = KEYS | {
    datetime: st.datetimes(datetime(1990, 1, 1), datetime(2100, 1, 1), timezones=st.sampled_from(ZONES)),
    pydantic.SecretStr: TEXT.map(pydantic.SecretStr),
    pydantic.SecretBytes: st.binary(max_size=4).map(pydantic.SecretBytes),
    bytes: st.binary(max_size=4),
    bool: st.booleans(),
    float: st.floats(allow_nan=False, allow_infinity=False),
    Decimal: st.decimals(allow_nan=False, allow_infinity=False),
    timedelta: st.timedeltas(timedelta(days=-9999), timedelta(days=9999)),
}
OPTIONS = [{}, {"exclude": True}, {"alias": "A"}, {"serialization_alias": "S"}, {"validation_alias": "V"}]


def define(draw, names, fields, base=None):
    """Return a new dataclass or model with these fields, and a strategy for its instances."""
    name = f"C{len(names)}"
    names.append(name)
    if issubclass(base, pydantic.BaseModel) if base else draw(st.booleans()):
        own = {}
        for key in fields.keys() - (base.model_fields if base else {}):
            options = draw(st.sampled_from(OPTIONS))
            options = {option: value is True or value + key for option, value in options.items()}
            own[key] = fields[key][0], pydantic.Field(**options)
        cls = pydantic.create_model(name, __base__=base, **dict(sorted(own.items())))
        build = cls.model_construct
    else:
        annotations = [(key, annotation) for key, (annotation, _) in fields.items()]
        cls = build = dataclasses.make_dataclass(name, annotations, bases=(base,) if base else ())
    return cls, st.fixed_dictionaries({key: values for key, (_, values) in fields.items()}).map(lambda v: build(**v))


def draw_type(draw, names, depth, ambiguous):
    """Return an annotation and a strategy for its values. Only with `ambiguous` may some values be refused."""
    shapes = ["union", "subclass", "list", "dict", "tuple", "optional"] * (depth > 0) + ["scalar", "set"]
    shape = draw(st.sampled_from(shapes + ["any", "scalars"] * ambiguous))
    scalars = st.sampled_from([*SCALARS.items()])
    if shape == "scalar":
        return draw(scalars)
    if shape == "any":
        return Any, draw_type(draw, names, max(depth - 1, 0), False)[1]
    if shape == "scalars":
        (a, first), (b, second) = draw(scalars), draw(scalars)
        return a | b, first | second
    key, keys = draw(st.sampled_from([*KEYS.items()]))
    if shape == "set":
        return set[key], st.sets(keys, max_size=3)
    item, items = inner = draw_type(draw, names, depth - 1, ambiguous)
    if shape in ("union", "subclass"):
        a, first = define(draw, names, {"x": inner})
        if shape == "subclass":
            return a, first | define(draw, names, {"x": inner, "y": (key, keys)}, a)[1]
        b, second = define(draw, names, {"x": inner})
        return a | b, second | first
    return {
        "list": (list[item], st.lists(items, min_size=1, max_size=3)),
        "dict": (dict[key, item], st.dictionaries(keys, items, min_size=1, max_size=2)),
        "tuple": (tuple[item, key], st.tuples(items, keys)),
        "optional": (item | None, items | st.none()),
    }[shape]


@st.composite
def objects(draw, ambiguous):
    names = []
    fields = {key: draw_type(draw, names, depth, ambiguous) for key, depth in [("a", 3), ("b", 0)]}
    return draw(define(draw, names, fields)[1])


def plain(value):
    """Return everything that an application can observe of a value, in a form that == compares."""
    if isinstance(value, pydantic.BaseModel) or dataclasses.is_dataclass(value):
        return type(value), plain(vars(value))
    if isinstance(value, dict):
        return {(type(key), key): plain(item) for key, item in value.items()}
    if isinstance(value, (list, tuple)):
        return [*map(plain, value)]
    if isinstance(value, datetime):
        return value.isoformat(), getattr(value.tzinfo, "key", None)
    return type(value), value, None if isinstance(value, set) else str(value)


def check(value):
    content_type, data = _codec.encode(value, None, EXACT)
    assert plain(_codec.decode(content_type, data, type(value))) == plain(value)
    adapter = pydantic.TypeAdapter(type(value))
    try:
        released = adapter.dump_json(value, by_alias=True, round_trip=True, warnings=False)
        read = adapter.validate_json(released, strict=dataclasses.is_dataclass(value) or None)
    except ValueError:
        return
    if plain(read) == plain(value):
        assert data == released


@fixed
@given(objects(ambiguous=False))
def test_precisely_annotated_values_arrive_unchanged(value):
    check(value)


@fixed
@given(objects(ambiguous=True))
def test_other_values_arrive_unchanged_or_are_refused(value):
    try:
        _codec.encode(value, None, EXACT)
    except GestaError as error:
        assert error.code == "invalid"
        assert error.details["field"].startswith("data.")
    else:
        check(value)


def check_exclusions(value, stored):
    """Check that JSON has no key for an excluded field."""
    if isinstance(value, pydantic.BaseModel):
        for name, field in type(value).model_fields.items():
            key = field.serialization_alias or name
            if key in stored:
                assert not field.exclude
                check_exclusions(getattr(value, name), stored[key])
    elif dataclasses.is_dataclass(value):
        for name in vars(value).keys() & stored.keys():
            check_exclusions(getattr(value, name), stored[name])
    elif isinstance(value, dict):
        check_exclusions([*value.values()], [*stored.values()])
    elif isinstance(value, (list, tuple)):
        for item, stored_item in zip(value, stored, strict=True):
            check_exclusions(item, stored_item)


@fixed
@given(objects(ambiguous=False))
def test_excluded_fields_are_omitted_without_an_error(value):
    for _, data in (_codec.encode(value), _codec.encode_reply(value, Rules(strict=True))):
        check_exclusions(value, _codec.decode(_codec.JSON, data, None))
