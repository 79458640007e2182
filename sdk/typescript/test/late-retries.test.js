// No write is sent again just before its deadline, where it could only end with an unknown outcome.

import assert from "node:assert/strict";
import { test } from "node:test";
import { setTimeout } from "node:timers";

import { GestaError } from "gestadb";

import { Batcher } from "../dist/batch.js";
import { Log } from "../dist/gen/gesta/v1/log_pb.js";
import { retryApply } from "../dist/resources.js";
import { connect, fakeServer, timeoutMs } from "./support.js";

/** Stops the clock, and returns a function that sets it to shortly before the deadline of a call that starts now. */
function stopClock(t) {
  let now = performance.now();
  const late = now + timeoutMs - 100;
  t.mock.method(performance, "now", () => now);
  return () => void (now = late);
}

test("a write is not retried if its new token arrives late", async (t) => {
  const refuse = t.mock.fn(() => new GestaError("unauthenticated", "the token has expired"));
  const { address } = await fakeServer(t, [Log.method.append, refuse]);
  const useUpTime = stopClock(t);
  const token = () => {
    if (refuse.mock.callCount() === 0) return "old";
    useUpTime();
    return "new";
  };
  await assert.rejects(connect(t, { address, token }).append("t", "k", [{ type: "T" }]), { code: "unauthenticated" });
  assert.equal(refuse.mock.callCount(), 1);
});

test("a retry that waits in a stream is not sent late", async (t) => {
  const refuse = t.mock.fn(() => new GestaError("busy", "refused"));
  const { address } = await fakeServer(t, [Log.method.append, refuse]);
  const useUpTime = stopClock(t);
  const { call } = Batcher.prototype;
  t.mock.method(Batcher.prototype, "call", function (...args) {
    const response = call.apply(this, args);
    if (refuse.mock.callCount() > 0) useUpTime(); // as if flow control had blocked the stream
    return response;
  });
  await assert.rejects(connect(t, { address }).append("t", "k", [{ type: "T" }]), { code: "busy" });
  assert.equal(refuse.mock.callCount(), 1);
});

test("apply is not retried if its backoff ends late", async (t) => {
  const useUpTime = stopClock(t);
  const apply = t.mock.fn(() => {
    setTimeout(useUpTime);
    return Promise.reject(new GestaError("busy", "refused"));
  });
  await assert.rejects(retryApply({ closed: new AbortController().signal }, { timeoutMs }, apply), { code: "busy" });
  assert.equal(apply.mock.callCount(), 1);
});
