// Entities, the codec and the test kit, without a server.

import assert from "node:assert/strict";
import { test } from "node:test";

import { create } from "@bufbuild/protobuf";
import { bytes, entity, reject, retryAfter } from "gestadb";
import { given } from "gestadb/testing";
import * as v from "valibot";
import { z } from "zod";

import { TaskBase, TaskSchema } from "../dist/gen/gesta/v1/runtime_pb.js";
import { Worker } from "../dist/worker.js";
import { memoryLogger } from "./support.js";

const amount = z.object({ n: z.number() });
const add = (n) => ({ type: "Add", data: { n } });
const added = (n) => ({ type: "Added", data: { n } });

const counter = (overrides) =>
  entity({
    kind: "counter",
    state: amount,
    initial: () => ({ n: 0 }),
    commands: { Add: amount },
    events: { Added: amount },
    decide: (_, { data }) => ({ events: [{ type: "Added", data }] }),
    fold: (state, { data }) => ({ n: state.n + data.n }),
    ...overrides,
  });

const encode = (value) => Buffer.from(JSON.stringify(value));
const decode = ({ data }) => JSON.parse(Buffer.from(data));

/** Returns a function that executes a task, by default a cold one with the command Add. */
function handler(kind, cacheBytes = Infinity) {
  const worker = new Worker(new Map([[kind.kind, kind.model]]), cacheBytes, memoryLogger());
  const commands = [{ name: "Add", payload: { data: encode({ n: 1 }) } }];
  return (task) => worker.process(create(TaskSchema, { id: 1n, kind: kind.kind, key: "a", session: 1n, base: TaskBase.COLD, commands, ...task }));
}

test("dates and big integers survive commands, events and snapshots", () => {
  const data = z.object({ at: z.coerce.date(), n: z.coerce.bigint() });
  const value = { at: new Date("2030-01-02T03:04:05.006Z"), n: 2n ** 70n + 1n };
  const kind = counter({ state: data.nullable(), initial: () => null, commands: { Add: data }, events: { Added: data }, fold: (_, event) => event.data });
  given(kind).when({ type: "Add", data: value }).emits({ type: "Added", data: value }).state(value);
});

test("a fractional retry delay is rounded up, so that it can be encoded", () => {
  const [{ outcome }] = handler(counter({ decide: () => retryAfter(7 / 3) }))().decisions;
  assert.equal(outcome.value.after.nanos, 3e6);
});

test("fold receives an event as it will be read back", () => {
  const events = { Added: z.object({ n: z.string().transform(Number), by: z.string().default("ann") }) };
  const seen = [];
  const decide = () => ({ events: [{ type: "Added", data: { n: "2", unknown: true } }] });
  handler(counter({ events, decide, fold: (state, event) => (seen.push(event), state) }))();
  assert.deepEqual(seen, [{ type: "Added", version: 0, data: { n: 2, by: "ann" } }]);
});

test("a decision that cannot be read back fails, and nothing of it is applied", () => {
  for (const [decision, message] of [
    [{ events: [added(1), added("two")] }, /events\.1\.data\.n: /],
    [{ events: [added(NaN)] }, /events\.0\.data\.n: cannot encode NaN/],
    [{ events: [{ type: "Removed" }] }, /no event Removed/],
    [{ events: [{ ...added(1), metadata: { a: 1 } }] }, /events\.0\.metadata\.a: must be a string/],
    [{ events: [added(1)], reply: { seen: new Set() } }, /reply\.seen: cannot encode a value of type Set/],
    [{ event: [added(1)] }, /decision\.event: is unknown/],
    [[added(1)], /must return an object/],
    [undefined, /must return an object/],
    [Promise.reject(new Error("late")), /decide returned a promise/],
  ]) {
    const { decisions, revision } = handler(counter({ decide: () => decision }))();
    assert.equal(decisions[0].outcome.case, "failure");
    assert.match(decisions[0].outcome.value.message, message);
    assert.equal(revision, 0n);
  }
});

test("a state that does not survive its schema fails the first write", () => {
  for (const [state, next, message] of [
    [z.object({ n: z.number(), at: z.instanceof(URL).optional() }), { n: 1, at: new URL("a:b") }, /state\.at: .*must survive JSON/],
    [amount, { n: 1, extra: true }, /state\.extra: changes when it is stored/],
    [z.any(), { seen: new Map() }, /state\.seen: changes when it is stored/],
    [amount, undefined, /fold returned no state/],
    [amount, Promise.resolve({ n: 1 }), /fold returned a promise/],
  ]) {
    assert.match(handler(counter({ state, fold: () => next }))().failure.message, message);
  }
});

test("stored names are the explicit strings of the definition, whatever the classes are called", () => {
  class Before {
    n = 1;
  }
  class After {
    constructor(n) {
      this.n = n;
    }
  }
  const { events, state } = handler(counter({ decide: () => ({ events: [{ type: "Added", data: new Before() }] }) }))({ stateAt: 1n }).decisions[0].outcome.value;
  assert.deepEqual([events[0].type, decode(events[0]), state.type], ["Added", { n: 1 }, "counter"]);
  const renamed = counter({ events: { Added: amount.transform(({ n }) => new After(n)) } });
  assert.deepEqual(renamed.parseEvent({ type: "Added", version: 0, data: decode(events[0]) }).data, new After(1));
});

test("malformed commands are rejected with the field's path, in any schema library", () => {
  for (const schema of [z.object({ items: z.array(amount) }), v.object({ items: v.array(v.object({ n: v.number() })) })]) {
    given(counter({ commands: { Add: schema } }))
      .when({ type: "Add", data: { items: [{ n: 1 }, { n: "x" }] } })
      .rejects("invalid", { field: "data.items.1.n" });
  }
  given(counter()).when({ type: "constructor" }).rejects("unknown_command");
  const { outcome } = handler(counter())({ commands: [{ name: "Add", payload: { data: Buffer.from("{") } }] }).decisions[0];
  assert.deepEqual([outcome.value.code, outcome.value.details], ["invalid", { field: "data" }]);
});

test("binary commands, events and states are not encoded", () => {
  const data = Uint8Array.of(0, 255);
  const kind = counter({ state: bytes, initial: () => new Uint8Array(), commands: { Add: bytes }, events: { Added: bytes }, fold: (_, event) => event.data });
  given(kind).when({ type: "Add", data }).emits({ type: "Added", data }).state(data);
  assert.throws(() => given(kind, { type: "Added", data: "text" }), { code: "invalid", details: { field: "history.0.data" } });
});

test("old snapshots are converted, and ignored events and tombstones are handled", () => {
  const kind = counter({ stateVersion: 2, oldStates: { 1: (n) => ({ n }) }, ignored: { Mistake: [], Added: [7] } });
  assert.deepEqual(kind.model.description.state.reads, [1]);
  const stateAfter = (...events) => {
    const recorded = events.map((event, i) => ({ revision: BigInt(i + 2), event }));
    const carried = { type: "counter", version: 1, data: encode(5), revision: 1n };
    const result = handler(kind)({ carried, events: recorded, revision: BigInt(events.length + 1), commands: [], wantState: true });
    return result.failure?.message ?? decode(result.state).n;
  };
  const one = { type: "Added", data: encode({ n: 1 }) };
  assert.equal(stateAfter({ type: "Mistake", schemaVersion: 3 }, { ...one, schemaVersion: 7 }, one), 6);
  assert.equal(stateAfter({ type: "gesta.deleted" }, one), 1);
  assert.match(stateAfter({ ...one, schemaVersion: 8 }), /no event Added with version 8/);
  assert.equal(kind.parseEvent({ type: "Mistake", version: 0 }), undefined);
});

test("equal states have equal snapshots, even if their members are in a different order", () => {
  const { model } = counter({ state: z.object({ a: z.number(), b: z.number() }), initial: () => ({ a: 1, b: 2 }) });
  assert.deepEqual(model.writeState({ b: 2, a: 1 }, 0).data, model.writeState({ a: 1, b: 2 }, 0).data);
});

test("the cache evicts the least recently used entity", () => {
  const execute = handler(counter(), 600);
  const hot = (key, revision) => execute({ key, base: TaskBase.HOT, revision });
  execute({ key: "a" });
  execute({ key: "b" });
  assert.ok(hot("a", 1n).kept);
  execute({ key: "c" });
  assert.ok(hot("b", 1n).missing);
  assert.ok(hot("a", 2n).kept);
});

test("mistakes in a definition are reported with their field", () => {
  for (const [field, overrides] of [
    ["kind", { kind: "Counter" }],
    ["decide", { decide: async () => ({}) }],
    ["fold", { fold: undefined }],
    ["commands.Add", { commands: { Add: {} } }],
    ["events.Added", { events: { Added: { n: z.number() } } }],
    ["events.gesta.x", { events: { "gesta.x": amount } }],
    ["snapshotEvery", { snapshotEvery: 0 }],
    ["entity.snapshotsEvery", { snapshotsEvery: 1 }],
    ["state.n", { initial: () => ({}) }],
  ]) {
    assert.throws(() => counter(overrides), { code: "invalid", details: { field } });
  }
  assert.throws(() => counter({ state: amount.refine(async () => true) }), /must be synchronous/);
});

test("the kit's assertions fail on a mismatch", () => {
  const decide = (_, { data }) => {
    if (data.n < 0) throw reject("negative", "too small", { n: data.n });
    return data.n === 0 ? retryAfter(5) : { events: [{ ...added(data.n), tags: ["t"] }], reply: data.n, delete: data.n === 9 };
  };
  const start = given(counter({ decide }), added(1));
  const accepted = start.when(add(2)).emits(added(2)).emits({ ...added(2), tags: ["t"] }).replies(2).state({ n: 3 });
  const rejected = start.when(add(-1)).rejects("negative", { n: "-1" }).state({ n: 1 });
  const deleted = start.when(add(0)).retries().when(add(9)).deletes();
  assert.equal(accepted.then, undefined); // await would call it
  for (const mismatch of [
    () => accepted.emits(),
    () => accepted.emits(added(3)),
    () => accepted.emits({ ...added(2), tags: [] }),
    () => accepted.replies(undefined),
    () => accepted.rejects("negative"),
    () => accepted.retries(),
    () => accepted.deletes(),
    () => accepted.state({ n: 2 }),
    () => rejected.emits(),
    () => rejected.rejects("other"),
    () => rejected.rejects("negative", { n: "1" }),
    () => deleted.when(add(1)),
  ]) {
    assert.throws(mismatch, assert.AssertionError, String(mismatch));
  }
});

test("the kit detects impure functions", () => {
  let calls = 0;
  const shared = { n: 0 };
  const increment = (state, { data }) => ((state.n += data.n), state);
  const hidden = (state) => Object.defineProperty({ ...state }, "hidden", { value: 1 });
  for (const [overrides, message] of [
    [{ decide: (state) => (state.n++, {}) }, /decide modified the state/],
    [{ decide: () => ({ reply: calls++ }) }, /decide is not deterministic/],
    [{ fold: () => ({ n: calls++ }) }, /fold is not deterministic/],
    [{ initial: () => shared, fold: increment }, /initial or fold is not deterministic/],
    [{ fold: hidden, decide: (state) => ({ reply: state.hidden }) }, /restored from a snapshot/],
  ]) {
    assert.throws(() => given(counter(overrides), added(1)).when(add(1)), message);
  }
  given(counter({ fold: increment }), added(1)).when(add(1)).state({ n: 2 }); // fold may modify its argument
});

test("a read that ends early fails only if its state is wanted", () => {
  const run = handler(counter());
  const read = { session: 0n, revision: 9n, commands: [] };
  run({ ...read, more: true });
  assert.deepEqual(run(read), { taskId: 1n });
  run({ ...read, more: true });
  assert.match(run({ ...read, wantState: true }).failure.message, /revision 9/);
});
