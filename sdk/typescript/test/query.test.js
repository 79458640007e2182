// SQL queries against a real node. The tests need gesta in PATH.

import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { after, before, describe, test } from "node:test";

import * as grpc from "@grpc/grpc-js";
import { server } from "gestadb/testing";
import { z } from "zod";

import { Queries } from "../dist/gen/gesta/v1/queries_pb.js";
import { connect, fakeServer, memoryLogger, run, timeoutMs } from "./support.js";

const view = (name) => `kind: view
name: ${name}
topic: ${name}
columns:
  due: {value: data.due, type: timestamp}
  fine: {value: data.fine, type: decimal}
  n: {value: data.n, type: integer}
  late: {value: data.late, type: boolean}
  tags: {value: data.tags, type: json}
`;

describe("a real node", () => {
  let node, db;
  before(async () => {
    node = await server({ client: { timeoutMs, logger: memoryLogger() } });
    db = node.client;
    const file = join(dirname(node.dataDirectory), "views.yaml");
    writeFileSync(file, `${view("loans")}---\n${view("live")}---\n${view("past")}history: true\n`);
    await run("gesta", ["apply", file, "--timeout", "60s"], { env: { GESTA_ADDR: node.address } });
  });
  after(() => node.stop());

  test("values arrive exactly", async () => {
    const due = new Date("2030-01-02T01:04:05.006Z");
    const text = '{"due":"2030-01-02T03:04:05.006+02:00","fine":12345678901234567890.10,"n":9223372036854775807,"late":true,"tags":[9007199254740993]}';
    const { position } = await db.append("loans", "l-1", [{ type: "Opened", contentType: "application/json", data: Buffer.from(text) }]);
    const result = await db.query("select due, fine, n, late, tags, revision, null, x'ff' as n from loans where due = ?", [due]);
    const fine = "12345678901234567890.10";
    assert.deepEqual(result.rows, [{ due, fine, n: 2n ** 63n - 1n, late: true, tags: ["9007199254740993"], revision: 1, null: null, "n:1": Uint8Array.of(255) }]);
    assert.deepEqual([result.columns[0], result.warnings], [{ name: "due", type: "timestamp" }, []]);

    const row = z.object({ key: z.string(), due: z.date() });
    assert.deepEqual((await db.query("select * from loans where n = :n", { n: 2n ** 63n - 1n }, { row, after: position })).rows, [{ key: "l-1", due }]);
    const money = z.object({ small: z.bigint(), large: z.bigint(), digits: z.bigint(), due: z.date(), tags: z.set(z.bigint()) });
    const converted = await db.query("select 5 as small, n as large, '7' as digits, due, tags from loans", [], { row: money });
    assert.deepEqual(converted.rows, [{ small: 5n, large: 2n ** 63n - 1n, digits: 7n, due, tags: new Set([9007199254740993n]) }]);
    await assert.rejects(db.query("select 1.5 as n", [], { row: z.object({ n: z.bigint() }) }), { code: "invalid", details: { field: "rows.0.n" } });
    await assert.rejects(db.query("select key from loans", [], { row }), { code: "invalid", details: { field: "rows.0.due" } });
  });

  test("parameters, large results and mistakes", async () => {
    const { rows } = await db.query("select ? a, typeof(?) b, ? c, json_array_length(?) d", [null, 1, 1.5, [1, 2]]);
    assert.deepEqual(rows, [{ a: null, b: "integer", c: 1.5, d: 2 }]);
    assert.deepEqual((await db.query("select *, 3 as a from (select 1 as a, 2 as a)")).rows, [{ a: 1, "a:1": 2, "a:2": 3 }]);
    const many = await db.query("with recursive c(n) as (select 1 union all select n + 1 from c where n < 3000) select n, hex(zeroblob(500)) from c");
    assert.deepEqual(many.rows.map(({ n }) => n), Array.from({ length: 3000 }, (_, i) => i + 1));
    for (const params of ["a", [2n ** 63n], [NaN], [undefined], new Map(), []]) await assert.rejects(db.query("select ?", params), { code: "invalid" });
    await assert.rejects(db.query("select 1", [], { stael: true }), { code: "invalid" });
    await assert.rejects(db.query("select nothing_here"), (error) => error.details.sql_offset === "7");
  });

  test("a query runs as of a position or a time", async () => {
    const sql = "select n from past";
    const { position } = await db.append("past", "a", [{ type: "Set", data: { n: 1 } }]);
    const earlier = new Date((await db.head("past", "a")).recorded - 1);
    await db.append("past", "a", [{ type: "Set", data: { n: 2 } }]);
    assert.deepEqual((await db.query(sql, [], { at: `pos:${position}` })).rows, [{ n: 1 }]);
    const { rows, at } = await db.query(sql, [], { at: earlier });
    assert.deepEqual([rows, new Date(at.replace("time:", ""))], [[], earlier]);
    assert.equal("at" in (await db.query(sql)), false);

    const tables = (await db.tables()).filter(({ topic }) => topic === "past");
    assert.deepEqual(tables.map(({ history, historyOf }) => [history, historyOf]), [[true, ""], [false, "past"]]);
    for (const at of ["", null, 5, new Date(NaN), "time:2020-03-01T00:00:00"]) {
      await assert.rejects(db.query(sql, [], { at }), { code: "invalid" });
    }
    assert.throws(() => db.watch(sql, [], { at: "-2h" }), { code: "invalid" });
  });

  test("a live query follows changes until it is canceled", async () => {
    const stop = new AbortController();
    const results = db.watch("select key from live", [], { signal: stop.signal });
    assert.deepEqual((await results.next()).value.rows, []);
    await db.append("live", "l-1", [{ type: "Opened", data: {} }]);
    assert.deepEqual((await results.next()).value.rows, [{ key: "l-1" }]);
    stop.abort();
    await assert.rejects(results.next(), { code: "unavailable" });
  });
});

test("the node must confirm the point of a query of the past", async (t) => {
  const answer = (_request, stream) => {
    stream.write({ columns: [{ name: "n" }], rows: [{ values: [{}] }], complete: true });
    stream.end();
  };
  const client = connect(t, { address: (await fakeServer(t, [Queries.method.query, answer])).address });
  await assert.rejects(client.query("select", [], { at: "-2h" }), { code: "unsupported" });
});

for (const [call, ending] of [["query", "error"], ["query", "end"], ["watch", "error"], ["watch", "end"]]) {
  test(`${call} discards a result that is interrupted by an ${ending}`, async (t) => {
    let calls = 0;
    const answer = (_request, stream) => {
      const rows = [{ values: [{ kind: { case: "integer", value: BigInt(++calls) } }] }];
      stream.write({ columns: [{ name: "n" }], rows, typed: true });
      if (calls === 1 && ending === "end") return stream.end();
      if (calls === 1) return stream.emit("error", { code: grpc.status.UNAVAILABLE, details: "shutting down" });
      stream.write({ rows, complete: true });
      stream.end();
    };
    const client = connect(t, { address: (await fakeServer(t, [Queries.method.query, answer])).address });
    const live = client.watch("select", [], { typed: true });
    const result = call === "query" ? await client.query("select", [], { typed: true }) : (await live.next()).value;
    await live.return();
    assert.deepEqual(result.rows, [{ n: 2 }, { n: 2 }]);
  });
}
