// A slow entity delays only its own commands.

import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate } from "node:timers/promises";

import * as fc from "fast-check";

import { EntityQueues } from "../dist/entity-queues.js";
import { Entities } from "../dist/gen/gesta/v1/entities_pb.js";
import { connect, fakeServer } from "./support.js";

/** Starts a command that keeps its capacity until `end` is called. */
function hold(queues, entity, weight, onAdmission) {
  const ticket = { kind: "k", entities: [entity], weight, active: false, windows: undefined };
  const controller = new AbortController();
  const held = { entity, weight, admitted: false };
  const acquiring = (async () => {
    held.admitted = queues.tryAcquire(ticket) || (await queues.acquire(ticket, Infinity, controller.signal));
    if (held.admitted) onAdmission();
  })();
  held.end = async () => {
    controller.abort();
    await acquiring;
    queues.release(ticket);
  };
  return held;
}

test("entities are admitted independently, in order and within the limit", async () => {
  const step = fc.record({ entity: fc.constantFrom(..."abcd"), weight: fc.constantFrom(600, 6000, 1e6), ends: fc.nat(80) });
  const property = fc.property(fc.array(step, { minLength: 150 }), async (steps) => {
    const queues = new EntityQueues();
    const order = { a: [], b: [], c: [], d: [] };
    const all = [];
    for (const [i, { entity, weight, ends }] of steps.entries()) {
      await all.splice(ends, 1)[0]?.end();
      all.push(hold(queues, entity, weight, () => order[entity].push(i)));
      await setImmediate();
      for (const name of "abcd") assert.notEqual(all.find((held) => held.entity === name)?.admitted, false);
      assert.ok(all.reduce((sum, held) => sum + (held.admitted ? held.weight : 0), 0) <= 8 << 20);
    }
    for (const held of all) await held.end();
    for (const admitted of Object.values(order)) assert.deepEqual(admitted, admitted.toSorted((a, b) => a - b));
  });
  await fc.assert(property, { seed: 1, numRuns: 20 });
});

test("transactions that share a slow entity delay no others", async (t) => {
  const transact = ({ commands }) => (commands[1].key === "slow" ? new Promise(() => undefined) : {});
  const { address } = await fakeServer(t, [Entities.method.transact, transact], [Entities.method.execute, () => ({})]);
  const db = connect(t, { address });
  const command = { type: "Add", data: new Uint8Array(100_000) };
  const commands = (...keys) => keys.map((key) => ({ entity: "doc", key, command }));
  const controller = new AbortController();
  const options = { signal: controller.signal, timeoutMs: 600_000 };
  const slow = Promise.allSettled(Array.from({ length: 30 }, (_, i) => db.transact(commands(String(i), "slow"), options)));
  await db.transact(commands("a", "b"));
  await db.execute("doc", "0", command);
  controller.abort();
  await slow;
});
