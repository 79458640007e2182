"""The consumer. Side effects, such as sending mail, belong here and not in the entity."""

import asyncio
import logging

from gestadb import AsyncClient, Delivery

from tickets import Sold

log = logging.getLogger(__name__)


async def send_receipt(event: Delivery) -> None:
    sold = event.data_as(Sold)
    # An event can arrive twice. Pass this key to your mail service, so that it sends only one receipt.
    idempotency_key = f"{event.topic}/{event.key}/{event.revision}"
    log.info("receipt %s: seat %s for %s", idempotency_key, sold.seat, sold.customer)


async def consume_receipts(db: AsyncClient, stop: asyncio.Event) -> None:
    while not stop.is_set():
        try:
            await db.subscribe("receipts", send_receipt, stop=stop)
        except Exception:  # subscribe reconnects by itself, but fails if the subscription is deleted, for example
            log.exception("the consumer of receipts failed, and restarts in a second")
            await asyncio.sleep(1)
