"""Variants of one kind, and encrypted fields."""

import secrets

from ..payers import GrantCredit, RegisterBusiness, payers, set_account
from .application import ApplicationTest


class PayerTest(ApplicationTest):
    def test_a_payer_changes_its_variant(self) -> None:
        with self.fails("private_payer"):
            self.db.execute(payers, "ann", GrantCredit(30))
        self.db.execute(payers, "ann", RegisterBusiness("T-1"))
        self.db.execute(payers, "ann", GrantCredit(30))
        self.assertEqual(self.db.state(payers, "ann").state.credit_days, 30)

    def test_an_encrypted_number_is_unique(self) -> None:
        def encrypt(number: str) -> str:
            return secrets.token_hex()  # like a real cipher, it never returns the same text twice

        set_account(self.db, "ann", "NO-123", encrypt, b"key")
        with self.fails("not_unique"):
            set_account(self.db, "bob", "NO-123", encrypt, b"key")
        set_account(self.db, "bob", "NO-456", encrypt, b"key")
        [event] = self.db.read("payer", "ann")
        self.assertNotIn("NO-123", str(event.data))
