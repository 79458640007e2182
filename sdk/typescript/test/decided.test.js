// What was decided is what is stored and folded. A value that changes causes one warning, or with strict an error.

import assert from "node:assert/strict";
import { randomUUID } from "node:crypto";
import { test } from "node:test";

import { create } from "@bufbuild/protobuf";
import * as fc from "fast-check";
import { Client, entity, reject, retryAfter, send, timer } from "gestadb";
import { given, server } from "gestadb/testing";
import * as v from "valibot";
import { z } from "zod";
import { z as z3 } from "zod/v3";

import { decode } from "../dist/codec.js";
import { TaskBase, TaskSchema } from "../dist/gen/gesta/v1/runtime_pb.js";
import { Worker } from "../dist/worker.js";

const kindOf = (schema, overrides) =>
  entity({
    kind: "box",
    state: z.unknown(),
    initial: () => null,
    commands: { Put: z.unknown() },
    events: { Put: schema },
    sends: ["box", "other"],
    decide: (_, { data }) => ({ events: [{ type: "Put", data }] }),
    fold: () => null,
    ...overrides,
  });

function recorder() {
  const warnings = [];
  return { warnings, warn: (message) => warnings.push(message), error: () => undefined };
}

const pathsOf = ({ warnings }) => warnings.map((message) => message.split(": ")[1]);

/** Writes an event twice, checks that fold and a replay agree, and returns its JSON and the paths of the warnings. */
function store(schema, data) {
  const { model } = kindOf(schema);
  const logger = recorder();
  const { stored, decoded } = model.writeEvent({ type: "Put", data }, "e", { strict: false, logger });
  model.writeEvent({ type: "Put", data }, "other", { strict: false, logger });
  assert.deepEqual(model.readEvent(stored), decoded);
  assert.doesNotMatch(logger.warnings.join(), /secret/);
  return { json: decode(stored), paths: pathsOf(logger) };
}

/** Hides the library of a schema. */
const opaque = (schema) => ({ "~standard": { version: 1, vendor: "other", validate: schema["~standard"].validate } });

class Hidden {
  #text;
  constructor(text) {
    this.#text = text;
  }
  get text() {
    return this.#text;
  }
}

class Masked extends Hidden {
  toJSON() {
    return "***";
  }
}

const cents = (n) => n * 100;
const email = z.string().trim().toLowerCase();
const line = z.object({ price: z.number().transform(cents), unit: z.string().default("kg") });
const renamed = z.object({ a: email, n: z.number().default(2) }).transform(({ a, n }) => ({ b: a, m: n }));

/** Each case has a schema, an input, and what is stored for it. */
const zodCases = [
  [z.string().default("EUR"), undefined, "EUR"],
  [email, " Ann ", "ann"],
  [z.coerce.number(), "3", 3],
  [z.number().catch(7), "x", 7],
  [z.date().default(new Date(0)), undefined, "1970-01-01T00:00:00.000Z"],
  [z.bigint().default(5n), undefined, "5"],
  [z.number().transform(cents), 2, 2],
  [z.string().transform(Number), "2", "2"],
  [z.number().default(2).transform(cents), undefined, 2],
  [z.number().transform(cents).prefault(2), undefined, 2],
  [email.transform((s) => `${s}!`), " A ", "a"],
  [z.preprocess((s) => s.split(","), z.array(z.string())), "a,b", "a,b"],
  [z.string().transform((s) => new Masked(s)), "kept", "kept"],
  [z.array(z.string()).transform((all) => [...new Set(all)]), ["a", "a"], ["a"]],
  [z.array(z.number()).transform((all) => all.toReversed()), [1, 2], [1, 2]],
  [z.array(line), [{ price: 1 }], [{ price: 1, unit: "kg" }]],
  [z.map(z.string(), line), new Map([["k", { price: 1 }]]), [["k", { price: 1, unit: "kg" }]]],
  [z.set(email), new Set([" A "]), ["a"]],
  [renamed, { a: " A " }, { a: "a", n: 2 }],
  [z.union([line, renamed]), { a: " A " }, { a: "a", n: 2 }],
  [z.strictObject({ a: email }).transform(({ a }) => ({ a, size: a.length })), { a: "A" }, { a: "a" }],
];

test("an event is stored with its defaults and normalized values, and no transformation is applied twice", () => {
  for (const [schema, input, json] of [
    ...zodCases,
    [v.object({ a: v.optional(v.pipe(v.number(), v.transform(cents)), 2), b: v.pipe(v.string(), v.trim()) }), { b: " b" }, { a: 2, b: "b" }],
    [v.pipe(v.object({ a: v.optional(v.number(), 2) }), v.transform(({ a }) => ({ b: a }))), {}, { a: 2 }],
    [z3.object({ a: z3.number().transform(cents).default(2), b: z3.number().default(3).transform(cents) }), {}, { a: 2, b: 3 }],
    [opaque(line), { price: 1 }, { price: 1, unit: "kg" }],
    [z.tuple([z.number().transform(cents), email]), [1, "A"], [1, "a"]],
  ]) {
    assert.deepEqual(store(schema, input), { json, paths: [] });
  }
});

test("the fields of an event are normalized independently, and a random default is stored", async () => {
  const property = fc.property(fc.array(fc.nat(zodCases.length - 1), { maxLength: 6 }), (chosen) => {
    const column = (n) => Object.fromEntries(chosen.map((c, i) => [`f${i}`, zodCases[c][n]]));
    const { json, paths } = store(z.object({ id: z.string().default(randomUUID), ...column(0) }), column(1));
    assert.equal(json.id.length, 36);
    assert.deepEqual([json, paths], [{ id: json.id, ...column(2) }, []]);
  });
  await fc.assert(property, { seed: 1, numRuns: 60 });
});

test("the test kit accepts an event with or without its defaults", () => {
  const put = (data) => ({ type: "Put", data });
  given(kindOf(line)).when(put({ price: 1 })).emits(put({ price: 1 })).emits(put({ price: 1, unit: "kg" }));
  const outcome = given(kindOf(z.object({ id: z.string().default(randomUUID) }))).when(put({}));
  outcome.emits(put({}));
  assert.throws(() => outcome.emits(put({ id: "a" })), assert.AssertionError);
});

test("each field that changes is stored with one warning, and strict refuses it", () => {
  const user = z.object({ a: z.string() });
  const extra = { a: "a", pin: "secret" };
  for (const [schema, data, ...paths] of [
    [user, { ...extra, code: "secret" }, "pin", "code"],
    [v.object({ a: v.string() }), extra, "pin"],
    [opaque(user), extra, "pin"],
    [z.array(user), [extra, extra], "0.pin"],
    [z.record(z.string(), user), { secret1: extra, secret2: extra }, "*.pin"],
    [z.union([line, user]), extra, "pin"],
    [z.object({ user }).transform((o) => new Hidden(o.user.a)), { user: extra }, "user.pin"],
    [renamed, { ...extra, n: 1 }, "pin"],
    [z.unknown(), { at: new Date(0), n: 2 ** 60, box: new Hidden("secret") }, "box", "at", "n"],
    [z.unknown(), { x: { toJSON: () => undefined } }, "x"],
    [z.record(z.string(), z.number()), JSON.parse('{"__proto__":1}'), "__proto__"],
    [z.object({ n: z.string().transform(Number).default(1) }), {}, "n"],
  ]) {
    const json = JSON.parse(JSON.stringify(data));
    assert.deepEqual(store(schema, data), { json, paths: paths.map((path) => `e.data.${path}`) });
    assert.throws(() => given(kindOf(schema, { strict: true }), { type: "Put", data }), { code: "invalid" });
  }
});

test("a client's strict and logger apply to its calls and to the entities that it serves", async (t) => {
  const node = await server();
  t.after(() => node.stop());
  const data = { x: new Hidden("secret") };
  const events = [{ type: "Put", data: 1 }];
  const decisions = [
    { events: [{ type: "Put", data }] },
    { reply: data },
    { events, actions: [timer("t", new Date(4e12), { type: "Later", data })] },
    { events, actions: [send("other", "k", { type: "Put", data })] },
  ];
  const commands = { Put: z.unknown(), Later: z.unknown(), Move: z.unknown() };
  const kind = kindOf(z.unknown(), { commands, decide: (_, command) => decisions[command.data] ?? {} });
  for (const strict of [true, false]) {
    const logger = recorder();
    const db = new Client({ address: node.address, strict, logger, timeoutMs: 60_000 });
    t.after(() => db.close());
    await db.startServing(kind, { service: "app" });
    const calls = [
      () => db.append("notes", "k", [{ type: "Put", data }]),
      () => db.execute(kind, "k", { type: "Put", data }),
      () => db.execute("box", "k", { type: "Put", data }),
      () => db.transact([{ entity: kind, key: "k", command: { type: "Move", data } }]),
      ...decisions.map((_, i) => () => db.execute(kind, "k", { type: "Put", data: i })),
    ];
    for (const call of [...calls, ...calls]) await (strict ? assert.rejects(call, /\.x: /) : call());
    assert.equal(pathsOf(logger).filter((path) => path?.endsWith(".x")).length, strict ? 0 : calls.length);
    await db.close();
  }
});

test("a record whose keys are normalized is stored with each entry once", () => {
  const item = z.object({ n: z.number().default(1) });
  const lower = v.pipe(v.string(), v.toLowerCase());
  const prefixed = z.string().transform((key) => `x${key}`);
  assert.deepEqual(store(z.record(email, item), { A: {}, b: {} }), { json: { a: { n: 1 }, b: { n: 1 } }, paths: [] });
  assert.deepEqual(store(v.record(lower, v.unknown()), { A: 1 }), { json: { a: 1 }, paths: [] });
  assert.deepEqual(store(z.record(prefixed, item), { A: {} }), { json: { A: { n: 1 } }, paths: [] });
  assert.deepEqual(store(z.record(email, z.number()), { A: 1, a: 2 }).json, { A: 1, a: 2 });
});

function handler(kind) {
  const worker = new Worker(new Map([["box", kind.model]]), Infinity, recorder());
  return (task) => worker.process(create(TaskSchema, { id: 1n, kind: "box", key: "k", session: 1n, base: TaskBase.COLD, ...task }));
}

test("a state whose JSON lacks data is returned on request, but is not a snapshot", () => {
  const state = z.object({}).transform(() => new Hidden("")).nullable();
  const execute = handler(kindOf(z.unknown(), { state, fold: () => new Hidden("a") }));
  const { decisions } = execute({ stateAt: 1n, everyState: true, commands: [{ name: "Put" }, { name: "Put", returnState: true }] });
  assert.deepEqual(decisions.map(({ outcome }) => outcome.value.state?.type), [undefined, "box:incomplete"]);
  assert.ok(kindOf(z.unknown(), { state }).model.readState(decisions[1].outcome.value.state) instanceof Hidden);
});

test("a decide that modifies the state and produces no events leaves no trace", async () => {
  const mutations = [(s) => s.items.push(-1), (s) => s.seen.add(-1), (s) => s.at.setTime(-1), (s) => (s.extra = undefined), () => undefined];
  const endings = [() => reject("no"), () => retryAfter(1), () => assert.fail(), () => ({ reply: NaN }), () => ({})];
  const after = (n) => ({ items: [...Array(n).keys()], seen: new Set(Array(n).keys()), at: new Date(0) });
  const step = fc.option(fc.tuple(fc.nat(mutations.length - 1), fc.nat(endings.length - 1)), { freq: 2 });
  let reloads = 0;
  const run = (batches, snapshotEvery, padding) => {
    const received = [];
    const execute = handler(
      kindOf(z.object({ n: z.number(), padding: z.string() }), {
        state: z.object({ items: z.array(z.number()), seen: z.set(z.number()), at: z.date() }),
        snapshotEvery,
        initial: () => after(0),
        fold: (state, { data }) => {
          state.items.push(data.n);
          state.seen.add(data.n);
          return state;
        },
        decide: (state, { data }, { revision }) => {
          received.push([globalThis.structuredClone(state), revision]);
          if (!data) return { events: [{ type: "Put", data: { n: revision, padding: "x".repeat(padding) } }] };
          mutations[data[0]](state);
          return endings[data[1]]();
        },
      }),
    );
    const events = [];
    for (const batch of batches) {
      const commands = batch.map((data, i) => ({ id: `t/${i}`, name: "Put", payload: { data: Buffer.from(JSON.stringify(data)) } }));
      const task = { commands, revision: BigInt(events.length), stateAt: events.length % 3 === 0 ? 1n : 0n };
      let result = execute({ ...task, base: TaskBase.HOT });
      if (result.missing && events.length > 0) reloads++;
      if (result.missing) result = execute({ ...task, events });
      assert.ok(result.kept);
      for (const event of result.decisions.flatMap(({ outcome }) => outcome.value.events ?? [])) {
        events.push({ event, revision: BigInt(events.length + 1) });
      }
    }
    for (const [state, revision] of received) assert.deepEqual(state, after(revision));
  };
  const property = fc.property(fc.array(fc.array(step, { maxLength: 4 })), fc.constantFrom(3, "never"), fc.constant(0), run);
  await fc.assert(property, { seed: 1, numRuns: 50 });
  run([[null, null, [4, 0]], [null]], "never", 600_000);
  assert.equal(reloads, 0);
  run([[null, null, [0, 0], null], [null]], "never", 600_000);
  assert.equal(reloads, 1);
});
