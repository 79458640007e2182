// A handler declares the fields of its commands, and calls reach the build that fits them. The tests need gesta in PATH.

import assert from "node:assert/strict";
import { test } from "node:test";

import { actionFailure, Client, entity } from "gestadb";
import { server } from "gestadb/testing";
import * as v from "valibot";
import { z } from "zod";
import * as mini from "zod/mini";
import { z as z3 } from "zod/v3";

import { commandFields, covers } from "../dist/fields.js";
import { memoryLogger, timeoutMs } from "./support.js";

const pathsOf = (schema) => commandFields(schema)?.paths.join(" ");
/** Returns a schema that offers only the standard interfaces. */
const foreign = (schema) => ({ "~standard": { ...schema["~standard"], jsonSchema: schema["~standard"].jsonSchema, vendor: "other" } });

for (const [name, s, wrap = (schema) => schema] of [["zod", z], ["zod 3", z3], ["zod mini", mini], ["valibot", v], ["JSON Schema", z, foreign]]) {
  test(`paths from ${name}`, () => {
    const line = s.object({ sku: s.string() });
    const order = s.object({
      "a.b": s.optional(s.number()),
      any: s.union([line, s.unknown()]),
      either: s.union([line, s.object({ id: s.string() }), s.array(line), s.null()]),
      empty: s.object({}),
      labels: s.record(s.string(), s.string()),
      open: s === z3 ? s.object({ line }).passthrough() : s.looseObject({ line }),
      pair: s.tuple([s.string(), line]),
      prices: s.nullable(s.record(s.string(), line)),
      strict: s.strictObject({ id: s.string() }),
    });
    assert.equal(pathsOf(wrap(order)), "a\\.b any either.id either.sku either[].sku empty._gesta_none labels open.* open.line.sku pair[].sku prices.*.sku strict.id");
    assert.equal(pathsOf(wrap(s.object({}))), "");
    assert.equal(pathsOf(wrap(s.record(s.string(), s.string()))), "*");
    assert.equal(pathsOf(wrap(s.unknown())), undefined);

    const tree = s.object({ op: s.string(), left: s.optional(s.lazy(() => tree)), right: s.optional(s.lazy(() => tree)) });
    const fields = commandFields(wrap(tree));
    const payload = (right) => ({ contentType: "application/json", data: Buffer.from(JSON.stringify({ left: { right } })) });
    assert.ok(fields.paths.join("").length <= 32 << 10);
    assert.ok(covers(fields, payload({ op: "+" })));
    assert.ok(!covers(fields, payload({ constructor: 1 })));
  });
}

test("paths describe the input of a schema", () => {
  for (const s of [z, z3]) {
    const line = s.object({ sku: s.string() });
    assert.equal(pathsOf(line.refine(Boolean).brand().transform(String)), "sku");
    assert.equal(pathsOf(line.and(s.object({ map: s.map(s.string(), line), set: s.set(line) }))), "map[][].sku set[].sku sku");
    assert.equal(pathsOf(s.preprocess((value) => value, line)), undefined);
  }
  assert.equal(pathsOf(v.pipe(v.object({ sku: v.string() }), v.transform(String))), "sku");
});

test("a rehearsal refuses other addresses", async (t) => {
  const original = process.env;
  t.after(() => (process.env = original));
  process.env = { GESTA_REHEARSAL: "0", GESTA_ADDR: "127.0.0.1:1" }; // a client connects only when it is used
  await new Client().close();
  assert.throws(() => new Client({ address: "127.0.0.1:1,127.0.0.1:2" }), { code: "invalid", message: /during a rehearsal/ });
});

test("calls reach the build that fits", async (t) => {
  const logger = memoryLogger();
  const node = await server({ client: { timeoutMs, logger } });
  t.after(() => node.stop());
  const db = node.client;
  const counter = (options) =>
    entity({
      kind: "counter",
      state: z.number(),
      initial: () => 0,
      commands: { Add: z.object({}) },
      events: { Added: z.number() },
      decide: (_, { data }) => ({ events: [{ type: "Added", data: data.times ?? 1 }] }),
      fold: (state, { data }) => state + data,
      ...options,
    });
  const old = counter();
  const next = counter({ stateVersion: 2, commands: { Add: z.object({ times: z.number() }), Raw: z.unknown(), Failed: actionFailure } });
  for (const build of [old, next]) await db.startServing(build, { service: "app" });
  assert.deepEqual(logger.lines.join().match(/fields of the command \w+/g), ["fields of the command Raw"]);
  for (const key of "abcdefgh") {
    assert.equal((await db.execute(old, key, { type: "Add" }, { returnState: true })).state, 1);
    await db.execute(next, key, { type: "Add", data: { times: 2 } });
    await db.transact([{ entity: next, key, command: { type: "Add", data: { times: 3 } } }]);
    for (const build of [old, next]) assert.equal((await db.state(build, key)).state, 6);
  }
  await db.startServing(counter({ events: { Increased: z.number() }, allowUnreadable: true }), { service: "app" });
});
