"""The error type, the exceptions that user code raises, and the conversion of gRPC failures."""

import re
from asyncio import CancelledError
from collections.abc import Mapping
from datetime import timedelta
from typing import Any, Literal, TypeAlias, TypeVar, cast

import grpc
from gestadb._wiretext import unsupported_feature
from google.protobuf.message import DecodeError
from google.rpc import error_details_pb2, status_pb2

T = TypeVar("T")

ErrorCode: TypeAlias = Literal[
    "invalid",
    "unauthenticated",
    "forbidden",
    "not_found",
    "gone",
    "exists",
    "conflict",
    "rejected",
    "too_large",
    "busy",
    "no_space",
    "trimmed",
    "no_leader",
    "unavailable",
    "unknown_outcome",
    "corrupt",
    "unsupported",
    "internal",
]


class GestaError(Exception):
    """A failed call. `code` classifies it, and `details` has values such as `field` or `actual_revision`.

    After `unknown_outcome`, repeat the write with the same `ids`: the IDs of its events in order or, if it had one,
    the ID of the whole command or commit.
    """

    def __init__(self, code: ErrorCode, message: str, details: Mapping[str, str] | None = None) -> None:
        super().__init__(code, message)
        self.code: ErrorCode = code
        self.message = message
        self.details = dict(details or {})
        self.ids: tuple[str, ...] = ()

    @property
    def command_index(self) -> int | None:
        """The index of the command that made a transaction fail, or None if no single command did."""
        index = self.details.get("command_index", "")
        return int(index) if index.isdecimal() else None

    def __str__(self) -> str:
        return f"{self.code}: {self.message}"


class Rejected(GestaError):
    """A command that was refused by a business rule. `decide` raises it, and `execute` raises it again for the caller.

    Its `code` is always "rejected"; the handler's own code is `rejection_code`.
    """

    def __init__(self, code: str, message: str = "", /, **details: object) -> None:
        super().__init__("rejected", message, {name: str(value) for name, value in details.items()})
        self.details["rejection_code"] = self.rejection_code = code
        self.args = (code, message)  # pickle passes them to __init__
        # The handler replaces the text of a detail whose type hides something.
        self._objects = {name: value for name, value in details.items() if not isinstance(value, (str, int, float))}

    def __reduce__(self) -> tuple[Any, ...]:
        return type(self), self.args, vars(self) | {"_objects": {}}

    def __str__(self) -> str:
        return f"{self.rejection_code}: {self.message}" if self.message else self.rejection_code


class RetryAfter(Exception):
    """Raised by `decide` or a subscription callback to receive the command or event again after a delay in seconds."""

    def __init__(self, delay: float | timedelta, reason: str = "") -> None:
        super().__init__(delay, reason)
        self.delay = delay.total_seconds() if isinstance(delay, timedelta) else float(delay)
        self.reason = reason


class Park(Exception):
    """Raised by a subscription callback to stop the event's stream until an operator replays or skips the event."""

    def __init__(self, reason: str = "") -> None:
        super().__init__(reason)
        self.reason = reason


def invalid(field: str, message: str) -> GestaError:
    return GestaError("invalid", message, {"field": field})


class OutOfRange(GestaError, ValueError):
    """An `invalid` error that programs can also catch as the ValueError that Protobuf raises."""


class NotUnicode(UnicodeEncodeError, GestaError):
    """An `invalid` error that programs can also catch as the UnicodeEncodeError that Protobuf raises."""

    def __init__(self, field: str, cause: UnicodeEncodeError) -> None:
        message = f"{field} is not valid Unicode: it has a lone surrogate at index {cause.start}"
        GestaError.__init__(self, "invalid", message, {"field": field})
        UnicodeEncodeError.__init__(self, *cause.args)
        self._cause = cause

    def __reduce__(self) -> tuple[Any, ...]:
        return NotUnicode, (self.details["field"], self._cause)

    __str__ = GestaError.__str__


def utf8(field: str, value: T) -> T:
    """Return value, unless it is a string that UTF-8 cannot encode."""
    if isinstance(value, str) and not value.isascii():
        try:
            value.encode()
        except UnicodeEncodeError as e:
            raise NotUnicode(field, e) from None
    return value


def unsigned(field: str, value: int, bits: int) -> int:
    """Return value, unless it is an integer that does not fit an unsigned field of this size."""
    if isinstance(value, int) and value >> bits:
        raise OutOfRange("invalid", f"{field} must be between 0 and {(1 << bits) - 1}", {"field": field})
    return value


def check_seconds(field: str, value: object) -> None:
    """Refuse a duration in one of the forms that other parts of Gesta accept."""
    if isinstance(value, timedelta | str):
        raise invalid(field, f"{field} must be a number of seconds, such as 1.5, got {value!r}")


def truncate(text: object, max_bytes: int) -> str:
    """Return text for the server: valid UTF-8 of at most max_bytes, without the inputs of validation errors."""
    return without_inputs(text).encode(errors="replace")[:max_bytes].decode(errors="ignore")


# The exceptions of user code that fail only its command or event. Code raises CancelledError if it waits for a canceled
# task. If that propagated, the handler or consumer would appear to have been canceled, and end without a trace.
USER_ERRORS = (Exception, CancelledError)


_QUOTED_INPUT = re.compile(r"input_value=.{0,200}?, (?=input_type=)", re.DOTALL)  # pydantic shortens the value


def without_inputs(text: object) -> str:
    """Remove the values that pydantic quotes in its errors. It works on text, because other errors may quote those."""
    return _QUOTED_INPUT.sub("", str(text))


def describe(error: BaseException) -> str:
    try:
        return f"{type(error).__name__}: {without_inputs(error)}"
    except Exception:  # its __str__ is user code too
        return type(error).__name__


class AttemptFailed(Exception):
    """The failure of one attempt of a call. The retry policy decides whether the caller sees `error`."""

    def __init__(self, error: GestaError, *, answered: bool = False, sent: bool = True) -> None:
        super().__init__(error)
        self.error = error
        self.answered = answered  # the error is from a Gesta server, not from the transport
        self.sent = sent  # the server may have received the request
        self.disconnected = False  # the connection has failed, not only this call
        self.refused = False  # a proxy or gRPC has definitely rejected the request, before any server handled it
        self.http_status = 0  # of a proxy's response


_CODES: dict[grpc.StatusCode, ErrorCode] = {
    grpc.StatusCode.INVALID_ARGUMENT: "invalid",
    grpc.StatusCode.NOT_FOUND: "not_found",
    grpc.StatusCode.UNAUTHENTICATED: "unauthenticated",
    grpc.StatusCode.PERMISSION_DENIED: "forbidden",
    grpc.StatusCode.RESOURCE_EXHAUSTED: "unavailable",
    grpc.StatusCode.UNIMPLEMENTED: "unsupported",
    grpc.StatusCode.UNAVAILABLE: "unavailable",
    grpc.StatusCode.CANCELLED: "unavailable",
    grpc.StatusCode.DEADLINE_EXCEEDED: "unavailable",
}
_HTTP_CODES: dict[int, ErrorCode] = {401: "unauthenticated", 403: "forbidden", 404: "unsupported", 413: "too_large"}
_HTTP_TIMEOUTS = (408, 499)  # the proxy may have forwarded the request
# gRPC reports these conditions only in the text of a status.
_NOT_CONNECTED = ("failed to connect to all addresses", "DNS resolution failed", "errors resolving")
_INTERRUPTED = ("Stream removed", "error from Core", "ping timeout")
_HTTP_STATUS = re.compile(r"http2 header with status: (\d+)")
_REFUSED_STREAM = re.compile(r"RST_STREAM with error code 7\b")
_OVERSIZED_RESPONSE = re.compile(r"(^|CLIENT: )Received message larger than max")
_TRANSPORT_TIMEOUT = re.compile(r"(ping|watchdog) timeout|timed out|Timeout occurred")
_CHECK_NODE = "check that the node is reachable and not overloaded"
_HINTS = {
    "HTTP/2": "check that this is the gRPC port (7070 by default)",
    "WRONG_VERSION_NUMBER": "the server does not use TLS",
}


def failure_of(addr: str, rpc_error: Any) -> AttemptFailed:
    """Convert the grpc.RpcError of a sync or async call to addr."""
    if error := _server_error(rpc_error):
        if feature := unsupported_feature(error.message):
            error = GestaError(error.code, f"node {addr} does not support {feature}; upgrade it", error.details)
        return AttemptFailed(error, answered=True)
    status, text = rpc_error.code(), rpc_error.details() or ""
    failure = _classify(status, text, _describe(addr, status, text))
    failure.disconnected = status == grpc.StatusCode.UNAVAILABLE
    if failure.disconnected and text.startswith(_NOT_CONNECTED):
        failure.sent = False
        failure.error = GestaError("unavailable", f"cannot connect to {addr}; {_connection_advice(text)}")
    return failure


def timeout_message(addr: str) -> str:
    """Return the message for a call to addr whose deadline has passed."""
    return f"{addr} did not respond in time; {_CHECK_NODE}, or raise the timeout"


def _describe(addr: str, status: grpc.StatusCode, text: str) -> str:
    if status == grpc.StatusCode.DEADLINE_EXCEEDED:
        return timeout_message(addr)
    if _TRANSPORT_TIMEOUT.search(text):
        return f"{addr} is not responding; {_CHECK_NODE}"
    return f"call to {addr} failed: {text or status.name}"


def _connection_advice(text: str) -> str:
    """Explain a failed connection. gRPC's own text is included only if it can add to the explanation."""
    reason = text.rpartition("last error: ")[2]
    if "Connection refused" in reason:
        return "it refused the connection, so check that a server is running there, or start one with `gesta serve`"
    if _TRANSPORT_TIMEOUT.search(reason):
        return f"it is not responding, so {_CHECK_NODE}"
    hint = next((hint for part, hint in _HINTS.items() if part in reason), "check the address and TLS settings")
    return f"{hint}: {reason}"


def _classify(status: grpc.StatusCode, text: str, message: str) -> AttemptFailed:
    """Classify a failure that no Gesta server has reported. Unless it proves otherwise, a write may be stored."""
    http = _HTTP_STATUS.search(text)
    if http:
        return _http_failure(int(http[1]), message)
    if "RST_STREAM" in text:  # gRPC maps some resets to the statuses of refusals
        return AttemptFailed(GestaError("unavailable", message), sent=not _REFUSED_STREAM.search(text))
    code = _CODES.get(status, "internal")
    if status == grpc.StatusCode.RESOURCE_EXHAUSTED and "larger than max" in text:
        code = "too_large"
    elif "no message received" in text.lower() or (code == "internal" and any(part in text for part in _INTERRUPTED)):
        code = "unavailable"
    failure = AttemptFailed(GestaError(code, message))
    failure.refused = code in _HTTP_CODES.values() and not _OVERSIZED_RESPONSE.search(text)
    return failure


def _http_failure(status: int, message: str) -> AttemptFailed:
    throttled = status == 429
    failure = AttemptFailed(GestaError(_HTTP_CODES.get(status, "unavailable"), message), sent=not throttled)
    failure.http_status = status
    failure.refused = 300 <= status < 500 and not throttled and status not in _HTTP_TIMEOUTS
    if failure.refused:
        failure.error.message += "; a proxy has refused the request, so check its configuration"
    return failure


def require_response(addr: str, response: bytes | None) -> bytes:
    """Return the response of a unary call. gRPC returns None if the call ended without a message or an error."""
    if response is None:
        raise AttemptFailed(GestaError("unavailable", f"call to {addr} ended without a response"))
    return response


def error_of(code: str, message: str, details: Mapping[str, str]) -> GestaError:
    """Return the error that a server has reported."""
    if code == "rejected":
        others = dict(details)
        return Rejected(others.pop("rejection_code", ""), message, **others)
    return GestaError(cast(ErrorCode, code), message, details)


def _server_error(rpc_error: Any) -> GestaError | None:
    for name, value in rpc_error.trailing_metadata() or ():
        if name != "grpc-status-details-bin":
            continue
        try:
            status = status_pb2.Status.FromString(value)
            for detail in status.details:
                info = error_details_pb2.ErrorInfo()
                if detail.Unpack(info) and info.domain == "gesta":
                    return error_of(info.reason, status.message, info.metadata)
        except DecodeError:
            return None
    return None
