import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { after, before, test } from "node:test";
import type { Page } from "playwright-core";
import { checkScreen, eventually, open, startNode, type GestaNode } from "./harness";
import { button, copied, details, expectTexts, link, rows, see, setHidden } from "./locators";
import { startProxy } from "./proxy";

let node: GestaNode;

const many = (count: number, type = "Ticked") => Array.from({ length: count }, () => ({ type }));
const column = (page: Page, name: string) => rows(page).locator(`.col-${name}`);
const descending = (from: number, count: number) => Array.from({ length: count }, (_, index) => (from - index).toLocaleString("en-US"));
const expectNewest = (page: Page, revision: number) => expectTexts(column(page, "revision").first(), descending(revision, 1));
const scrollTo = (page: Page, top: number) => page.getByRole("grid").evaluate((grid, y) => grid.scrollTo(0, y), top);
const stored = async (topic: string) => (await fetch(`${node.url}/v1/topics/${topic}/events`)).text();

async function search(page: Page, label: string, text: string): Promise<void> {
  await page.getByRole("search").getByLabel(label).fill(text);
  await page.keyboard.press("Enter");
}

before(async () => {
  node = await startNode("--cluster-name", "staging");
  const metadata = { correlation_id: "checkout-17", actor: "ann" };
  await node.append("orders", "order-17", { type: "OrderPlaced", data: { total: 120, items: [{ sku: "kettle", quantity: 1 }] }, metadata });
  await node.append("orders", "order-52", { type: "OrderPlaced", data: { total: 31, items: [] }, tags: ["gift", "size=2,5"] });
  await node.append("payments", "p-9", { id: "payment-9", type: "PaymentReceived", data: { amount: 120 }, metadata });
  await node.append("orders", "order-17", { type: "OrderPaid", data: { total: 120, method: "card" }, metadata: { ...metadata, causation_id: "payment-9" }, tags: ["eu"] });
  await node.append("orders", "quote-3", { type: "QuoteSent" });
});
after(() => node?.stop());

test("a search by key, type, tag, expression and time can be shared", async (t) => {
  const page = await open(t, node, "#/topics");
  await link(page, "orders").click();
  const keys = column(page, "key");
  await expectTexts(keys, ["quote-3", "order-17", "order-52", "order-17"]);
  await search(page, "Tags", "gift, eu");
  await see(page, "No matching events");
  await search(page, "Tags", "gift, size=2\\,5");
  await expectTexts(keys, ["order-52"]);
  await page.waitForURL(/tag=gift&tag=size%3D2%2C5/);
  await checkScreen(page, "events-tags");
  await search(page, "Type", "OrderPaid");
  await see(page, "No matching events");
  await checkScreen(page, "events-no-match");
  await button(page, "Clear filters").click();
  await search(page, "Key prefix", "order-");
  await expectTexts(keys, ["order-17", "order-52", "order-17"]);
  await search(page, "Where", "data.total >");
  await see(page.getByRole("alert"), "The expression is invalid.");
  await checkScreen(page, "events-error");
  await search(page, "Where", "data.total > 100");
  await expectTexts(column(page, "type"), ["OrderPaid", "OrderPlaced"]);
  await search(page, "From", "yesterday");
  await see(page, "Enter a time such as");
  await search(page, "From", "-2h");
  await page.waitForURL(/from=-2h/);

  await column(page, "type").getByText("OrderPlaced").click();
  await see(details(page), '"kettle"');
  await checkScreen(page, "event-data");
  const shared = await open(t, node, new URL(await copied(button(page, "Copy link"))).hash);
  await see(details(shared), '"kettle"');
  await expectTexts(column(shared, "type"), ["OrderPlaced"]);
  assert.equal(await shared.getByLabel("Where").inputValue(), "data.total > 100");
  assert.equal(await rows(shared).getAttribute("aria-selected"), "true");

  await page.keyboard.press("Escape");
  await details(page).waitFor({ state: "hidden" });
  await page.getByRole("img", { name: "Events over time" }).click();
  await page.waitForURL(/from=2.*to=2/);
  await link(page, "Follow new events").waitFor();
});

test("related events are found across topics", async (t) => {
  const page = await open(t, node, "#/topics/orders");
  await see(page, "OrderPaid");
  await page.getByRole("grid").focus();
  await page.keyboard.press("ArrowDown");
  await see(details(page), "This event has no data.");
  await page.keyboard.press("ArrowDown");
  await link(page, "Metadata").click();
  await see(details(page), "checkout-17");
  await checkScreen(page, "event-metadata");
  await link(page, "Related").click();
  const group = (name: string) => page.getByRole("group", { name });
  await expectTexts(group("Same correlation ID").locator(".mono"), ["orders/order-17 #1", "payments/p-9 #1", "orders/order-17 #2"]);
  await checkScreen(page, "event-related");
  await group("Caused by").getByRole("link").click();
  await page.getByRole("heading", { name: "p-9" }).waitFor();
  await link(page, "Related").click();
  await expectTexts(group("Effects").locator(".mono"), ["orders/order-17 #2"]);
});

test("the events of one commit link to each other", async (t) => {
  const streams = [["members", "m-1"], ["books", "b-7"], ["loans", "l-9"]].map(([topic, key]) => ({ topic, key, events: [{ type: "Lent" }] }));
  await node.append("books", "b-7", { type: "Added" });
  await node.api("POST", "/v1/commits", { streams });
  const page = await open(t, node, "#/topics/members");
  await column(page, "type").getByText("Lent").click();
  await link(page, "Related").click();
  const commit = page.getByRole("group", { name: "Same commit" });
  await expectTexts(commit.locator(".mono"), ["members/m-1 #1", "books/b-7 #2", "loans/l-9 #1"]);
  await commit.getByRole("link").last().click();
  await page.getByRole("heading", { name: "l-9" }).waitFor();
});

test("every key works in every link, and is shown as text", async (t) => {
  const keys = { "": "(empty key)", ".": ".", "..": "..", "a/b#c?d=e&f": "a/b#c?d=e&f", "100% +%2F": "100% +%2F", "a\u202eb\n": "a\\u202eb\\u000a" } as Record<string, string>;
  const markup = "<img src=x onerror=alert(1)>";
  keys[markup] = markup;
  for (const [index, key] of Object.keys(keys).entries()) await node.append("keys", key, { type: `Type${index}`, data: { [markup]: `<script>alert(${index})</script>` } });
  const page = await open(t, node, "#/topics/keys/streams");
  await link(page, markup).waitFor();
  await checkScreen(page, "streams");
  for (const [index, label] of Object.values(keys).entries()) {
    await link(page, label).click();
    await page.getByRole("heading", { name: label, exact: true }).waitFor();
    await see(page.getByRole("region", { name: `Type${index}` }), `<script>alert(${index})</script>`);
    await page.goBack();
  }
  await page.getByLabel("Key prefix").fill("a/");
  await expectTexts(page.getByRole("table").getByRole("link"), ["a/b#c?d=e&f"]);
  await link(page, "Events").click();
  for (const index of Object.keys(keys).keys()) {
    await column(page, "type").getByText(`Type${index}`).click();
    await see(details(page), `<script>alert(${index})</script>`);
  }
  assert.equal(await page.locator("main img, main script").count(), 0);
});

test("large, binary and deeply nested data is previewed, and downloaded exactly", async (t) => {
  const large = `{"id": 9007199254740993,\n "text":"${"x".repeat(1024 * 1024 - 1024)}END"}`;
  const binary = Buffer.from(Array.from({ length: 256 }, (_, byte) => 255 - byte));
  await node.append("payloads", "large", `{"type":"Large","data":${large}}`);
  await node.append("payloads", "binary", { type: "Binary", content_type: "application/octet-stream", data_base64: binary.toString("base64") });
  await node.append("payloads", "deep", { type: "Deep", content_type: "application/json", data_base64: btoa(`${"[".repeat(900)}1${"]".repeat(900)}`) });
  await node.append("payloads", "text", { type: "Text", content_type: "text/plain", data: 'line "one"\nline two' });
  const page = await open(t, node, "#/topics/payloads");
  const select = (type: string) => column(page, "type").getByText(type).click();
  const download = async () => readFileSync(await (await Promise.all([page.waitForEvent("download"), button(page, "Download data").click()]))[0].path());

  await select("Large");
  await see(details(page), "Showing the start of 1,023 KiB.");
  assert.equal((await download()).toString(), large);
  await button(page, "Load all").click();
  await expectTexts(details(page).locator(".json-literal"), ["9007199254740993"]);
  assert.equal(await copied(button(page, "Copy data")), large);

  await select("Binary");
  await see(details(page), "ff fe fd fc fb fa f9 f8");
  assert.deepEqual(await download(), binary);
  await checkScreen(page, "event-binary");

  await select("Deep");
  await button(page, "Show more lines").waitFor();
  await select("Text");
  await see(details(page), 'line "one"');
  await button(page, "Hex").click();
  await see(details(page), "6c 69 6e 65 20 22 6f 6e");
});

test("the live view keeps following, drops the oldest rows, and holds still while the user reads", async (t) => {
  const page = await open(t, node, "#/topics/ticks");
  await see(page, "This topic does not exist yet");
  await checkScreen(page, "events-empty");
  await node.append("ticks", "t", ...many(1));
  await see(page, /^Live$/);
  for (let batch = 0; batch < 3; batch++) await node.append("ticks", "t", ...many(1000));
  await expectNewest(page, 3001);
  const size = Number(await page.getByRole("grid").getAttribute("aria-rowcount")) - 1;
  assert(size <= 2000, `${size} rows`);

  // Scrolling past the dropped rows reads them again.
  await scrollTo(page, 32 * size);
  await eventually(async () => {
    const revisions = await column(page, "revision").allTextContents();
    const top = Number(revisions[0]?.replace(",", ""));
    assert.deepEqual(revisions, descending(top, revisions.length));
    assert(revisions.includes(descending(3001 - size, 1)[0] as string));
  });
  const before = await column(page, "revision").allTextContents();
  await node.append("ticks", "t", ...many(37));
  await button(page, "37 new").waitFor();
  assert.deepEqual(await column(page, "revision").allTextContents(), before);
  await button(page, "37 new").click();
  await expectNewest(page, 3038);

  await button(page, "Pause").click();
  await node.append("ticks", "t", ...many(1000));
  await button(page, "1,000 new").waitFor();
  await button(page, "Resume").click();
  await expectNewest(page, 4038);
});

test("after a reconnect, no event is missing or shown twice", async (t) => {
  await node.append("resumed", "r", ...many(3));
  const proxy = await startProxy(t, node);
  proxy.rule = (request) => (request.includes("/events") ? "hold" : "forward");
  const page = await open(t, proxy, "#/topics/resumed");
  await page.getByRole("progressbar").waitFor();
  await checkScreen(page, "events-loading");
  proxy.release();
  await see(page, /^Live$/);
  await node.append("resumed", "r", ...many(3));
  await expectNewest(page, 6);

  proxy.rule = () => "refuse";
  for (const stream of proxy.streams) stream.destroy();
  await see(page, "Reconnecting");
  await node.append("resumed", "r", ...many(3));
  proxy.release();
  await see(page, /^Live$/);
  await node.append("resumed", "r", ...many(1));
  await expectTexts(column(page, "revision"), descending(10, 10));
});

test("hidden tabs close their stream and stop polling, so a seventh tab works", async (t) => {
  await node.append("tabs", "t", ...many(1));
  const proxy = await startProxy(t, node);
  const first = await open(t, proxy, "#/topics/tabs");
  let page = first;
  for (let tab = 1; tab <= 7; tab++) {
    await see(page, /^Live$/);
    await setHidden(page, true);
    await eventually(() => assert.equal(proxy.streams.size, 0));
    if (tab < 7) await (page = await first.context().newPage()).goto(first.url());
  }
  await node.append("tabs", "t", ...many(1));

  // While the first tab polls twice, the last one sends at most the requests that it had already started.
  const late: string[] = [];
  await setHidden(first, false);
  await expectTexts(column(first, "revision"), ["2", "1"]);
  await first.waitForResponse(/\/v1\/status/);
  page.on("request", (request) => late.push(request.url()));
  await first.waitForResponse(/\/v1\/status/);
  await first.waitForResponse(/\/v1\/status/);
  assert.deepEqual(late.filter((address) => address.includes("/v1/status")).slice(1), []);
  assert.equal(proxy.streams.size, 1);
});

test("a long history loads its newest page first, and a long search continues on request", async (t) => {
  await node.append("history", "h", { type: "Opened", data: { needle: true } });
  for (let batch = 0; batch < 105; batch++) await node.append("history", "h", ...many(1000));
  const proxy = await startProxy(t, node);
  const page = await open(t, proxy, "#/topics/history/stream?key=h");
  await see(page, "Revision 105,001 of 105,001");
  await expectTexts(column(page, "type").first(), ["Ticked"]);
  assert((await rows(page).count()) < 60);
  assert(new Set(proxy.requests.filter((request) => request.includes("/events"))).size < 10);
  await page.getByRole("slider").press("Home");
  await see(page.getByRole("row", { selected: true }), "Opened");
  await checkScreen(page, "stream");

  await page.goto(`${proxy.url}/console/#/topics/history?where=data.needle`);
  await see(page, /Searched [\d,]+ events back to/);
  await see(page, "No matching events so far");
  // Each step has a time limit too, so a slow machine needs more of them.
  await eventually(async () => {
    await button(page, "Search further").dispatchEvent("click", {}, { timeout: 1000 }).catch(() => undefined);
    assert.deepEqual(await column(page, "type").allTextContents(), ["Opened"]);
  });
});

test("removed events are distinguished from missing ones", async (t) => {
  await node.append("customers", "c-1", ...many(2));
  await node.api("POST", "/v1/topics/customers/delete-stream", { key: "c-1" });
  await eventually(async () => assert.doesNotMatch(await stored("customers"), /Ticked/));
  const page = await open(t, node, "#/topics/customers/stream?key=c-1&rev=1");
  await see(page, /retention or erasure/);
  await checkScreen(page, "stream-removed");
  await page.goto(`${node.url}/console/#/topics/customers/stream?key=c-2`);
  await see(page, "This stream has no events");
});

test("an append sends the typed text, shows its outcome, and equals its commands", async (t) => {
  const proxy = await startProxy(t, node);
  const page = await open(t, proxy, "#/topics/invoices");
  const data = '{"id": 9007199254740993, "total": 1.50, "note": "it\'s $HOME"}';
  await button(page, "Append").click();
  const dialog = page.getByRole("dialog");
  await dialog.getByLabel("Key").fill("a/b 'c'");
  await dialog.getByLabel("Type").fill("InvoiceSent");
  await dialog.getByLabel("Data (JSON)").fill('1},{"type":"Injected"');
  await button(dialog, "Append").click();
  await see(dialog, "The data is not valid JSON.");
  await dialog.getByLabel("Data (JSON)").fill(data);
  await dialog.getByLabel("Expected revision").fill("7");
  await button(dialog, "Append").click();
  await see(dialog, "conflict");
  await dialog.getByLabel("Expected revision").fill("");

  // The response is lost, and the retry reuses the idempotency key.
  proxy.rule = (request) => (request.startsWith("POST") ? "lose" : "forward");
  await button(dialog, "Append").click();
  await see(dialog, "The outcome is unknown");
  proxy.release();
  await button(dialog, "Append").click();
  await see(dialog, "Already appended as");
  await see(dialog, `--addr ${node.grpc}`);
  await checkScreen(page, "append");

  await node.shell(await copied(button(dialog, "Copy command")));
  await button(dialog, "curl").click();
  await node.shell(`no_proxy=127.0.0.1 ${await copied(button(dialog, "Copy command"))}`);
  assert.equal((await stored("invoices")).split(`"data":${data}`).length - 1, 3);
  await link(dialog, "invoices/a/b 'c' #1").click();
  await see(page, "Revision 1 of 3");
  await see(page.getByRole("region", { name: "InvoiceSent" }), "9007199254740993");
});
