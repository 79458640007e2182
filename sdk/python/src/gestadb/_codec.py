"""The one encoding of events, commands, replies and states: bytes as they are, and everything else as JSON.

A value is encoded by pydantic, decoded again, and compared with the original. Only if it has changed is it encoded with
the additions in _schema, so the JSON of every other value is pydantic's. A value that still changes is refused.
"""

import contextlib
import functools
import json
import math
from collections.abc import Callable, Iterable, Iterator, Mapping
from collections.abc import Set as AbstractSet
from enum import Enum
from typing import Any, Generic, TypeVar, cast

import pydantic
import pydantic_core
from gestadb import _numbers, _schema
from gestadb._compare import SECRETS, SEQUENCES, Difference, classes_in, difference, fields_of
from gestadb._errors import GestaError, invalid

T = TypeVar("T")

JSON = "application/json"
BYTES = "application/octet-stream"

_JSON_TYPES = (dict, list, str, int, bool)  # without float, which pydantic may encode as Infinity
_ADDED_KEY = f'"{_schema.PREFIX}'.encode()


class Changed(GestaError):
    """A valid value that a reader would not get back."""

    written: type[Any] | None = None
    """The class of the part that a reader would get with another value."""


def is_json(content_type: str) -> bool:
    media_type = content_type.partition(";")[0].strip().lower()
    return media_type in ("", JSON, "text/json") or media_type.endswith("+json")


class Codec(Generic[T]):
    """Encodes and validates the values of one type. Errors have the code `invalid` and the path of the field."""

    def __init__(self, cls: type[T]) -> None:
        self._cls, self._name = cls, getattr(cls, "__name__", str(cls))
        self._binary = cls in (bytes, bytearray)
        self.content_type = BYTES if self._binary else JSON
        self._annotated = _is_class(cls) or (hasattr(cls, "_fields") and bool(getattr(cls, "__annotations__", None)))
        try:
            self._adapter: pydantic.TypeAdapter[Any] = pydantic.TypeAdapter(bytes if self._binary else cls)
        except pydantic.PydanticUserError as e:
            raise invalid("data", f"cannot encode {self._name} as JSON; use a dataclass or a pydantic model") from e
        # A pydantic type has its own configuration. For other types, "2" is not an int.
        self._strict = None if hasattr(cls, "__pydantic_validator__") else True

    @functools.cached_property
    def _schema(self) -> _schema.Schema:
        self._adapter.validator.title  # noqa: B018 (completes a deferred schema, or reports an undefined name)
        return _schema.Schema(self._adapter.core_schema, lambda cls: codec_for(cls)._schema, self._strict)

    @functools.cached_property
    def _plain(self) -> Any:
        """pydantic's own validator."""
        return self._adapter.validator

    @functools.cached_property
    def _validator(self) -> Any:
        return self._schema.key_reader if self._schema.has_unread_keys else self._plain

    @functools.cached_property
    def _reordered(self) -> "list[Codec[T]]":
        """The codecs of this type with each other member first in its unions, except for those within classes."""
        codecs = []
        for schema in self._schema.reordered():
            codec = Codec(self._cls)
            codec._schema, codec._plain = schema, schema.validator
            codecs.append(codec)
        return codecs

    def encode_undeclared(self, value: T) -> bytes:
        """Encode a value whose reader chooses the type, and with it the parameter of a generic class."""
        try:
            return self.encode(value)
        except Changed as e:
            generic: Any = self._cls
            if e.written and len(getattr(generic, "__parameters__", ())) == 1:
                with contextlib.suppress(GestaError):
                    return codec_for(generic[e.written]).round_trip(value)[0]
            raise

    def encode(self, value: T) -> bytes:
        """Encode a value of exactly this type. A dataclass or a model is validated."""
        if self._annotated or self._binary:
            return self.round_trip(value)[0]
        try:
            data = self._dump(self._adapter.serializer, value)
            if type(value) in _JSON_TYPES and pydantic_core.from_json(data) == value:
                return data
        except (ValueError, TypeError) as e:
            self._check_circular(e)
            return self._dump_untyped(value, None)
        return self._dump_untyped(value, data)

    def encode_and_read(self, value: T) -> tuple[bytes, T]:
        """Return the result of `encode`, and what it decodes to."""
        if self._annotated or self._binary:
            return self.round_trip(value)
        return (data := self.encode(value)), self.decode(JSON, data)

    def decode(self, content_type: str, data: bytes) -> T:
        """Decode and validate a value. Missing data counts as an empty object."""
        if self._binary:
            return cast(T, data)
        if content_type != JSON and not is_json(content_type):
            raise invalid("data", f"cannot decode {self._name}: expected JSON, got content type {content_type}")
        schema = self._schema
        value: T
        try:
            if schema.has_decimals and _numbers.may_be_rounded(data):
                value = _numbers.validate_exactly(data, schema.read)
            elif _ADDED_KEY in data:
                value = schema.read(data)
            else:
                value = self._validator.validate_json(data or b"{}", strict=self._strict)
        except pydantic.ValidationError as e:
            raise self._invalid(e, "data") from self._cause(e)
        if schema.has_unread_keys and schema.has_unions and _ADDED_KEY not in data:
            return self._keep_members(value, lambda: self._plain.validate_json(data or b"{}", strict=self._strict))
        return value

    def decode_undeclared(self, content_type: str, data: bytes, event_type: str) -> T:
        """Decode a value whose writer did not know this type, and so has not marked the members of its unions."""
        value = self.decode(content_type, data)
        if not self._reordered:
            return value
        found = {tuple(classes_in(value)): value}
        for codec in self._reordered:
            other = codec.decode(content_type, data)
            found.setdefault(tuple(classes_in(other)), other)
        if len(found) == 1:
            return value
        matches = [other for other in found.values() if type(other).__name__ == event_type]
        matches = matches or [other for other in found.values() if _is_encoded_as(other, data)]
        if len(matches) == 1:
            return matches[0]
        remedy = "read it as one class, give each class a Literal field, or put the union in a dataclass or a model"
        raise invalid("data", f"cannot decode {self._cls}: the data matches several members of the union; {remedy}")

    def decode_row(self, row: dict[str, Any], json_columns: Mapping[str, str], field: str) -> T:
        """Validate a row of a query, whose `json_columns` are not parsed yet."""
        number = _numbers.parse if self._schema.has_decimals else None
        row = row | {name: json.loads(text, parse_float=number) for name, text in json_columns.items()}
        added = any(_schema.PREFIX in text for text in json_columns.values())
        try:
            value: T = (self._schema.reader if added else self._validator).validate_python(row)
        except pydantic.ValidationError as e:
            raise self._invalid(e, field) from self._cause(e)
        if self._schema.has_unread_keys and self._schema.has_unions and not added:
            return self._keep_members(value, lambda: self._plain.validate_python(row))
        return value

    @staticmethod
    def _keep_members(value: T, validate: Callable[[], T]) -> T:
        """Return pydantic's own result if reading further keys has made a union choose another member."""
        try:
            own = validate()
        except pydantic.ValidationError:
            return value
        return value if classes_in(own) == classes_in(value) else own

    def round_trip(self, value: T) -> tuple[bytes, T]:
        """Return the encoded value, and the value that a reader will get from it."""
        if self._binary:
            return (data := bytes(cast(bytes, value))), cast(T, data)
        try:
            data = self._dump(self._adapter.serializer, value)
            read = self.decode(JSON, data)
        except Exception as e:  # the writer may succeed, and reports the error otherwise
            self._check_circular(e)
            return self._write(value, set())
        if not difference(value, read):
            return data, read
        value = self._converted(value)
        return self._write(value, _suspects(found)) if (found := difference(value, read)) else (data, read)

    def _write(self, value: T, tagged: set[type[Any]]) -> tuple[bytes, T]:
        """Encode a value that pydantic changes. Store the names of further classes until a reader gets it back."""
        _check_iterators(value, "data")
        token = _schema.tagged.set(tagged)
        try:
            data = self._dump(self._schema.writer, value)
            read = self.decode(JSON, data)
        except Exception as e:  # possibly from the validation of a look-alike class
            suspects = set(classes_in(value)) - {type(value)}
            if not suspects <= tagged:
                with contextlib.suppress(Exception):
                    return self._write(value, tagged | suspects)
            if isinstance(e, (ValueError, TypeError, AttributeError)):
                raise self._unencodable(value, e) from e
            if isinstance(e, GestaError) and e.code == "invalid":
                _check_scalars(value, "data")
            raise
        finally:
            _schema.tagged.reset(token)
        if not (found := difference(value, read) and difference(self._converted(value), read)):
            return data, read
        if (suspects := _suspects(found)) <= tagged:
            raise self._changed(found)
        return self._write(value, tagged | suspects)

    def _check_circular(self, error: Exception) -> None:
        if "Circular reference detected" in str(error):
            raise invalid("data", f"cannot encode {self._name}: it contains itself or is nested too deeply") from error

    def _converted(self, value: T) -> T:
        """Return what validation makes of a value, unless it would change it again at each transfer."""
        with contextlib.suppress(Exception):  # validators need not accept their own results
            converted: T = self._schema.convert(value)
            if not difference(converted, self._schema.convert(converted)):
                return converted
        return value

    @staticmethod
    def _dump(serializer: pydantic_core.SchemaSerializer, value: object) -> bytes:
        return serializer.to_json(value, by_alias=True, round_trip=True, warnings=False)

    def _dump_untyped(self, value: object, dumped: bytes | None) -> bytes:
        complete = untyped(value, "data")
        if complete is value and dumped is not None:
            return dumped
        _check_iterators(value, "data")
        try:
            return self._dump(self._adapter.serializer if complete is value else _ANY.serializer, complete)
        except (ValueError, TypeError, AttributeError) as e:
            raise self._unencodable(value, e) from e

    def _invalid(self, error: pydantic.ValidationError, root: str) -> GestaError:
        problem = error.errors(include_url=False, include_input=False)[0]
        field = ".".join([root, *(step for step in map(str, problem["loc"]) if not _is_internal(step))])
        return invalid(field, f"invalid {self._name}: {field}: {problem['msg']}")

    def _cause(self, error: pydantic.ValidationError) -> Exception | None:
        return None if self._schema.has_secrets else error  # a traceback would quote its input

    def _unencodable(self, value: object, error: Exception) -> GestaError:
        _check_scalars(value, "data", skip=() if "invalid utf-8" in str(error) else (bytes, bytearray))
        return invalid("data", f"cannot encode {self._name}: {error}")

    def _changed(self, found: Difference) -> GestaError:
        field = ".".join(["data", *map(str, found.path)])
        _check_keys(found.written, field)
        written, read = type(found.written).__name__, type(found.read).__name__
        if isinstance(found.written, float) and not math.isfinite(found.written):
            problem = _not_finite(found.written)
        elif isinstance(found.written, Mapping) and isinstance(found.read, Mapping):
            problem = "its keys would change; annotate their type, such as dict[int, Decimal] instead of dict"
        elif written != read:
            problem = (
                f"this {written} would be read back as {read}; annotate the field as {written}, "
                "without Any or another type that has the same JSON, or convert the value first"
            )
        else:
            problem = (
                f"this {written} would be read back with another value; annotate it precisely, and check that its "
                "serializers, validators and aliases reverse each other, and that it does not have init=False"
            )
        error = Changed("invalid", f"cannot store {self._name}: {field}: {problem}", {"field": field})
        error.written = type(found.written)
        return error


codec_for = cast(Callable[[type[Any]], Codec[Any]], functools.lru_cache(maxsize=1024)(Codec))

_ANY = pydantic.TypeAdapter[Any](Any)


def _is_class(cls: Any) -> bool:
    return isinstance(cls, type) and fields_of(cls) is not None


def _is_encoded_as(value: object, data: bytes) -> bool:
    with contextlib.suppress(GestaError):
        return bool(decode(*encode(value), None) == decode(JSON, data or b"{}", None))
    return False


def _is_internal(step: str) -> bool:
    return step.startswith((_schema.PREFIX, "tagged-union["))


def _suspects(found: Difference) -> set[type[Any]]:
    """Return the classes whose names may remove a difference."""
    cls: type = type(found.written)
    return {cls} if fields_of(cls) is not None else set(classes_in(found.written))


def _not_finite(value: float) -> str:
    return f'cannot encode {value} as JSON; use None, or a pydantic model with ser_json_inf_nan="strings"'


def _parts(value: Any) -> Iterable[tuple[Any, Any]] | None:
    """Return the fields or items of a value with their keys, or None for a scalar."""
    if (fields := fields_of(value.__class__)) is not None:
        return [(name, getattr(value, name, None)) for name in fields]
    if isinstance(value, Mapping):
        return value.items()
    return enumerate(value) if isinstance(value, (AbstractSet, *SEQUENCES)) else None


def _check_iterators(value: Any, field: str) -> None:
    """Refuse to encode a value a second time if the first time has consumed a part of it."""
    if isinstance(value, Iterator):
        raise Changed("invalid", f"{field}: an iterator can be read only once; pass a list", {"field": field})
    for step, item in _parts(value) or ():
        _check_iterators(item, f"{field}.{step}")


def _check_scalars(value: Any, field: str, skip: tuple[type, ...] = (object,)) -> None:
    """Raise an error for the first part of a value that has no JSON, if there is one. Floats are never skipped."""
    if (items := _parts(value)) is None:
        if isinstance(value, float) and not math.isfinite(value):
            raise invalid(field, f"{field}: {_not_finite(value)}")
        if not isinstance(value, skip):
            try:
                pydantic_core.to_json(value)
            except ValueError as e:
                remedy = "annotate its type, convert it, or keep it in a private attribute"
                raise invalid(field, f"{field}: cannot encode this {type(value).__name__}; {remedy}: {e}") from e
        return
    _check_keys(value, field)
    for step, item in items:
        _check_scalars(item, f"{field}.{step}", skip)


def _check_keys(value: Any, field: str) -> None:
    """Refuse a dict with a key that consists of several values."""
    for key in value if isinstance(value, Mapping) else ():
        if type(key) is not str and _parts(key) is not None and not isinstance(key, Enum):
            remedy = "use string keys, or a list of (key, value) pairs"
            raise invalid(field, f"{field}: a {type(key).__name__} cannot be a key in JSON; {remedy}")


def untyped(value: Any, field: str) -> Any:
    """Return a value without annotations, or a replacement if its JSON would lose something that a reader needs."""
    if isinstance(value, SECRETS):
        return untyped(value.get_secret_value(), field)
    if isinstance(value, (bytes, bytearray)):
        return written if isinstance(written := _schema.write_bytes(value), dict) else value
    if fields_of(value.__class__) is not None:
        return _untyped_object(value, field)
    if isinstance(value, Mapping):
        items = {key: untyped(item, f"{field}.{key}") for key, item in value.items()}
        if any(type(key) is not str for key in value):
            _check_keys(value, field)
            with contextlib.suppress(ValueError, TypeError):  # encoding reports a key that has no JSON
                keys = pydantic_core.to_jsonable_python(dict.fromkeys(value))
                if len(keys) < len(value) or any(isinstance(key, SECRETS) for key in value):
                    raise invalid(field, f"{field}: its keys would change in JSON; use distinct strings")
        return value if all(items[key] is item for key, item in value.items()) else items
    if isinstance(value, (AbstractSet, *SEQUENCES)):
        members = [untyped(item, f"{field}.{i}") for i, item in enumerate(value)]
        return value if all(a is b for a, b in zip(members, value, strict=True)) else members
    if isinstance(value, float):
        _check_scalars(value, field)
    return value


def _untyped_object(value: Any, field: str) -> Any:
    try:
        codec = codec_for(type(value))
        data = codec.encode_undeclared(value)
    except Changed as e:
        path = field + e.details["field"].removeprefix("data")
        raise invalid(path, e.message.replace(e.details["field"], path, 1)) from e
    except (GestaError, pydantic.PydanticUserError):  # without annotations, the value need not be valid
        return _unvalidated_object(value, field)
    with contextlib.suppress(ValueError, TypeError):
        if data == codec._dump(codec._adapter.serializer, value):
            return value
    return pydantic_core.from_json(data)


def _unvalidated_object(value: Any, field: str) -> Any:
    fields = {name: getattr(value, name, None) for name in fields_of(value.__class__) or ()}
    return value if (complete := untyped(fields, field)) is fields else complete


def encode(value: object, declared: type[Any] | None = None) -> tuple[str, bytes]:
    """Return the content type and encoding of any value. A dataclass or a model is validated, and None has no data.

    `declared` is the type that the reader will decode, if it is known.
    """
    if value is None:
        return "", b""
    cls: type = type(value)
    codec = codec_for(cls)
    if declared and declared is not cls and codec.content_type == codec_for(declared).content_type == JSON:
        if _is_class(declared) and isinstance(value, declared):
            return JSON, codec_for(declared).encode(value)
        try:
            return JSON, codec_for(declared).round_trip(value)[0]
        except GestaError as e:  # the reader validates a value of another type, and converts it to its own
            if isinstance(e, Changed) and not _is_class(declared) and e.details["field"] != "data":
                raise
            _check_iterators(value, "data")
    return codec.content_type, codec.encode(value) if declared is cls else codec.encode_undeclared(value)


def decode(content_type: str, data: bytes, cls: type[T] | None, event_type: str = "") -> T | Any:
    """Decode data into cls. Without a class, return parsed JSON, the bytes of other content, or None for no data."""
    if cls is not None:
        return codec_for(cls).decode_undeclared(content_type, data, event_type)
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
