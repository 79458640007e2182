"""Unit tests for the account. They need no server: python -m unittest"""

import unittest

from gestadb.testing import given

from account import (
    Account,
    Capture,
    Captured,
    Close,
    Closed,
    Deposit,
    Deposited,
    Held,
    Opened,
    OpenedV1,
    Summary,
    Withdraw,
    Withdrawn,
    accounts,
)


class AccountTest(unittest.TestCase):
    opened = given(accounts, Opened("Ann", 100))
    held = given(accounts, Opened("Ann", 100), Held("hotel", 60))

    def test_withdraw_up_to_the_limit(self):
        self.opened.when(Withdraw(100)).emits(Withdrawn(100)).replies(Summary(balance=-100, available=0))

    def test_hold_reduces_available_funds(self):
        self.held.when(Withdraw(41)).rejects("insufficient_funds", available=40)

    def test_capture(self):
        self.held.when(Capture("hotel")).emits(Captured("hotel")).state(Account("Ann", limit=100, balance=-60))

    def test_first_version_of_opened_has_no_limit(self):
        given(accounts, OpenedV1("Ann")).when(Withdraw(1)).rejects("insufficient_funds", available=0)

    def test_only_an_empty_account_closes(self):
        self.opened.when(Deposit(5)).emits(Deposited(5)).when(Close()).rejects("not_empty")
        self.opened.when(Close()).emits(Closed()).deletes()


if __name__ == "__main__":
    unittest.main()
