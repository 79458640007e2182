"""The consumer. Side effects, such as sending mail, belong here and not in the entity."""

import logging

from gestadb import Delivery

from tickets import Sold

log = logging.getLogger(__name__)


async def send_receipt(event: Delivery) -> None:
    if event.type != "Sold":  # the tombstone of an erased ticket also arrives
        return
    sold = event.data_as(Sold)
    # An event can arrive twice. Pass this key to your mail service, so that it sends only one receipt.
    log.info("receipt %s: seat %s for %s", event.idempotency_key, sold.seat, sold.customer)
