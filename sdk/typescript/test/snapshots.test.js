// A state behaves the same after a snapshot, and after a command without effect, as after folding its events.

import assert from "node:assert/strict";
import { test } from "node:test";

import { create } from "@bufbuild/protobuf";
import * as fc from "fast-check";
import { entity, reject } from "gestadb";
import { given } from "gestadb/testing";
import * as v from "valibot";
import { z } from "zod";

import { decode } from "../dist/codec.js";
import { TaskBase, TaskSchema } from "../dist/gen/gesta/v1/runtime_pb.js";
import { Worker } from "../dist/worker.js";

class SortedMap extends Map {
  #compare;
  constructor(compare) {
    super();
    this.#compare = compare;
  }
  set(key, value) {
    const entries = [...super.set(key, value)].sort(([a], [b]) => this.#compare(a, b));
    this.clear();
    for (const entry of entries) super.set(...entry);
    return this;
  }
}

class CaselessSet extends Set {
  add(key) {
    return super.add(key.toLowerCase());
  }
}

class Recent extends Array {
  limit = 2;
  push(key) {
    if (super.push(key) > this.limit) this.shift();
  }
}

class Meter {
  name = "";
  #count = 0;
  add() {
    this.#count++;
  }
  read() {
    return this.#count;
  }
}

class Gauge {
  name = "";
  #keys = [];
  get keys() {
    return this.#keys;
  }
}

class Ledger extends Map {
  #total = 0;
  deposit(key) {
    this.set(key, ++this.#total);
  }
}

const descending = (a, b) => (a < b ? 1 : -1);
const tag = Symbol("tag");
const hide = (object, name, value) => Object.defineProperty(object, name, { value, writable: true });
const bare = () => Object.create(null);

// A style has the schema of a field, its initial value, a function that adds a key, and one that observes the field.
const map = {
  schema: (lib) => lib.map(lib.string(), lib.number()),
  add: (m, key) => m.set(key, (m.get(key) ?? 0) + 1),
  show: (m) => [...m],
};
const set = { schema: (lib) => lib.set(lib.string()), add: (s, key) => s.add(key), show: (s) => [...s] };
const list = { schema: (lib) => lib.array(lib.string()), add: (l, key) => l.push(key), show: (l) => [...l] };
const record = {
  schema: (lib) => lib.record(lib.string(), lib.number()),
  add: (r, key) => (Object.hasOwn(r, key) ? delete r[key] : (r[key] = 1)),
  show: (r) => [Object.entries(r), typeof r.toString, r.missing ?? null],
};
const counted = (name) => ({ ...record, add: (r) => (r[name] = (r[name] ?? 0) + 1), show: (r) => r[name] ?? null });

const restored = {
  "a Map": { ...map, initial: () => new Map() },
  "a Set": { ...set, initial: () => new Set(["b"]) },
  "a record": { ...record, initial: () => ({ b: 1 }) },
  "a sorted Map": { ...map, initial: () => new SortedMap(descending) },
  "a subclass of Set": { ...set, initial: () => new CaselessSet() },
  "a bounded array": { ...list, initial: () => new Recent() },
  "a record without a prototype": { ...record, initial: () => Object.assign(bare(), { b: 1 }) },
  "a getter": {
    ...record,
    add: (r) => r.n++,
    initial: () => ({
      n: 0,
      get double() {
        return 2 * this.n;
      },
    }),
  },
  "a class that the schema restores": {
    ...set,
    initial: () => new CaselessSet(),
    schema: (lib) => {
      const convert = (keys) => new CaselessSet(keys);
      return lib === z ? list.schema(z).transform(convert) : v.pipe(list.schema(v), v.transform(convert));
    },
  },
};

const lossy = {
  "a Map with its own method": { ...map, initial: () => Object.assign(new Map(), { get: () => 5 }) },
  "a record that inherits defaults": { ...record, initial: () => Object.create({ missing: 7 }) },
  "a proxy with a default": { ...record, initial: () => new Proxy({}, { get: (r, key) => r[key] ?? 0 }) },
  "a symbol": { ...counted(tag), schema: () => z.object({}), initial: () => ({}) },
  "a hidden property": { ...counted("n"), initial: () => hide({}, "n", 0) },
  "a property of a Map": { ...counted("n"), schema: map.schema, initial: () => new Map() },
  "a private field": {
    schema: () => z.object({ name: z.string() }).transform(() => new Meter()),
    initial: () => new Meter(),
    add: (meter) => meter.add(),
    show: (meter) => meter.read(),
  },
  "a private field with a getter": {
    schema: () => z.object({ name: z.string() }).transform(() => new Gauge()),
    initial: () => new Gauge(),
    add: (gauge) => gauge.keys.push("k"),
    show: (gauge) => gauge.keys,
  },
  "a private counter of a Map": { ...map, initial: () => new Ledger(), add: (ledger, key) => ledger.deposit(key) },
  "the order of declared keys": {
    ...record,
    schema: () => z.record(z.enum(["a", "b"]), z.number()),
    initial: () => ({ b: 0, a: 0 }),
    add: (r, key) => r[key]++,
  },
  "a second reference": {
    schema: () => z.array(z.object({ n: z.number() })),
    initial: () => [],
    add: (items) => (items.length > 0 ? items[0].n++ : items.push(...Array(2).fill({ n: 0 }))),
    show: (items) => items,
    path: "state.x.1",
  },
  "a prototype that fold chooses": {
    schema: () => z.record(z.string(), z.object({})),
    initial: () => ({}),
    add: (r, key) => (r[key] = bare()),
    show: (r) => Object.values(r).map((inner) => "toString" in inner),
    path: "state.x.*",
  },
};

/** Returns a kind whose state has a field of a style at a depth. Its commands Reject and Fail modify that field. */
function kindOf({ schema, initial, add, show }, lib = z, depth = 1) {
  const levels = Array(depth).fill();
  const fieldOf = (state) => levels.reduce((part) => part.x, state);
  return entity({
    kind: "box",
    strict: true,
    state: levels.reduce((x) => lib.object({ x }), schema(lib)),
    initial: () => levels.reduce((x) => ({ x }), initial()),
    commands: { Add: z.string(), Show: z.string(), Reject: z.string(), Fail: z.string() },
    events: { Added: z.string() },
    decide(state, { type, data }) {
      if (type === "Add") return { events: [{ type: "Added", data }] };
      if (type === "Show") return { reply: show(fieldOf(state)) };
      add(fieldOf(state), data);
      return type === "Reject" ? reject("no") : assert.fail();
    },
    fold(state, { data }) {
      add(fieldOf(state), data);
      return state;
    },
  });
}

/** Acts as the server of one entity, and takes a snapshot after every event. */
function serve({ model }, carried) {
  const warnings = [];
  const logger = { warn: (line) => warnings.push(line), error: () => undefined };
  const worker = new Worker(new Map([["box", model]]), Infinity, logger);
  let base = TaskBase.COLD;
  const execute = (name, key = "") => {
    const commands = [{ name, payload: { data: Buffer.from(JSON.stringify(key)) } }];
    const task = { kind: "box", key: "k", session: 1n, base, carried, revision: carried?.revision, everyState: true };
    const { decisions, failure } = worker.process(create(TaskSchema, { ...task, commands }));
    assert.equal(failure, undefined);
    base = TaskBase.HOT;
    const { state, reply } = decisions[0].outcome.value;
    assert.equal(state !== undefined, name === "Add", "each event must have a snapshot");
    carried = state ?? carried;
    return reply && decode(reply);
  };
  return { warnings, execute, reload: () => (base = TaskBase.COLD) };
}

/** Runs steps, compares the field with one that has never been stored after each, and returns the warnings. */
function compareWithFold(style, steps, lib, depth) {
  const { warnings, execute, reload } = serve(kindOf(style, lib, depth));
  const oracle = style.initial();
  for (const [action, key] of steps) {
    if (action === "Add") style.add(oracle, key);
    if (action === "reload") reload();
    else execute(action, key);
    assert.deepEqual(execute("Show"), style.show(oracle));
  }
  return warnings;
}

const stepsOf = (actions, keys) => fc.array(fc.tuple(fc.constantFrom(...actions), fc.constantFrom(...keys)));

for (const [name, style] of Object.entries(restored)) {
  test(`${name} survives snapshots and commands without effect`, async () => {
    const steps = stepsOf(["Add", "Add", "Add", "reload", "reload", "Reject", "Fail"], ["a", "A", "b", "c", "1"]);
    const run = (...args) => assert.deepEqual(compareWithFold(style, ...args), []);
    await fc.assert(fc.property(steps, fc.constantFrom(z, v), fc.nat(2), run), { seed: 1, numRuns: 20 });
    given(kindOf(style), { type: "Added", data: "a" }).when({ type: "Add", data: "B" }).when({ type: "Show", data: "" });
  });
}

for (const [name, style] of Object.entries(lossy)) {
  test(`${name} causes one warning, and survives commands without effect`, async () => {
    const run = (steps) => {
      const warnings = compareWithFold(style, [["Add", "b"], ["Add", "a"], ...steps]);
      assert.deepEqual(warnings.map((line) => line.split(": ")[1]), [style.path ?? "state.x"]);
    };
    await fc.assert(fc.property(stepsOf(["Add", "Reject", "Fail"], ["a", "b"]), run), { seed: 1, numRuns: 10 });
  });
}

const snapshotOf = (x) => ({ type: "box", revision: 1n, data: Buffer.from(JSON.stringify({ x })) });

test("the snapshot of an ordinary Map is loaded into a sorted one", () => {
  const { execute } = serve(kindOf(restored["a sorted Map"]), snapshotOf([["a", 1], ["b", 2]]));
  assert.deepEqual(execute("Show"), [["b", 2], ["a", 1]]);
});

test("loading does not modify a container that all initial states share", () => {
  const shared = bare();
  const { execute } = serve(kindOf({ ...record, initial: () => shared }), snapshotOf({ a: 1 }));
  assert.deepEqual([execute("Show"), shared], [[[["a", 1]], "undefined", null], bare()]);
});

test("a hidden cache is missing after a snapshot, so that the program can rebuild it", () => {
  const style = { ...record, initial: () => hide({}, "keys", []), show: (r) => r.keys ?? Object.keys(r) };
  assert.deepEqual(serve(kindOf(style), snapshotOf({ a: 1 })).execute("Show"), ["a"]);
});

test("a rejected command does not change the properties of a shared Map", () => {
  const shared = new Map();
  serve(kindOf({ ...lossy["a property of a Map"], initial: () => shared })).execute("Reject");
  assert.equal(shared.n, undefined);
});

test("loading does not modify the shared target of a proxy", () => {
  const shared = {};
  const { execute } = serve(kindOf({ ...record, initial: () => new Proxy(shared, {}) }), snapshotOf({ a: 1 }));
  assert.deepEqual([execute("Show")[0], Reflect.ownKeys(shared)], [[["a", 1]], []]);
});

test("a snapshot that does not fit its container is loaded whole, with a warning", () => {
  for (const name of ["a subclass of Set", "a bounded array"]) {
    const { execute, warnings } = serve(kindOf(restored[name]), snapshotOf(["a", "A", "b"]));
    assert.deepEqual(execute("Show"), ["a", "A", "b"]);
    assert.match(warnings.join(), /state\.x: .*keeps 2 of 3 elements/);
    execute("Add", "c");
    assert.deepEqual([execute("Show"), warnings.length], [["a", "A", "b", "c"], 1]);
  }
});

test("a collection that did not fit its container can shrink", () => {
  const { execute } = serve(kindOf({ ...restored["a bounded array"], add: (l) => l.pop() }), snapshotOf(["a", "b", "c"]));
  execute("Add");
  assert.deepEqual(execute("Show"), ["a", "b"]);
});

test("fold can restore a default that differs from the initial one", () => {
  const wrappers = [
    (r, missing) => new Proxy(r, { get: (_, key) => (key === "missing" ? missing : r[key]) }),
    (r, missing) => Object.assign(Object.create({ missing }), r),
  ];
  for (const wrap of wrappers) {
    const kind = entity({
      ...kindOf({ ...record, initial: () => wrap({ n: 1 }, 1), show: (r) => r.missing }).model.definition,
      fold: ({ x }) => ({ x: x.missing === undefined ? wrap(x, x.n) : x }),
    });
    const { execute } = serve(kind, snapshotOf({ n: 5 }));
    execute("Add");
    assert.equal(execute("Show"), 5);
  }
});

test("the search for losses does not fail a command", () => {
  const cache = () => Object.defineProperty({}, "n", { enumerable: true, get: assert.fail });
  const initial = () => hide({}, "cache", cache());
  serve(kindOf({ schema: () => z.object({}).transform(initial), initial, add: () => 0 })).execute("Add");
});

test("the search for losses compares a hidden parent only once", () => {
  let reads = 0;
  const link = (items) => {
    const parent = Object.defineProperty({ items }, "n", { enumerable: true, get: () => void reads++ });
    return items.map((item) => hide(item, "parent", parent));
  };
  const initial = () => link(Array.from({ length: 100 }, () => ({})));
  const { execute } = serve(kindOf({ schema: () => z.array(z.object({})).transform(link), initial, add: () => 0 }));
  reads = 0;
  execute("Add");
  assert.ok(reads < 10, `${reads} reads`);
});

test("a fold that copies its state can repeat objects and add properties in any order", () => {
  const address = z.object({ city: z.string() }).optional();
  const kind = entity({
    ...kindOf(restored["a record"]).model.definition,
    state: z.object({ billing: address, shipping: address }),
    initial: () => ({}),
    fold(state, { data }) {
      const shipping = { city: data };
      return { ...state, shipping, billing: shipping };
    },
  });
  const { execute, warnings } = serve(kind);
  execute("Add", "Oslo");
  assert.deepEqual(warnings, []);
});
