"""An export to Parquet through Polars and DuckDB."""

from decimal import Decimal

import duckdb
import polars
from gestadb import dbapi

from shop import BIG, PLACED


def test_parquet_is_exact(shop, tmp_path):
    with dbapi.connect(shop.addr) as connection:
        frame = polars.read_database("select * from orders", connection, infer_schema_length=None)  # noqa: F841
    file = tmp_path / "orders.parquet"
    duckdb.sql(f"copy frame to '{file}'")
    totals = duckdb.sql(f"select sum(total), max(serial), min(placed), sum(amount) from '{file}'")
    assert totals.fetchall() == [(Decimal("359.60"), BIG, PLACED, 30.5)]
