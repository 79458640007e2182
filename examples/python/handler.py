"""Serves accounts at GESTA_ADDR until it receives SIGINT or SIGTERM. The domain logic is in account.py."""

import logging

from gestadb import start

from account import accounts

if __name__ == "__main__":
    logging.basicConfig(level=logging.INFO, format="%(message)s")
    with start("bank", [accounts], build="python") as db:
        db.wait()
