"""A table of a legacy application, which a subscription keeps current after its rows have become entities."""

import sqlite3
import tempfile
import unittest
from contextlib import closing
from pathlib import Path

from gestadb import start
from gestadb.testing import server

from ..customers import Close, Register, SaveProfile, customers
from .application import TIMEOUT

SUBSCRIPTION = """
kind: subscription
name: legacy-customers
topic: customer
with_state: true
to:
  sqlite:
    file: legacy.db
    table: customers
    upsert: {id: {value: key, type: integer}}
    columns: {name: state.name, email: state.email}
    delete: state == null
"""


class CutoverTest(unittest.TestCase):
    def test_the_old_table_follows_the_entities(self) -> None:
        directory = self.enterContext(tempfile.TemporaryDirectory())
        legacy = self.enterContext(closing(sqlite3.connect(Path(directory, "legacy.db"), autocommit=True)))
        legacy.execute("create table customers (id integer primary key, name text not null, email text not null)")
        legacy.execute("insert into customers values (1, 'Ann', 'ann@example.com'), (2, 'Bob', 'bob@example.com')")
        rows = legacy.execute("select * from customers").fetchall()

        node = self.enterContext(server(f"--sqlite={directory}"))
        db = self.enterContext(start("shop", [customers], SUBSCRIPTION, addrs=node.addr, timeout=TIMEOUT))
        for key, name, email in rows:
            db.execute(customers, str(key), Register(name, email))
        db.execute(customers, "1", SaveProfile("Anna", "ann@example.com"))
        db.execute(customers, "2", Close())
        db.execute(customers, "3", Register("Cy", "cy@example.com"))
        db.wait_for_subscription("legacy-customers")

        expected = [(1, "Anna", "ann@example.com"), (3, "Cy", "cy@example.com")]
        self.assertEqual(legacy.execute("select * from customers order by id").fetchall(), expected)
