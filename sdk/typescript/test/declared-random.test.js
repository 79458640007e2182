// For random types in each library, written values fit the declaration, and JSON that fits it can be read.

import assert from "node:assert/strict";
import { test } from "node:test";

import { type as ark } from "arktype";
import * as fc from "fast-check";
import * as v from "valibot";
import { z } from "zod";
import * as mini from "zod/mini";
import { z as z3 } from "zod/v3";

import { decodeAs, encodeAs } from "../dist/codec.js";
import { declaredType } from "../dist/declared/index.js";
import { normalizeEvent } from "../dist/normalize.js";
import { dates, expand, isValid, validJson } from "./json-schema.js";

// A library is a set of functions that build its schemas. It lacks those of the types that the SDK cannot store with it.
const common = (s) => ({
  boolean: s.boolean,
  date: s.date,
  bigint: s.bigint,
  literal: s.literal,
  enum: s.picklist ?? s.enum,
  nullable: s.nullable,
  optional: s.optional,
  object: s.object,
  tuple: s.tuple,
  set: s.set,
  map: (value) => s.map(s.string(), value),
  record: (value) => s.record(s.string(), value),
  lazy: (inner) => s.lazy(() => inner),
  union: (members) => (s.variant ?? s.discriminatedUnion)("tag", members),
});
const chained = (s) => ({
  ...common(s),
  string: (min, max) => s.string().min(min).max(max),
  integer: (min, max) => s.int?.().min(min).max(max) ?? s.number().int().min(min).max(max),
  number: (min, max) => s.number().gt(min).lt(max),
  array: (item, min, max) => s.array(item).min(min).max(max),
  defaulted: (inner, value) => inner.default(() => value),
});
const libraries = {
  "zod 4": chained(z),
  "zod 3": chained(z3),
  "zod Mini": {
    ...common(mini),
    string: (min, max) => mini.string().check(mini.minLength(min), mini.maxLength(max)),
    integer: (min, max) => mini.int().check(mini.gte(min), mini.lte(max)),
    number: (min, max) => mini.number().check(mini.gt(min), mini.lt(max)),
    array: (item, min, max) => mini.array(item).check(mini.minLength(min), mini.maxLength(max)),
    defaulted: (inner, value) => mini._default(inner, () => value),
  },
  valibot: {
    ...common(v),
    string: (min, max) => v.pipe(v.pipe(v.string(), v.minLength(min)), v.maxLength(max)),
    integer: (min, max) => v.pipe(v.number(), v.integer(), v.minValue(min), v.maxValue(max)),
    number: (min, max) => v.pipe(v.number(), v.gtValue(min), v.ltValue(max)),
    array: (item, min, max) => v.pipe(v.array(item), v.minLength(min), v.maxLength(max)),
    defaulted: (inner, value) => v.optional(inner, () => value),
  },
  ArkType: {
    boolean: () => ark("boolean"),
    string: (min, max) => ark(`${min} <= string <= ${max}`),
    integer: (min, max) => ark(`${min} <= number.integer <= ${max}`),
    number: (min, max) => ark(`${min} < number < ${max}`),
    literal: (value) => ark.unit(value),
    enum: (values) => ark.enumerated(...values),
    nullable: (inner) => inner.or("null"),
    optional: (inner) => inner.optional(),
    defaulted: (inner, value) => inner.default(() => value),
    object: ark,
    tuple: ark,
    array: (item, min, max) => item.array().atLeastLength(min).atMostLength(max),
    record: (value) => ark({ "[string]": value }),
    union: ([first, second]) => first.or(second),
  },
  "Standard JSON Schema": {
    ...chained(z),
    ...{ date: undefined, bigint: undefined, set: undefined, map: undefined },
    root: ({ "~standard": { validate, jsonSchema } }) => ({ "~standard": { vendor: "other", validate, jsonSchema } }),
  },
};

/** Returns a random object schema, and the generator of its values. */
async function randomType(s, seed) {
  let draws = seed * 1000;
  const draw = async (arbitrary) => (await fc.sample(fc.noBias(arbitrary), { seed: draws++, numRuns: 2 }))[1];
  const keys = fc.constantFrom("x", "y");

  const scalars = {
    boolean: () => [s.boolean(), fc.boolean()],
    date: () => [s.date(), dates],
    bigint: () => [s.bigint(), fc.bigInt()],
    string: ({ min, max }) => [s.string(min, max), fc.string({ minLength: min, maxLength: max })],
    integer: ({ min, max }) => [s.integer(min, max), fc.integer({ min, max })],
    number: ({ min, max }) => [s.number(min, max), fc.constantFrom(min + 0.25, max - 0.25)],
    literal: ({ min }) => [s.literal(min), fc.constant(min)],
    enum: () => [s.enum(["x", "y"]), keys],
  };
  const containers = {
    nullable: ({ inner, values }) => [s.nullable(inner), fc.option(values)],
    lazy: ({ inner, values }) => [s.lazy(inner), values],
    array: ({ inner, values, min, max }) => [s.array(inner, min, max), fc.array(values, { minLength: min, maxLength: max })],
    tuple: ({ inner, values }) => [s.tuple([s.boolean(), inner]), fc.tuple(fc.boolean(), values)],
    record: ({ inner, values }) => [s.record(inner), fc.dictionary(keys, values, { noNullPrototype: true })],
    set: () => [s.set(s.boolean()), fc.array(fc.boolean()).map((items) => new Set(items))],
    map: () => [s.map(s.boolean()), fc.array(fc.tuple(keys, fc.boolean())).map((entries) => new Map(entries))],
    object: ({ depth }) => object(depth - 1, "only"),
    union: async ({ depth }) => {
      const members = [await object(depth - 1, "left"), await object(depth - 1, "right")];
      return [s.union(members.map(([schema]) => schema)), fc.oneof(...members.map(([, values]) => values))];
    },
  };

  async function any(depth) {
    const choices = { ...scalars, ...(depth > 0 && containers) };
    const name = await draw(fc.constantFrom(...Object.keys(choices).filter((choice) => s[choice])));
    const [inner, values] = name in containers ? await any(depth - 1) : [];
    const min = await draw(fc.nat(2));
    return choices[name]({ inner, values, depth, min, max: min + 1 + await draw(fc.nat(1)) });
  }

  async function object(depth, tag) {
    const [a, b, c] = [await any(depth), await any(depth), await any(0)];
    const schema = s.object({ tag: s.literal(tag), a: a[0], b: s.optional(b[0]), c: s.defaulted(c[0], await draw(c[1])) });
    const fields = { tag: fc.constant(tag), a: a[1], b: b[1], c: c[1] };
    return [schema, fc.record(fields, { requiredKeys: ["tag", "a"], noNullPrototype: true })];
  }

  const [schema, values] = await object(3, "root");
  return { schema: s.root?.(schema) ?? schema, values };
}

for (const [name, library] of Object.entries(libraries)) {
  test(`declarations of ${name} agree with the codec`, async () => {
    for (let seed = 1; seed <= 40; seed++) {
      const { schema, values } = await randomType(library, seed);
      const declared = expand(declaredType(schema));
      const context = (json) => `seed ${seed}: ${json} in ${JSON.stringify(declared)}`;
      for (const value of await fc.sample(values, { seed, numRuns: 10 })) {
        const command = encodeAs(schema, value, "data");
        for (const { payload } of [command, normalizeEvent(schema, command, "data", assert.ifError)]) {
          assert.ok(isValid(declared, JSON.parse(payload.data)), context(payload.data));
        }
      }
      for (const json of await fc.sample(validJson(declared), { seed, numRuns: 10 })) {
        const data = Buffer.from(JSON.stringify(json));
        assert.doesNotThrow(() => decodeAs(schema, { contentType: "application/json", data }, "data"), context(data));
      }
    }
  });
}
