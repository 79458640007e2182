"""The encoding and the descriptors of the application's generated Protobuf classes."""

from collections.abc import Iterable
from typing import Any

from gestadb._errors import invalid
from google.protobuf import descriptor_pb2, json_format
from google.protobuf.message import DecodeError, EncodeError, Message

CONTENT_TYPE = "application/protobuf"


def name_of(cls: Any) -> str:
    """Return the full name of a generated class's message, or "" for any other type."""
    return cls.DESCRIPTOR.full_name if isinstance(cls, type) and issubclass(cls, Message) else ""


def encode(cls: type[Any], value: object) -> bytes:
    """Encode a message. Maps are sorted, because the server compares snapshots and retried commands by their bytes."""
    if not isinstance(value, Message) or value.DESCRIPTOR.full_name != name_of(cls):
        raise invalid("data", f"expected the Protobuf message {name_of(cls)}, got {type(value).__name__}")
    try:
        return value.SerializeToString(deterministic=True)
    except EncodeError as e:
        raise invalid("data", f"cannot encode {name_of(cls)}: {e}") from e


def decode(cls: type[Any], data: bytes, is_json: bool) -> Any:
    """Decode a message from its binary or JSON form. Fields that a newer program has added are not an error."""
    try:
        message = _from_json(cls, data) if is_json and data else cls.FromString(data)
    except (DecodeError, json_format.ParseError, ValueError, TypeError, RecursionError) as e:
        raise invalid("data", f"invalid {name_of(cls)}: {e}") from e
    if not message.IsInitialized():
        field = "data." + message.FindInitializationErrors()[0]
        raise invalid(field, f"invalid {name_of(cls)}: {field} is required")
    return message


def _from_json(cls: type[Any], data: bytes) -> Any:
    well_known = cls.DESCRIPTOR.file.package == "google.protobuf"  # their JSON may be a scalar or a list
    if not well_known and not data.lstrip().startswith(b"{"):  # the parser would return an empty message
        raise ValueError("expected a JSON object")
    return json_format.Parse(data, cls(), ignore_unknown_fields=True, descriptor_pool=cls.DESCRIPTOR.file.pool)


def has_all_fields(cls: type[Message], data: bytes) -> bool:
    """Report whether a class declares every field of an encoded message, at any depth."""
    try:
        message = cls.FromString(data)
    except DecodeError:
        return False
    size = len(message.SerializePartialToString())
    message.DiscardUnknownFields()
    return len(message.SerializePartialToString()) == size


def descriptor_set(classes: Iterable[type[Any]]) -> bytes:
    """Return an encoded FileDescriptorSet for generated classes, with each file after its imports."""
    result = descriptor_pb2.FileDescriptorSet()
    added: set[str] = set()

    def add(file: Any) -> None:
        if file.name in added:
            return
        added.add(file.name)
        for dependency in file.dependencies:
            add(dependency)
        file.CopyToProto(result.file.add())

    for file in sorted((cls.DESCRIPTOR.file for cls in classes), key=lambda file: file.name):
        add(file)
    return result.SerializeToString()
