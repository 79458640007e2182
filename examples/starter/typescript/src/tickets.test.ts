// Tests the entity's rules, without a server.

import { test } from "node:test";
import { given } from "gestadb/testing";
import { tickets, VALIDITY_MS } from "./tickets.js";

test("a ticket is sold once", () => {
  const now = new Date("2026-05-01");
  const sale = { customer: "ann", seat: "A1", cents: 1990 };
  given(tickets)
    .when({ type: "Sell", data: sale }, { now })
    .emits({ type: "Sold", data: { ...sale, at: now } })
    .setsTimer("expiry", VALIDITY_MS, { type: "Expire" })
    .when({ type: "Sell", data: sale })
    .rejects("already_sold");
});
