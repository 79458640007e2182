// Following a member through a cluster with two shards: search, timeline, parked streams and handlers. The tests share
// one node, and the last one restarts it without its handlers.

import assert from "node:assert/strict";
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { json } from "node:stream/consumers";
import { after, before, test } from "node:test";
import type { Page } from "playwright-core";
import { checkScreen, eventually, GestaNode, open } from "./harness";
import { button, expectTexts, link, rows, see, shows } from "./locators";

interface Task {
  state?: { data: object };
  events?: { data: object }[];
  commands?: { name: string; data: object }[];
}

/** A member's state is the union of its events' data, with a contact line that no event contains. */
const handler = createServer(async (request, response) => {
  const { state, events = [], commands = [] } = (await json(request)) as Task;
  const member = Object.assign({}, state?.data, ...events.map(({ data }) => data)) as Record<string, string>;
  const current = () => ({ type: "member", version: 1, data: { ...member, contact: `${member.name} <${member.email}>` } });
  const decisions = commands.map(({ name, data }) => (Object.assign(member, data), { events: [{ type: name, data }], state: current() }));
  response.writeHead(200, { "Content-Type": "application/json" }).end(JSON.stringify(commands.length > 0 ? { decisions } : { state: current() }));
});

const address = "ann+books@example.org";
const correlation = `signup" || true || "<b>\\`;
let node: GestaNode;
let admin: string;

async function serve(...flags: string[]): Promise<void> {
  await node.start(["serve", "--data", "data", "--peer-listen", node.peer, "--initial-access", "enforced", "--cluster-name", "production", ...flags], /\bready\b.*\bgrpc\b/);
  await node.ready();
}

before(async () => {
  await once(handler.listen(0, "127.0.0.1"), "listening");
  const build = (name: string, commands: string[]) => ({
    url: `http://127.0.0.1:${(handler.address() as AddressInfo).port}/${name}`,
    service: "library",
    build: name,
    timeout: "60s",
    kinds: [{ name: "member", commands: commands.map((command) => ({ name: command })), state: { name: "member", version: 1 }, snapshots: { every: 2 } }],
  });
  node = await GestaNode.reserve();
  writeFileSync(join(node.directory, "webhooks.json"), JSON.stringify({ handlers: [build("v1.4.0", ["Join", "Move"]), build("v1.5.0", ["Join", "Leave", "Move"])] }));
  await serve("--webhooks", "webhooks.json");
  admin = await node.createToken("ann", "actions: [admin]");

  await node.api("POST", "/v1/shards", { factor: 1 });
  await node.api("PUT", "/v1/topics/mails", { shards: [1, 2] });
  await node.api("PUT", "/v1/topics/audit", { shards: [2] });
  const send = (key: string, command: string, data: object, headers = {}) =>
    node.api("POST", `/v1/entities/member/${key}/commands/${command}`, data, { "Idempotency-Key": crypto.randomUUID(), ...headers });
  const metadata = { correlation_id: correlation };
  await node.append("audit", "signup", { id: "form-1", type: "FormSubmitted", data: { browser: "Firefox" }, metadata });
  await send("m-1", "Join", { name: "Ann", email: address }, { "Ce-Correlationid": encodeURIComponent(correlation) });
  await node.append("mails", "w-1", { type: "MailQueued", data: { to: address.toUpperCase(), body: "<img src=x onerror=alert(1)>" }, metadata: { ...metadata, causation_id: "form-1" } });
  await node.append("mails", "w-2", { type: "MailQueued", data: { to: "annnbooks@example-org" }, metadata: { correlation_id: "other" } });
  await node.append("audit", "signup", { type: "SignupFinished", metadata: { ...metadata, actor: address } });
  await node.append("audit", "export", { type: "Exported", data_base64: "H4sIAAAA" });
  for (const city of ["Oslo", "Bergen"]) await send("m-1", "Move", { city });
  await send("m-2", "Join", { name: "Bob", email: "bob@example.org" });
  await send("m-2", "Move", { city: "Oslo" });
});
after(async () => {
  await node?.stop();
  handler.close().closeAllConnections();
});

const panel = (page: Page, name: string) => page.getByRole("region", { name, exact: true });
const found = (page: Page, name: string) => panel(page, name).getByRole("link");
const searchLink = (text: string) => `#/search?text=${encodeURIComponent(text)}`;

async function search(page: Page, text: string): Promise<void> {
  await page.getByRole("search").getByLabel("Text").fill(text);
  await page.keyboard.press("Enter");
}

test("a text is found literally in events and states", async (t) => {
  const page = await open(t, node, "#/search", { token: admin });
  await see(page, "Find any text in events and entities");
  await page.keyboard.press("/");
  await page.getByRole("combobox", { name: "Go to" }).fill(address);
  await page.keyboard.press("Enter");
  await expectTexts(found(page, "Events"), ["audit/signup #2", "mails/w-1 #1", "member/m-1 #1"]);
  await expectTexts(panel(page, "Events").locator("mark"), [address, address.toUpperCase(), address]);
  await expectTexts(found(page, "Current states"), ["member/m-1"]);
  await shows(panel(page, "Events"), /Not searched\s+1 binary event.*Searched 10 events, 3 of 3 topics finished/s);
  await see(page, "No states were searched in audit and mails, where no handler was found.");
  await checkScreen(page, "search");

  await search(page, "<img src=x onerror");
  await expectTexts(page.locator("mark"), ["<img src=x onerror"]);
  await search(page, "ann <ann+");
  await see(panel(page, "Events"), "No matches in what was searched");
  await found(page, "Current states").click();
  await see(panel(page, "State after #3"), `Ann <${address}>`);
});

test("a search names what it left out, and can be stopped and continued", async (t) => {
  const token = await node.createToken("clerk", "actions: [read]\ntopics: [mails]\n---\nkind: access\nname: clerk-audit\nsubjects: ['token:clerk']\nactions: [append]\ntopics: [audit]");
  const page = await open(t, node, "#/search", { token });
  await see(page, "Only in the topics that you may read");
  const pages = /\/v1\/topics\/mails\/events\?.*text=/;
  await page.route(pages, () => undefined);
  const requested = page.waitForRequest(pages);
  await search(page, address);
  await requested;
  const canceled = page.waitForEvent("requestfailed", (request) => pages.test(request.url()));
  await button(panel(page, "Events"), "Stop").click();
  await canceled;
  await shows(panel(page, "Events"), /audit: Requires the read permission.*mails: The search has not finished.*No matches in what was searched/s);
  await checkScreen(page, "search-stopped");

  // The second page fails once.
  let requests = 0;
  await page.route(pages, (route) =>
    ++requests === 2
      ? route.fulfill({ status: 503, contentType: "application/problem+json", json: { code: "no_leader", status: 503, detail: "shard 2 has no leader" } })
      : route.continue({ url: route.request().url() + (requests === 1 ? "&max_scan=1" : "") }),
  );
  await button(page, "Search further").click();
  await shows(panel(page, "Events"), /mails before .*: Shard 2 has no leader/);
  await button(page, "Search further").click();
  await expectTexts(found(page, "Events"), ["mails/w-1 #1"]);
  await see(page, "Searched 2 events, 1 of 2 topics finished");
  assert.doesNotMatch(await page.locator("main").innerText(), /member|no leader/);
});

test("a correlation ID has one timeline across topics and shards", async (t) => {
  const page = await open(t, node, "#/topics/mails/stream?key=w-1&tab=metadata", { token: admin });
  await link(page, correlation).click();
  await expectTexts(found(page, "Timeline"), ["audit/signup #1", "member/m-1 #1", "mails/w-1 #1", "audit/signup #2"]);
  await shows(panel(page, "Timeline"), /mails\/w-1 #1\s+caused by audit\/signup #1.*3 of 3 topics finished/s);
  await checkScreen(page, "correlation");
});

test("a parked stream is marked until its event is skipped", async (t) => {
  await node.apply("kind: subscription\nname: postman\ntopic: mails\nfrom: start");
  await eventually(async () => {
    const { deliveries } = await node.api<{ deliveries: { attempt: string; event: { subject: string } }[] }>("POST", "/v1/subscriptions/postman/pull", { max: 10 });
    const verdicts = deliveries.map(({ attempt, event }) => ({ attempt, ...(event.subject === "w-1" && { park: true, reason: "<b>mailbox</b> is full" }) }));
    if (verdicts.length > 0) await node.api("POST", "/v1/subscriptions/postman/settle", { verdicts });
    assert.match(JSON.stringify(await node.api("GET", "/v1/subscriptions?name=postman")), /"parked":true/);
  });
  const page = await open(t, node, "#/topics/mails", { token: admin });
  await expectTexts(rows(page).filter({ hasText: "Parked" }).locator(".col-key"), ["w-1"]);
  await link(page, "Streams").click();
  const marked = page.getByRole("table", { name: "Streams" }).getByRole("row").filter({ hasText: "Parked" }).getByRole("link");
  await expectTexts(marked, ["w-1"]);
  await checkScreen(page, "streams-parked");
  await marked.click();
  const notice = page.getByRole("status").filter({ hasText: "postman" });
  await shows(notice, /has parked revision 1, and the later events of this stream wait for it\..*<b>mailbox<\/b> is full/s);
  assert.equal(await link(notice, "Details").getAttribute("href"), "#/flows?subscription=postman");
  await checkScreen(page, "stream-parked");
  await node.api("POST", "/v1/subscriptions/postman/skip", { topic: "mails", key: "w-1", revision: 1 });
  await notice.waitFor({ state: "hidden" });

  const action = { state: "parked", reason: "the handler failed", command: { kind: "fee", key: "f-1", name: "Charge" } };
  await page.route(/\/v1\/actions\?kind=member&key=m-1$/, (route) => route.fulfill({ json: { actions: [action] } }));
  await page.goto(`${node.url}/console/#/topics/member/stream?key=m-1`);
  await see(page, "The action Charge to fee is parked.");
});

test("the handlers page shows each build, and the nodes that did not respond", async (t) => {
  const page = await open(t, node, "#/handlers", { token: admin });
  await see(panel(page, "member"), "2 processes, 2 builds");
  await shows(page.getByRole("row", { name: "v1.4.0" }), /Ready\s+Lacks Leave/);
  await shows(page.getByRole("row", { name: "v1.5.0" }), /Ready\s+Join, Leave, Move/);
  await checkScreen(page, "handlers");
  await page.route(/\/v1\/entities$/, (route) => route.fulfill({ json: { kinds: [], unreachable_nodes: ["n2", "n3"] } }));
  await see(page, "The list is incomplete, because n2 and n3 did not respond.");
});

test("an erased entity is not found", async (t) => {
  await node.api("POST", "/v1/entities/member/m-3/commands/Join", { name: "Eve", email: "eve@example.org" }, { "Idempotency-Key": "eve" });
  const page = await open(t, node, searchLink("eve@example.org"), { token: admin });
  await expectTexts(page.locator("mark"), ["eve@example.org", "eve@example.org"]);
  await node.shell("gesta erase member/m-3 --yes");
  await button(page, "Search").click();
  await shows(panel(page, "Current states"), /No matches\s+Searched 2 states/);
  await shows(panel(page, "Events"), /No matches.*3 of 3 topics finished/s);
});

test("an entity is still one without its handler, even after a restart", async (t) => {
  await node.api("POST", "/v1/entities/member/m-4/commands/Join", { name: "Kim", email: "kim@example.org" }, { "Idempotency-Key": "kim" });
  await node.kill();
  await serve();
  const page = await open(t, node, "#/search", { token: admin });
  const go = (to: string) => page.goto(`${node.url}/console/${to}`);
  // The first read of the kind's events fails, as during an election.
  const problem = { status: 503, contentType: "application/problem+json", json: { code: "no_leader", status: 503, detail: "shard 1 has no leader" } };
  await page.route(/\/v1\/topics\/member\/events\?.*where=/, (route) => route.fulfill(problem), { times: 1 });
  await go("#/topics");
  await expectTexts(page.getByRole("row").filter({ hasText: "Entities, no handler" }).getByRole("link"), ["member"]);

  await go("#/topics/member/stream?key=m-4"); // it has no snapshot
  await see(panel(page, "State after #1"), "No handler is attached");
  assert(await button(page, "Send command").isDisabled());
  assert.equal(await button(page, "Append").count(), 0);
  await link(page, "No handler attached").click();
  await see(panel(page, "member"), "No handler attached");
  await checkScreen(page, "handlers-down");

  await go("#/topics/member/stream?key=m-1");
  await link(page, "Show the snapshot at #2").waitFor();
  await see(rows(page).nth(1), '{"city":"Oslo"}');
  await checkScreen(page, "entity-without-handler");
  await link(page, "Show the snapshot at #2").click();
  await see(panel(page, "State after #2"), '"Oslo"');

  await go(searchLink("@example.org"));
  await expectTexts(found(page, "Current states"), ["member/m-2"]);
  await see(page, "2 entities of member: No handler is attached");
});
