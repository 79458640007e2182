"""The DB-API driver against a real node."""

import subprocess
import sys
from datetime import datetime
from decimal import Decimal

import pytest
from gestadb import dbapi

from shop import BIG, PLACED


@pytest.fixture
def cursor(shop):
    with dbapi.connect(shop.addr) as connection, connection.cursor() as opened:
        yield opened


def test_values_and_description(cursor):
    cursor.execute("select total, placed, paid, serial, x'ff' as paid, '', null from orders where placed = ?", [PLACED])
    assert cursor.fetchall() == [(Decimal("9.50"), PLACED, True, BIG, b"\xff", "", None)]
    names, codes, *_ = zip(*cursor.description, strict=True)
    assert names[:5] == ("total", "placed", "paid", "serial", "paid")
    assert codes[:2] == (dbapi.NUMBER, dbapi.DATETIME)
    assert codes[0] != dbapi.STRING
    assert cursor.execute("select info from orders where key = :key", {"key": "o-3"}).fetchall() == [('"12"',)]


def test_quotients_leave_room_for_large_values(cursor):
    cursor.execute("select cast(column1 as decimal) / 3 from (values (4), (750000), (null))")
    assert cursor.fetchall() == [(Decimal("1." + "3" * 32),), (Decimal(250000),), (None,)]
    exact = [Decimal("1e-35"), Decimal(250000)]
    assert [value for (value,) in cursor.execute("values (?), (?)", exact)] == exact


def test_fetching(cursor):
    cursor.execute("values (1), (2), (3), (4), (5)")
    assert cursor.rowcount == 5
    assert cursor.fetchone() == (1,)
    assert cursor.fetchmany() == [(2,)]
    cursor.connection.commit()
    cursor.connection.rollback()
    assert cursor.fetchmany(2) == [(3,), (4,)]
    assert list(cursor) == [(5,)]
    assert cursor.fetchone() is None
    assert cursor.execute("select 1 where false").fetchall() == []


def test_a_mixed_column_has_floats_unless_they_would_round(cursor):
    rows = cursor.execute(f"values (10, 1), (20.5, 2), ({BIG}, null)").fetchall()
    assert repr(rows) == f"[(10.0, 1), (20.5, 2), ({BIG}, None)]"


def test_a_failed_statement_leaves_no_result(cursor):
    cursor.execute("select 1")
    with pytest.raises(dbapi.ProgrammingError) as caught:
        cursor.execute("select totl from orders")
    assert caught.value.__cause__.details["sql_offset"] == "7"
    with pytest.raises(dbapi.ProgrammingError):
        cursor.fetchall()


def test_refusals(cursor):
    with pytest.raises(dbapi.ProgrammingError, match="commands"):
        cursor.execute("delete from orders")
    with pytest.raises(dbapi.NotSupportedError, match="commands"):
        cursor.executemany("delete from orders where key = ?", [["o-1"]])
    with pytest.raises(dbapi.ProgrammingError, match="zone"):
        cursor.execute("select ?", [datetime(2026, 3, 1)])
    cursor.connection.close()
    with pytest.raises(dbapi.InterfaceError):
        cursor.execute("select 1")


def test_warnings(cursor, caplog):
    with pytest.raises(dbapi.DataError):
        cursor.execute("select key from orders where placed > 'yesterday'")
    assert cursor.execute("select count(*) from broken").fetchone() == (4,)
    assert "broken" in caplog.text


def test_sqlalchemy_is_optional():
    program = "import sys; sys.modules['sqlalchemy'] = None; import gestadb.dbapi"
    subprocess.run([sys.executable, "-c", program], check=True)
