// Transactions and guards, in a world and on a real node.

import assert from "node:assert/strict";
import { test } from "node:test";

import { entity, reject, send, timer } from "gestadb";
import { server, world } from "gestadb/testing";
import { z } from "zod";

import { memoryLogger, timeoutMs } from "./support.js";

/** Adding 0 deletes a counter, and adding 100 also adds 1 to the counter "echo". */
const counters = entity({
  kind: "counter",
  state: z.object({ total: z.number() }),
  initial: () => ({ total: 0 }),
  commands: { Add: z.object({ n: z.number() }) },
  events: { Added: z.object({ n: z.number() }) },
  sends: ["counter"],
  fold: ({ total }, { data }) => ({ total: total + data.n }),
  decide({ total }, { data }) {
    if (total + data.n < 0) return reject("negative", "too little", { total });
    const actions = data.n === 100 ? [send("counter", "echo", { type: "Add", data: { n: 1 } })] : [];
    return { events: [{ type: "Added", data }], reply: total + data.n, delete: data.n === 0, actions };
  },
});

const add = (key, n, options) => ({ entity: counters, key, command: { type: "Add", data: { n } }, ...options });

/** Runs the checks that a world and a node must both pass. */
async function checkTransactions(transact, state) {
  const { results } = await transact([add("a", 5), add("b", 1, { entity: "counter" }), add("a", -2)]);
  assert.deepEqual(results, [
    { reply: 5, revision: 1, eventCount: 1 },
    { reply: 1, revision: 1, eventCount: 1 },
    { reply: 3, revision: 2, eventCount: 1 },
  ]);
  await assert.rejects(transact([add("b", 100), add("a", -4)]), ({ code, rejectionCode, commandIndex, details }) => {
    assert.deepEqual([code, rejectionCode, commandIndex, details.total, details.command_key], ["rejected", "negative", 1, "3", "a"]);
    return true;
  });
  await assert.rejects(transact([add("b", 0), add("a", 1, { expect: 1 })]), { code: "conflict", commandIndex: 1 });
  await assert.rejects(transact([add("a", 1), add("a", 1, { expect: 2 })]), ({ code, details }) => code === "conflict" && details.actual_revision === "2");
  await assert.rejects(transact([]), { code: "invalid" });
  await assert.rejects(transact([add("b", 0), add("b", 1)]), { code: "gone", commandIndex: 1 });
  await assert.rejects(transact([add("b", 1, { id: "x" })]), { code: "invalid", commandIndex: undefined });
  assert.deepEqual([await state("a"), await state("b")], [{ total: 3 }, { total: 1 }]);
}

test("transactions in a world", async () => {
  const w = world();
  const kind = w.add(counters);
  await checkTransactions(async (commands) => w.transact(commands), kind.state);
  w.transact([add("b", 100)]);
  assert.deepEqual(kind.state("echo"), { total: 1 });
});

test("a world enforces the limits of a transaction", () => {
  const times = (n, make) => Array.from({ length: n }, (_, i) => make(i));
  const [event, command, later] = [{ type: "Added", data: { n: 1 } }, { type: "Add", data: { n: 1 } }, new Date("2030-01-01")];
  for (const [decision, fits, limit] of [
    [{}, 32, "transaction_commands"],
    [{ actions: times(50, () => [send("counter", "k", command), timer("t", later, command)]).flat() }, 32, "transaction_commands"],
    [{ actions: times(51, (i) => send("counter", String(i), command)) }, 4, "commit_streams"],
    [{ actions: times(51, () => timer("", later, command)) }, 4, "commit_streams"],
    [{ events: times(1024, () => event) }, 4, "commit_events"],
    [{ reply: "x".repeat(250 << 10) }, 16, "commit_bytes"],
  ]) {
    const data = z.object({ n: z.number() });
    const definition = { kind: "sender", state: z.number(), initial: () => 0, commands: { Add: data }, events: { Added: data }, sends: ["counter", "sender"] };
    const senders = entity({ ...definition, fold: (n) => n + 1, decide: () => ({ events: [event], ...decision }) });
    const w = world();
    const kind = w.add(senders);
    w.add(counters).pause();
    const commands = times(fits + 1, (i) => add(String(i), 1, { entity: senders }));
    assert.throws(() => w.transact(commands), ({ code, details }) => code === "too_large" && details.limit === limit);
    assert.deepEqual([kind.events("0"), kind.timers("0")], [[], []]);
    w.transact(commands.slice(1));
  }
});

test("transactions and guards on a real node", async (t) => {
  const node = await server({ client: { timeoutMs, logger: memoryLogger() } });
  const db = node.client;
  const serving = db.serve(counters, { service: "counters" });
  t.after(() => node.stop().then(() => serving));
  await checkTransactions((commands) => db.transact(commands), async (key) => (await db.state(counters, key)).state);
  const first = await db.transact([add("c", 1)], { id: "t" });
  assert.deepEqual(await db.transact([add("c", 1)], { id: "t" }), { ...first, repeated: true });

  const events = [{ type: "E" }];
  await db.append("notes", "k", events, { guards: [{ topic: "counter", key: "a", expect: 2 }] });
  await assert.rejects(db.commit([{ topic: "notes", key: "k", events }], { guards: [{ topic: "counter", key: "a", expect: "none" }] }), { code: "conflict" });
});
