// The ticket entity. A ticket is sold once, and expires a day later.

import { entity, reject, timer } from "gestadb";
import { z } from "zod";

export const VALIDITY_MS = 24 * 60 * 60 * 1000;

const state = z.object({
  status: z.enum(["unsold", "valid", "expired"]),
  seat: z.string(),
  cents: z.int(),
  sold: z.date().optional(),
});
type Ticket = z.infer<typeof state>;

export const tickets = entity({
  kind: "ticket",
  stateVersion: 1,
  state,
  initial: (): Ticket => ({ status: "unsold", seat: "", cents: 0 }),
  commands: {
    Sell: z.object({ customer: z.string(), seat: z.string().min(1).max(10), cents: z.int().positive().max(1_000_000) }),
    Expire: z.object({}),
  },
  events: {
    Sold: z.object({ customer: z.string(), seat: z.string(), cents: z.int(), at: z.date() }),
    Expired: z.object({}),
  },
  sends: ["ticket"], // its timer sends a command to a ticket

  decide(ticket, command, { now }) {
    switch (command.type) {
      case "Sell":
        if (ticket.status !== "unsold") return reject("already_sold", `this ticket is for seat ${ticket.seat}`);
        return {
          events: [{ type: "Sold", data: { ...command.data, at: now } }],
          actions: [timer("expiry", new Date(now.getTime() + VALIDITY_MS), { type: "Expire" })],
        };
      case "Expire":
        return { events: ticket.status === "valid" ? [{ type: "Expired" }] : [] };
    }
  },

  fold(ticket, event): Ticket {
    switch (event.type) {
      case "Sold":
        return { status: "valid", seat: event.data.seat, cents: event.data.cents, sold: event.data.at };
      case "Expired":
        return { ...ticket, status: "expired" };
    }
  },
});
