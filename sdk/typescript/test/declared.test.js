// The declarations of particular types, and their limits.

import assert from "node:assert/strict";
import { test } from "node:test";

import { DurationSchema } from "@bufbuild/protobuf/wkt";
import { type as ark, scope } from "arktype";
import { actionFailure, bytes, entity } from "gestadb";
import { protobuf } from "gestadb/protobuf";
import * as v from "valibot";
import { z } from "zod";
import * as mini from "zod/mini";
import { z as z3 } from "zod/v3";

import { declaredType } from "../dist/declared/index.js";
import { serviceOf } from "../dist/service.js";
import { expand, isValid } from "./json-schema.js";
import { memoryLogger } from "./support.js";

const declare = (schema) => expand(declaredType(schema));
const zods = (build) => [z, z3].map(build);
const refined = (type) => ({ ...type, "x-refined": true });
const string = { type: "string" };
const object = (properties, required, additionalProperties = false) => ({ type: "object", properties, required, additionalProperties });
const numbered = { 0: "Low", 1: "High", Low: 0, High: 1 };

const equivalents = [
  [string, ...zods((s) => s.string().brand().readonly().describe("a")), v.pipe(v.string(), v.brand("b"), v.title("a"))],
  [refined(string), ...zods((s) => s.string().refine(Boolean)), v.pipe(v.string(), v.check(Boolean)), ark("string").narrow(Boolean)],
  [refined(string), ...zods((s) => s.string().trim()), v.pipe(v.string(), v.trim()), ark("string.trim"), ark(/a/)],
  [refined(string), z.iso.datetime({ local: true }), v.pipe(v.string(), v.isoDateTime())],
  [refined({ ...string, format: "duration" }), z.iso.duration(), z3.string().duration()],
  [refined({ ...string, format: "email" }), z.email(), z3.string().email(), v.pipe(v.string(), v.email()), ark("string.email")],
  [refined({ ...string, format: "date-time" }), z.iso.datetime(), ...zods((s) => s.date().min(new Date()))],
  [{ ...string, format: "date-time" }, z.coerce.date(), v.instance(Date), ark("Date")],
  [{ ...string, format: "int64" }, mini.bigint(), ark("bigint")],
  [{ ...string, format: "int64", minimum: 1 }, ...zods((s) => s.bigint().min(1n)), v.pipe(v.bigint(), v.minValue(1n))],
  [{ ...string, format: "byte" }, z.instanceof(Uint8Array), v.instance(Uint8Array), ark("TypedArray.Uint8")],
  [{ type: "integer", minimum: 2, maximum: 5 }, z.int32().min(2).max(5), ...zods((s) => s.number().min(2).min(1).max(5).max(6).int())],
  [refined({ type: "number" }), ...zods((s) => s.number().multipleOf(2))],
  [{ enum: [0, 1] }, z.enum(numbered), z3.nativeEnum(numbered), v.enum(numbered)],
  [{ type: "array", items: { ...string, format: "date-time" } }, z.set(z.date()), v.set(v.date())],
  [refined({ type: "array", items: string }), ...zods((s) => s.set(s.string()).min(1))],
  [object({ a: string }, ["a"]), z3.object({ a: z3.string() }), ark({ a: "string" })],
  [object({ a: string }, ["a"], {}), z3.object({ a: z3.string() }).passthrough(), ...[z, v].map((s) => s.looseObject({ a: s.string() }))],
  [refined(object({ a: string }, ["a"])), ...[z, z3, v].map((s) => s.strictObject({ a: s.string() })), ark({ "+": "reject", a: "string" })],
  [object({ a: string, b: string }, ["a", "b"]), ...zods((s) => s.object({ a: s.string() }).and(s.object({ b: s.string() })))],
  [refined(object({ a: string }, ["a"])), z.record(z.enum(["a"]), z.string())],
  [refined(object({ a: string }, [])), z.partialRecord(z.enum(["a"]), z.string()), v.record(v.picklist(["a"]), v.string())],
  [refined(object({}, [], string)), z.record(z.uuid(), z.string())],
  [refined(object({}, [])), z.void(), v.undefined()],
  [{}, ...zods((s) => s.string().transform(Number)), v.pipe(v.string(), v.transform(Number)), z.unknown(), z.custom()],
  [{}, ...zods((s) => s.preprocess(String, s.string())), v.lazy((input) => input), z.lazy(() => assert.fail())],
  [{}, { "~standard": { vendor: "other" } }, { "~standard": { vendor: "other", jsonSchema: { input: assert.fail } } }],
];

test("equivalent schemas have the same declaration", () => {
  for (const [row, [expected, ...schemas]] of equivalents.entries()) {
    for (const [column, schema] of schemas.entries()) {
      assert.deepEqual({ row, column, type: declare(schema) }, { row, column, type: expected });
    }
  }
});

test("a field is required exactly if decoding fails without it", () => {
  const ofZod = (s, optional = s.string().optional()) => [
    ...[s.unknown(), s.string().catch(""), s.string().nullish(), s.string().or(s.undefined()), s.instanceof(URL)],
    ...[optional.nullable(), optional.readonly(), optional.transform(String), s.lazy(() => optional), optional.or(s.null())],
    s.object({ optional }).required().shape.optional,
  ];
  const ofValibot = [v.unknown(), v.fallback(v.string(), ""), v.nullish(v.string()), v.nullable(v.optional(v.string()))];
  for (const [s, fields] of [[z, ofZod(z)], [z3, ofZod(z3)], [v, ofValibot]]) {
    const schemas = fields.map((field) => s.object({ field }));
    const fails = schemas.map((schema) => schema["~standard"].validate({}).issues !== undefined);
    assert.deepEqual(schemas.map((schema) => declare(schema).required.length === 1), fails);
  }
});

test("a declaration has no defaults, and does not compute those of zod or valibot", (t) => {
  const next = t.mock.fn(() => "random");
  const schemas = [...zods((s) => s.object({ a: s.string().default(next) })), v.object({ a: v.optional(v.string(), next) })];
  next.mock.resetCalls();
  for (const schema of schemas) assert.deepEqual(declare(schema), object({ a: string }, []));
  assert.equal(next.mock.callCount(), 0);
  assert.doesNotMatch(declaredType(ark({ a: ["string", "=", next] })), /random/);
});

test("a recursive type is declared completely", () => {
  const lazy = [z, z3, mini, v].map((s) => {
    const tree = () => s.object({ children: s.array(s.lazy(tree)) });
    return tree();
  });
  const withGetter = z.object({
    get children() {
      return z.array(withGetter);
    },
  });
  for (const schema of [...lazy, withGetter, scope({ tree: { children: "tree[]" } }).export().tree]) {
    assert.match(declaredType(schema), /children/);
    assert.doesNotMatch(declaredType(schema), /\{\}/);
  }
});

test("the deepest parts of an endless or oversized type are opaque", () => {
  const endless = () => v.object({ größe: v.string(), left: v.lazy(() => endless()), right: v.lazy(() => endless()) });
  const huge = v.picklist(Array.from({ length: 20_000 }, (_, i) => `v${i}`));
  const text = declaredType(v.object({ huge, tree: endless() }));
  assert.ok(Buffer.byteLength(text) <= 64 << 10);
  const { properties } = expand(text);
  assert.deepEqual([properties.huge, properties.tree.properties.left.properties.größe], [{}, string]);
});

test("the declaration of actionFailure accepts what the server sends", () => {
  const failure = { action_id: "1", kind: "a", key: "b", command: "C", outcome: "gone", details: { a: "b" } };
  assert.ok(isValid(declare(actionFailure), failure));
});

function declaredKind(commands, events, started) {
  const kind = entity({ kind: "k", state: z.string(), initial: () => "", commands, events, decide: () => ({}), fold: String });
  return serviceOf([kind], { service: "s" }, { logger: memoryLogger() }, started).hello.kinds[0];
}

test("a handler declares the types that are JSON, and still lists their fields for older servers", () => {
  const json = z.object({ a: z.string() });
  const message = protobuf(DurationSchema);
  const { state, commands, events } = declaredKind({ A: json, B: bytes, C: message }, { E: { 1: json, 2: message } });
  assert.deepEqual(expand(state.schema), string);
  assert.deepEqual(commands.map(({ schema }) => schema), [declaredType(json), "", ""]);
  assert.deepEqual(commands[0].fields.paths, ["a"]);
  assert.deepEqual(events[0].schemas, { 1: declaredType(json) });
});

test("only a started build declares more than 1 MiB of types", () => {
  const commands = Object.fromEntries(Array.from({ length: 20 }, (_, i) => [`C${i}`, z.literal("x".repeat(60_000))]));
  assert.ok(declaredKind(commands, {}, false).commands.every(({ schema }) => schema === ""));
  assert.ok(declaredKind(commands, {}, true).commands.every(({ schema }) => schema.length > 60_000));
});
