// Applying resources, waits and erasure.

import assert from "node:assert/strict";
import { after, before, describe, test } from "node:test";

import { entity, GestaError, park } from "gestadb";
import { server } from "gestadb/testing";
import { z } from "zod";

import { Log } from "../dist/gen/gesta/v1/log_pb.js";
import { Resources } from "../dist/gen/gesta/v1/resources_pb.js";
import { Subscriptions } from "../dist/gen/gesta/v1/subscriptions_pb.js";
import { retryApply } from "../dist/resources.js";
import { connect, fakeServer, memoryLogger, timeoutMs } from "./support.js";

const counters = entity({
  kind: "counter",
  state: z.object({ total: z.number() }),
  initial: () => ({ total: 0 }),
  commands: { Add: z.object({ n: z.number() }) },
  events: { Added: z.object({ n: z.number() }) },
  fold: ({ total }, { data }) => ({ total: total + data.n }),
  decide: (_, { data }) => ({ events: data.n ? [{ type: "Added", data }] : [] }),
});

const add = (n = 1) => ({ type: "Add", data: { n } });
const added = [{ type: "Added", data: { n: 1 } }];
const view = (name, column = "n") => `{kind: view, name: ${name}, topic: counter, columns: {${column}: data.n}}`;

describe("an application", () => {
  let node, db;
  before(async () => {
    node = await server({ client: { timeoutMs, logger: memoryLogger() } });
    db = node.client;
    void db.serve(counters, { service: "counters" });
    await db.execute(counters, "first", add());
  });
  after(() => node.stop());

  test("applies its resources from all replicas at once", async (t) => {
    const replicas = [0, 1, 2, 3, 4, 5].map((i) => connect(t, { address: node.address }).apply(`${view("shared")}\n---\n${view(`own_${i}`)}`));
    const effects = await Promise.all(replicas);
    assert.deepEqual(effects.map(([shared]) => shared.action).sort(), ["created", ...Array(5).fill("unchanged")]);
    assert.ok(effects.every(([, own]) => own.action === "created"));
    assert.equal((await db.apply(view("shared", "m"), { dryRun: true }))[0].action, "changed");
    assert.deepEqual(await db.apply(view("shared")), [{ kind: "view", name: "shared", action: "unchanged", notes: [] }]);
    assert.deepEqual((await db.query("select n from own_5 where key = 'first'")).rows, [{ n: 1 }]);
    await assert.rejects(db.apply("{kind: view, name: v, topci: t}"), { code: "invalid", message: /topci/ });
  });

  test("waits for a write, whichever other streams are parked", async () => {
    await db.apply("{kind: subscription, name: mails, topic: counter}");
    const seen = [];
    const deliver = ({ key }) => {
      if (key === "bad") throw park("poison");
      seen.push(key);
    };
    void db.subscribe("mails", deliver);
    const parked = { code: "rejected", message: /bad is parked/ };
    await assert.rejects(db.waitForSubscription("mails", await db.execute(counters, "bad", add())), parked);
    const transact = (key, bad) => db.transact([{ entity: counters, key, command: add() }, { entity: counters, key: "bad", command: add(bad) }]);
    const writes = {
      executed: (key) => db.execute(counters, key, add()),
      appended: (key) => db.append("counter", key, added),
      committed: (key) => db.commit([{ topic: "counter", key, events: added }]),
      guarded: (key) => transact(key, 0),
      first: (key) => db.deleteEntity(counters, key),
    };
    for (const [key, write] of Object.entries(writes)) {
      await db.waitForSubscription("mails", await write(key));
      assert.equal(seen.at(-1), key);
    }
    const both = await transact("good", 1);
    for (const awaited of [both, both.position, undefined]) await assert.rejects(db.waitForSubscription("mails", awaited), parked);
    await assert.rejects(db.waitForSubscription("mails", {}), { code: "invalid" });
  });

  test("waits for a state", async () => {
    const tested = [];
    const waiting = db.waitForState(counters, "saga", ({ total }) => {
      tested.push(total);
      if (total < 3) void db.execute(counters, "saga", add());
      return total === 3;
    });
    await db.execute(counters, "saga", add());
    const { state, revision } = await waiting;
    assert.deepEqual([state, revision, tested], [{ total: 3 }, 3, [1, 2, 3]]);

    let calls = 0;
    await assert.rejects(db.waitForState("counter", "saga", () => ++calls < 0, { timeoutMs: 500 }), { code: "unavailable" });
    assert.ok(calls <= 1, "it does not poll");
    const stop = new AbortController();
    await assert.rejects(db.waitForState(counters, "saga", () => stop.abort(), { signal: stop.signal }), /canceled/);
    await assert.rejects(db.waitForState(counters, "saga", async () => false), /synchronous/);
    let erasing;
    await assert.rejects(db.waitForState(counters, "saga", () => void (erasing ??= db.erase(counters, "saga"))), { code: "gone" });
    await erasing;
  });

  test("reports callers", async () => {
    await db.append("signed", "ann", [{ type: "Joined" }]);
    await db.apply("{kind: audit, name: main, callers: [signed]}");
    await db.append("signed", "ann", [{ type: "Moved" }]);
    const [joined, moved] = await db.read({ topic: "signed", key: "ann" }).toArray();
    assert.ok(!("caller" in joined));
    assert.deepEqual(moved.caller, { subject: "anonymous", via: "" });
    await db.append("signed", "bob", [moved]);
    assert.deepEqual((await db.erase("signed", "ann")).caller, moved.caller);
  });

  test("erases a stream", async () => {
    await db.append("members", "ann", [{ type: "Joined" }, { type: "Moved" }]);
    await assert.rejects(db.erasure("members", "ann"), { code: "not_found" });
    const receipt = await db.erase("members", "ann", { id: "request-1" });
    assert.deepEqual([receipt.key, receipt.eventCount, receipt.revision], ["ann", 2, 3]);
    assert.ok(receipt.requested <= receipt.due);
    assert.ok((await db.erasure("members", "ann")).holders.some(({ kind }) => kind === "node"));
    await db.append("members", "ann", [{ type: "Returned" }], { newLife: true });
    await db.erase("members", "ann", { id: "request-1" });
    assert.equal((await db.read({ topic: "members", key: "ann" }).toArray()).at(-1).type, "Returned");
    assert.equal((await db.erase("members", "bob")).state, "");
  });
});

test("apply outlasts an unknown outcome", async (t) => {
  const responses = [new GestaError("unknown_outcome", "the leader changed"), { effects: [{ action: "unchanged" }] }];
  const { address } = await fakeServer(t, [Resources.method.applyResources, () => responses.shift()]);
  assert.equal((await connect(t, { address }).apply(view("v")))[0].action, "unchanged");
});

test("apply retries a refused connection and concurrent changes, but no other conflict", async () => {
  const cluster = { settings: { timeoutMs }, closed: new AbortController().signal };
  const errors = [new GestaError("unavailable", "refused"), new GestaError("conflict", "modified", { details: { actual: "7" } }), new GestaError("conflict", "in use")];
  await assert.rejects(retryApply(cluster, {}, () => Promise.reject(errors.shift())), /in use/);
});

test("a server that cannot wait for some streams waits for all", async (t) => {
  const named = [];
  const refusals = [new GestaError("unsupported", "unknown field"), new GestaError("too_large", "too many streams")];
  const { address } = await fakeServer(
    t,
    [Log.method.append, () => ({ streams: [{}], position: "p" })],
    [Subscriptions.method.waitForSubscription, ({ streams }) => (named.push(streams.length) && streams.length ? refusals.shift() : {})],
  );
  const db = connect(t, { address });
  for (const key of ["a", "b"]) await db.waitForSubscription("mails", await db.append("counter", key, added));
  assert.deepEqual(named, [1, 0, 1, 0]);
});
