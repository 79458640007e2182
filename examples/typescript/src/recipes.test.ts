// Tests of the recipes. The last one needs gesta in PATH.

import assert from "node:assert/strict";
import { test } from "node:test";
import { setTimeout } from "node:timers/promises";

import { start } from "gestadb";
import { given, server, world } from "gestadb/testing";

import { changeEmail, forget, memberResources, members, orders, topUp, transfer, wallets } from "./recipes.ts";

const resources = `{kind: view, name: wallets, topic: wallet, with_state: true, columns: [balance]}
---
{kind: subscription, name: statements, topic: wallet, from: start}
---
${memberResources}`;

test("an order is paid, fails, or is refunded", () => {
  const shop = world();
  const order = shop.add(orders);
  const wallet = shop.add(wallets);
  const place = (key: string) => order.when(key, { type: "Place", data: { wallet: "ann", amount: 30 } });
  wallet.when("ann", { type: "Add", data: { amount: 50 } });
  wallet.pause();
  place("late");
  shop.advance(15 * 60_000);
  wallet.resume();
  place("first");
  place("second");
  order.deliverCancelled("first", "deadline");
  assert.deepEqual(["late", "first", "second"].map((key) => order.state(key).status), ["refunded", "paid", "failed"]);
  assert.equal(wallet.state("ann").balance, 20);
  for (const key of ["late", "first"]) { // a repeated confirmation refunds nothing
    order.when(key, { type: "Charged" });
    assert.equal(wallet.state("ann").balance, 20);
  }
});

test("an old event is read", () => {
  given(members, { type: "EmailSet", version: 0, data: { address: "a@example.com" } })
    .when({ type: "SetEmail", data: { email: "b@example.com" } })
    .emits({ type: "EmailSet", version: 1, data: { email: "b@example.com" } });
});

test("the recipes run on a node", async (t) => {
  const node = await server();
  const options = { service: "recipes", kinds: [wallets, orders, members], resources };
  const starting = start({ ...options, address: node.address, timeoutMs: 120_000 });
  t.after(() => starting.then((db) => db.close()).finally(node.stop));
  const db = await starting;
  let delivered = false;
  await db.consume("statements", () => void (delivered = true));

  assert.deepEqual((await topUp(db, "ann", 50)).rows, [{ balance: 50 }]);
  assert.ok(delivered);

  await transfer(db, "ann", "bob", 30, "t-1");
  await transfer(db, "ann", "bob", 30, "t-1"); // a retry
  await assert.rejects(transfer(db, "ann", "bob", 30, "t-2"), { rejectionCode: "insufficient_funds", commandIndex: 0 });
  assert.equal((await db.state(wallets, "bob")).state.balance, 30);

  await changeEmail(db, "ann", "a@example.com");
  await assert.rejects(changeEmail(db, "bob", "A@example.com"), { rejectionCode: "not_unique" });
  const preview = await db.eraseOwner("member", "ann", { dryRun: true });
  assert.deepEqual([preview.state, ...preview.topics.map((topic) => topic.eventCount)], ["", 1, 2, 0]);
  await forget(db, "ann");
  while ((await db.ownerErasure("member", "ann")).state === "requested") await setTimeout(50);
  await changeEmail(db, "bob", "A@example.com");
});
