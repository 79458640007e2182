// Queries, append conditions and decide. The tests need gesta in PATH.

import assert from "node:assert/strict";
import { after, before, describe, test } from "node:test";

import { GestaError } from "gestadb";
import { server } from "gestadb/testing";

import { Log } from "../dist/gen/gesta/v1/log_pb.js";
import { connect, fakeServer, memoryLogger, timeoutMs } from "./support.js";

const go = [{ tags: ["course:go"] }];
const enrolled = (course = "go", student = "ann") => ({ type: "Enrolled", tags: [`course:${course}`, `student:${student}`] });
const fails = (call, code, details = {}) =>
  assert.rejects(call, (error) => {
    assert.deepEqual([error.code, error.details], [code, { ...error.details, ...details }]);
    return true;
  });

describe("a real node", () => {
  let node, db;
  before(async () => {
    node = await server({ client: { timeoutMs, logger: memoryLogger() } });
    db = node.client;
  });
  after(() => node.stop());

  test("a condition fails only for a matching event after the head, and names it", async () => {
    const topic = "conditions";
    await db.append(topic, "a", [enrolled(), enrolled("c", "bob"), { type: "Opened" }]);
    const query = [...go, { types: ["Opened", "Closed"] }];
    const reader = db.read({ topic }, { query });
    assert.equal(reader.head, undefined);
    assert.deepEqual((await reader.toArray()).map((event) => event.revision), [1, 3]);
    const unchanged = { topic, failIfEventsMatch: query, after: reader.head };

    await db.append(topic, "a", [enrolled("c", "cy")]);
    const close = () => db.append(topic, "b", [{ type: "Closed" }], { condition: unchanged, id: "close" });
    const { offset } = await close();
    assert.ok((await close()).repeated);
    const unique = { topic, failIfEventsMatch: [{ tags: ["student:dee"] }] };
    const dee = (condition) => db.commit([{ topic, key: "a", events: [enrolled("go", "dee")] }], { condition });
    await fails(dee([unique, unchanged]), "conflict", { condition: "1", item: "1", topic, key: "b", type: "Closed", offset: String(offset) });
    await dee(unique);
    await fails(dee(unique), "conflict");
    await fails(dee({ topic, failIfEventsMatch: [] }), "conflict");
  });

  test("the head does not hide unread events", async () => {
    const topic = "heads";
    await db.append(topic, "", [enrolled(), enrolled()]);
    const appendAfter = async (count, options) => {
      const reader = db.read({ topic }, { query: go, ...options });
      const events = [];
      for await (const event of reader) if (events.push(event) === count) break;
      return db.append(topic, "", [{ type: "Seen" }], { condition: { topic, failIfEventsMatch: go, after: reader.head } });
    };
    await fails(appendAfter(1), "conflict");
    await fails(appendAfter(Infinity, { limit: 1 }), "conflict");
    await appendAfter(2);
    await appendAfter(1, { backwards: true });
  });

  test("decide runs again after a conflict", async () => {
    const seen = [];
    const result = await db.decide("again", go, async (past) => {
      await db.append("again", "", [enrolled(seen.push(past.length) < 3 ? "go" : "c")]);
      return [{ topic: "again", key: "mine", events: [enrolled()] }];
    });
    assert.deepEqual([seen, result.streams[0].revision], [[0, 1, 2], 1]);
  });

  test("decide passes tombstones only if the query lists their type", async () => {
    await db.append("deleted", "a", [enrolled()]);
    await db.erase("deleted", "a");
    const seen = [];
    for (const query of [[], [{ types: ["gesta.deleted"] }]]) await db.decide("deleted", query, (past) => (seen.push(past.some((event) => event.type === "gesta.deleted")), []));
    assert.deepEqual(seen, [false, true]);
  });

  test("concurrent decisions do not overfill a course", async () => {
    const decision = (past) => (past.length < 3 ? [{ topic: "full", key: "", events: [enrolled()] }] : []);
    const results = await Promise.all(Array.from({ length: 8 }, () => db.decide("full", go, decision)));
    assert.deepEqual([results.filter(Boolean).length, (await db.head("full", "")).revision], [3, 3]);
  });

  test("decide retries only its own condition", async () => {
    let calls = 0;
    const refuse = () => Promise.reject(new GestaError("conflict", `from nested call ${++calls}`, { details: { condition: "0" } }));
    await fails(db.decide("own", go, refuse), "conflict");
    await fails(db.decide("own", go, () => [{ topic: "own", key: "a", events: [enrolled()], expect: ++calls }]), "conflict");
    assert.equal(calls, 2);
  });

  test("decide ends with the last conflict at its deadline", async (t) => {
    const now = performance.now.bind(performance);
    let skipped = 0;
    t.mock.method(performance, "now", () => now() + skipped);
    const decision = async (past) => {
      await db.append("late", "", [enrolled()]);
      if (past.length > 0) skipped += timeoutMs;
      return [{ topic: "late", key: "mine", events: [enrolled()] }];
    };
    await fails(db.decide("late", go, decision), "conflict");
    await fails(db.decide("late", go, decision), "unavailable", { reason: "timeout" });
    assert.equal((await db.head("late", "mine")).revision, 0);
  });

  test("malformed queries and conditions are refused", async () => {
    const append = (condition) => db.append("bad", "", [enrolled()], { condition });
    await fails(append({ topic: "bad" }), "invalid", { field: "condition.failIfEventsMatch" });
    await fails(append([{ topic: "bad", failIfEventsMatch: [{ tag: "a" }] }]), "invalid", { field: "condition.0.failIfEventsMatch.0.tag" });
    await fails(db.decide("bad", [{ tags: "a" }], () => []), "invalid", { field: "query.0.tags" });
    await fails(db.decide("bad", go, () => undefined), "invalid", { field: "decision" });
  });
});

const frames = (...heads) => [
  Log.method.read,
  (_, call) => {
    for (const head of heads) call.write({ position: "p", head });
    call.end();
  },
];

test("a forward read keeps the last head, and a backward read the first", async (t) => {
  const db = connect(t, { address: (await fakeServer(t, frames("a", "b", ""))).address });
  for (const [backwards, head] of [[false, "b"], [true, "a"]]) {
    const reader = db.read({ topic: "t" }, { backwards });
    await reader.toArray();
    assert.equal(reader.head, head);
  }
});

test("decide refuses a server that reports no head", async (t) => {
  const db = connect(t, { address: (await fakeServer(t, frames(""))).address });
  await fails(db.decide("t", [], () => assert.fail("decided")), "unsupported");
});

test("decide reads and decides again after trimmed", async (t) => {
  const heads = ["a", "b"];
  const read = (request, call) => frames(heads.shift())[1](request, call);
  const sent = [];
  const append = ({ conditions, streams }) =>
    sent.push([conditions[0].after, streams[0].events[0].type]) === 1 ? new GestaError("trimmed", "deleted", { details: { condition: "0" } }) : { position: "c" };
  const db = connect(t, { address: (await fakeServer(t, [Log.method.read, read], [Log.method.append, append])).address });
  let decisions = 0;
  const result = await db.decide("t", go, () => [{ topic: "t", key: "", events: [{ type: `T${++decisions}` }] }]);
  assert.deepEqual([result.position, sent], ["c", [["a", "T1"], ["b", "T2"]]]);
});

test("decide repeats a commit with the same IDs, and does not decide again while its outcome is unknown", async (t) => {
  const ids = [];
  const append = (request) => new GestaError(ids.push(request.streams[0].events[0].id) === 1 ? "unknown_outcome" : "conflict", "failed", { details: { condition: "0" } });
  const db = connect(t, { address: (await fakeServer(t, frames("a"), [Log.method.append, append])).address });
  await fails(db.decide("t", go, () => [{ topic: "t", key: "", events: [enrolled()] }]), "unknown_outcome");
  assert.deepEqual(ids, [ids[0], ids[0]]);
});

test("decide reads again after a trimmed read, sends no empty query, and refuses partitions", async (t) => {
  const filters = [];
  const read = (request, call) => (filters.push(request.filter) === 1 ? new GestaError("trimmed", "deleted") : frames("AQIB")[1](request, call));
  const db = connect(t, { address: (await fakeServer(t, [Log.method.read, read])).address });
  await assert.rejects(db.decide("t", [], () => assert.fail("decided")), /t has 2 partitions/);
  assert.deepEqual(filters, [undefined, undefined]);
});

test("an older node is named", async (t) => {
  const { address } = await fakeServer(t, [Log.method.append, () => new GestaError("unsupported", "request has unknown field 6 (wire type 2)")]);
  const append = connect(t, { address }).append("t", "", [enrolled()], { condition: { topic: "t", failIfEventsMatch: go } });
  await assert.rejects(append, { message: `node ${address} does not support append conditions; upgrade it` });
});
