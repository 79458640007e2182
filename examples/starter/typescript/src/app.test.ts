// Tests the routes, the resources and the timer on a temporary node.

import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { server } from "gestadb/testing";
import { startApp } from "./app.js";
import { VALIDITY_MS } from "./tickets.js";

async function setUp(t: TestContext) {
  const node = await server();
  const starting = startApp(0, node.address);
  t.after(() => starting.then((app) => app.close()).finally(node.stop));
  const { url } = await starting;

  async function http(method: string, path: string, data?: unknown) {
    const headers = { "Content-Type": "application/json" };
    const response = await fetch(url + path, { method, headers, body: JSON.stringify(data) });
    return { status: response.status, body: await response.json() };
  }
  return { node, http };
}

test("a seat is taken until its ticket expires", async (t) => {
  const { node, http } = await setUp(t);
  const sale = { customer: "ann", seat: "A1", cents: 1990 };
  assert.equal((await http("POST", "/tickets/t-1", sale)).status, 201);
  assert.equal((await http("POST", "/tickets/t-2", sale)).body.code, "not_unique");

  await node.advance(VALIDITY_MS); // resolves when the timers that are now due have fired

  assert.equal((await http("POST", "/tickets/t-2", sale)).status, 201);
  assert.deepEqual((await http("GET", "/tickets")).body, [
    { key: "t-1", seat: "A1", cents: 1990, status: "expired" },
    { key: "t-2", seat: "A1", cents: 1990, status: "valid" },
  ]);
});
