import { z } from "zod";
import { z as z3 } from "zod/v3";
import { zodToJsonSchema } from "zod-to-json-schema";

const tree = z.object({ name: z.string(), get children() { return z.array(tree).optional(); } });
const address = z.object({ city: z.string() }).meta({ id: "Address", owner: "shipping" });
const address3 = z3.object({ city: z3.string() });
// name: [type, sample values, options]. zod decides which samples are valid.
const cases = {
  "tagged union": [z.discriminatedUnion("by", [z.object({ by: z.literal("card"), n: z.int() }), z.object({ by: z.literal("cash") })]), [{ by: "cash" }, { by: "card" }]],
  recursive: [tree, [{ name: "a", children: [{ name: "b" }] }, { name: "a", children: [{}] }]],
  metadata: [z.object({ to: address.nullable(), from: address.describe("Origin") }), [{ to: null, from: { city: "a" } }, { to: {}, from: { city: "a" } }]],
  "draft 7": [z.object({ to: address.describe("Destination"), at: z.tuple([z.number()]) }), [{ to: { city: "a" }, at: [1] }, { to: {}, at: [1] }], { target: "draft-7" }],
  "draft 4": [z.object({ n: z.number().positive(), k: z.literal("a") }), [{ n: 1, k: "a" }, { n: 0, k: "a" }], { target: "draft-4" }],
  defaults: [z.object({ n: z.int().default(1) }), [{ n: 2 }, { n: 1.5 }]],
  tuple: [z.tuple([z.string()], z.number()), [["a", 1], ["a", "b"]]],
  record: [z.record(z.enum(["a", "b"]), z.int32()), [{ a: 1, b: 2 }, { a: 1, b: 2, c: 3 }]],
  intersection: [z.intersection(z.looseObject({ a: z.string() }), z.looseObject({ b: z.number() })), [{ a: "", b: 1 }, { a: "" }]],
  json: [z.json(), [{ a: [1, null] }]],
  decimal: [z.number().multipleOf(0.01).nonnegative(), [19.99, 0.001]],
  template: [z.templateLiteral(["o-", z.int()]), ["o-1", "o-x"]],
  affixes: [z.string().startsWith("o-").endsWith(".x").includes("/"), ["o-/.x", "o-.x"]],
  lowercase: [z.string().lowercase(), ["a", "A"]],
  lookahead: [z.string().regex(/^(?=.*\d)(?!.*\s).{4,}$/), ["abc1", "abcd", "ab 1"]],
  lookbehind: [z.string().regex(/^[a-z-]+(?<!-)$/), ["a-b", "a-"]],
  email: [z.email(), ["ann@example.com", ".ann@example.com", "a..b@example.com"]],
  url: [z.url(), ["https://example.com/a?b=c", "example"]],
  hostname: [z.hostname(), ["a.example.com", "-a.com", "a.".repeat(130) + "a"]],
  uuid: [z.uuidv4(), ["3f2b8c1e-7a4d-4e9b-8c21-5d6e7f8a9b0c", "3f2b8c1e-7a4d-1e9b-8c21-5d6e7f8a9b0c"]],
  emoji: [z.emoji(), ["😀", "a"]],
  nanoid: [z.nanoid(), ["V1StGXR8_Z5jdHi6B-myT", "x"]], cuid: [z.cuid(), ["cjld2cjxh0000qzrmn831i7rn", "x"]],
  ulid: [z.ulid(), ["01ARZ3NDEKTSV4RRFFQ69G5FAV", "x"]], e164: [z.e164(), ["+14155550100", "1"]],
  base64: [z.base64(), ["YWJj", "Y"]], base64url: [z.base64url(), ["YWJj", "+"]], jwt: [z.jwt(), ["eyJhbGciOiJIUzI1NiJ9.e30.c2ln", 1]],
  ipv4: [z.ipv4(), ["10.0.0.1", "10.0.0"]], ipv6: [z.ipv6(), ["::1", "::g"]], cidr: [z.cidrv4(), ["10.0.0.0/8", "10.0.0.0"]],
  datetime: [z.iso.datetime({ offset: true }), ["2024-02-29T10:11:12+01:00", "2026-02-29T10:11:12Z"]],
  "local datetime": [z.iso.datetime({ local: true }), ["2024-02-29T10:11:12", "2024-02-29"]],
  date: [z.iso.date(), ["2024-02-29", "2026-02-29"]], time: [z.iso.time(), ["10:11:12", "10:11", "25:00"]],
  duration: [z.iso.duration(), ["P1DT2H", "PT1.5S", "P2W", "P", "P1W2D"]],
  "zod 3 object": [z3.object({ a: address3, b: address3.describe("B").optional(), n: z3.bigint().optional() }), [{ a: { city: "" } }, { a: { city: "" }, b: {} }]],
  "zod 3 strings": [z3.tuple([z3.string().email(), z3.string().cuid2(), z3.string().emoji()]), [["a@example.com", "abc", "😀"], ["a", "abc", "😀"]]],
};
for (const [name, [type, samples, options]] of Object.entries(cases)) {
  const schema = name.startsWith("zod 3") ? zodToJsonSchema(type) : z.toJSONSchema(type, options);
  const ok = (v) => type.safeParse(v).success;
  console.log(JSON.stringify({ name, schema, valid: samples.filter(ok), invalid: samples.filter((v) => !ok(v)) }));
}
