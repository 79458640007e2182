// Overview, Flows and Resources, on one node that enforces access control. Each test has its own topics and resources.

import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { after, before, test, type TestContext } from "node:test";
import { setTimeout as delay } from "node:timers/promises";
import type { Page } from "playwright-core";
import { checkScreen, eventually, open, startNode, type GestaNode } from "./harness";
import { button, details, shows } from "./locators";

/** The webhook rejects the streams in `rejected`, and records the events that it accepts. Both hold "topic/key". */
const rejected = new Set<string>();
const delivered = new Set<string>();
const webhook = createServer(async (request, response) => {
  const body = await text(request);
  const subject = request.headers["ce-subject"] ?? (JSON.parse(body || "{}") as { subject?: string }).subject;
  const stream = `${request.url?.slice(1)}/${decodeURIComponent(String(subject))}`;
  if (rejected.has(stream)) return response.writeHead(422).end("<b>mailbox</b> does not exist");
  delivered.add(stream);
  return response.end();
});

let node: GestaNode;
let admin: string;
before(async () => {
  await once(webhook.listen(0, "127.0.0.1"), "listening");
  node = await startNode("--initial-access", "enforced", "--cluster-name", "production");
  admin = await node.createToken("ann", "actions: [admin]");
});
after(async () => {
  await node?.stop();
  webhook.close().closeAllConnections();
});

const openAsAdmin = (t: TestContext, link: string) => open(t, node, link, { token: admin });

interface Lane {
  held: { key: string; parked: boolean }[];
}

const laneOf = async (name: string) => (await node.api<{ lanes: Lane[] }>("GET", `/v1/subscriptions?name=${name}`)).lanes[0];

/** Creates a subscription that sends a new topic to the webhook. */
async function subscribe(name: string, topic: string, extra = "retry: {attempts: 1, every: 50ms}"): Promise<void> {
  await node.api("PUT", `/v1/topics/${topic}`, {}).catch((error: Error) => assert.match(error.message, /exists/));
  await node.apply(`kind: subscription\nname: ${name}\ntopic: ${topic}\nfrom: start\n${extra}\nto: {http: {url: "http://127.0.0.1:${(webhook.address() as AddressInfo).port}/${topic}"}}`);
}

/** Appends an event that the webhook rejects, and waits until it is parked. */
async function park(name: string, topic: string, key: string): Promise<void> {
  rejected.add(`${topic}/${key}`);
  await node.append(topic, key, { type: "OrderPaid", data: { total: 120 } });
  await untilParked(name, key);
}

const untilParked = (name: string, key: string) => eventually(async () => assert((await laneOf(name))?.held.some((event) => event.key === key && event.parked)));

/**
 * Appends to new streams until the test ends. A subscription needs successful deliveries to attribute a failure to its
 * event: without them, it does not park the event.
 */
function keepAppending(t: TestContext, topic: string): void {
  let running = true;
  const appending = (async () => {
    for (let stream = 0; running; await delay(250)) await node.append(topic, `other-${stream++}`, { type: "OrderPlaced", data: { total: 80 } });
  })();
  t.after(() => {
    running = false;
    return appending;
  });
}

test("the overview leads to parked events, and replaying all reports the state that it reads back", async (t) => {
  await subscribe("mail", "orders");
  keepAppending(t, "orders");
  await park("mail", "orders", "order-17");
  await park("mail", "orders", "eu/order#52");
  await node.apply(`
kind: source
name: large-orders
topic: large-orders
events: {topic: orders, where: data.total > 100}
---
kind: subscription
name: fraud-checks
topic: large-orders
---
kind: backup
name: nearby
to: {directory: ${join(node.directory, "backup")}}`);

  const page = await openAsAdmin(t, "");
  const problem = page.getByRole("region", { name: "Problems" }).getByRole("link", { name: /Subscription mail/ });
  await shows(problem, /Parked deliveries: 2; first error: code 422.*subscription_parked/s);
  await shows(page.getByRole("link", { name: /^Last backup/ }), /(ago|just now)\s+Running/);
  await shows(page.getByRole("link", { name: /^Throughput/ }), /events\/s\s+[1-9][\d,]* events in 5 minutes/);
  await checkScreen(page, "overview");

  await problem.click();
  await shows(details(page), /orders\/order-17 #1\s+Parked\s+The target answered HTTP 422\.\s+<b>mailbox<\/b> does not exist/);
  assert.equal(await details(page).getByRole("link", { name: "orders/eu/order#52 #1" }).getAttribute("href"), "#/topics/orders/stream?key=eu%2Forder%2352&rev=1");
  await shows(page.getByRole("region", { name: "Flow graph" }).getByRole("link", { name: /Webhook mail/ }), /2 parked/);
  await checkScreen(page, "flows-parked");

  await details(page).getByRole("listitem").filter({ hasText: "order-17" }).getByRole("button", { name: "Replay" }).click();
  await shows(details(page), /Replayed 1 event\. It failed again\./);

  // A retry may deliver this event before the next replay does.
  rejected.delete("orders/order-17");
  rejected.delete("orders/eu/order#52");
  await button(details(page), "Replay all").click();
  await shows(details(page), /Replayed (2 events|1 event)\. No events are parked or failing\./);
  assert(delivered.has("orders/order-17") && delivered.has("orders/eu/order#52"));

  await button(page, "Close details").click();
  await page.getByRole("link", { name: /Derived topic large-orders/ }).click();
  await button(details(page), "Pause").click();
  await shows(details(page), /Paused\s+Source/);
  await button(page, "Table").click();
  await shows(page.getByRole("table", { name: "Sources" }), /large-orders\s+Paused/);
  await checkScreen(page, "flows-table");
  await button(details(page), "Resume").click();
  await shows(details(page), /Running\s+Source/);

  await page.getByLabel("Filter flows").fill("nothing");
  await button(page, "Clear filters").click();
  await page.getByRole("table", { name: "Subscriptions" }).waitFor();
});

test("a strictly ordered subscription shows the event that stalls it, which can be skipped", async (t) => {
  rejected.add("invoices/i-1");
  await subscribe("ledger", "invoices", "order: strict");
  await node.append("invoices", "i-1", { type: "InvoiceSent" });
  await node.append("invoices", "i-2", { type: "InvoiceSent" });

  const page = await openAsAdmin(t, "#/flows?subscription=ledger");
  await shows(details(page), /Delivery is stalled\. The target answered HTTP 422\. 2 events are waiting/);
  await button(details(page), "Skip…").click();
  await shows(page.getByRole("dialog"), /gesta subscriptions skip ledger invoices\/i-1 1 --addr 127\.0\.0\.1:\d+/);
  await checkScreen(page, "flows-skip");
  // The dialog stays open after an error such as busy, and the click is then repeated.
  await eventually(async () => {
    await page.evaluate(() => document.querySelector<HTMLElement>("dialog [type=submit]")?.click());
    assert.match(await details(page).innerText(), /Skipped 1 event\. No events are parked or failing\./);
  });
  await eventually(() => assert(delivered.has("invoices/i-2")));
  assert(!delivered.has("invoices/i-1"));

  await button(details(page), "Pause").click();
  await shows(details(page), /An operator paused delivery/);
  await button(details(page), "Resume").click();
  await shows(details(page), /Running\s+Subscription/);

  // A shell would truncate this key, and the command would then affect another stream.
  await page.goto(`${node.url}/console/#/topics/invoices/stream?key=i-1%00x`);
  await shows(page.getByRole("main"), /There is no equivalent command/);
});

test("actions follow the caller's permissions", async (t) => {
  await subscribe("reminders", "bookings");
  keepAppending(t, "bookings");
  await park("reminders", "bookings", "b-1");
  await node.apply("kind: subscription\nname: own\ntopic: bookings");
  const denied: string[] = [];
  const signIn = async (name: string, rule: string, link: string) => {
    const page = await open(t, node, link, { token: await node.createToken(name, rule) });
    page.on("response", (response) => void (response.status() === 403 && denied.push(response.url())));
    return page;
  };
  const reason = (page: Page, name: string) => button(page, name).getAttribute("aria-description");

  const viewer = await signIn("viewer", "actions: [observe]", "#/flows?subscription=reminders");
  await shows(details(viewer), /1 event is parked\. The target answered HTTP 422\./);
  assert.doesNotMatch(await details(viewer).innerText(), /mailbox|Definition/);
  for (const name of ["Replay", "Replay all", "Skip…", "Pause"]) assert.equal(await reason(viewer, name), "Requires the operate permission on subscription reminders.");
  await viewer.getByRole("link", { name: "Resources", exact: true }).click();
  await shows(viewer.getByRole("main"), /Not permitted\s+Requires the admin permission\./);
  assert.equal(await reason(viewer, "Apply YAML"), "Requires the admin permission.");
  await checkScreen(viewer, "resources-forbidden");

  await node.apply('kind: access\nname: own-operators\nsubjects: ["token:operator"]\nactions: [operate]\nsubscriptions: [own]');
  const operator = await signIn("operator", "actions: [observe]", "#/flows?subscription=reminders");
  assert.match((await reason(operator, "Pause")) ?? "", /^Requires/);
  await operator.getByRole("link", { name: /Consumer group own/ }).click();
  await shows(details(operator), /^own/);
  await button(details(operator), "Pause").click();
  await shows(details(operator), /Paused own\./);

  const reader = await signIn("reader", "actions: [read]\ntopics: [bookings]", "");
  await shows(reader.getByRole("table", { name: "Busiest topics" }), /bookings/);
  assert.doesNotMatch(await reader.getByRole("main").innerText(), /No problems found/);
  await reader.getByRole("link", { name: "Cluster", exact: true }).click();
  await shows(reader.getByRole("main"), /^Cluster\s+Not permitted/);
  assert.deepEqual(denied, []);
});

test("a resource is created, edited after a dry run, rolled back, and deleted by typing its name", async (t) => {
  const page = await openAsAdmin(t, "#/resources");
  const main = page.getByRole("main");
  const dryRun = page.getByRole("region", { name: "Dry run" });
  const editor = page.getByRole("textbox", { name: "YAML" });
  const stored = () => node.shell("gesta get schema refund-issued");
  const definition = (maximum: string) => `kind: schema\nname: refund-issued\ntopic: refunds\ntype: RefundIssued\nversions:\n  0:\n    json:\n      type: object\n      properties:\n        cents: {type: integer, maximum: ${maximum}}\n`;

  await button(page, "Apply YAML").click();
  await editor.fill(definition("1").replace("topic:", "topik:"));
  await button(page, "Dry run").click();
  await shows(dryRun, /Line 3 topik/);
  await checkScreen(page, "resource-invalid");
  await editor.fill(definition("9007199254740993"));
  assert(await button(page, "Apply").isDisabled());
  await button(page, "Dry run").click();
  await shows(dryRun, /Will be created/);
  await assert.rejects(stored());
  await button(page, "Apply").click();
  await page.getByRole("link", { name: "Open refund-issued" }).click();
  await shows(page.getByRole("region", { name: "Definition" }), /maximum: 9007199254740993/);

  await button(page, "Edit").click();
  const raiseMaximum = async () => editor.fill((await editor.inputValue()).replace("9007199254740993", "9007199254740995"));
  await raiseMaximum();

  // The draft survives navigation, and a reload asks first.
  const reloadAsks = () => page.evaluate(() => !dispatchEvent(new Event("beforeunload", { cancelable: true })));
  await page.goBack();
  await page.getByRole("heading", { name: "Apply YAML" }).waitFor();
  await page.goForward();
  await page.getByRole("heading", { name: "refund-issued" }).waitFor();
  assert.match(await editor.inputValue(), /9007199254740995/);
  assert(await reloadAsks());

  // A change to the resource after the editor opened is not overwritten.
  await node.apply(`${definition("9007199254740993")}        note: {type: string}\n`);
  await button(page, "Dry run").click();
  await shows(main, /Someone changed this resource after you opened it/);
  assert(await button(page, "Apply").isDisabled());
  await checkScreen(page, "resource-outdated");
  await button(page, "Reload resource").click();
  await shows(page.getByRole("region", { name: "Your edit before the reload" }), /9007199254740995/);
  await raiseMaximum();
  await button(page, "Dry run").click();
  await shows(dryRun.getByRole("deletion"), /9007199254740993/);
  await shows(dryRun.getByRole("insertion"), /9007199254740995/);
  await checkScreen(page, "resource-dry-run");

  // A change after the dry run invalidates it.
  await node.apply("kind: topic\nname: refunds");
  await button(page, "Apply").click();
  await shows(dryRun, /resources changed after the dry run/);
  await button(page, "Dry run").click();
  await shows(dryRun, /Will be changed/);
  await button(page, "Apply").click();
  await shows(main, /Applied as version \d+\./);
  assert.match(await stored(), /9007199254740995/);
  assert.match(await stored(), /note:/);
  assert(!(await reloadAsks()));

  const versions = page.getByRole("table", { name: "History" }).getByRole("link");
  await versions.nth(2).waitFor();
  await versions.first().click();
  await shows(main.getByRole("insertion"), /maximum: 9007199254740995/);
  await checkScreen(page, "resource-history");
  await versions.nth(1).click();
  await button(page, "Roll back…").click();
  await shows(page.getByRole("dialog").getByRole("insertion"), /9007199254740993/);
  await button(page, "Roll back").click();
  await versions.nth(3).waitFor();
  assert.match(await stored(), /9007199254740993/);

  await button(page, "Delete…").click();
  const dialog = page.getByRole("dialog");
  await shows(dialog, /from the cluster production\..*The dry run succeeded.*gesta delete schema refund-issued --addr 127/s);
  await dialog.getByLabel("to confirm").fill("refund");
  await dialog.getByLabel("to confirm").press("Enter");
  assert(await button(dialog, "Delete schema").isDisabled());
  await checkScreen(page, "resource-delete");
  await stored();
  await dialog.getByLabel("to confirm").fill("refund-issued");
  await button(dialog, "Delete schema").click();
  await shows(main, /Deleted the schema refund-issued\./);
  await assert.rejects(stored());

  await node.append("refunds", "r-1", { type: "RefundIssued" });
  await main.getByRole("link", { name: "Back to all resources" }).click();
  await page.getByRole("link", { name: "refunds", exact: true }).waitFor();
  await checkScreen(page, "resources");
  await page.getByRole("link", { name: "refunds", exact: true }).click();
  await button(page, "Delete…").click();
  await shows(dialog, /The dry run failed\s+Topic refunds is not empty/);
  assert(await button(dialog, "Delete topic").isDisabled());
});

test("a schema violation is a problem that leads to the invalid event", async (t) => {
  await node.apply("kind: schema\nname: user-joined\ntopic: users\ntype: UserJoined\nversions: {0: {json: {type: object, properties: {email: {type: string}}}}}");
  await node.append("users", "u-1", { type: "UserJoined", data: { email: "ann@example.org" } });
  await node.append("users", "u-2", { type: "UserJoined", data: { email: 7 } });

  const page = await openAsAdmin(t, "");
  await page.getByRole("link", { name: /Schema user-joined.*appended to users: 1 written/ }).click();
  await shows(details(page), /data\.email/);
  await button(page, "Check stored events").click();
  await shows(details(page), /Checked 2 events\. Some are invalid\..*first in u-2 #1/s);
  await checkScreen(page, "schemas");
});

test("the access view lists denied requests, and creates and revokes tokens", async (t) => {
  const page = await openAsAdmin(t, "#/resources/access");
  const dialog = page.getByRole("dialog");
  await shows(page.getByRole("region", { name: "Mode" }), /Access control is enforced/);
  await button(page, "Create token…").click();
  await dialog.getByLabel("Name").fill("billing");
  await button(dialog, "Create token").click();
  const secret = await dialog.getByText(/^gesta_/).innerText();
  await button(dialog, "Done").click();

  const read = async () => (await fetch(`${node.url}/v1/topics/salaries/events`, { headers: { Authorization: `Bearer ${secret}` } })).status;
  await eventually(async () => assert.equal(await read(), 403));
  await button(page, "Check access…").click();
  await dialog.getByLabel("Subject").fill("token:billing");
  await dialog.getByLabel("Action").fill("read");
  await button(dialog, "Check").click();
  await shows(dialog, /Denied/);
  await button(dialog, "Close dialog").click();
  await shows(page.getByRole("table", { name: "Denied requests" }), /token:billing\s+read on salaries/);
  await checkScreen(page, "access");

  await button(page.getByRole("table", { name: "Tokens" }).getByRole("row", { name: /^billing/ }), "Revoke…").click();
  await dialog.getByLabel("to confirm").fill("billing");
  await button(dialog, "Revoke token").click();
  await shows(page.getByRole("region", { name: "Tokens" }), /Revoked billing\./);
  await eventually(async () => assert.equal(await read(), 401));
});
