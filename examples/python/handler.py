"""Serves accounts at GESTA_ADDR until it receives SIGINT or SIGTERM. The domain logic is in account.py."""

import logging

from gestadb import Client

from account import accounts

if __name__ == "__main__":
    logging.basicConfig(level=logging.INFO, format="%(message)s")
    with Client(strict=True) as db:
        db.serve(accounts, service="bank", build="python")
