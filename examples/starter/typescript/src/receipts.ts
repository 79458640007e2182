// The consumer. Side effects, such as sending mail, belong here and not in the entity.

import { setTimeout } from "node:timers/promises";
import type { Client, Delivery } from "gestadb";
import { tickets } from "./tickets.js";

async function sendReceipt(delivery: Delivery): Promise<void> {
  const event = tickets.parseEvent(delivery);
  if (event?.type !== "Sold") return;
  // An event can arrive twice. Pass this key to your mail service, so that it sends only one receipt.
  const idempotencyKey = `${delivery.topic}/${delivery.key}/${delivery.revision}`;
  console.log(`receipt ${idempotencyKey}: seat ${event.data.seat} for ${event.data.customer}`);
}

export async function consumeReceipts(db: Client, signal: AbortSignal): Promise<void> {
  while (!signal.aborted) {
    try {
      await db.subscribe("receipts", sendReceipt, { signal });
    } catch (error) {
      // subscribe reconnects by itself, but fails if the subscription is deleted, for example.
      console.error("the consumer of receipts failed, and restarts in a second:", error);
      await setTimeout(1000);
    }
  }
}
