"""SQLAlchemy's column types for Gesta. SQLite's would drop the offset of a time, and round decimals."""

import uuid
from collections.abc import Callable
from datetime import UTC, date, datetime, time
from decimal import Decimal
from typing import Any, TypeAlias

from gestadb._query import TableColumn
from gestadb._writes import aware
from sqlalchemy import types

_Processor: TypeAlias = Callable[[Any], Any]


def _unless_null(convert: _Processor) -> _Processor:
    return lambda value: None if value is None else convert(value)


def _to_datetime(value: datetime | str) -> datetime:
    """Parse the text that functions such as `datetime` and `at_zone` return, which has no offset."""
    return value if isinstance(value, datetime) else datetime.fromisoformat(value)


def _literal(value: date | time) -> str:
    if isinstance(value, datetime):
        value = aware("literal", value)
    return f"'{value.isoformat()}'"


def _number_processor(as_decimal: bool) -> _Processor:
    return _unless_null((lambda value: Decimal(str(value))) if as_decimal else float)


class _DateTime(types.DateTime):
    def _with_zone(self, value: Any) -> Any:
        """Add UTC to a value for a column without a time zone, as a captured view does."""
        is_naive = isinstance(value, datetime) and value.tzinfo is None
        return value.replace(tzinfo=UTC) if is_naive and not self.timezone else value

    def bind_processor(self, dialect: Any) -> Any:
        return self._with_zone

    def literal_processor(self, dialect: Any) -> Any:
        return lambda value: _literal(self._with_zone(value))

    def result_processor(self, dialect: Any, coltype: object) -> Any:
        return _unless_null(_to_datetime)


class _Date(types.Date):
    def literal_processor(self, dialect: Any) -> Any:
        return _literal

    def result_processor(self, dialect: Any, coltype: object) -> Any:
        return _unless_null(lambda value: _to_datetime(value).date())


class _Time(types.Time):
    def literal_processor(self, dialect: Any) -> Any:
        return _literal

    def result_processor(self, dialect: Any, coltype: object) -> Any:
        return _unless_null(time.fromisoformat)


class _Boolean(types.Boolean):
    def result_processor(self, dialect: Any, coltype: object) -> Any:
        return lambda value: bool(value) if value in (0, 1) else value  # a sum of booleans has this type too


class _Numeric(types.Numeric):  # type: ignore[type-arg]  # not generic in SQLAlchemy 1.4
    def result_processor(self, dialect: Any, coltype: object) -> Any:
        return _number_processor(self.asdecimal)


class _Float(types.Float):  # type: ignore[type-arg]
    def result_processor(self, dialect: Any, coltype: object) -> Any:
        return _number_processor(self.asdecimal)


class Number(_Numeric):
    """The type of an undeclared column with numbers, which arrive unchanged.

    Its observed type comes from a sample. If it were reflected as INTEGER, pandas would truncate other rows' fractions.
    """

    def result_processor(self, dialect: Any, coltype: object) -> Any:
        return None


CONVERSIONS: dict[Any, Any] = {
    types.DateTime: _DateTime,
    types.Date: _Date,
    types.Time: _Time,
    types.Boolean: _Boolean,
    types.Numeric: _Numeric,
    types.Float: _Float,
}

if hasattr(types, "Uuid"):  # since SQLAlchemy 2.0

    class _Uuid(types.Uuid[Any]):
        """A UUID with hyphens, as events have it."""

        def bind_processor(self, dialect: Any) -> Any:
            return _unless_null(str)

        def literal_processor(self, dialect: Any) -> Any:
            return lambda value: f"'{uuid.UUID(str(value))}'"

    CONVERSIONS[types.Uuid] = _Uuid

_DECLARED: dict[str, Callable[[], Any]] = {
    "text": types.TEXT,
    "integer": types.BIGINT,
    "real": types.FLOAT,
    "boolean": types.BOOLEAN,
    "timestamp": lambda: types.TIMESTAMP(timezone=True),
    "decimal": types.DECIMAL,
    "json": types.JSON,
}


def reflect(column: TableColumn) -> Any:
    """Return the SQLAlchemy type of a column."""
    if column.observed_type in ("integer", "real"):
        return Number(asdecimal=False)
    return _DECLARED.get(column.type or column.observed_type, types.NullType)()
