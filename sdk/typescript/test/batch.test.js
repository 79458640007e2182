// Appends and commands that share a stream. The tests of a real node need gesta in PATH.

import assert from "node:assert/strict";
import { test } from "node:test";

import * as grpc from "@grpc/grpc-js";
import { entity, GestaError, reject } from "gestadb";
import { server } from "gestadb/testing";
import { z } from "zod";

import { MAX_BATCH_BYTES } from "../dist/batch.js";
import { Entities } from "../dist/gen/gesta/v1/entities_pb.js";
import { Log } from "../dist/gen/gesta/v1/log_pb.js";
import { connect, eventually, fakeServer, memoryLogger, run, statusOf, timeoutMs } from "./support.js";

const events = [{ type: "T" }];
const keyOf = ({ request }) => request.streams[0].key;
const idOf = ({ request }) => request.streams[0].events[0].id;
const keys = (n) => Array.from({ length: n }, (_, i) => `k${i}`);
const outcomes = async (calls) => (await Promise.allSettled(calls)).map(({ value, reason }) => value?.position ?? reason.code);

/** Starts a server that records the batches of AppendStream, and passes each call to `handle`. */
async function batchServer(t, handle = () => undefined) {
  const batches = [];
  const accept = (_, stream) =>
    void stream.on("data", ({ calls }) => {
      batches.push(calls);
      for (const call of calls) {
        const reply = (outcome) => stream.write({ replies: [{ callId: call.callId, outcome }] });
        call.stream = stream;
        call.succeed = () => reply({ case: "response", value: { streams: [{}], position: keyOf(call) } });
        call.fail = (code) => reply({ case: "error", value: { code, message: code } });
        handle(call);
      }
    });
  const { address } = await fakeServer(t, [Log.method.appendStream, accept], [Log.method.head, () => ({})]);
  const received = async (n) => {
    await eventually(() => batches.flat().length >= n);
    return batches.flat();
  };
  return { address, batches, received };
}

/** Returns a client that is connected, so that calls which are made together are queued together. */
async function connected(t, options) {
  const db = connect(t, options);
  await db.head("t", "k");
  return db;
}

test("calls share batches of a bounded size, and each gets its own reply", async (t) => {
  const { address, batches, received } = await batchServer(t);
  const db = await connected(t, { address });
  const data = new Uint8Array(MAX_BATCH_BYTES / 4);
  const results = outcomes(keys(10).map((key) => db.append("t", key, [{ type: "T", data }])));
  for (const call of (await received(10)).reverse()) {
    if (keyOf(call) === "k3") call.fail("invalid");
    else call.succeed();
  }
  assert.deepEqual(await results, keys(10).with(3, "invalid"));
  assert.deepEqual(batches.map((calls) => calls.length), [4, 4, 2]);
});

test("a call that is canceled or times out does not affect the others", async (t) => {
  const { address, received } = await batchServer(t);
  const db = await connected(t, { address });
  const [early, late] = [new AbortController(), new AbortController()];
  const unsent = assert.rejects(db.append("t", "unsent", events, { signal: early.signal }), { code: "unavailable" });
  const canceled = assert.rejects(db.append("t", "canceled", events, { signal: late.signal, id: "c" }), { code: "unknown_outcome", ids: ["c"] });
  const expired = assert.rejects(db.append("t", "expired", events, { timeoutMs: 1, id: "e" }), { code: "unknown_outcome", ids: ["e"] });
  const others = outcomes([db.append("t", "unlimited", events, { timeoutMs: Infinity }), db.append("t", "long", events, { timeoutMs: 2 ** 30 })]);
  early.abort();
  const calls = await received(4);
  late.abort();
  await Promise.all([unsent, canceled, expired]);
  assert.deepEqual(calls.slice(0, 4).map(keyOf), ["canceled", "expired", "unlimited", "long"]);
  for (const call of calls) call.succeed();
  assert.deepEqual(await others, ["unlimited", "long"]);

  const [usual, shortest, none, longest] = calls.map(({ timeout }) => timeout && Number(timeout.seconds) * 1000 + timeout.nanos / 1e6);
  assert.ok(usual > 0 && usual <= timeoutMs - 250);
  assert.deepEqual([shortest, none, longest], [1, undefined, 3_600_000]);
});

test("after a change of leader, refused calls move to the next node with the same IDs", async (t) => {
  const former = await batchServer(t);
  const leader = await batchServer(t, (call) => call.succeed());
  const db = await connected(t, { address: [former.address, leader.address] });
  const results = outcomes(keys(3).map((key) => db.append("t", key, events)));
  const [slow, ...refused] = await former.received(3);
  for (const call of refused) call.fail("no_leader");
  await leader.received(2);
  slow.succeed();
  assert.deepEqual(await results, keys(3));
  for (const call of refused) assert.ok(leader.batches.flat().map(idOf).includes(idOf(call)));
});

test("the unanswered calls of a stream that ends are repeated with the same IDs, and may have been written", async (t) => {
  const draining = statusOf(new GestaError("unavailable", "shutting down", { details: { reason: "draining" } }));
  for (const end of [(stream) => stream.end(), (stream) => stream.emit("error", { code: grpc.status.INTERNAL }), (stream) => stream.emit("error", draining)]) {
    const { address, received } = await batchServer(t);
    const db = await connected(t, { address });
    const [answered, ...lost] = keys(3).map((key) => db.append("t", key, events));
    const results = outcomes(lost);
    const first = await received(3);
    first[0].succeed();
    await answered;
    end(first[0].stream);
    const repeated = (await received(5)).slice(3);
    assert.deepEqual(repeated.map(idOf).sort(), first.slice(1).map(idOf).sort());
    for (const call of repeated) {
      if (keyOf(call) === "k1") call.succeed();
      else call.fail("conflict");
    }
    assert.deepEqual(await results, ["k1", "unknown_outcome"]);
  }
});

test("a stream that is rejected has written nothing", async (t) => {
  const { address } = await fakeServer(t, [Log.method.appendStream, () => new GestaError("forbidden", "no access")]);
  const db = connect(t, { address });
  assert.deepEqual(await outcomes(keys(2).map((key) => db.append("t", key, events))), ["forbidden", "forbidden"]);
});

test("a new token gets a new stream, and the previous one completes its calls", async (t) => {
  const { address, received } = await batchServer(t);
  let token = "first";
  const db = await connected(t, { address, token: () => token });
  const results = outcomes(keys(2).map((key) => db.append("t", key, events)));
  const [slow, expired] = await received(2);
  token = "second";
  expired.fail("unauthenticated");
  const [, , renewed] = await received(3);
  assert.deepEqual(renewed.stream.metadata.get("authorization"), ["Bearer second"]);
  renewed.succeed();
  slow.succeed();
  assert.deepEqual(await results, keys(2));
});

test("a command stream asks the server to drop its queued commands when it is canceled", async (t) => {
  const answer = (_, call) => ({ position: call.metadata.get("gesta-stream").join() });
  const db = connect(t, { address: (await fakeServer(t, [Entities.method.execute, answer])).address });
  assert.equal((await db.execute("t", "k", { type: "Do" })).position, "drop-on-cancel");
});

test("calls that a stream would change are unary", async (t) => {
  const answer = (_, call) => ({ streams: [{}], position: call.getPath().split("/").at(-1) });
  const db = connect(t, { address: (await fakeServer(t, [Log.method.append, answer], [Entities.method.execute, answer])).address });
  const command = { type: "Do" };
  const { signal } = new AbortController();
  assert.deepEqual(await outcomes([db.append("t", "k", events, { signal }), db.execute("t", "k", command)]), ["AppendStream", "ExecuteStream"]);
  const unary = [
    db.append("t", "k", [{ type: "T", data: new Uint8Array(MAX_BATCH_BYTES) }]),
    db.append("t", "k", events, { condition: { topic: "t", failIfEventsMatch: [] } }),
    db.execute("t", "k", command, { signal }),
    db.execute("t", "k", command, { returnState: true }),
  ];
  assert.deepEqual(await outcomes(unary), ["Append", "Append", "Execute", "Execute"]);
});

test("with instrumentation of gRPC, each call has its own trace context", async (t) => {
  let context;
  for (const name of ["makeUnaryRequest", "makeBidiStreamRequest"]) {
    const original = grpc.Client.prototype[name];
    t.mock.method(grpc.Client.prototype, name, function (...args) {
      args.find((arg) => arg instanceof grpc.Metadata)?.set("traceparent", context);
      return original.apply(this, args);
    });
  }
  const { address } = await fakeServer(t, [Log.method.append, (_, call) => ({ streams: [{}], position: call.metadata.get("traceparent")[0] })]);
  const db = connect(t, { address });
  for (context of ["a", "b", "c"]) assert.equal((await db.append("t", "k", events)).position, context);
});

test("an idle stream does not keep the process alive, even if the server never ends it", async (t) => {
  const { address } = await batchServer(t, (call) => call.succeed());
  const program = `import { Client } from "gestadb";
    const db = new Client({ address: "${address}", timeoutMs: ${timeoutMs} });
    console.log((await db.append("t", "k", [{ type: "T" }])).position);`;
  assert.equal(await run(process.execPath, ["--input-type=module", "-e", program]), "k\n");
});

test("a real node stores each accepted call once, whatever happens to its neighbors", async (t) => {
  const node = await server({ client: { timeoutMs, logger: memoryLogger() } });
  t.after(() => node.stop());
  const db = node.client;
  const counter = entity({
    kind: "counter",
    state: z.number(),
    initial: () => 0,
    commands: { Add: z.number() },
    events: { Added: z.number() },
    decide: (sum, { data }) => (data % 5 === 0 ? reject("multiple_of_five") : { events: [{ type: "Added", data }], reply: data }),
    fold: (sum, { data }) => sum + data,
  });
  await db.startServing(counter, { service: "counters" });
  const numbers = Array.from({ length: 100 }, (_, i) => i);
  const commands = numbers.map((n) => db.execute(counter, `k${n % 4}`, { type: "Add", data: n }).then(({ reply }) => reply, ({ code }) => code));
  const append = (n) => db.append(n % 10 === 1 ? "Not A Topic" : "numbers", "k", [{ type: "T", data: n === 2 ? new Uint8Array(2 << 20) : n }]);
  const appends = numbers.map((n) => append(n).then(() => n, ({ code }) => code));

  const replies = numbers.map((n) => (n % 5 === 0 ? "rejected" : n));
  const results = numbers.map((n) => (n % 10 === 1 ? "invalid" : n === 2 ? "too_large" : n));
  assert.deepEqual(await Promise.all(commands), replies);
  assert.deepEqual(await Promise.all(appends), results);
  for (const [topic, expected] of [["counter", replies], ["numbers", results]]) {
    const stored = await db.read({ topic }).toArray();
    assert.deepEqual(stored.map(({ data }) => data).sort((a, b) => a - b), expected.filter(Number.isInteger));
  }
});
