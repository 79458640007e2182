// The consumer. Side effects, such as sending mail, belong here and not in the entity.

import type { Delivery } from "gestadb";
import { tickets } from "./tickets.js";

export async function sendReceipt(delivery: Delivery): Promise<void> {
  const event = tickets.parseEvent(delivery);
  if (event?.type !== "Sold") return;
  // An event can arrive twice. Pass this key to your mail service, so that it sends only one receipt.
  console.log(`receipt ${delivery.idempotencyKey}: seat ${event.data.seat} for ${event.data.customer}`);
}
