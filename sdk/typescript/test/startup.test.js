// The protocol of start, against a fake server.

import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate } from "node:timers/promises";

import { Metadata } from "@grpc/grpc-js";
import { GestaError, start } from "gestadb";

import { Builds } from "../dist/gen/gesta/v1/builds_pb.js";
import { Constraints } from "../dist/gen/gesta/v1/constraints_pb.js";
import { Entities } from "../dist/gen/gesta/v1/entities_pb.js";
import { Queries } from "../dist/gen/gesta/v1/queries_pb.js";
import { Runtime } from "../dist/gen/gesta/v1/runtime_pb.js";
import { Startup } from "../dist/startup.js";
import { shop } from "./shop.js";
import { connect, eventually, fakeServer, memoryLogger, statusOf, timeoutMs } from "./support.js";

const fail = (stream, code) => stream.emit("error", statusOf(new GestaError(code, code)));

/** Starts a server that records the calls. The test answers those of StartBuild, and each Hello. */
async function fixture(t, ...routes) {
  const calls = { builds: [], handlers: [], queries: [] };
  const attach = (_, stream) => {
    stream.on("data", ({ hello, drain }) => {
      if (hello) calls.handlers.push(Object.assign(stream, { hello }));
      if (drain) stream.end();
    });
  };
  const query = (_, stream) => {
    calls.queries.push(stream);
    stream.write({ complete: true, typed: true });
    stream.end();
  };
  const { address } = await fakeServer(
    t,
    [Builds.method.startBuild, (_, stream) => void calls.builds.push(stream)],
    [Runtime.method.attach, attach],
    [Queries.method.query, query],
    ...routes,
  );
  const next = async (name) => {
    await eventually(() => calls[name].length > 0);
    return calls[name].shift();
  };
  return { calls, next, options: { ...shop(1), address, timeoutMs, logger: memoryLogger() } };
}

test("an interrupted start is repeated, and a completed one is resumed", async (t) => {
  const { calls, next, options } = await fixture(t);
  const starting = start(options);
  fail(await next("builds"), "unavailable");
  const second = await next("builds");
  assert.equal(calls.handlers.length, 0);
  second.write({ tables: "T", warnings: ["skipped"] });
  second.write({ waitingFor: "view items at 10%" });
  const handler = await next("handlers");
  assert.deepEqual([handler.hello.started, handler.hello.kinds], [true, second.request.declaration.kinds]);
  handler.write({ welcome: {} });
  second.end();
  const third = await next("builds");
  assert.equal(third.request.resumed, undefined);
  third.write({ tables: "T", warnings: ["skipped"], waitingFor: "view items at 90%" });
  third.write({ ready: true });
  const db = await starting;
  t.after(() => db.close());
  assert.deepEqual(options.logger.lines.join().match(/skipped|view items/g), ["skipped", "view items"]);

  fail(third, "unavailable");
  const fourth = await next("builds");
  assert.equal(fourth.request.resumed, "T");
  await db.query("select 1");
  const { tables, strict, typed } = (await next("queries")).request;
  assert.deepEqual([tables, strict, typed], ["T", true, true]);
  await Promise.all([db.wait(), db.close()]);
  await eventually(() => fourth.cancelled);
});

test("a transaction is repeated without only its state versions, which release 0.6 rejects", async (t) => {
  const received = [];
  const transact = ({ commands: [{ strict, stateVersion }] }) => {
    received.push([strict, stateVersion]);
    return stateVersion ? new GestaError("unsupported", "unknown field", { details: { field: "commands[0]." } }) : {};
  };
  const { next, options } = await fixture(t, [Entities.method.transact, transact]);
  const starting = start(options);
  (await next("builds")).write({ ready: true });
  const handler = await next("handlers");
  handler.sendMetadata(Metadata.fromHttp2Headers({ "gesta-routing": "fields" }));
  handler.write({ welcome: {} });
  const db = await starting;
  t.after(() => db.close());
  await db.transact([{ entity: options.kinds[0], key: "a", command: { type: "Save", data: { name: "a", at: new Date() } } }]);
  assert.deepEqual(received, [[true, 1], [true, undefined]]);
});

test("other clients send none of the fields of start", async (t) => {
  const { next, options } = await fixture(t);
  const db = connect(t, { address: options.address, strict: true });
  void db.serve(options.kinds, { service: "shop" });
  await db.query("select 1");
  const { tables, strict, typed } = (await next("queries")).request;
  assert.deepEqual([(await next("handlers")).hello.started, tables, strict, typed], [false, "", false, false]);
});

for (const [cause, code] of [["a refused handler", "exists"], ["a stalled view", "invalid"], ["its signal", "unavailable"]]) {
  test(`a start that fails because of ${cause} ends its calls`, async (t) => {
    const { next, options } = await fixture(t);
    const stop = new AbortController();
    const failed = assert.rejects(start({ ...options, signal: stop.signal }), { code });
    const build = await next("builds");
    build.write({ ready: code === "exists" });
    const handler = await next("handlers");
    if (code === "exists") fail(handler, code);
    else handler.write({ welcome: {} });
    if (code === "invalid") fail(build, code);
    if (code === "unavailable") stop.abort();
    await failed;
    await eventually(() => [build, handler].every((stream) => stream.cancelled || stream.writableEnded));
  });
}

test("start validates its options, and asks to upgrade an older server", async (t) => {
  const { address } = await fakeServer(t);
  const options = { ...shop(1), address, logger: memoryLogger() };
  const [kind] = options.kinds;
  const mistakes = [["service", undefined], ["kinds", kind], ["kinds", [kind, kind]], ["resources", {}], ["serve", "no"], ["startTimeoutMs", 0]];
  for (const [field, value] of mistakes) {
    await assert.rejects(start({ ...options, [field]: value }), { code: "invalid", details: { field } });
  }
  await assert.rejects(start({ ...options, strict: false }), { code: "invalid" });
  await assert.rejects(start(options), { code: "unsupported", message: /0\.6/ });
});

test("by default, only the time without a server is limited", async (t) => {
  t.mock.timers.enable({ apis: ["setTimeout"] });
  const outcome = (limit, response, disconnection) => {
    const startup = new Startup("shop", limit, async () => undefined);
    if (response) startup.responded(response);
    if (disconnection) startup.disconnected(disconnection);
    t.mock.timers.tick(60_000);
    return Promise.race([startup.done.catch((error) => error.message), setImmediate("pending")]);
  };
  assert.match(await outcome(), /no server/);
  assert.equal(await outcome(undefined, { waitingFor: "view a" }), "pending");
  assert.match(await outcome(undefined, { waitingFor: "view a" }, "reset"), /reset/);
  assert.match(await outcome(1000, { waitingFor: "view a" }), /view a/);
  assert.equal(await outcome(1000, { rehearsal: true }), "pending");
  assert.equal(await outcome(Infinity), "pending");
});

test("progress before the apply attaches no handler", (t) => {
  const attach = t.mock.fn(async () => undefined);
  const startup = new Startup("shop", undefined, attach);
  startup.responded({ waitingFor: "a scan" });
  assert.equal(attach.mock.callCount(), 0);
  startup.responded({});
  assert.equal(attach.mock.callCount(), 1);
});

test("the status of a constraint has its warnings", async (t) => {
  const { address } = await fakeServer(t, [Constraints.method.listConstraints, () => ({ constraints: [{ warnings: ["w"] }] })]);
  assert.deepEqual((await connect(t, { address }).constraint("c")).warnings, ["w"]);
});
