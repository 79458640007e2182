"""A read-only DB-API 2.0 (PEP 249) driver for views and the table `events`.

Statements are typed, and each has its own snapshot, so `commit` and `rollback` do nothing. JSON arrives as text.
"""

import contextlib
import enum
import itertools
from collections.abc import Iterable, Iterator, Sequence
from datetime import UTC, date, datetime, time
from decimal import Decimal
from typing import Any, NoReturn, Self, TypeAlias

from gestadb._credentials import TLS, Token
from gestadb._errors import GestaError
from gestadb._query import Params, QueryResult, Table, past_point
from gestadb._sync import Client
from gestadb._warning_log import WarningLog

apilevel = "2.0"
threadsafety = 2  # threads may share a connection, but not a cursor
paramstyle = "qmark"  # :name works too
sqlite_version_info = (3, 54, 1)  # of the first release with typed queries; SQLAlchemy derives the features from it

_warnings = WarningLog()  # for all connections, because some tools open one for each statement

# A node may wait 30 s for views, and then run a statement for 30 s. Its error explains more than a timeout would.
_TIMEOUT = 65.0
_INFERENCE_ROWS = 100  # from which Polars infers a column's type
_FRAME_DIGITS = 38  # of a decimal column in Polars and Arrow
_QUOTIENT_DIGITS = 28  # a quotient has 34, less its trailing zeros
_MIN_PLACES = 20

Row: TypeAlias = tuple[Any, ...]


class Warning(Exception):
    """Required by PEP 249. The driver logs warnings instead."""


class Error(Exception):
    """The base of the driver's errors. If a call to a node has failed, `__cause__` is its `GestaError`."""


class InterfaceError(Error):
    """The connection or the cursor is closed."""


class DatabaseError(Error):
    """A statement has failed."""


class DataError(DatabaseError):
    """The statement compares values of different types, so its result may be wrong."""


class OperationalError(DatabaseError):
    """The cluster is unavailable, access was denied, or the statement exceeded a limit."""


class IntegrityError(DatabaseError):
    """Required by PEP 249. A read cannot cause it."""


class InternalError(DatabaseError):
    """The node has a bug or corrupt data."""


class ProgrammingError(DatabaseError):
    """The statement or an argument is invalid, or the statement would write."""


class NotSupportedError(DatabaseError):
    """The driver or the node does not support the operation."""


_MISTAKES = ("mismatched_comparison", "non_numeric_operand")  # warnings that fail the queries of a started client
_ERRORS: dict[str, type[DatabaseError]] = {
    "invalid": ProgrammingError,
    "unsupported": NotSupportedError,
    "internal": InternalError,
    "corrupt": InternalError,
}


class TypeCode(enum.Enum):
    """The type of a column in `Cursor.description`. It is not a string, from which Polars would guess a wrong type."""

    TEXT = "text"
    INTEGER = "integer"
    REAL = "real"
    BOOLEAN = "boolean"
    TIMESTAMP = "timestamp"
    DECIMAL = "decimal"
    JSON = "json"


_TYPE_CODES = {code.value: code for code in TypeCode}


class _TypeObject:
    """Compares equal to each of its type codes."""

    def __init__(self, *codes: TypeCode) -> None:
        self._codes = codes

    def __eq__(self, other: object) -> bool:
        return other is self or any(other is code for code in self._codes)

    def __hash__(self) -> int:
        return hash(self._codes)


STRING = _TypeObject(TypeCode.TEXT, TypeCode.JSON)
NUMBER = _TypeObject(TypeCode.INTEGER, TypeCode.REAL, TypeCode.DECIMAL, TypeCode.BOOLEAN)
DATETIME = _TypeObject(TypeCode.TIMESTAMP)
BINARY = _TypeObject()
ROWID = _TypeObject()

Binary = bytes
Date = date
Time = time


def Timestamp(year: int, month: int, day: int, hour: int = 0, minute: int = 0, second: int = 0) -> datetime:
    """Return a time in UTC."""
    return datetime(year, month, day, hour, minute, second, tzinfo=UTC)


def TimestampFromTicks(ticks: float) -> datetime:
    return datetime.fromtimestamp(ticks, UTC)


def DateFromTicks(ticks: float) -> date:
    return TimestampFromTicks(ticks).date()


def TimeFromTicks(ticks: float) -> time:
    return TimestampFromTicks(ticks).time()


def connect(
    addrs: str | Sequence[str] | None = None,
    *,
    token: Token | None = None,
    tls: TLS | bool | None = None,
    timeout: float = _TIMEOUT,
    stale: bool = False,
    at: str | datetime | None = None,
    client: Client | None = None,
) -> "Connection":
    """Return a connection, which contacts a node on first use.

    With `stale`, statements use the node's local data. With `at`, they run as of that past point, as in
    `Client.query`. The other arguments are those of `Client`.

    Pass the result of `start` as `client` to query that build's views. Closing the connection leaves it open.
    """
    with _converting_errors():
        point = past_point(at)
        if client is None:
            return Connection(Client(addrs, token=token, tls=tls, timeout=timeout), stale, point)
        if not isinstance(client, Client):
            raise ProgrammingError("client must be synchronous; in an async program, use start(..., serve=False)")
        if any(option is not None for option in (addrs, token, tls)):
            raise ProgrammingError("client has its own addrs, token and tls; omit them, as in the URL gesta://")
        return Connection(client, stale, point, timeout=client._limit(timeout), owns_client=False)


class Connection:
    """A connection to a cluster, from `connect`. Leaving its `with` block closes it."""

    def __init__(
        self, client: Client, stale: bool, at: str | None, *, timeout: float | None = None, owns_client: bool = True
    ) -> None:
        self._client = client
        self._stale = stale
        self._at = at
        self._timeout = timeout
        self._owns_client = owns_client
        self.closed = False

    def cursor(self) -> "Cursor":
        self._check_open()
        return Cursor(self)

    def tables(self) -> list[Table]:
        """Return the tables that the caller may query, sorted by name."""
        self._check_open()
        with _converting_errors():
            return self._client.tables(timeout=self._timeout)

    def commit(self) -> None:
        self._check_open()

    def rollback(self) -> None:
        self._check_open()

    def close(self) -> None:
        self.closed = True
        if self._owns_client:
            self._client.close()

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def _check_open(self) -> None:
        if self.closed:
            raise InterfaceError("the connection is closed")

    def _run(self, sql: str, params: Params) -> QueryResult[Row]:
        with _converting_errors():
            result = self._client._tuples(sql, params, self._stale, self._at, self._timeout)
        for warning, code in zip(result.warnings, result.warning_codes, strict=True):
            if code == "mismatched_comparison":
                raise DataError(warning)
        _warnings.report(result.warnings, result.warning_codes)
        return result


class Cursor:
    """Runs statements, and holds the whole result of the latest one."""

    def __init__(self, connection: Connection) -> None:
        self.connection = connection
        self.arraysize = 1
        self.description: list[tuple[str, TypeCode | None, None, None, None, None, None]] | None = None
        self.rowcount = -1
        self._rows: Iterator[Row] | None = None
        self._closed = False

    def execute(self, operation: str, parameters: Params | None = None) -> Self:
        """Run a statement, with a sequence for `?` parameters or a mapping for `:name` parameters."""
        self._check_open()
        self.description = None
        self.rowcount = -1
        self._rows = None
        result = self.connection._run(operation, () if parameters is None else parameters)
        self.description = [(c.name, _TYPE_CODES.get(c.type), None, None, None, None, None) for c in result.columns]
        self.rowcount = len(result)
        columns = [_uniform(values) for values in zip(*result, strict=True)]
        self._rows = zip(*columns, strict=True)
        return self

    def executemany(self, operation: str, seq_of_parameters: Iterable[Params]) -> NoReturn:
        raise NotSupportedError("SQL is read-only; to change data, append events or send commands")

    def fetchone(self) -> Row | None:
        return next(self._remaining(), None)

    def fetchmany(self, size: int | None = None) -> list[Row]:
        return list(itertools.islice(self._remaining(), self.arraysize if size is None else size))

    def fetchall(self) -> list[Row]:
        return list(self._remaining())

    def setinputsizes(self, sizes: object) -> None:
        """Do nothing, as PEP 249 permits."""

    def setoutputsize(self, size: int, column: int | None = None) -> None:
        """Do nothing, as PEP 249 permits."""

    def close(self) -> None:
        self._closed = True
        self._rows = None

    def __iter__(self) -> Self:
        return self

    def __next__(self) -> Row:
        return next(self._remaining())

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def _check_open(self) -> None:
        self.connection._check_open()
        if self._closed:
            raise InterfaceError("the cursor is closed")

    def _remaining(self) -> Iterator[Row]:
        self._check_open()
        if self._rows is None:
            raise ProgrammingError("the cursor has no result; call execute first")
        return self._rows


def _uniform(column: Sequence[Any]) -> Sequence[Any]:
    """Return the values so that the first rows have a type that fits all others.

    Data frames infer a column's type from its first rows, and would silently truncate a later fraction.
    """
    kinds = set(map(type, column))
    if {int, float} <= kinds:
        return [float(value) if type(value) is int and float(value) == value else value for value in column]
    if Decimal in kinds:
        column = _fit_quotients(column)
        places = _decimal_places(column[_INFERENCE_ROWS:])
        if places and places > _decimal_places(column[:_INFERENCE_ROWS]):
            return [Decimal(f"{value:.{places}f}") if type(value) is Decimal else value for value in column]
    return column


def _fit_quotients(column: Sequence[Any]) -> Sequence[Any]:
    """Round quotients whose places leave no room for the column's largest value, which Polars would turn into NULL."""
    decimals = [value for value in column if type(value) is Decimal]
    places = _FRAME_DIGITS - max(0, max(value.adjusted() + 1 for value in decimals))
    excessive = {value for value in decimals if -int(value.as_tuple().exponent) > places}
    if not excessive or places < _MIN_PLACES or any(len(v.as_tuple().digits) < _QUOTIENT_DIGITS for v in excessive):
        return column
    return [Decimal(f"{value:.{places}f}") if value in excessive else value for value in column]


def _decimal_places(values: Sequence[Any]) -> int:
    return max((-int(value.as_tuple().exponent) for value in values if type(value) is Decimal), default=0)


@contextlib.contextmanager
def _converting_errors() -> Iterator[None]:
    try:
        yield
    except GestaError as e:
        if e.details.get("reason") in _MISTAKES:
            raise DataError(str(e)) from e
        raise _ERRORS.get(e.code, OperationalError)(str(e)) from e
