// The client's behavior that the shared conformance scripts cannot observe, against fake servers.

import assert from "node:assert/strict";
import dns from "node:dns";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";

import { Client, GestaError } from "gestadb";

import { Cluster } from "../dist/gen/gesta/v1/cluster_pb.js";
import { Entities } from "../dist/gen/gesta/v1/entities_pb.js";
import { Log } from "../dist/gen/gesta/v1/log_pb.js";
import { Node } from "../dist/gen/gesta/v1/node_pb.js";
import { connect, eventually, fakeServer, memoryLogger, timeoutMs } from "./support.js";

const never = new Promise(() => undefined);
const events = [{ type: "T" }];
const tokenOf = (call) => call.metadata.get("authorization")[0] ?? "";

function setEnv(t, variables) {
  Object.assign(process.env, variables);
  t.after(() => Object.keys(variables).forEach((name) => delete process.env[name]));
}

/** Resolves every host name to 127.0.0.1 without the network, if `resolves` allows it. Returns the names looked up. */
function fakeDns(t, resolves = () => true) {
  const names = [];
  t.mock.method(dns.promises, "lookup", async (name) => {
    names.push(name);
    if (!resolves()) throw new Error("ENOTFOUND");
    return [{ address: "127.0.0.1", family: 4 }];
  });
  return names;
}

test("the environment provides the address, the token and the CA", async (t) => {
  const { address } = await fakeServer(t, [Log.method.head, (_, call) => ({ position: tokenOf(call) })]);
  const sent = async (options) => (await connect(t, options).head("t", "k")).position;
  const directory = mkdtempSync(join(tmpdir(), "gestadb-"));
  t.after(() => rmSync(directory, { recursive: true }));
  writeFileSync(join(directory, "token"), "\ufefffrom-file\n");

  setEnv(t, { GESTA_ADDR: ` ${address}, ${address}`, GESTA_TOKEN_FILE: join(directory, "token") });
  assert.equal(await sent(), "Bearer from-file");
  writeFileSync(join(directory, "token"), "\ufefffrom-utf-16\r\n", "utf16le");
  assert.equal(await sent(), "Bearer from-utf-16");
  setEnv(t, { GESTA_TOKEN: "from-variable" });
  assert.equal(await sent(), "Bearer from-variable");
  assert.equal(await sent({ token: "" }), "");
  setEnv(t, { GESTA_TLS_CA: join(directory, "missing.pem") });
  await assert.rejects(sent(), /cannot load the TLS certificates.*missing\.pem/);
  assert.equal(await sent({ tls: false }), "Bearer from-variable");
});

test("a token function is asked again every minute, and its failure keeps the previous token", async (t) => {
  const { address } = await fakeServer(t, [Log.method.head, (_, call) => ({ position: tokenOf(call) })]);
  const now = Date.now;
  let elapsed = 0;
  t.mock.method(Date, "now", () => now() + elapsed);
  const tokens = ["first", "second"];
  const logger = memoryLogger();
  const db = connect(t, { address, logger, token: async () => tokens.shift() ?? Promise.reject(new Error("no more tokens")) });
  const sent = async () => (await db.head("t", "k")).position;

  assert.deepEqual(await Promise.all([sent(), sent()]), ["Bearer first", "Bearer first"]);
  elapsed += 60_000;
  await eventually(async () => (await sent()) === "Bearer second");
  elapsed += 60_000;
  await eventually(async () => (await sent()) === "Bearer second" && logger.lines.length > 0);
  assert.match(logger.lines[0], /no more tokens/);
  await assert.rejects(connect(t, { address, token: () => "two words" }).append("t", "k", events), { code: "unauthenticated" });
});

test("a follower resolves its seed again until it can connect, and logs the outage", async (t) => {
  const { port } = await fakeServer(t, [Log.method.read, (_, call) => call.write({ position: "p", live: true })]);
  const names = fakeDns(t, () => names.length > 3);
  const logger = memoryLogger();
  for await (const batch of connect(t, { address: `seed.test:${port}`, logger }).read({ topic: "t" }, { follow: true }).batches()) {
    assert.deepEqual(batch, { events: [], position: "p", live: true });
    break;
  }
  assert.match(logger.lines[0], /^a reader is waiting for a server: seed\.test:\d+ cannot be resolved/);
});

test("without TLS, a token is not sent to a discovered address that is not loopback", async (t) => {
  const names = fakeDns(t);
  const leader = await fakeServer(t, [Node.method.status, () => ({ clusterId: "c", nodeId: "b" })], [Log.method.head, () => ({ position: "leader" })]);
  let probed = false;
  const follower = await fakeServer(t, [Node.method.status, () => ((probed = true), { clusterId: "c", nodeId: "c" })]);
  const nodes = [
    { nodeId: "b", grpcAddress: `leader.test:${leader.port}`, replicas: [{ shard: 1, leader: "b" }] },
    { nodeId: "c", grpcAddress: follower.address },
  ];
  const { address } = await fakeServer(t, [Cluster.method.status, () => ({ clusterId: "c", nodes })], [Log.method.head, () => ({ position: "seed" })]);

  const withToken = connect(t, { address, token: "secret" });
  await eventually(async () => (await withToken.head("t", "k")).position === "seed" && probed);
  assert.ok(!names.includes("leader.test"));
  const withoutToken = connect(t, { address });
  await eventually(async () => (await withoutToken.head("t", "k")).position === "leader");
});

test("a write moves from a frozen node to another with the same ID", async (t) => {
  const ids = [];
  const append = (response) => (request) => (ids.push(request.streams[0].events[0].id), response);
  const frozen = await fakeServer(t, [Log.method.append, append(never)], [Node.method.status, () => never]);
  const healthy = await fakeServer(t, [Log.method.append, append({ streams: [{ lastRevision: 1n }] })]);
  assert.equal((await connect(t, { address: [frozen.address, healthy.address] }).append("t", "k", events)).revision, 1);
  assert.equal(new Set(ids).size, 1);
});

test("a write that is canceled or closed after it was sent has an unknown outcome", async (t) => {
  const ids = [];
  const { address } = await fakeServer(t, [Log.method.append, (request) => (ids.push(request.streams[0].events[0].id), never)]);
  const db = connect(t, { address });
  const reason = new Error("canceled by the user");
  await assert.rejects(db.append("t", "k", events, { signal: AbortSignal.abort(reason) }), { code: "unavailable", cause: reason });

  const controller = new AbortController();
  const canceled = db.append("t", "k", events, { signal: controller.signal });
  await eventually(() => ids.length === 1);
  controller.abort(reason);
  await assert.rejects(canceled, { code: "unknown_outcome", ids: [ids[0]], cause: reason });

  const closed = assert.rejects(db.append("t", "k", events, { id: "request-1" }), { code: "unknown_outcome", ids: ["request-1"] });
  await eventually(() => ids.length === 2);
  await db.close();
  await closed;
  await assert.rejects(db.head("t", "k"), { code: "unavailable", message: "the client is closed" });
});

test("a command that waited for a handler until just before its deadline is not retried", async (t) => {
  let now = 0;
  t.mock.method(performance, "now", () => now);
  const execute = () => {
    const first = now === 0;
    now = first ? timeoutMs - 450 : timeoutMs;
    return first ? new GestaError("unavailable", "no handler is attached") : new GestaError("unknown_outcome", "the attempt was too short");
  };
  const { address } = await fakeServer(t, [Entities.method.execute, execute]);
  await assert.rejects(connect(t, { address }).execute("kind", "k", { type: "Do" }), { code: "unavailable", message: "no handler is attached" });
});

test("a read without follow times out if no frame arrives", async (t) => {
  const { address } = await fakeServer(t, [Log.method.read, () => never]);
  await assert.rejects(connect(t, { address }).read({ topic: "t" }, { timeoutMs: 50 }).toArray(), { code: "unavailable" });
});

test("revisions and offsets are numbers, and one above 2^53 - 1 is an error", async (t) => {
  const { address } = await fakeServer(
    t,
    [Log.method.head, ({ stream }) => ({ revision: BigInt(stream.key) })],
    [Log.method.read, ({ scope }, call) => call.write({ position: "p", events: [{ offset: BigInt(scope.value.key) }] }, () => call.end())],
  );
  const db = connect(t, { address });
  const max = Number.MAX_SAFE_INTEGER;
  assert.equal(JSON.parse(JSON.stringify(await db.head("t", String(max)))).revision, max);
  assert.equal((await db.read({ topic: "t", key: String(max) }).toArray())[0].offset, max);
  await assert.rejects(db.head("t", String(2n ** 53n + 1n)), { code: "unsupported" });
  await assert.rejects(db.read({ topic: "t", key: String(2n ** 53n + 1n) }).toArray(), { code: "unsupported" });
});

test("the recorded time of a head is truncated to milliseconds", async (t) => {
  const { address } = await fakeServer(t, [Log.method.head, () => ({ recordedTime: { seconds: 1n, nanos: 1_999_999 } })]);
  assert.equal((await connect(t, { address }).head("t", "k")).recorded.getTime(), 1001);
});

test("malformed arguments fail with their field before anything is sent", async (t) => {
  const db = connect(t, { address: (await fakeServer(t)).address });
  const circular = {};
  circular.self = circular;
  const append = (event, options) => db.append("t", "k", [{ type: "T", ...event }], options);
  for (const [field, call] of [
    ["key", () => db.append("t", 7, events)],
    ["key", () => db.append("t", "\ud800", events)],
    ["events", () => db.append("t", "k", events[0])],
    ["events.0", () => db.append("t", "k", [null])],
    ["events.0.payload", () => append({ payload: {} })],
    ["events.0.data.a.1", () => append({ data: { a: [1, Infinity] } })],
    ["events.0.data.s", () => append({ data: { s: "\ud800" } })],
    ["events.0.data", () => append({ data: { "\ud800": 1 } })],
    ["events.0.data.file", () => append({ data: { file: Buffer.of(1) } })],
    ["events.0.data", () => append({ data: circular })],
    ["events.0.time", () => append({ time: new Date(NaN) })],
    ["expect", () => append({}, { expect: "3" })],
    ["expect", () => append({}, { expect: -1 })],
    ["expect", () => append({}, { expect: null })],
    ["options.expected", () => append({}, { expected: 3 })],
    ["timeoutMs", () => append({}, { timeoutMs: 0 })],
    ["streams.1.topic", () => db.commit([{ topic: "t", key: "k", events }, { key: "k", events }])],
    ["expect", () => db.execute("kind", "k", { type: "Do" }, { expect: "exists" })],
    ["key", async () => db.read({ topic: "t", key: undefined })],
    ["follow", () => db.read({ topic: "t" }, { follow: true }).toArray()],
    ["concurrency", () => db.subscribe("s", () => undefined, { concurrency: 0 })],
    ["handle", () => db.subscribe("s", async function* () { yield; })],
    ["entity", () => db.serve({}, { service: "s" })],
    ["address", async () => new Client({ address: "http://127.0.0.1:7070" })],
    ["tls", async () => new Client({ tls: { cert: "cert.pem" } })],
  ]) {
    await assert.rejects(call, { name: "GestaError", code: "invalid", details: { field } }, String(call));
  }
});
