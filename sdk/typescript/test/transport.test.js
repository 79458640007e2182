// Proxies, dead connections, frozen processes, and the independence of batched calls.

import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import http2 from "node:http2";
import net from "node:net";
import { describe, test } from "node:test";

import * as grpc from "@grpc/grpc-js";
import * as fc from "fast-check";
import { GestaError } from "gestadb";

import { Entities } from "../dist/gen/gesta/v1/entities_pb.js";
import { Log } from "../dist/gen/gesta/v1/log_pb.js";
import { Node } from "../dist/gen/gesta/v1/node_pb.js";
import { sleep } from "../dist/time.js";
import { Windows } from "../dist/windows.js";
import { connect, eventually, fakeServer, timeoutMs } from "./support.js";

const events = [{ type: "T" }];
const times = (n, f) => Array.from({ length: n }, (_, i) => f(i));
const command = (size = 0) => ({ type: "Do", data: new Uint8Array(size) });

async function listen(t, server) {
  await once(server.listen(0, "127.0.0.1"), "listening");
  t.after(() => server.close());
  return `127.0.0.1:${server.address().port}`;
}

/** Starts a server that answers all commands except those of the kind "stalled", and records the batches of each stream. */
async function commandServer(t, headers = {}) {
  const streams = [];
  const accept = (_, stream) => {
    const batches = [];
    streams.push(batches);
    stream.sendMetadata(grpc.Metadata.fromHttp2Headers({ "gesta-calls": "independent", ...headers }));
    stream.on("data", ({ calls }) => {
      batches.push(calls);
      const answered = calls.filter(({ request }) => request && request.kind !== "stalled");
      stream.write({ replies: answered.map(({ callId }) => ({ callId, outcome: { case: "response", value: {} } })) });
    });
  };
  return { streams, ...(await fakeServer(t, [Entities.method.executeStream, accept])) };
}

/** Starts a TCP proxy. `sockets` has both ends of its connections. */
async function tcpProxy(t, port) {
  const sockets = [];
  const server = net.createServer((near) => {
    const far = net.connect(port, "127.0.0.1");
    for (const socket of [near, far]) sockets.push(socket.on("error", () => undefined));
    near.pipe(far).pipe(near);
  });
  t.after(() => sockets.forEach((socket) => socket.destroy()));
  return { sockets, address: await listen(t, server) };
}

test("a burst on a new client is one batch, with and without signals", async (t) => {
  for (const options of [{}, { signal: new AbortController().signal }]) {
    const { address, streams } = await commandServer(t);
    const db = connect(t, { address });
    await Promise.all(times(50, () => db.execute("k", "k", command(), options)));
    assert.deepEqual(streams.flat().map((calls) => calls.length), [50]);
  }
});

test("a stalled kind delays no other, and its canceled commands are withdrawn or never sent", async (t) => {
  const { address, streams } = await commandServer(t, { server: "envoy" });
  const db = connect(t, { address });
  const controller = new AbortController();
  const stalled = times(300, () => db.execute("stalled", "k", command(20_000), { signal: controller.signal }).catch(({ code }) => code));
  await eventually(() => streams.flat(2).length > 0);
  await db.execute("healthy", "k", command());
  await assert.rejects(db.execute("stalled", "k", command(), { timeoutMs: 20 }), { code: "unavailable" });
  const sent = streams.flat(2).filter(({ request }) => request.kind === "stalled");
  assert.ok(sent.length > 190 && sent.length < 210, `${sent.length} commands were sent`);

  controller.abort();
  assert.deepEqual(await Promise.all(stalled), times(300, (i) => (i < sent.length ? "unknown_outcome" : "unavailable")));
  const withdrawn = () => streams.flat(2).filter(({ request }) => !request);
  await eventually(() => withdrawn().length >= sent.length);
  assert.deepEqual(new Set(withdrawn().map(({ callId }) => callId)), new Set(sent.map(({ callId }) => callId)));
});

test("a window admits commands in order and within its limit, whichever are canceled", async () => {
  const commands = fc.array(fc.record({ weight: fc.integer({ min: 1, max: 4 << 20 }), canceled: fc.boolean() }));
  const property = fc.property(commands, async (all) => {
    const windows = new Windows();
    let used = 0;
    let last = -1;
    const running = all.map(async ({ weight, canceled }, i) => {
      const admitted = await windows.acquire("k", weight, Infinity, canceled ? AbortSignal.abort() : undefined);
      if (!admitted) return assert.ok(canceled);
      used += weight;
      assert.ok(used <= 4 << 20 && (canceled || i > last));
      if (!canceled) last = i;
      await sleep(0);
      used -= weight;
      windows.release("k", weight);
    });
    await Promise.all(running);
    assert.ok(windows.tryAcquire("k", 4 << 20));
  });
  await fc.assert(property, { seed: 1 });
});

test("streams stay below 1 MiB only behind a proxy that may limit them", async (t) => {
  for (const [server, expected] of [["nginx", [48, 48, 24]], ["envoy", [120]]]) {
    const { address, streams } = await commandServer(t, { server });
    const db = connect(t, { address });
    await Promise.all(times(120, () => db.execute("k", "k", command(20_000))));
    assert.deepEqual(streams.map((batches) => batches.flat().length), expected);
  }
});

test("only a proxy's definite refusal is a definite failure, and it is not retried", async (t) => {
  let script;
  const proxy = http2.createServer().on("stream", (stream) => {
    const step = script.shift();
    stream.on("error", () => undefined);
    if (step < 100) return stream.close(step);
    stream.respond({ ":status": step ?? 401, "content-type": "text/html" });
    stream.end("<html>refused</html>");
  });
  const db = connect(t, { address: await listen(t, proxy) });
  const { NGHTTP2_REFUSED_STREAM, NGHTTP2_ENHANCE_YOUR_CALM, NGHTTP2_INADEQUATE_SECURITY } = http2.constants;
  const cases = [
    [[400], "unavailable"],
    [[301], "unavailable"],
    [[404], "unsupported"],
    [[413], "too_large"],
    [[429, NGHTTP2_REFUSED_STREAM, 403], "forbidden"],
    ...[408, 502, NGHTTP2_ENHANCE_YOUR_CALM, NGHTTP2_INADEQUATE_SECURITY].map((lost) => [[lost, 403], "unknown_outcome"]),
  ];
  for (const size of [1, 40_000]) {
    for (const [steps, code] of cases) {
      script = [...steps];
      await assert.rejects(db.append("t", "k", [{ type: "T", data: new Uint8Array(size) }]), { code }, `${steps} for ${size} bytes`);
      assert.deepEqual(script, []);
    }
  }
  script = [400, 400]; // the second is for discovery
  await assert.rejects(db.read({ topic: "t" }).toArray(), { code: "unavailable" });
  script = [400];
  await assert.rejects(db.apply("{}"), { code: "unavailable" });
});

test("a write with two responses has an unknown outcome", async (t) => {
  let answered = false;
  const proxy = http2.createServer().on("stream", (stream) => {
    stream.on("error", () => undefined);
    if (answered) return stream.respond({ ":status": 403 }, { endStream: true });
    answered = true;
    // This is how gRPC reports a second message. Given a real one, it may instead wait for the deadline.
    const status = { "grpc-status": grpc.status.UNIMPLEMENTED, "grpc-message": "Too many responses received" };
    stream.respond({ ":status": 200, "content-type": "application/grpc", ...status }, { endStream: true });
  });
  const db = connect(t, { address: await listen(t, proxy) });
  await assert.rejects(db.append("t", "k", [{ type: "T", data: new Uint8Array(40_000) }]), { code: "unknown_outcome" });
});

test("no retry starts in the last milliseconds before the deadline", async (t) => {
  let now = 0;
  t.mock.method(performance, "now", () => now);
  const append = t.mock.fn(() => new GestaError("unauthenticated", "expired"));
  const { address } = await fakeServer(t, [Log.method.append, append]);
  const token = () => {
    if (append.mock.callCount() > 0) now = timeoutMs - 2;
    return `token-${now}`;
  };
  await assert.rejects(connect(t, { address, token }).append("t", "k", events), { code: "unauthenticated" });
  assert.equal(append.mock.callCount(), 1);
});

describe("with one address", { concurrency: true }, () => {
  test("a dead connection is replaced after a probe on a new one", async (t) => {
    const status = t.mock.fn(() => ({}));
    const { port } = await fakeServer(t, [Log.method.append, () => ({ streams: [{}] })], [Node.method.status, status]);
    const { address, sockets } = await tcpProxy(t, port);
    const db = connect(t, { address });
    await db.append("t", "k", events);
    for (const socket of sockets) socket.unpipe();
    await db.append("t", "k", events);
    assert.ok(status.mock.callCount() > 0);
  });

  test("a slow node gets no call twice", async (t) => {
    const status = t.mock.fn(() => new Promise(() => undefined));
    const append = t.mock.fn(() => eventually(() => status.mock.callCount() > 3).then(() => ({ streams: [{}] })));
    const { address } = await fakeServer(t, [Log.method.append, append], [Node.method.status, status]);
    await connect(t, { address }).append("t", "k", events);
    assert.equal(append.mock.callCount(), 1);
  });

  for (const loss of ["destroy", "unpipe"]) {
    test(`a process gets its rejection if it was frozen while its connection was lost (${loss})`, async (t) => {
      const { port } = await fakeServer(t, [Entities.method.execute, () => new GestaError("rejected", "no")]);
      const { address, sockets } = await tcpProxy(t, port);
      const program = `import { Client } from "gestadb";
        const db = new Client({ address: "${address}", timeoutMs: ${timeoutMs} });
        process.on("message", () => db.execute("k", "k", { type: "Do" }).catch(({ code }) => process.send(code)));`;
      const child = spawn(process.execPath, ["--input-type=module", "-e", program], { stdio: ["ignore", "ignore", "inherit", "ipc"] });
      t.after(() => child.kill("SIGKILL"));
      child.send("invoke");
      await once(child, "message");
      child.kill("SIGSTOP");
      await sleep(3000);
      child.send("invoke");
      for (const socket of sockets) socket[loss]();
      child.kill("SIGCONT");
      assert.equal((await once(child, "message"))[0], "rejected");
    });
  }
});

test("the message of a timeout has no text from gRPC", async (t) => {
  const silent = http2.createServer().on("stream", (stream) => stream.on("error", () => {}));
  const db = connect(t, { address: await listen(t, silent), timeoutMs: 300 });
  const calls = [() => db.head("t", "k"), () => db.append("t", "k", events), () => db.execute("k", "k", command())];
  for (const call of calls) {
    await assert.rejects(call, ({ message }) => {
      assert.doesNotMatch(message, /deadline exceeded|remote_addr|LB pick|leader/i);
      return true;
    });
  }
});
