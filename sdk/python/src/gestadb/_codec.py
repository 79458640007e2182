"""The one encoding of events, commands, replies and states: JSON, except for bytes and Protobuf messages.

A value is encoded by pydantic, decoded again, and compared with the original. Only if it has changed is it encoded with
the additions in _writer, so the JSON of every other value is pydantic's. What still changes is reported.
"""

import contextlib
import functools
import json
import math
from collections import deque
from collections.abc import Callable, Iterator, Mapping
from collections.abc import Set as AbstractSet
from types import UnionType
from typing import Any, Generic, TypeVar, Union, cast, get_args, get_origin

import pydantic
import pydantic_core
from gestadb import _numbers, _protobuf, _schema
from gestadb._compare import (
    SECRETS,
    SEQUENCES,
    Attribute,
    Path,
    classes_in,
    differences,
    distinct_parts,
    fields_of,
    has_only_scalars,
    parts_of,
    walk,
    with_names,
)
from gestadb._errors import GestaError, invalid
from gestadb._findings import DEFAULT, REVEAL, Effect, Finding, Rules, dotted
from gestadb._pb import entities_pb2
from gestadb._round_trip import (
    EXCLUDED_FIELD,
    ITERATOR,
    MASKED_SECRET,
    STORED_SECRET,
    Attempt,
    Encoded,
    RoundTrip,
    changed,
    composite_key,
    not_finite,
)
from gestadb._sets import sort_sets
from gestadb._unsupported import unsupported
from gestadb._writer import Mode, Writer, declared_exclusions, write_bytes

T = TypeVar("T")

JSON = "application/json"
BYTES = "application/octet-stream"

_JSON_TYPES = (dict, list, str, int, bool)  # without float, which pydantic may encode as Infinity
_ADDED_KEY = f'"{_schema.PREFIX}'.encode()


def is_json(content_type: str) -> bool:
    media_type = content_type.partition(";")[0].strip().lower()
    return media_type in ("", JSON, "text/json") or media_type.endswith("+json")


class Codec(Generic[T]):
    """Encodes and validates the values of one type. Errors have the code `invalid` and the path of the field."""

    def __init__(self, cls: type[T]) -> None:
        self._cls, self._name = cls, getattr(cls, "__name__", str(cls))
        self._binary = cls in (bytes, bytearray)
        self.content_type = BYTES if self._binary else JSON
        self._is_class = _is_class(cls)
        self._annotated = self._is_class or (hasattr(cls, "_fields") and bool(getattr(cls, "__annotations__", None)))
        try:
            self._adapter: pydantic.TypeAdapter[Any] = pydantic.TypeAdapter(bytes if self._binary else cls)
        except pydantic.PydanticUserError as e:
            raise unsupported(cls, self._name, e) from e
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

    @functools.cached_property
    def _narrowed(self) -> "list[Codec[T]]":
        """For a generic class such as Page[A | B], the codecs of Page[A] and Page[B]."""
        generic: Any = get_origin(self._cls)
        # Expand `type E = A | B`, but not E[int], whose value would lack the int.
        arguments = [a if get_origin(a) else getattr(a, "__value__", a) for a in get_args(self._cls)]
        if len(arguments) != 1 or get_origin(arguments[0]) not in (Union, UnionType) or not _is_class(generic):
            return []
        return [codec_for(generic[member]) for member in get_args(arguments[0])]

    @property
    def omits_fields(self) -> bool:
        """Whether the type declares excluded fields or private attributes."""
        try:
            return self._schema.has_exclusions or self._schema.has_private
        except (pydantic.PydanticUserError, pydantic.PydanticUndefinedAnnotation):  # the first value reports it
            return False

    def encode_undeclared(self, value: T, mode: Mode) -> Encoded:
        """Encode a value whose reader chooses the type, and with it the parameter of a generic class."""
        encoded = self.round_trip(value, mode) if self._is_class else self.encode(value, mode)
        generic: Any = self._cls
        if encoded.findings and encoded.findings[0].cls and len(getattr(generic, "__parameters__", ())) == 1:
            with contextlib.suppress(GestaError):
                specific = codec_for(generic[encoded.findings[0].cls]).round_trip(value, mode)
                if not _changes(specific):
                    return specific
        return encoded

    def encode(self, value: T, mode: Mode) -> Encoded:
        """Encode a value of exactly this type. A dataclass or a model is validated."""
        if self._annotated or self._binary:
            try:
                return self.round_trip(value, mode)
            except GestaError as e:
                if self._is_class:
                    raise
                return self._encode_invalid_tuple(value, mode, e)
        value = _WRITER.read_ahead(value, mode)
        try:
            data = self._dump(self._adapter.serializer, value)
            if type(value) in _JSON_TYPES and pydantic_core.from_json(data) == value:
                return Encoded(data)
        except (ValueError, TypeError) as e:
            self._check_circular(e)
            return self._dump_untyped(value, None, mode)
        return self._dump_untyped(value, data, mode)

    def encode_and_read(self, value: T, mode: Mode) -> Encoded:
        """Return the result of `encode`, with what it decodes to."""
        if self._annotated or self._binary:
            return self.round_trip(value, mode)
        encoded = self.encode(value, mode)
        read = self.decode(JSON, encoded.data)
        reported = {finding.path for finding in encoded.findings}
        changes = [] if read == value else [changed(d) for d in differences(value, read) if d.path not in reported]
        return Encoded(encoded.data, read, [*encoded.findings, *changes])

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
                value = schema.read(data or b"{}", self._validator)
        except pydantic.ValidationError as e:
            raise self._invalid(e, "data") from self._cause(e)
        if schema.has_unread_keys and schema.has_unions and _ADDED_KEY not in data:
            return self._keep_members(value, lambda: self._plain.validate_json(data or b"{}", strict=self._strict))
        return value

    def decode_undeclared(self, content_type: str, data: bytes, event_type: str, strict: bool) -> T:
        """Decode a value whose writer did not know this type, and so has not marked the members of its unions."""
        value = self.decode(content_type, data)
        if self._narrowed:
            self._check_type_argument(value, data)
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
        problem = f"the data matches several members of the union; {remedy}"
        if strict:
            raise invalid("data", f"cannot decode {self._cls}: {problem}")
        DEFAULT.report([Finding(Effect.CHANGED, (), problem)], self._cls, str(self._cls))
        return value

    def _check_type_argument(self, value: T, data: bytes) -> None:
        """Warn if another member has the same JSON. It is no error, since strict readers of 0.5 accept such data."""
        for codec in self._narrowed:
            try:
                other = codec.decode(JSON, data)
                ambiguous = classes_in(other) != classes_in(value) and _is_encoded_as(other, data)
            except Exception:  # a validator may raise anything for a type that the caller did not ask for
                continue
            if ambiguous:
                remedy = "give each class a Literal field, or put the value in a class that is not generic"
                problem = f"the data matches several members of the union; {remedy}"
                DEFAULT.report([Finding(Effect.CHANGED, (), problem)], self._cls, str(self._cls))

    def decode_row(self, row: dict[str, Any], json_columns: Mapping[str, str], field: str) -> T:
        """Validate a row of a query, whose `json_columns` are not parsed yet."""
        number = _numbers.parse if self._schema.has_decimals else None
        row = row | {name: json.loads(text, parse_float=number) for name, text in json_columns.items()}
        added = any(_schema.PREFIX in text for text in json_columns.values())
        try:
            value: T = self._schema.read_row(row, self._schema.reader if added else self._validator)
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

    def round_trip(self, value: T, mode: Mode = Mode.STORE) -> Encoded:
        """Return the encoded value, and the value that a reader will get from it."""
        if self._binary:
            data = bytes(cast(bytes, value))
            return Encoded(data, data)
        flat = has_only_scalars(value)  # as most commands and events are
        if not flat or self._schema.has_iterables:
            value = _WRITER.read_ahead(value, mode)
        try:
            data = self._dump(self._adapter.serializer, value)
            read = self.decode(JSON, data)
        except Exception as e:  # the writer may succeed, and reports the error otherwise
            self._check_circular(e)
            plain = Attempt(error=e)
        else:
            if flat and type(read) is type(value) and read.__dict__ == value.__dict__:
                return Encoded(data, read)
            if not differences(value, read) and not _WRITER.is_required(self._schema, value, mode):
                return Encoded(data, read)
            plain = Attempt(data=data, read=read)
        with self._explaining(value):
            return self._search(value, mode).encode(plain)

    def encode_invalid(self, value: T, mode: Mode) -> Encoded:
        """Encode a value that does not match its annotations."""
        with self._explaining(value):
            return self._search(value, mode).encode_invalid()

    def _encode_invalid_tuple(self, value: T, mode: Mode, error: GestaError) -> Encoded:
        """Encode a NamedTuple that does not match its annotations. A reader can still use it as a list."""
        if _iterators(value):
            raise error
        encoded = self.encode_invalid(value, mode)
        path = tuple(error.details.get("field", "").split(".")[1:])
        path = with_names(path, getattr(value, "_fields", ()))
        finding = Finding(Effect.CHANGED, path, "this value does not match its annotation; convert it first")
        return Encoded(encoded.data, findings=[finding, *encoded.findings])

    def _search(self, value: T, mode: Mode) -> RoundTrip:
        return RoundTrip(_WRITER, self._schema, functools.partial(self.decode, JSON), value, mode)

    @contextlib.contextmanager
    def _explaining(self, value: object) -> Iterator[None]:
        """Replace an error with one that names the part of the value that has no JSON."""
        try:
            yield
        except (ValueError, TypeError, AttributeError) as e:
            raise self._unencodable(value, e) from e
        except GestaError as e:
            if e.code == "invalid":
                _check_scalars(value)
            raise

    def _check_circular(self, error: Exception) -> None:
        if "Circular reference detected" in str(error):
            raise invalid("data", f"cannot encode {self._name}: it contains itself or is nested too deeply") from error

    @staticmethod
    def _dump(serializer: pydantic_core.SchemaSerializer, value: object) -> bytes:
        return serializer.to_json(value, by_alias=True, round_trip=True, warnings=False)

    def _dump_untyped(self, value: object, dumped: bytes | None, mode: Mode) -> Encoded:
        untyped = _Untyped(mode)
        complete = untyped.replace(value, ())
        if complete is value and dumped is not None:
            return Encoded(dumped, findings=untyped.findings)
        consumed = _iterators(value)
        if consumed and (dumped is None or _WRITER.needs_schema(value)):
            raise invalid(dotted(consumed[0]), f"{dotted(consumed[0])}: {ITERATOR}")
        if consumed and dumped:
            problem = f"{ITERATOR}, or else the secrets, subclasses and time zones beside it are not kept"
            return Encoded(dumped, findings=[Finding(Effect.CHANGED, consumed[0], problem)])
        try:
            data = self._dump(self._adapter.serializer if complete is value else _ANY.serializer, complete)
            return Encoded(data, findings=untyped.findings)
        except (ValueError, TypeError, AttributeError) as e:
            raise self._unencodable(value, e) from e

    def _invalid(self, error: pydantic.ValidationError, root: str) -> GestaError:
        problem = error.errors(include_url=False, include_input=False)[0]
        field = ".".join([root, *(step for step in map(str, problem["loc"]) if not _is_internal(step))])
        message = f"invalid {self._name}: {field}: {problem['msg']}"
        if problem["type"].startswith("missing") and self._schema.has_exclusions:
            message += f"; if it is excluded, give it a default, or {REVEAL} that writes it"
        return invalid(field, message)

    def _cause(self, error: pydantic.ValidationError) -> Exception | None:
        return None if self._schema.has_secrets else error  # a traceback would quote its input

    def _unencodable(self, value: object, error: Exception) -> GestaError:
        _check_scalars(value, skip=() if "invalid utf-8" in str(error) else (bytes, bytearray))
        return invalid("data", f"cannot encode {self._name}: {error}")


class _MessageCodec(Codec[T]):
    """Encodes a generated Protobuf class, whose messages hide nothing and are read back unchanged."""

    def __init__(self, cls: type[T]) -> None:
        self._cls = cls
        self._is_class = False
        self.content_type = _protobuf.CONTENT_TYPE

    @property
    def omits_fields(self) -> bool:
        return False

    def encode(self, value: T, mode: Mode) -> Encoded:
        return Encoded(_protobuf.encode(self._cls, value))

    def encode_and_read(self, value: T, mode: Mode) -> Encoded:
        return self.round_trip(value)

    def round_trip(self, value: T, mode: Mode = Mode.STORE) -> Encoded:
        data = _protobuf.encode(self._cls, value)
        return Encoded(data, self.decode(self.content_type, data))

    def decode(self, content_type: str, data: bytes) -> T:
        return cast(T, _protobuf.decode(self._cls, data, is_json(content_type)))

    def decode_undeclared(self, content_type: str, data: bytes, event_type: str, strict: bool) -> T:
        return self.decode(content_type, data)


def _new_codec(cls: type[T]) -> Codec[T]:
    return _MessageCodec(cls) if _protobuf.name_of(cls) else Codec(cls)


codec_for = cast(Callable[[type[Any]], Codec[Any]], functools.lru_cache(maxsize=1024)(_new_codec))

_WRITER = Writer(lambda cls: codec_for(cls)._schema)
_ANY = pydantic.TypeAdapter[Any](Any)


def _is_class(cls: Any) -> bool:
    return isinstance(cls, type) and fields_of(cls) is not None


def _is_encoded_as(value: object, data: bytes) -> bool:
    with contextlib.suppress(GestaError):
        for mode in Mode:
            encoded = codec_for(type(value)).encode_undeclared(value, mode)
            if decode(JSON, encoded.data, None) == decode(JSON, data or b"{}", None):
                return True
    return False


def _is_internal(step: str) -> bool:
    return step.startswith((_schema.PREFIX, "tagged-union["))


def _changes(encoded: Encoded) -> list[Finding]:
    return [finding for finding in encoded.findings if finding.effect is Effect.CHANGED]


def _iterators(value: Any) -> list[Path]:
    """Return the parts of a value that its first encoding has consumed."""
    if not any(isinstance(part, Iterator) for part in distinct_parts(value)):
        return []
    return [path for path, part in walk(value) if isinstance(part, Iterator)]


def _check_scalars(value: Any, skip: tuple[type, ...] = (object,)) -> None:
    """Raise an error for the first part of a value that has no JSON, if there is one. Floats are never skipped."""
    for path, part in walk(value):
        field = dotted(path)
        problem = not_finite(part) if isinstance(part, float) and not math.isfinite(part) else composite_key(part)
        if problem:
            raise invalid(field, f"{field}: {problem}")
        if parts_of(part) is None and not isinstance(part, skip):
            try:
                pydantic_core.to_json(part)
            except ValueError as e:
                remedy = "annotate its type, convert it, or keep it in a private attribute"
                raise invalid(field, f"{field}: cannot encode this {type(part).__name__}; {remedy}: {e}") from e


class _Untyped:
    """Prepares a value without annotations, such as a dict, for pydantic. The objects in it have their own codecs."""

    def __init__(self, mode: Mode, root: str = "data") -> None:
        self._mode = mode
        self._root = root
        self.findings: list[Finding] = []

    def replace(self, value: Any, path: Path, finite: bool = True) -> Any:
        """Return a value, or a replacement if its JSON would be wrong. `finite` makes NaN and infinity an error."""
        if isinstance(value, SECRETS):
            if self._mode is Mode.REPLY:
                self.findings.append(Finding(Effect.HIDDEN, path, MASKED_SECRET))
                return str(value)
            if self._mode is Mode.STORE:
                self.findings.append(Finding(Effect.EXPOSED, path, STORED_SECRET))
            return self.replace(value.get_secret_value(), path)
        if isinstance(value, (bytes, bytearray)):
            written = write_bytes(value)
            return written if isinstance(written, dict) else value
        if fields_of(value.__class__) is not None:
            return self._replace_object(value, path)
        if isinstance(value, Mapping):
            items = {key: self.replace(item, (*path, key), finite) for key, item in value.items()}
            if any(type(key) is not str for key in value):
                self._check_keys(value, path)
            return value if all(items[key] is item for key, item in value.items()) else items
        if isinstance(value, (AbstractSet, *SEQUENCES)):
            finite = finite and not isinstance(value, deque)  # where a release has accepted them
            members = [self.replace(item, (*path, i), finite) for i, item in enumerate(value)]
            return value if all(a is b for a, b in zip(members, value, strict=True)) else members
        if isinstance(value, float) and not math.isfinite(value):
            field = dotted(path, self._root)
            if finite:
                raise invalid(field, f"{field}: {not_finite(value)}")
            self.findings.append(Finding(Effect.CHANGED, path, "this float is not finite, so it is stored as null"))
        return value

    def _check_keys(self, value: Mapping[Any, Any], path: Path) -> None:
        problem = composite_key(value)
        with contextlib.suppress(ValueError, TypeError):  # encoding reports a key that has no JSON
            keys = pydantic_core.to_jsonable_python(dict.fromkeys(value))
            if len(keys) < len(value) or any(isinstance(key, SECRETS) for key in value):
                problem = problem or "its keys would change in JSON; use distinct strings"
        if problem:
            self.findings.append(Finding(Effect.CHANGED, path, problem))

    def _replace_fields(self, value: Any, path: Path) -> Any:
        """Treat an object as a dict of its fields."""
        excluded = frozenset() if self._mode is Mode.REVEAL else declared_exclusions(value.__class__)
        self.findings += [Finding(Effect.HIDDEN, (*path, Attribute(name)), EXCLUDED_FIELD) for name in excluded]
        fields = {name: item for name, item in parts_of(value) or () if name not in excluded}
        complete = self.replace(fields, path)
        return value if complete is fields and not excluded else complete

    def _replace_object(self, value: Any, path: Path) -> Any:
        try:
            encoded = codec_for(type(value)).encode_undeclared(value, self._mode)
        except Exception:  # without annotations, the value need not be valid
            # A schema would reveal a dataclass that is in a field of another type.
            fits = isinstance(value, pydantic.BaseModel) or not _WRITER.needs_schema(value)
            hides = _WRITER.hides(type(value)) or (self._mode is Mode.REPLY and fits)
            if not hides or self._mode is Mode.REVEAL or not _WRITER.describes(type(value)):
                return self._replace_fields(value, path)
            encoded = codec_for(type(value)).encode_invalid(value, self._mode)
        self.findings += [finding._replace(path=(*path, *finding.path)) for finding in encoded.findings]
        # pydantic infers the fields of a dataclass in a collection, and so ignores what its annotations hide.
        declared = self._mode is Mode.REPLY and bool(encoded.findings)
        inferred = self._mode is not Mode.REVEAL and (declared or _WRITER.needs_schema(value))
        serializer = _ANY.serializer if inferred else codec_for(type(value))._adapter.serializer
        with contextlib.suppress(ValueError, TypeError):
            if encoded.data == Codec._dump(serializer, value):
                return value
        return pydantic_core.from_json(encoded.data)


def mode_of(rules: Rules, default: Mode = Mode.STORE) -> Mode:
    return Mode.REVEAL if rules.reveal_hidden else default


def with_sorted_sets(value: T, rules: Rules) -> T:
    """Prepare a started client's value so that its sets have the same encoding in every process."""
    if not rules.started or has_only_scalars(value) or not _may_have_sets(type(value)):
        return value
    return sort_sets(value)


def _may_have_sets(cls: type[Any]) -> bool:
    try:
        return not _is_class(cls) or codec_for(cls)._schema.may_have_sets
    except Exception:  # encoding reports a class that pydantic cannot describe
        return True


def parameter(value: object, field: str, rules: Rules) -> Any:
    """Return a parameter of a query as dicts, lists and scalars, in the form in which an event would store it."""
    untyped = _Untyped(mode_of(rules), field)
    complete = untyped.replace(_WRITER.read_ahead(with_sorted_sets(value, rules), mode_of(rules)), ())
    lost = [finding for finding in untyped.findings if finding.effect is not Effect.EXPOSED]
    rules.report(lost, type(value), "the parameter of a query", field)
    return pydantic_core.to_jsonable_python(complete)


def encode(
    value: object, declared: type[Any] | None = None, rules: Rules = DEFAULT, name: str | None = None
) -> tuple[str, bytes]:
    """Return the content type and encoding of a command or an event. A dataclass or a model is validated.

    None has no data. `declared` is the type that the reader will decode, if it is known. `name` appears in warnings.
    """
    if value is None:
        return "", b""
    cls: type = type(value)
    codec = codec_for(cls)
    if declared and codec.content_type == _protobuf.CONTENT_TYPE and _protobuf.name_of(declared):
        codec = codec_for(declared)  # refuses another message, whose bytes the reader could misinterpret
    mode = mode_of(rules)
    value = with_sorted_sets(value, rules)
    encoded = None
    if declared and declared is not cls and codec.content_type == codec_for(declared).content_type == JSON:
        encoded = _encode_as(declared, value, mode)
    if encoded is None:
        encoded = codec.encode(value, mode) if declared is cls else codec.encode_undeclared(value, mode)
    if encoded.unreadable and _changes(encoded):
        raise encoded.unreadable
    if encoded.findings:
        rules.report(encoded.findings, cls, "" if _is_class(cls) else name or "")
    return codec.content_type, encoded.data


def set_payload(into: entities_pb2.Payload, value: object, encoded: tuple[str, bytes]) -> None:
    """Fill in a command or a reply, given its content type and encoding."""
    into.content_type, into.data = encoded
    if encoded[0] == _protobuf.CONTENT_TYPE:
        into.type = _protobuf.name_of(type(value))


def _encode_as(declared: type[Any], value: object, mode: Mode) -> Encoded | None:
    """Encode a value as another type than its own, or return None if the reader has to convert it."""
    try:
        encoded = codec_for(declared).round_trip(value, mode)
    except GestaError:
        if _iterators(value):
            raise
        return None
    changes = _changes(encoded)
    if _is_class(declared):
        foreign = not isinstance(value, declared)
        converts = foreign and (bool(changes) or _WRITER.needs_schema(value))
    else:
        converts = any(not finding.path for finding in changes)
    return None if converts and not _iterators(value) else encoded


def encode_reply(value: object, rules: Rules = DEFAULT, kind: str = "an entity") -> tuple[str, bytes]:
    """Return the content type and encoding of a reply: its declared types, with secrets masked."""
    if value is None:
        return "", b""
    cls: type = type(value)
    codec = codec_for(cls)
    encoded = codec.encode_undeclared(with_sorted_sets(value, rules), mode_of(rules, Mode.REPLY))
    if encoded.findings:
        rules.report(encoded.findings, cls, f"the reply {cls.__name__} of {kind}")
    return codec.content_type, encoded.data


def redact(detail: object, name: str, rules: Rules) -> str | None:
    """Return the text for a detail of a rejection if str() would show what its type hides, or else None."""
    cls: type = type(detail)
    has_own_text = cast(object, cls.__str__) not in (object.__str__, pydantic.BaseModel.__str__)
    if rules.reveal_hidden or has_own_text or not any(map(_may_hide_in_reply, classes_in(detail))):
        return None
    untyped = _Untyped(Mode.REPLY)  # which also accepts an invalid object
    try:
        data = Codec._dump(_ANY.serializer, untyped.replace(_WRITER.read_ahead(detail, Mode.REPLY), ()))
    except Exception:
        return cls.__name__  # the rejection matters more than its detail
    findings = [finding for finding in untyped.findings if finding.effect is Effect.HIDDEN]
    paths = {finding.path for finding in findings}
    hidden = [part for path, part in walk(detail) if path in paths and not isinstance(part, SECRETS)]
    text = str(detail)
    if not any(repr(part) in text or str(part) in text for part in hidden):
        return None
    DEFAULT.report(findings, cls, "a rejection", f"details.{name}")
    return data.decode()


def _may_hide_in_reply(cls: type) -> bool:
    inherits = any(fields_of(base) is not None for base in cls.__bases__ if base is not pydantic.BaseModel)
    return inherits or _WRITER.hides(cls) or (_WRITER.describes(cls) and codec_for(cls)._schema.has_secrets)


def decode(content_type: str, data: bytes, cls: type[T] | None, event_type: str = "", strict: bool = False) -> T | Any:
    """Decode data into cls. Without a class, return parsed JSON, the bytes of other content, or None for no data."""
    if cls is not None:
        return codec_for(cls).decode_undeclared(content_type, data, event_type, strict)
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
