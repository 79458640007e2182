// A refused handler fails its startup, and no exception in user code stalls a consumer. The tests need gesta in PATH.

import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { after, before, describe, test } from "node:test";
import { inspect } from "node:util";

import { entity, Retry } from "gestadb";
import { server } from "gestadb/testing";
import { z } from "zod";

import { connect, eventually, memoryLogger, run, timeoutMs } from "./support.js";

const pages = (type) =>
  entity({
    kind: "page",
    state: z.object({}),
    initial: () => ({}),
    commands: { View: z.object({}) },
    events: { [type]: z.object({}) },
    decide: () => ({ events: [{ type }] }),
    fold: (state) => state,
  });

describe("deployments", () => {
  let node;
  before(async () => {
    node = await server({ client: { timeoutMs, logger: memoryLogger() } });
  });
  after(() => node.stop());

  test("startServing fails with the refusal", async () => {
    const db = node.client;
    const serving = await db.startServing(pages("Viewed"), { service: "pages" });
    await db.execute("page", "a", { type: "View" });
    await assert.rejects(db.startServing(pages("Seen"), { service: "pages" }), { code: "unsupported", message: /Viewed version 0/ });
    assert.equal((await db.execute("page", "a", { type: "View" })).revision, 2);
    await serving.stop();
    await assert.rejects(db.startServing(pages("Viewed"), { service: "pages", signal: AbortSignal.abort() }), { code: "unavailable", message: /canceled/ });
  });

  test("an event is redelivered after any failure, even if the logger fails", async (t) => {
    await node.client.append("orders", "a", [{ type: "Placed" }]);
    const file = join(dirname(node.dataDirectory), "mailer.yaml");
    writeFileSync(file, "{kind: subscription, name: mailer, topic: orders, from: start, retry: {attempts: 100, every: 10ms}}");
    await run("gesta", ["apply", "--timeout=60s", file], { env: { GESTA_ADDR: node.address } });
    const fail = () => {
      throw new Error("broken");
    };
    const { proxy, revoke } = Proxy.revocable({}, {});
    revoke();
    const pending = [undefined, proxy, Object.create(null), { [inspect.custom]: fail }, new Retry(NaN, "soon"), AbortSignal.abort().reason];
    const failures = pending.length;
    const fallback = t.mock.method(console, "error", () => undefined);
    const db = connect(t, { address: node.address, logger: { warn: fail, error: () => (pending.length % 2 ? fail() : Promise.reject(new Error("broken"))) } });
    const stop = new AbortController();
    const consumer = db.subscribe("mailer", () => (pending.length > 0 ? Promise.reject(pending.pop()) : stop.abort()), { signal: stop.signal });
    await Promise.race([consumer, eventually(() => stop.signal.aborted)]);
    assert.equal(fallback.mock.callCount(), failures);
  });
});
