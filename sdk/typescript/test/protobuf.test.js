// Entities with Protobuf messages. test/sdk runs one together with the Go client.

import assert from "node:assert/strict";
import { test } from "node:test";

import { create, toJson } from "@bufbuild/protobuf";
import { DurationSchema, FloatValueSchema, Int64ValueSchema, StructSchema, TimestampSchema } from "@bufbuild/protobuf/wkt";
import * as fc from "fast-check";
import { entity, reject, send } from "gestadb";
import { protobuf } from "gestadb/protobuf";
import { given, server, world } from "gestadb/testing";
import { z } from "zod";

import { EventSchema } from "../dist/gen/gesta/v1/event_pb.js";
import { memoryLogger, timeoutMs } from "./support.js";

// An Event serves as a message with a map, a list, bytes, and a nested message from another file.
const note = protobuf(EventSchema);
const count = (value) => create(Int64ValueSchema, { value });
const definition = {
  kind: "note",
  strict: true,
  state: note,
  initial: () => create(EventSchema),
  commands: { Set: note, Tag: z.string() },
  events: { Set: { 0: z.object({ id: z.string() }), 1: note }, Tagged: z.string() },
  replies: { Set: protobuf(Int64ValueSchema) },
  snapshotEvery: 2,
  checkReplay: true,
  decide(state, { type, data }, { revision }) {
    if (type === "Tag") return { events: [{ type: "Tagged", data }], reply: { tags: state.tags.length } };
    return data.id === "bad" ? reject("bad") : { events: [{ type: "Set", data }], reply: count(BigInt(revision)) };
  },
  fold: (state, { type, data }) => (type === "Set" ? create(EventSchema, data) : { ...state, tags: [...state.tags, data] }),
};
const notes = entity(definition);
const set = (data) => ({ type: "Set", data });

const fields = {
  source: fc.string({ unit: "grapheme-composite" }),
  data: fc.uint8Array(),
  tags: fc.array(fc.string()),
  metadata: fc.dictionary(fc.stringMatching(/^[a-c0-9]{0,2}$/), fc.string(), { noNullPrototype: true }),
  time: fc.record({ seconds: fc.bigInt(0n, 2n ** 35n) }),
};
const samples = [{}, ...(await fc.sample(fc.record(fields, { requiredKeys: [] }), { seed: 1, numRuns: 20 }))];

test("random messages keep their values through commands, events, snapshots and the server's JSON", async (t) => {
  const logger = memoryLogger();
  const node = await server({ client: { timeoutMs, logger } });
  t.after(() => node.stop());
  const db = node.client;
  const messages = samples.map((data) => create(EventSchema, data));
  let serving = await db.startServing(notes, { service: "notes" });
  for (const [i, data] of samples.entries()) {
    const { reply, state } = await db.execute(notes, "a", set(data), { returnState: true, id: `c${i}` });
    assert.deepEqual([reply, state], [count(BigInt(i)), messages[i]]);
    assert.deepEqual((await db.execute(notes, "a", set(data), { id: `c${i}` })).reply, reply);
    assert.equal((await db.execute("note", "b", set(toJson(EventSchema, messages[i])))).reply, String(i));
  }
  for (const options of [{}, { raw: true }, { json: true }]) {
    const stored = await db.read({ topic: "note", key: "b" }, options).toArray();
    assert.deepEqual(stored.map((event) => notes.parseEvent(event).data), messages);
  }
  await serving.stop();
  serving = await db.startServing(notes, { service: "notes" });
  assert.deepEqual((await db.state(notes, "a")).state, messages.at(-1));
  await assert.rejects(db.execute(notes, "a", set({ id: "bad" })), { rejectionCode: "bad" });
  const { results } = await db.transact([
    { entity: notes, key: "a", command: set({ id: "x" }) },
    { entity: "note", key: "a", command: { type: "Tag", data: "red" } },
  ]);
  assert.deepEqual(results.map(({ reply }) => reply), [count(BigInt(samples.length)), { tags: 0 }]);
  assert.deepEqual((await db.state("note", "a")).state.tags, ["red"]);
  await serving.stop();
  assert.deepEqual(logger.lines, []);
});

test("the test kit compares messages", () => {
  const outcome = given(notes, { type: "Set", version: 0, data: { id: "old" } }).when(set({ metadata: { a: "1", b: "2" } }));
  outcome.emits(set({ metadata: { b: "2", a: "1" } })).replies(count(1n));
  assert.throws(() => outcome.emits(set({ metadata: { a: "1" } })), /data\.metadata\.b/);
  assert.throws(() => outcome.replies(count(2n)), assert.AssertionError);
  const simulation = world();
  simulation.add(notes);
  assert.deepEqual(simulation.transact([{ entity: notes, key: "a", command: set() }]).results[0].reply, count(0n));
});

test("a value that Protobuf would drop or coerce is refused with its path", () => {
  const deciding = (decision) => given(entity({ ...definition, sends: ["other"], decide: () => decision }));
  const sending = (data) => deciding({ events: [set()], actions: [send("other", "k", set(data))] }).when(set());
  for (const [field, attempt] of [
    ["data.sorce", () => given(notes).when(set({ sorce: "a" }))],
    ["data.time.secs", () => given(notes).when(set({ time: { secs: 1n } }))],
    ["data.time", () => given(notes).when(set({ time: new Date() }))],
    ["data.id", () => given(notes).when(set({ id: "\ud800" }))],
    ["data", () => given(notes).when(set({ schemaVersion: -1 }))],
    ["data", () => given(notes).when(set(count(1n)))],
    ["data", () => given(notes).when(set("text"))],
    ["data", () => notes.parseEvent({ type: "Set", version: 1, data: Uint8Array.of(0xff) })],
    ["reply", () => deciding({ reply: { value: 1n } }).when(set())],
    ["reply", () => deciding({ reply: count(1n) }).when({ type: "Tag", data: "" })],
    ["actions.0.command.data", () => sending(create(StructSchema))],
    ["state.extra", () => entity({ ...definition, initial: () => ({ ...create(EventSchema), extra: 1 }) })],
    ["events.Set.0", () => entity({ ...definition, events: { Set: DurationSchema } })],
    ["replies.Sett", () => entity({ ...definition, replies: { Sett: note } })],
    ["message", () => protobuf(count(1n))],
  ]) {
    assert.throws(attempt, { code: "invalid", details: { field } }, String(attempt));
  }
  given(notes).when(set({ time: { seconds: 1 } })).emits(set({ time: { seconds: 1n } }));
  sending(create(TimestampSchema, { seconds: 1n })).sends("other", "k", set(Uint8Array.of(8, 1)));
  assert.equal(protobuf(FloatValueSchema)["~standard"].validate({ value: 0.1 }).value.value, Math.fround(0.1));
});
