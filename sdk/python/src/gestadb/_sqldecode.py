"""Decodes the arrays and bytes that a captured view has as text, for SQLAlchemy.

An application that could receive that text may parse it itself, so it still receives it. The dialect's `colspecs`
cannot express this, because they also replace subclasses and the types within a `TypeDecorator`.
"""

import json
from collections.abc import Callable
from decimal import Decimal
from typing import Any

from gestadb._warning_log import WarningLog
from sqlalchemy import types
from sqlalchemy.dialects import postgresql

_warnings = WarningLog()


def _reads_like(column_type: Any, base: Any) -> bool:
    return type(column_type).result_processor is base.result_processor


def _to_bytes(value: Any) -> Any:
    return bytes.fromhex(value[2:]) if isinstance(value, str) and value.startswith("\\x") else value


def _array_parser(array: Any, name: str, dialect: Any) -> Callable[[Any], Any]:
    item_type = array.item_type.dialect_impl(dialect)
    has_documents = isinstance(item_type, types.JSON)
    convert_item = result_processor(item_type, item_type.result_processor(dialect, None), name, dialect)
    parse_float = Decimal if getattr(item_type, "asdecimal", False) else float
    collect = tuple if array.as_tuple else list

    def convert(value: Any) -> Any:
        if isinstance(value, list):
            return collect(map(convert, value))
        return convert_item(value) if convert_item else value

    def parse(text: str | None) -> Any:
        if text is None:
            return None
        items = json.loads(text, parse_float=parse_float)
        if not isinstance(items, list):
            raise ValueError(f"{name} is not a list, as with an array with custom bounds; select it as text")
        return collect(items) if has_documents else convert(items)

    return parse


def result_processor(column_type: Any, default: Any, name: str, dialect: Any) -> Any:
    """Return the processor for a column, given its type in the dialect and that type's own processor."""
    is_processed = False
    while _reads_like(column_type, types.TypeDecorator):
        is_processed |= type(column_type).process_result_value is not types.TypeDecorator.process_result_value
        column_type = column_type.impl
    if _reads_like(column_type, types.LargeBinary):  # its own processor fails for text
        return lambda value: default(_to_bytes(value))
    if _reads_like(column_type, postgresql.ARRAY) and not is_processed:  # its own processor splits text into characters
        return _array_parser(column_type, name, dialect)
    if isinstance(column_type, types.ARRAY):
        message = (
            f"the JSON text of the array {name} is not decoded; "
            'declare its type with .with_variant(postgresql.ARRAY(item_type), "gesta") for a list'
        )
        _warnings.report([message], ["source_type"])
    return default
