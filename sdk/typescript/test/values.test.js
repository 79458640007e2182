// With strict, a value arrives unchanged, or is refused with its path.

import assert from "node:assert/strict";
import { test } from "node:test";

import * as fc from "fast-check";
import { entity, reject, timer } from "gestadb";
import { given, world } from "gestadb/testing";
import * as v from "valibot";
import { z } from "zod";

import { decode, decodeAs, encode, encodeAs } from "../dist/codec.js";

const json = (text) => ({ contentType: "", data: Buffer.from(text) });
const check = (arbitrary, predicate, numRuns = 300) => fc.assert(fc.property(arbitrary, predicate), { seed: 1, numRuns, endOnFailure: true });

/** A kind that passes a value through a command, a timer, an event and its state. */
function box(data) {
  return entity({
    kind: "box",
    strict: true,
    state: z.unknown(),
    initial: () => null,
    commands: { Put: data, Later: data },
    events: { Put: data },
    sends: ["box"],
    decide: (_, command, { now }) => ({
      events: [{ type: "Put", data: command.data }],
      actions: command.type === "Later" ? [timer("", new Date(now.getTime() + 1000), { type: "Put", data: command.data })] : [],
    }),
    fold: () => null,
  });
}

/** Generates `{ schema, values }` in a library. With `ambiguous`, it includes types that JSON cannot tell apart. */
function typesIn(lib, ambiguous) {
  const text = fc.string({ unit: "binary", maxLength: 5 });
  const object = (members) => fc.record(members, { noNullPrototype: true });
  const bytes = lib === z ? z.instanceof(Uint8Array) : v.instance(Uint8Array);
  const leaves = [
    { schema: lib.string(), values: fc.oneof(text, fc.constantFrom("12", "2030-01-01T00:00:00.000Z", "9007199254740993")) },
    { schema: lib.number(), values: fc.oneof(fc.double({ noNaN: true, noDefaultInfinity: true }), fc.bigInt().map(Number)).map((n) => n + 0) },
    { schema: lib.boolean(), values: fc.boolean() },
    { schema: lib.bigint(), values: fc.oneof(fc.bigInt(), fc.integer().map(BigInt)) },
    { schema: lib.date(), values: fc.date({ noInvalidDate: true }) },
    { schema: bytes, values: fc.uint8Array({ maxLength: 5 }) },
  ];
  const anything = fc.oneof(...leaves.map((leaf) => leaf.values), fc.constantFrom(NaN, -Infinity, "\ud800", new Map([[1, 2]]), [undefined], /a/));
  const list = (values) => fc.array(values, { maxLength: 3 });
  const { type } = fc.letrec((tie) => {
    const one = (make) => tie("type").map(make);
    const two = (make) => fc.tuple(tie("type"), tie("type")).map(([a, b]) => make(a, b));
    const exact = [
      one((a) => ({ schema: lib.array(a.schema), values: list(a.values) })),
      one((a) => ({ schema: lib.nullable(a.schema), values: fc.option(a.values) })),
      one((a) => ({ schema: lib.set(a.schema), values: list(a.values).map((all) => new Set(all)) })),
      one((a) => ({ schema: lib.map(lib.string(), a.schema), values: list(fc.tuple(text, a.values)).map((all) => new Map(all)) })),
      two((a, b) => ({ schema: lib.object({ a: a.schema, b: b.schema }), values: object({ a: a.values, b: b.values }) })),
      one((a) => ({
        schema: lib.union([lib.object({ a: a.schema }), lib.object({ a: a.schema, b: lib.string() })]),
        values: fc.oneof(object({ a: a.values }), object({ a: a.values, b: text })),
      })),
    ];
    const inexact = [
      fc.constant({ schema: lib.unknown(), values: anything }),
      two((a, b) => ({ schema: lib.union([a.schema, b.schema]), values: fc.oneof(a.values, b.values) })),
      one((a) => ({ schema: lib.record(lib.string(), a.schema), values: list(fc.tuple(fc.constantFrom("k", "__proto__", "constructor"), a.values)).map(Object.fromEntries) })),
    ];
    return { type: fc.oneof({ maxDepth: 3, depthSize: "max" }, fc.constantFrom(...leaves), ...exact, ...(ambiguous ? inexact : [])) };
  });
  return type.chain(({ schema, values }) => values.map((x) => ({ schema: lib.object({ x: schema }), value: { x }, [fc.toStringMethod]: () => fc.stringify(x) })));
}

for (const [name, lib] of Object.entries({ zod: z, valibot: v })) {
  test(`${name}: generated values survive commands, timers, events and snapshots`, async () => {
    await check(typesIn(lib, false), ({ schema, value }) => {
      const w = world();
      const boxes = w.add(box(schema));
      boxes.when("k", { type: "Later", data: value });
      w.advance(1000);
      assert.deepEqual(boxes.events("k").map((event) => event.data), [value, value]);
      const { model, parseEvent } = entity({ ...box(schema).model.definition, state: schema, initial: () => value });
      assert.deepEqual(model.readState(model.writeState(value, 1)), value);
      assert.deepEqual(parseEvent({ type: "Put", version: 0, data: decode(model.writeCommand("Put", value)) }).data, value);
    }, 150);
  });

  test(`${name}: an ambiguous value is unchanged or refused`, async () => {
    const counts = { unchanged: 0, refused: 0 };
    await check(typesIn(lib, true), ({ schema, value }) => {
      let payload;
      try {
        ({ payload } = encodeAs(schema, value, "data"));
      } catch (error) {
        assert.equal(error.code, "invalid");
        assert.match(error.details.field, /^data\.x/);
        return void counts.refused++;
      }
      assert.deepEqual(decodeAs(schema, payload, "data"), value);
      counts.unchanged++;
    });
    assert.ok(counts.refused > 10 && counts.unchanged > 100, JSON.stringify(counts));
  });

  test(`${name}: a union takes the member that strips the least`, () => {
    const credit = lib.object({ cents: lib.number() });
    const debit = lib.object({ cents: lib.number(), reason: lib.string() });
    const schema = lib.object({ lines: lib.array(lib.lazy(() => lib.union([credit, debit]))), total: credit });
    const lines = [{ cents: 1 }, { cents: 2, reason: "fee" }];
    const stored = JSON.stringify({ lines: lines.map((line) => ({ ...line, unknown: 1 })), total: { cents: 3 } });
    assert.deepEqual(decodeAs(schema, json(stored), "data"), { lines, total: { cents: 3 } });
    // An object outside the union still strips what it does not declare.
    assert.deepEqual(decodeAs(schema, json(JSON.stringify({ lines, total: lines[1] })), "data"), { lines, total: { cents: 2 } });
  });

  test(`${name}: a recursive union of look-alike members does not take exponential time`, () => {
    const depth = 30;
    for (const [extra, value] of [
      [lib.string(), "a"],
      [lib.bigint(), 5n],
    ]) {
      let visits = 0;
      const node = lib.lazy(() => {
        assert.ok(++visits < 20 * depth ** 2, "too many visits");
        return lib.union([lib.object({ children: lib.array(node) }), lib.object({ children: lib.array(node), extra })]);
      });
      let tree = { children: [] };
      for (let i = 0; i < depth; i++) tree = { children: [tree], extra: value };
      assert.deepEqual(encodeAs(node, tree, "data").decoded, tree);
    }
  });
}

test("JSON values are stored as JSON.stringify writes them, and read back without a schema", async () => {
  await check(fc.jsonValue(), (value) => {
    const payload = encode(value, "data");
    assert.equal(Buffer.from(payload.data).toString(), JSON.stringify(value));
    assert.deepEqual(decode(payload), JSON.parse(JSON.stringify(value)));
  });
});

test("numbers that another language wrote keep their digits", async () => {
  const schema = z.object({ id: z.bigint(), amount: z.coerce.string(), ratio: z.number(), other: z.unknown() });
  const { parseEvent } = box(schema);
  await check(fc.tuple(fc.bigInt({ min: -(2n ** 64n), max: 2n ** 64n }), fc.bigInt({ min: 10n ** 15n, max: 10n ** 22n })), ([id, digits]) => {
    const amount = `1.${digits}1`;
    const payload = json(`{"id":${id},"amount":${amount},"ratio":${amount},"other":${amount}}`);
    const want = { id, amount, ratio: Number(amount), other: Number(amount) };
    assert.deepEqual(decodeAs(schema, payload, "data"), want);
    assert.equal(String(decode(payload).id), String(id));
    assert.deepEqual(parseEvent({ type: "Put", version: 0, data: decode(payload) }).data, want);
  });
});

test("a value that would change is refused with its path and a remedy", () => {
  class Credit {
    cents = 1;
  }
  class Debit {
    cents = 1;
  }
  class Secret {
    #text = "a";
    get text() {
      return this.#text;
    }
  }
  const cents = z.object({ cents: z.number() });
  for (const [schema, x, field = "data.x"] of [
    [z.unknown(), new Date(0)],
    [z.unknown(), 2 ** 64],
    [z.unknown(), new Debit()],
    [z.unknown(), new Secret()],
    [z.union([z.string(), z.bigint()]), 1n],
    [z.instanceof(URL), new URL("a:b")],
    [z.union([cents.transform(() => new Credit()), cents.transform(() => new Debit())]), new Debit()],
    [cents, { cents: 1, toJSON: () => ({ cents: 2 }) }, "data.x.cents"],
    [z.record(z.string(), z.number()), JSON.parse('{"__proto__":1}'), "data.x.__proto__"],
    [z.array(z.string()), ["\udc00"], "data.x.0"],
  ]) {
    const kind = box(z.object({ x: schema }));
    assert.throws(() => kind.model.writeCommand("Put", { x }), { code: "invalid", details: { field }, message: /; \w+/ });
    assert.throws(() => given(kind, { type: "Put", data: { x } }), { code: "invalid", details: { field: `history.0.${field}` } });
    assert.throws(() => given(kind).when({ type: "Put", data: { x } }).emits({ type: "Put", data: { x } }));
  }
});

test("a number with a million digits is read as a string", () => {
  const digits = `1${"0".repeat(1e6)}1`;
  assert.ok(decode(json(`[${digits}]`))[0] === digits);
});

test("the test kit rejects a malformed command that has a Set", () => {
  const kind = box(z.object({ tags: z.set(z.string()), n: z.number() }));
  given(kind).when({ type: "Put", data: { tags: new Set(["a"]), n: "one" } }).rejects("invalid");
});

test("conversions that a schema asks for still apply", () => {
  const schema = z.object({ id: z.string().default(() => String(Math.random())), at: z.date(), link: z.string(), days: z.coerce.number().optional() });
  const { decoded } = encodeAs(schema, { at: new Date(5), link: "a:b", days: "3", extra: new Date(0) }, "data");
  assert.deepEqual({ ...decoded, id: "" }, { id: "", at: new Date(5), link: "a:b", days: 3 });
  assert.equal(encodeAs(schema, { at: new Date(5), link: new URL("a:b") }, "data").decoded.link, "a:b");
  assert.deepEqual(decodeAs(z.map(z.string(), z.bigint()), json('{"a":1}'), "data"), new Map([["a", 1n]]));
  for (const at of ["2030-02-30T00:00:00Z", "2030-01-01T00:00:00", "soon", 5]) {
    assert.throws(() => decodeAs(schema, json(JSON.stringify({ at, link: "" })), "data"), { details: { field: "data.at" } });
  }
});

test("dates in a recursive zod union do not take exponential time", () => {
  const node = z.lazy(() => union);
  const plain = z.object({ at: z.date(), children: z.array(node) });
  const union = z.union([plain, plain.extend({ note: z.string() })]);
  let tree = { at: new Date(0), children: [] };
  for (let i = 0; i < 30; i++) tree = { at: new Date(i), children: [tree], note: "a" };
  assert.deepEqual(encodeAs(node, tree, "data").decoded, tree);
});

test("a later member of a union keeps the properties that JSON has no type for", () => {
  const card = z.object({ card: z.string() });
  for (const [extra, value] of [
    [z.bigint(), 5n],
    [z.date(), new Date(5)],
    [z.set(z.bigint()), new Set([1n])],
    [z.map(z.string(), z.date()), new Map([["a", new Date(5)]])],
    [z.union([card, card.extend({ points: z.bigint() })]), { card: "2", points: 5n }],
  ]) {
    const schema = z.array(z.union([card, card.extend({ extra })]));
    const payments = [{ card: "1" }, { card: "1", extra: value }];
    assert.deepEqual(encodeAs(schema, payments, "data").decoded, payments);
  }
  // A member that fails must not leave its conversions behind.
  const schema = z.union([card, card.extend({ n: z.bigint(), at: z.date() }), card.extend({ n: z.string() })]);
  assert.deepEqual(decodeAs(schema, json('{"card":"1","n":"5"}'), "data"), { card: "1", n: "5" });
});

test("the test kit compares details in the form that reject gives them", () => {
  const kind = entity({ kind: "till", state: z.object({}), initial: () => ({}), commands: { Pay: z.object({}) }, events: { Paid: z.object({}) }, decide: () => reject("short", "", { cents: 5n }), fold: (state) => state });
  const outcome = given(kind).when({ type: "Pay" });
  outcome.rejects("short", { cents: 5n }).rejects("short", { cents: "5" });
  assert.throws(() => outcome.rejects("short", { cents: 6n }), /unexpected details/);
});
