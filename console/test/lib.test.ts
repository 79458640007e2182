import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { test } from "node:test";
import { align, changes, diffJson } from "../src/lib/diff";
import { compact, jsonLines, parseResponse, RawJson, stringify, type JsonLine } from "../src/lib/json";
import { keyLabel, matches, shellQuote } from "../src/lib/text";

const render = (lines: Iterable<JsonLine>) =>
  [...lines].map((line) => `${{ added: "+", removed: "-", none: " " }[line.change ?? "none"]}${" ".repeat(line.depth)}${line.name ? `${line.name}:` : ""}${line.value}${line.note ? ` ${line.note}` : ""}`);

test("data keeps its exact text", () => {
  const data = '{"2": 9007199254740993, "1":1.50, "1":"\\"}", "__proto__":[ ]}';
  assert.deepEqual(parseResponse(`{"events":[ {"key":"\\"data\\":","metadata":{"data":"x"},"data": ${data} } ],"n":1}`), {
    events: [{ key: '"data":', metadata: { data: "x" }, data: new RawJson(data) }],
    n: 1,
  });
  assert.equal(stringify({ a: undefined, events: [{ data: new RawJson(data) }] }), `{"events":[{"data":${data}}]}`);
  assert.equal(compact(' { "a b" : [ 1 , 2 ] } '), '{"a b":[1,2]}');
});

test("deep nesting does not overflow the stack", () => {
  const nested = (leaf: number) => `${"[".repeat(12_000)}${leaf}${"]".repeat(12_000)}`;
  assert.equal([...jsonLines(nested(1))].length, 24_001);
  assert([...diffJson(nested(1), nested(2), true)].some((line) => line.change === "added" && line.value === "2"));
});

test("a JSON diff marks changed members and summarizes the others", () => {
  const before = '{"status":"placed","items":[1,2],"log":["a","b",{"n":1}],"note":null,"id":9007199254740992}';
  const after = '{"status":"paid", "items":[1, 2],"log":["a","b",{"n":2},"c"],"id":9007199254740993}';
  assert.deepEqual(render(diffJson(before, after, true)), [
    " {",
    '- "status":"placed"',
    '+ "status":"paid"',
    '  "items":[…] 2 unchanged',
    '  "log":[',
    "   … 2 unchanged",
    "   {",
    '-   "n":1',
    '+   "n":2',
    "   }",
    '+  "c"',
    "  ]",
    '- "id":9007199254740992',
    '+ "id":9007199254740993',
    '- "note":null',
    " }",
  ]);
  assert.deepEqual(changes('{"a":{"b":1,"c":2}}', '{"a":{"b":3,"c":2}}'), [{ path: "a.b", before: "1", after: "3" }]);
});

test("align preserves both lists", () => {
  const lists = ["", "a", "aa", "ab", "ba", "abc", "cab", "abcabc", "xbz"].map((text) => [...text]);
  for (const before of lists) {
    for (const after of lists) {
      const pairs = align(before, after, String);
      assert.deepEqual([pairs.flatMap(([a]) => a ?? []), pairs.flatMap(([, b]) => b ?? [])], [before, after]);
      assert(pairs.every(([a, b]) => a === undefined || b === undefined || a === b));
    }
  }
});

test("a quoted word reaches a program unchanged", () => {
  const words = ["", "a/b", "it's", "$(id) `id` $HOME", "a\nb", "a\u202e'\\b\t", "*", "~", "a=b", "#"];
  const output = execFileSync("bash", ["-c", `printf '%s\\0' ${words.map(shellQuote).join(" ")}`], { encoding: "utf8" });
  assert.deepEqual(output.split("\0").slice(0, -1), words);
  assert.doesNotMatch(shellQuote("a\u202eb"), /\u202e/);
});

test("keys show their invisible characters", () => {
  assert.deepEqual(["", "a\u202eb", "a\nb", "a b ", "café"].map(keyLabel), ["(empty key)", "a\\u202eb", "a\\u000ab", "a b\\u0020", "café"]);
});

test("patterns match like the server's", () => {
  for (const [pattern, name] of [["*", ""], ["a*", "ab"], ["*b", "ab"], ["a*b*c", "abxbc"], ["a.b", "a.b"]] as const) assert(matches(pattern, name), pattern);
  for (const [pattern, name] of [["a", "ab"], ["a*a", "a"], ["a.b", "axb"], ["a*", "*"]] as const) assert(!matches(pattern, name), pattern);
});
