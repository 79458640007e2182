// Unique constraints on a real node.

import assert from "node:assert/strict";
import { test } from "node:test";

import { entity } from "gestadb";
import { server } from "gestadb/testing";
import { z } from "zod";

import { eventually, memoryLogger, timeoutMs } from "./support.js";

const address = z.object({ email: z.string() });
const users = entity({
  kind: "user",
  state: address,
  initial: () => ({ email: "" }),
  commands: { Change: address },
  events: { Changed: address },
  fold: (_, { data }) => data,
  decide: (_, { data }) => ({ events: [{ type: "Changed", data }] }),
});

test("a duplicate is rejected until its value is released", async (t) => {
  const node = await server({ client: { timeoutMs, logger: memoryLogger() } });
  const db = node.client;
  const serving = db.serve(users, { service: "users" });
  t.after(() => node.stop().then(() => serving));
  await db.apply("{kind: topic, name: user, writers: handler}\n---\n{kind: unique, name: email, topic: user, value: state.email}");
  const change = (key, email) => db.execute(users, key, { type: "Change", data: { email } });
  await change("a", "ann");
  await assert.rejects(change("b", "ann"), (e) => e.rejectionCode === "not_unique" && e.details.constraint === "email");
  await change("a", "other");
  await change("b", "ann");

  assert.equal((await db.constraint("email")).state, "valid");
  await db.apply("{kind: unique, name: email, topic: user, value: has(state.email)}");
  await eventually(async () => (await db.constraint("email")).state !== "building"); // apply waits only for the first entity
  const { state, checkedEntities, duplicates } = await db.constraint("email");
  assert.deepEqual([state, checkedEntities, duplicates], ["violated", 2, [["a", "b"]]]);
  await assert.rejects(db.constraint("missing"), { code: "not_found" });
  await assert.rejects(db.constraint(""), { code: "invalid" });
});
