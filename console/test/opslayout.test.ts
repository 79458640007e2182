import assert from "node:assert/strict";
import { test } from "node:test";
import { layOut } from "../src/ops/layout";

/** Lays out edges such as "a>b", and returns "column,row" for each node. */
function cells(ids: string, edges: string): Record<string, string> {
  const parsed = edges.split(" ").map((edge) => ({ from: edge.charAt(0), to: edge.charAt(2) }));
  return Object.fromEntries([...layOut([...ids], parsed)].map(([id, cell]) => [id, `${cell.column},${cell.row}`]));
}

test("a node shares its row with its first successor", () => {
  assert.deepEqual(cells("abcde", "a>b a>c b>d"), { a: "0,0", b: "1,0", d: "2,0", c: "1,1", e: "0,2" });
});

test("a node without predecessors is next to its successor", () => {
  assert.deepEqual(cells("abcd", "a>b b>c d>c"), { a: "0,0", b: "1,0", c: "2,0", d: "1,1" });
});

test("every node of a cycle has its own cell", () => {
  assert.deepEqual(cells("abcd", "a>b b>c c>d d>a"), { a: "0,0", b: "1,0", c: "2,0", d: "3,0" });
});
