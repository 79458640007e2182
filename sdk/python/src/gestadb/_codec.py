"""The one encoding of events, commands, replies and states: bytes as they are, and everything else as JSON."""

import dataclasses
import functools
import math
from collections.abc import Callable
from typing import Any, Generic, TypeVar, cast

import pydantic
import pydantic_core
from gestadb._errors import invalid

T = TypeVar("T")

JSON = "application/json"
BYTES = "application/octet-stream"


def is_json(content_type: str) -> bool:
    media_type = content_type.partition(";")[0].strip().lower()
    return media_type in ("", JSON, "text/json") or media_type.endswith("+json")


def _check_finite(value: object, field: str) -> None:
    """Reject NaN and infinity, which pydantic would store as null."""
    if isinstance(value, float):
        if not math.isfinite(value):
            raise invalid(field, f"{field}: cannot encode {value} as JSON")
    elif isinstance(value, (dict, list, tuple, set, frozenset)):
        for name, item in value.items() if isinstance(value, dict) else enumerate(value):
            if not isinstance(item, (str, int)):
                _check_finite(item, f"{field}.{name}")


class Codec(Generic[T]):
    """Encodes and validates the values of one type. Errors have the code `invalid` and the path of the field."""

    def __init__(self, cls: type[T]) -> None:
        self._name = getattr(cls, "__name__", str(cls))
        self._adapter: pydantic.TypeAdapter[T] | None = None
        self.content_type = BYTES
        self.has_schema = False
        if cls in (bytes, bytearray):
            return
        self.content_type = JSON
        try:
            self._adapter = pydantic.TypeAdapter(cls)
        except pydantic.PydanticUserError as e:
            raise invalid("data", f"cannot encode {self._name} as JSON; use a dataclass or a pydantic model") from e
        # A pydantic type has its own configuration. For other types, "2" is not an int.
        self._strict = None if hasattr(cls, "__pydantic_validator__") else True
        self.has_schema = self._strict is None or dataclasses.is_dataclass(cls)
        self._finite = "ser_json_inf_nan" not in getattr(cls, "model_config", {})

    def encode(self, value: T) -> bytes:
        """Encode a value without validating it."""
        if self._adapter is None:
            return bytes(cast(bytes, value))
        try:
            data = self._adapter.dump_json(value, by_alias=True, round_trip=True, warnings=False)
            if b"null" in data and self._finite:
                _check_finite(self._adapter.dump_python(value, by_alias=True, round_trip=True, warnings=False), "data")
        except (ValueError, TypeError, AttributeError) as e:
            raise invalid("data", f"cannot encode {self._name}: {e}") from e
        return data

    def decode(self, content_type: str, data: bytes) -> T:
        """Decode and validate a value. Missing data counts as an empty object."""
        if self._adapter is None:
            return cast(T, data)
        if content_type != JSON and not is_json(content_type):
            raise invalid("data", f"cannot decode {self._name}: expected JSON, got content type {content_type}")
        try:
            return self._adapter.validate_json(data or b"{}", strict=self._strict)
        except pydantic.ValidationError as e:
            problem = e.errors(include_url=False, include_input=False)[0]
            field = ".".join(["data", *map(str, problem["loc"])])
            raise invalid(field, f"invalid {self._name}: {field}: {problem['msg']}") from e

    def round_trip(self, value: T) -> tuple[bytes, T]:
        """Return the encoded value, and the value that a reader will get from it."""
        data = self.encode(value)
        return data, self.decode(self.content_type, data)


codec_for = cast(Callable[[type[Any]], Codec[Any]], functools.lru_cache(maxsize=1024)(Codec))


def encode(value: object) -> tuple[str, bytes]:
    """Return the content type and encoding of any value. A dataclass or a model is validated, and None has no data."""
    if value is None:
        return "", b""
    codec = codec_for(type(value))
    return codec.content_type, codec.round_trip(value)[0] if codec.has_schema else codec.encode(value)


def decode(content_type: str, data: bytes, cls: type[T] | None) -> T | Any:
    """Decode data into cls. Without a class, return parsed JSON, the bytes of other content, or None for no data."""
    if cls is not None:
        return codec_for(cls).decode(content_type, data)
    if not data:
        return None
    if content_type != JSON and not is_json(content_type):
        return data
    try:
        return pydantic_core.from_json(data)
    except ValueError as e:
        if not content_type:
            return data
        raise invalid("data", f"malformed JSON: {e}") from e
