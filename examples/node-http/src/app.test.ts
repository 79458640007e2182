// Tests the service against a real node. It needs gesta in PATH.

import assert from "node:assert/strict";
import { once } from "node:events";
import type { AddressInfo } from "node:net";
import { test } from "node:test";

import { start } from "gestadb";
import { server } from "gestadb/testing";

import { app } from "./app.js";
import { shows } from "./shows.js";

test("seats are reserved once, and never oversold", async (t) => {
  const node = await server();
  const starting = start({ service: "tickets", kinds: [shows], address: node.address, timeoutMs: 60_000 });
  t.after(() => starting.then((db) => db.close()).finally(node.stop));
  const http = app(await starting).listen(0, "127.0.0.1");
  t.after(() => http.close());
  await once(http, "listening");

  const url = `http://127.0.0.1:${(http.address() as AddressInfo).port}/shows/friday`;
  const reserve = async (id: string, body: string) => {
    const response = await fetch(`${url}/reservations`, { method: "POST", headers: { "Idempotency-Key": id }, body });
    return { status: response.status, ...((await response.json()) as { free?: number; code?: string; field?: string }) };
  };

  assert.equal((await fetch(url)).status, 404);
  assert.deepEqual(await reserve("a", '{"seats": 60}'), { status: 200, free: 40 });
  assert.deepEqual(await reserve("a", '{"seats": 60}'), { status: 200, free: 40 });
  assert.deepEqual(await reserve("b", '{"seats": 60}'), { status: 422, code: "sold_out", message: "40 seats are left" });
  const malformed = await reserve("c", '{"seats": "two"}');
  assert.deepEqual([malformed.status, malformed.field], [400, "data.seats"]);
  assert.equal((await reserve("d", "{")).status, 400);
  assert.equal((await reserve("e", " ".repeat(5000))).status, 413);
  assert.deepEqual(await (await fetch(url)).json(), { free: 40 });
});
