// Timers and actions, which an HTTP handler creates: an order sets a deadline and charges a payment. The order's
// key is "..", which cannot be part of a path.

import assert from "node:assert/strict";
import { once } from "node:events";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { json } from "node:stream/consumers";
import { after, before, test } from "node:test";
import { checkScreen, eventually, open, startNode, type GestaNode } from "./harness";
import { button, details, shows } from "./locators";

function decide(command: string): object {
  if (command === "Charge") return { reject: { code: "unknown_command", message: "this version cannot charge cards" } };
  if (command !== "Place") return { events: [{ type: command }] };
  const deadline = { name: "deadline", send: { command: "Expire", at: new Date(Date.now() + 10 * 86_400_000).toISOString() } };
  return { events: [{ type: "OrderPlaced" }], actions: [deadline, { send: { kind: "payment", key: "p-1", command: "Charge", on_failure: "ChargeFailed" } }] };
}

const handler = createServer(async (request, response) => {
  const { commands = [] } = (await json(request)) as { commands?: { name: string }[] };
  const body = commands.length > 0 ? { decisions: commands.map(({ name }) => decide(name)) } : { state: { type: "order", version: 1, data: {} } };
  response.writeHead(200, { "Content-Type": "application/json" }).end(JSON.stringify(body));
});

const directory = mkdtempSync(join(tmpdir(), "gesta-console-"));
let node: GestaNode;
before(async () => {
  await once(handler.listen(0, "127.0.0.1"), "listening");
  const kinds = [{ name: "order", sends: ["order", "payment"], state: { name: "order", version: 1 } }, { name: "payment" }];
  const config = join(directory, "webhooks.json");
  writeFileSync(config, JSON.stringify({ handlers: [{ url: `http://127.0.0.1:${(handler.address() as AddressInfo).port}/`, service: "shop", timeout: "60s", kinds }] }));
  node = await startNode("--webhooks", config, "--cluster-name", "production");
  await eventually(() => node.api("POST", "/v1/entities/order/-/commands/Place?key=..", {}, { "Idempotency-Key": "place" }));
});
after(async () => {
  await node?.stop();
  handler.close().closeAllConnections();
  rmSync(directory, { recursive: true });
});

test("an entity shows its pending timers", async (t) => {
  const page = await open(t, node, "#/topics/order/stream?key=..");
  await shows(page.getByRole("region", { name: "Pending timers" }), /1 pending timer\s+deadline: Expire in 10 days/);
  await checkScreen(page, "timers");
});

test("a failing action names its sender, and is abandoned instead of skipped", async (t) => {
  const page = await open(t, node, "#/flows?subscription=%40actions.payment");
  await shows(details(page), /Entity actions.*Charge to payment\/p-1.*Sent by order\/\.\./s);
  assert.doesNotMatch(await details(page).innerText(), /Skip…|@outbox|Definition/);
  await checkScreen(page, "flows-actions");
  await button(page, "Abandon…").click();
  await shows(page.getByRole("dialog"), /Its sender receives the command ChargeFailed/);
  await button(page, "Abandon action").click();
  await shows(details(page), /Abandoned the action\./);
  await eventually(async () => assert.match(JSON.stringify(await node.api("GET", "/v1/streams/order/-/events?key=..")), /ChargeFailed/));
});
