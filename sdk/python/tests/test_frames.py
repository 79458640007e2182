"""pandas and Polars against a real node."""

from decimal import Decimal

import gestadb.sqlalchemy  # noqa: F401  # the tests run without the package's entry points
import pandas
import polars
import pytest
import sqlalchemy
from gestadb import dbapi

from shop import BIG, INFO, PLACED, READINGS


@pytest.fixture
def engine(shop):
    return sqlalchemy.create_engine(f"gesta://{shop.addr}", poolclass=sqlalchemy.NullPool)


def test_pandas(engine):
    assert pandas.read_sql("select * from orders", engine, coerce_float=False)["total"].sum() == Decimal("359.60")
    options = {"dtype_backend": "numpy_nullable", "index_col": "key"}
    table = pandas.read_sql_table("orders", engine, **options)
    for frame in (table, pandas.read_sql("select * from orders", engine, **options)):
        assert frame["total"].sum() == pytest.approx(359.6)
        assert int(frame["serial"]["o-1"]) == BIG
        assert frame["placed"]["o-1"] == PLACED
        assert frame["amount"].sum() == 30.5
    assert pandas.read_sql_table("orders", engine, index_col="key")["info"]["o-1"] == INFO
    params = (table["placed"]["o-1"], table["serial"]["o-1"], table["paid"]["o-1"])  # types of pandas and NumPy
    found = pandas.read_sql("select key from orders where (placed, serial, paid) = (?, ?, ?)", engine, params=params)
    assert list(found["key"]) == ["o-1"]
    with pytest.raises(sqlalchemy.exc.ProgrammingError, match="commands"):
        found.to_sql("copy", engine)


def test_polars(shop, engine):
    with dbapi.connect(shop.addr) as connection:
        for source in (connection, engine):
            frame = polars.read_database("select * from orders order by key", source)
            assert frame["total"].sum() == Decimal("359.60")
            assert frame.select("placed", "paid", "serial").row(0) == (PLACED, True, BIG)


def test_a_late_fraction(engine):
    frame = polars.read_database("select value, exact from readings order by item_index", engine)
    assert list(frame["value"]) == READINGS
    assert list(frame["exact"]) == READINGS
    assert pandas.read_sql_table("readings", engine)["value"].sum() == sum(READINGS)
