"""Tickets that are in high demand. The stock of each concert is divided among several products."""

import random
from decimal import Decimal

from gestadb import Client, Rejected

from .products import Take, products

PARTS = 10


def take_ticket(db: Client, concert: str, price: Decimal) -> bool:
    for part in random.sample(range(PARTS), PARTS):
        try:
            db.execute(products, f"{concert}:{part}", Take(1, price))
            return True
        except Rejected as rejection:
            if rejection.rejection_code != "out_of_stock":
                raise
    return False
