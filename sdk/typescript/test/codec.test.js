import assert from "node:assert/strict";
import { test } from "node:test";

import { z } from "zod";

import { decodeAs } from "../dist/codec.js";

const decode = (n, text) => decodeAs(z.object({ n, s: z.string().optional() }), { contentType: "", data: Buffer.from(text) }, "data");

test("a schema never gets a rounded integer", () => {
  const s = 'a " 9007199254740993';
  assert.deepEqual(decode(z.coerce.bigint(), `{"s":${JSON.stringify(s)},"n":-9007199254740993}`), { s, n: -9007199254740993n });
  assert.equal(decode(z.coerce.bigint(), '{"n":1234567890123456800}').n, 1234567890123456800n);
  assert.throws(() => decode(z.number(), '{"n":9007199254740993}'), { code: "invalid", details: { field: "data.n" } });
  for (const n of [Number.MAX_SAFE_INTEGER, 2 ** 64, 1e21, 0.1 + 0.2]) assert.equal(decode(z.number(), JSON.stringify({ n })).n, n);
});
