// Queries that share a stream. The test of a real node needs gesta in PATH.

import assert from "node:assert/strict";
import { once } from "node:events";
import { syncBuiltinESMExports } from "node:module";
import { test } from "node:test";
import timers from "node:timers";

import * as grpc from "@grpc/grpc-js";
import * as fc from "fast-check";
import { GestaError } from "gestadb";
import { server } from "gestadb/testing";

import { Statements } from "../dist/adapter.js";
import { Lookups } from "../dist/gen/gesta/v1/lookups_pb.js";
import { Queries } from "../dist/gen/gesta/v1/queries_pb.js";
import { connect, fakeServer, memoryLogger, run, statusOf, timeoutMs } from "./support.js";

const paramOf = (request) => request.params[0].value.kind.value;

function responseTo(request, route) {
  const warnings = paramOf(request) === "large" ? ["x".repeat(100_000)] : [];
  return { position: `${route} ${paramOf(request)}`, complete: true, typed: true, warnings };
}

/** Answers a lookup as its parameter demands. */
function answer(stream, { callId, request }, held) {
  const reply = (fields) => stream.write({ replies: [{ callId, ...fields }] });
  const succeed = () => reply({ outcome: { case: "query", value: responseTo(request.value, "batch") } });
  const param = paramOf(request.value);
  if (param === "hold") held.push(succeed);
  else if (param === "incomplete") reply({ incomplete: true });
  else if (param.startsWith("!")) reply({ outcome: { case: "error", value: { code: param.slice(1) } } });
  else succeed();
}

/** Starts a node whose results name their route. With `accept`, that function handles its streams of lookups. */
async function fakeNode(t, accept) {
  const node = { streams: [], batches: [], held: [] };
  const single = (request, stream) => {
    stream.write(responseTo(request, "single"));
    stream.end();
  };
  const batched = (_, stream) => {
    node.streams.push(stream);
    if (accept) return accept(stream);
    stream.sendMetadata(new grpc.Metadata());
    stream.on("data", ({ calls }) => {
      node.batches.push(calls);
      for (const call of calls) answer(stream, call, node.held);
    });
  };
  return Object.assign(node, await fakeServer(t, [Queries.method.query, single], [Lookups.method.lookupStream, batched]));
}

/** Stops the clocks and the timers of batched calls, so that the machine's load decides no query's route. */
function stopTime(t) {
  const [monotonic, wall] = [performance.now(), Date.now()];
  const time = { elapsedMs: 0, expirations: [] };
  t.mock.method(performance, "now", () => monotonic + time.elapsedMs);
  t.mock.method(Date, "now", () => wall + time.elapsedMs);
  const original = timers.setTimeout;
  timers.setTimeout = (callback, ms) => (ms < 1000 ? original(callback, ms) : void time.expirations.push(callback));
  syncBuiltinESMExports();
  t.after(() => {
    timers.setTimeout = original;
    syncBuiltinESMExports();
  });
  return time;
}

/** Returns a client that has run the statement once. */
async function prepared(t, node, options) {
  const db = connect(t, { address: node.address, ...options });
  const time = stopTime(t);
  const query = (param, more) => db.query("select ?", [param], more).then((r) => r.position, (error) => error.code);
  assert.equal(await query("first"), "single first");
  return { db, query, time };
}

test("queries share a batch, and each has its own result, error or second attempt", async (t) => {
  const node = await fakeNode(t);
  const { db, query } = await prepared(t, node);
  const repeated = ["incomplete", "!busy", "!unavailable", "!unauthenticated", "!unsupported"];
  const slow = query("hold");
  const adapted = new Statements(db, {}).run("select ?", ["orm"], "parsed");
  const results = await Promise.all(["a", "!invalid", "!forbidden", ...repeated].map((param) => query(param)));
  assert.deepEqual(results, ["batch a", "invalid", "forbidden", ...repeated.map((param) => `single ${param}`)]);
  node.held[0]();
  assert.deepEqual([await slow, (await adapted).position], ["batch hold", "batch orm"]);
  assert.deepEqual(node.batches.map((calls) => calls.length), [10]);
  assert.equal(node.batches[0][0].timeout.seconds, 59n);
});

test("a large request, and a statement whose last result was large, are not batched", async (t) => {
  const logger = memoryLogger();
  const { query } = await prepared(t, await fakeNode(t), { logger });
  assert.match(await query("x".repeat(20_000)), /^single/);
  assert.deepEqual([await query("large"), await query("a"), await query("b")], ["batch large", "single a", "batch b"]);
  assert.equal(logger.lines.length, 1);
});

test("a canceled query ends its stream after the other queries, and no second stream is opened until then", async (t) => {
  const node = await fakeNode(t);
  const { query } = await prepared(t, node);
  const stop = new AbortController();
  const [canceled, neighbor] = [query("hold", { signal: stop.signal }), query("hold")];
  await query("after both");
  stop.abort();
  assert.deepEqual([await canceled, await query("a")], ["unavailable", "single a"]);
  node.held[1]();
  assert.deepEqual([await neighbor, await query("b")], ["batch hold", "batch b"]);
  if (!node.streams[0].cancelled) await once(node.streams[0], "cancelled");
  assert.equal(node.streams.length, 2);
});

test("a lookup that takes too long is repeated, and the statement's next query is not batched", async (t) => {
  const { query, time } = await prepared(t, await fakeNode(t));
  const slow = query("hold");
  await query("a");
  time.elapsedMs = 1500;
  time.expirations[0]();
  assert.deepEqual([await slow, await query("b"), await query("c")], ["single hold", "single b", "batch c"]);
});

for (const [name, accept] of Object.entries({
  "an older node": (stream) => void stream.emit("error", { code: grpc.status.UNIMPLEMENTED }),
  "a proxy that forbids the method": (stream) => void stream.emit("error", { code: grpc.status.PERMISSION_DENIED }),
  "a proxy that ends the stream": (stream) => void stream.end(),
  "a proxy that buffers the stream": (_, time) => time.expirations[0](),
  "a connection with too many streams": () => new GestaError("busy", "too many streams"),
})) {
  test(`${name} gets single queries after one attempt`, async (t) => {
    const node = await fakeNode(t, (stream) => accept(stream, time));
    const { query, time } = await prepared(t, node);
    assert.deepEqual([await query("a"), await query("b"), node.streams.length], ["single a", "single b", 1]);
  });
}

test("the queries of a stream that breaks are repeated, and a new token gets a new stream", async (t) => {
  const node = await fakeNode(t);
  let token = "first";
  const { query, time } = await prepared(t, node, { token: () => token });
  const lost = query("hold");
  await query("a");
  node.streams[0].emit("error", statusOf(new GestaError("unavailable", "shutting down")));
  assert.deepEqual([await lost, await query("b")], ["single hold", "batch b"]);
  token = "second";
  time.elapsedMs = 60_000;
  assert.deepEqual([await query("c"), await query("d")], ["single c", "batch d"]);
  assert.deepEqual(node.streams.at(-1).metadata.get("authorization"), ["Bearer second"]);
});

test("a sporadic query does not open a stream", async (t) => {
  const { query, time } = await prepared(t, await fakeNode(t));
  time.elapsedMs = 100;
  assert.deepEqual([await query("a"), await query("b")], ["single a", "batch b"]);
});

test("traced queries are not batched", async (t) => {
  const original = grpc.Client.prototype.makeBidiStreamRequest;
  t.mock.method(grpc.Client.prototype, "makeBidiStreamRequest", function (...args) {
    args.find((arg) => arg instanceof grpc.Metadata).set("traceparent", "context");
    return original.apply(this, args);
  });
  const { query } = await prepared(t, await fakeNode(t));
  assert.equal(await query("a"), "single a");
});

test("an idle stream does not keep the process alive, even if the server never ends it", async (t) => {
  const { address } = await fakeNode(t);
  const program = `import { Client } from "gestadb";
    for (let route; route !== "batch a"; ) { // after a stall, a client would not batch for a minute
      const db = new Client({ address: "${address}", timeoutMs: ${timeoutMs} });
      for (let i = 0; i < 3; i++) route = (await db.query("select ?", ["a"])).position;
    }
    console.log("done");`;
  assert.equal(await run(process.execPath, ["--input-type=module", "-e", program]), "done\n");
});

test("on a real node, a repeated statement has the same outcomes as a new one", async (t) => {
  const node = await server({ client: { timeoutMs, logger: memoryLogger() } });
  t.after(() => node.stop());
  const sql = `with recursive c(n) as (select 1 union all select n + 1 from c where n < ?)
    select n, hex(zeroblob(500)) as padding, json(?) as value from c`;
  const outcome = (text, params) =>
    node.client.query(text, params).catch(({ code, message, details }) => ({ code, message, details }));
  const inputs = fc.tuple(fc.constantFrom(1, 2, 3, 100, 600), fc.constantFrom("1", "[2]", "{", null));
  const cases = await fc.sample(inputs, { seed: 1, numRuns: 30 });
  const expected = await Promise.all(cases.map((params, i) => outcome(`${sql} -- ${i}`, params)));
  await outcome(sql, [1, null]);
  assert.deepEqual(await Promise.all(cases.map((params) => outcome(sql, params))), expected);
});
