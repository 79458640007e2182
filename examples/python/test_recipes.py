"""Tests of the recipes. The last one needs gesta in PATH."""

import time
import unittest
from datetime import timedelta

from gestadb import Delivery, Rejected, start
from gestadb.testing import World, given, server

import recipes
from recipes import Add, EmailSet, EmailSetV0, Place, SetEmail

RESOURCES = """{kind: view, name: wallets, topic: wallet, with_state: true, columns: [balance]}
---
{kind: subscription, name: statements, topic: wallet, from: start}"""


class RecipesTest(unittest.TestCase):
    def test_saga(self) -> None:
        world = World()
        orders, wallets = world.add(recipes.orders), world.add(recipes.wallets)
        wallets.when("ann", Add(50))
        wallets.pause()
        orders.when("late", Place("ann", 30))
        world.advance(timedelta(minutes=15))
        wallets.resume()
        orders.when("first", Place("ann", 30))
        orders.when("second", Place("ann", 30))
        orders.deliver_cancelled("first", "deadline")
        statuses = [orders.state(key).status for key in ("late", "first", "second")]
        self.assertEqual(statuses, ["refunded", "paid", "failed"])
        self.assertEqual(wallets.state("ann").balance, 20)

    def test_old_event_is_read(self) -> None:
        member = given(recipes.members, EmailSetV0("a@example.com"))
        member.when(SetEmail("b@example.com")).emits(EmailSet("b@example.com"))

    def test_on_a_node(self) -> None:
        node = self.enterContext(server())
        kinds = [recipes.wallets, recipes.orders, recipes.members]
        resources = f"{RESOURCES}\n---{recipes.MEMBER_RESOURCES}"
        db = self.enterContext(start("recipes", kinds, resources, addrs=node.addr, timeout=120))
        delivered: list[Delivery] = []
        db.consume("statements", delivered.append)

        self.assertEqual(recipes.top_up(db, "ann", 50), [{"balance": 50}])
        self.assertTrue(delivered)

        recipes.transfer(db, "ann", "bob", 30, "t-1")
        recipes.transfer(db, "ann", "bob", 30, "t-1")  # a retry
        self.assertRaises(Rejected, recipes.transfer, db, "ann", "bob", 30, "t-2")
        self.assertEqual(db.state(recipes.wallets, "bob").state.balance, 30)

        recipes.change_email(db, "ann", "a@example.com")
        with self.assertRaises(Rejected) as taken:
            recipes.change_email(db, "bob", "A@example.com")
        self.assertEqual(taken.exception.rejection_code, "not_unique")
        preview = db.erase_owner("member", "ann", dry_run=True)
        self.assertEqual((preview.state, [topic.events for topic in preview.topics]), ("", [1, 2, 0]))
        recipes.forget(db, "ann")
        while db.owner_erasure("member", "ann").state == "requested":
            time.sleep(0.05)
        recipes.change_email(db, "bob", "A@example.com")
