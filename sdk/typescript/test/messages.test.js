// Compares the codec of appends, commands and tasks with the Protobuf library.

import assert from "node:assert/strict";
import { test } from "node:test";

import { create, fromBinary, ScalarType, toBinary } from "@bufbuild/protobuf";
import * as fc from "fast-check";

import { ExecuteRequestSchema, ExecuteResponseSchema } from "../dist/gen/gesta/v1/entities_pb.js";
import { AppendRequestSchema, AppendResponseSchema, ErrorSchema } from "../dist/gen/gesta/v1/log_pb.js";
import { ResultSchema, ServerFrameSchema } from "../dist/gen/gesta/v1/runtime_pb.js";
import { decodeMessage, encodeMessage } from "../dist/messages.js";

// The lengths surround those at which a length prefix grows.
const length = fc.constantFrom(0, 1, 5, 42, 43, 126, 127, 128, 16_383, 16_384);
const text = fc.tuple(fc.constantFrom("", "a", "é", "\u{1f600}"), length).map(([last, n]) => "x".repeat(n) + last);
const unsigned = fc.oneof(fc.bigInt(0n, 300n), fc.bigInt(2n ** 53n - 2n, 2n ** 53n + 2n), fc.bigInt(0n, 2n ** 64n - 1n));
const scalars = {
  [ScalarType.STRING]: text,
  [ScalarType.BYTES]: length.map((n) => Buffer.alloc(n, n + 1)),
  [ScalarType.BOOL]: fc.boolean(),
  [ScalarType.UINT32]: fc.oneof(fc.nat(2), fc.integer({ min: 0, max: 2 ** 32 - 1 })),
  [ScalarType.INT32]: fc.integer(),
  [ScalarType.UINT64]: unsigned,
  [ScalarType.INT64]: unsigned.map((n) => BigInt.asIntN(64, n)),
  [ScalarType.FIXED64]: unsigned,
};

/** Generates initializers of a message, with any subset of its fields. */
function messages(schema) {
  const value = (field) => (field.message ? messages(field.message) : field.enum ? fc.nat(3) : scalars[field.scalar]);
  const member = (m) => {
    if (m.kind === "oneof") return fc.oneof(...m.fields.map((field) => fc.record({ case: fc.constant(field.localName), value: value(field) })));
    if (m.fieldKind === "map") return fc.dictionary(text, text, { maxKeys: 2 });
    return m.fieldKind === "list" ? fc.array(value(m), { maxLength: 2 }) : value(m);
  };
  return fc.record(Object.fromEntries(schema.members.map((m) => [m.localName, member(m)])), { requiredKeys: [], noNullPrototype: true });
}

for (const schema of [AppendRequestSchema, AppendResponseSchema, ExecuteRequestSchema, ExecuteResponseSchema, ErrorSchema, ServerFrameSchema, ResultSchema]) {
  test(`${schema.name} is encoded and decoded as by the library`, async () => {
    const property = fc.property(messages(schema), (message) => {
      const expected = Buffer.from(toBinary(schema, create(schema, message)));
      const encoded = encodeMessage(schema, message);
      assert.equal(encoded.length, expected.length); // the order of fields may differ
      assert.deepEqual(fromBinary(schema, encoded), fromBinary(schema, expected));
      const unknownField = Buffer.of(0xf8, 0x07, 0x01);
      assert.deepEqual(decodeMessage(schema, Buffer.concat([expected, unknownField])), fromBinary(schema, expected));
    });
    await fc.assert(property, { seed: 1, numRuns: 40 });
  });
}
