"""The engine spec for Apache Superset, which finds it through the package's entry points."""

from datetime import datetime
from typing import Any, ClassVar

from gestadb.dbapi import TypeCode
from sqlglot import exp
from sqlglot.dialects.sqlite import SQLite
from superset.db_engine_specs.sqlite import SqliteEngineSpec
from superset.sql.parse import SQLGLOT_DIALECTS, LimitMethod

__all__ = ["GestaEngineSpec"]


class Gesta(SQLite):
    """The SQLGlot dialect with which Superset parses each statement and writes it again.

    SQLite's would change results: it turns a cast to `decimal` into one to `real`, and `json_extract` into `->`.
    """

    class Parser(SQLite.Parser):
        # A function that the parser does not know is written unchanged.
        FUNCTIONS: ClassVar[dict[str, Any]] = {}
        FUNCTION_PARSERS: ClassVar[dict[str, Any]] = {"CAST": SQLite.Parser.FUNCTION_PARSERS["CAST"]}
        LAMBDAS: ClassVar[dict[Any, Any]] = {}

    class Generator(SQLite.Generator):
        TYPE_MAPPING = SQLite.Generator.TYPE_MAPPING | {
            exp.DataType.Type.BOOLEAN: "BOOLEAN",
            exp.DataType.Type.DECIMAL: "DECIMAL",
        }

        def select_sql(self, expression: Any) -> Any:
            """Omit the query with which Superset limits the rows if it encloses EXPLAIN, which is not a subquery."""
            command = expression.find(exp.Command)
            return self.sql(command) if command else super().select_sql(expression)


SQLGLOT_DIALECTS["gesta"] = Gesta


class GestaEngineSpec(SqliteEngineSpec):
    engine = "gesta"
    engine_name = "Gesta"
    default_driver = "gestadb"
    sqlalchemy_uri_placeholder = "gesta://:token@host:7070?tls=true"
    supports_file_upload = False
    # With Flask-SQLAlchemy 3, SQL Lab's executor does not see a statement's own LIMIT, and would overwrite it.
    limit_method = LimitMethod.WRAP_SQL
    metadata: ClassVar[dict[str, Any]] = {
        "description": "Gesta is an event-sourcing database with read-only SQL over views and events.",
        "pypi_packages": ["gestadb"],
        "connection_string": "gesta://:{token}@{host}:{port}?tls=true",
    }

    @classmethod
    def get_datatype(cls, type_code: object) -> str | None:
        return type_code.name if isinstance(type_code, TypeCode) else None

    @classmethod
    def get_column_description_limit_size(cls) -> int:
        """Return the number of rows from which a virtual dataset's untyped columns get a type. The default is 1."""
        return 1000

    @classmethod
    def convert_dttm(cls, target_type: str, dttm: datetime, db_extra: dict[str, Any] | None = None) -> str | None:
        """Return a literal with the fraction of a second, which SQLite's spec omits."""
        if super().convert_dttm(target_type, dttm, db_extra) is None:
            return None
        return f"'{dttm.isoformat(sep=' ')}'"
