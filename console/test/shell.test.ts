// Sign-in, permissions, and the browser's security boundaries.

import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import { browser, checkScreen, eventually, open, signIn, startNode, timeout, type GestaNode } from "./harness";
import { button, expectTexts, link, rows, see } from "./locators";
import { serve, startProxy } from "./proxy";

let enforced: GestaNode;
let permissive: GestaNode;
let reader: string;

before(async () => {
  [enforced, permissive] = await Promise.all([startNode("--initial-access", "enforced", "--cluster-name", "production"), startNode()]);
  reader = await enforced.createToken("ann", "actions: [read]\ntopics: [orders]");
  await enforced.append("orders", "o-1", { id: "placed", type: "OrderPlaced" }, { type: "OrderPaid", metadata: { causation_id: "placed" } });
  await enforced.append("payroll", "p-1", { type: "SalaryPaid" });
});
after(() => Promise.all([enforced?.stop(), permissive?.stop()]));

test("a token is required, is shared with new tabs, and is not stored persistently", async (t) => {
  const page = await open(t, enforced, "#/topics/orders");
  const dialog = page.getByRole("dialog", { name: "Sign in" });
  await see(dialog, "production");
  await checkScreen(page, "sign-in");
  await dialog.getByLabel("Token").fill("gesta_wrong");
  await page.keyboard.press("Enter");
  await see(dialog, "unauthenticated");
  await signIn(page, reader);
  await see(page, "OrderPaid");
  assert.deepEqual(await page.context().storageState(), { cookies: [], origins: [] });
  assert(!page.url().includes(reader));

  const second = await page.context().newPage();
  await second.goto(page.url());
  await see(second, "OrderPaid");
  await button(second, "Account: token:ann").click();
  await checkScreen(second, "account");
  await button(second, "Sign out").click();
  await dialog.waitFor();
  await expectTexts(rows(page), []);
  assert.equal(await page.evaluate(() => sessionStorage.length), 0);
});

test("a restored copy is not labeled like its original", async (t) => {
  const page = await open(t, permissive, "#/topics");
  await see(page, /^ID [0-9a-f]{8}$/);
  await page.route("**/v1/status*", async (route) => {
    const status = (await (await route.fetch()).json()) as object;
    await route.fulfill({ json: { ...status, cluster_id: "5de3cbb308a9a3645894af2f4e85d998-44e1c168" } });
  });
  await page.reload();
  await see(page, /^ID 5de3cbb3-44e1c168$/);
  await page.unrouteAll({ behavior: "wait" });
});

test("actions and views follow the caller's permissions", async (t) => {
  const page = await open(t, enforced, "#/topics/orders?key=o-1&rev=2&tab=related", { token: reader });
  await see(page.getByRole("group", { name: "Caused by" }), "OrderPlaced");
  assert(await button(page, "Append").isDisabled());
  await button(page, "Append").focus();
  await see(page, "Requires the append permission on topic orders.");
  await page.keyboard.press("Enter");
  await page.goto(`${enforced.url}/console/#/topics/payroll`);
  await see(page, "Not permitted");
  assert.equal(await page.getByRole("dialog").count(), 0);
  await checkScreen(page, "not-permitted");
});

test("revoking a token stops a live view and asks for another token", async (t) => {
  const page = await open(t, enforced, "#/topics/orders", { token: await enforced.createToken("bob", "actions: [read]\ntopics: [orders]") });
  await see(page, /^Live$/);
  await enforced.api("DELETE", "/v1/tokens/bob");
  await see(page.getByRole("dialog", { name: "Sign in" }), "Your token is no longer accepted.");
  await enforced.append("orders", "o-2", { type: "OrderCanceled" });
  await signIn(page, reader);
  await see(page, "OrderCanceled");
});

test("a write that is refused says so", async (t) => {
  const proxy = await startProxy(t, enforced);
  const page = await open(t, proxy, "#/topics/orders", { token: await enforced.createToken("cy", "actions: [read, append]\ntopics: [orders]") });
  await button(page, "Append").click();
  const dialog = page.getByRole("dialog", { name: "Append an event" });
  await dialog.getByLabel("Type").fill("Refused");
  proxy.rule = (request) => (request.startsWith("POST") ? "hold" : "forward");
  await button(dialog, "Append").click();
  await enforced.api("DELETE", "/v1/tokens/cy");
  await page.getByRole("dialog", { name: "Sign in" }).waitFor();
  proxy.release();
  await signIn(page, enforced.adminToken);
  await see(dialog, "unauthenticated");
  await button(dialog, "Append").click();
  await see(dialog, "Appended");
});

test("signing in over plain HTTP to another machine shows a warning", async (t) => {
  const page = await open(t, { url: enforced.url.replace("127.0.0.1", "gesta.test") });
  await see(page, "This page uses plain HTTP");
});

test("the console works behind a path prefix, and reports an unreachable node", async (t) => {
  const proxy = await startProxy(t, permissive);
  const page = await open(t, proxy, "#/topics");
  await see(page, "No topics yet");
  await checkScreen(page, "topics-empty");
  await permissive.append("orders", "o-1", { type: "OrderPlaced" });
  await link(page, "orders").click();
  await see(page, "OrderPlaced");

  proxy.rule = () => "refuse";
  await see(page, /Cannot reach the node\. Showing data from .+\./);
  assert.equal(await rows(page).count(), 1);
  proxy.release();
  await page.getByText("Cannot reach the node.").first().waitFor({ state: "hidden" });

  await page.goto(`${proxy.url}/console`);
  assert.equal(page.url(), `${proxy.url}/console/`);
  await page.goto(`${proxy.url}/console/#/nowhere`);
  await see(page, "Page not found");
});

test("another origin can neither frame the console nor write", async (t) => {
  const other = await serve(t, (_, response) => response.writeHead(200, { "Content-Type": "text/html" }).end(`<iframe src="${permissive.url}/console/"></iframe>`));
  const page = await (await browser()).newPage();
  t.after(() => page.close());
  page.setDefaultTimeout(timeout);
  const messages: string[] = [];
  page.on("console", (message) => messages.push(message.text()));
  await page.goto(other);
  await eventually(() => assert.match(messages.join("\n"), /frame-ancestors/));
  assert.equal(await page.frameLocator("iframe").locator("#app").count(), 0);

  // The first request needs no preflight, so the node itself must refuse it.
  const address = `${permissive.url}/v1/topics/forged/events`;
  const [refusal] = await Promise.all([
    page.waitForResponse(address),
    page.evaluate((to) => fetch(to, { method: "POST", mode: "no-cors", body: '{"events":[{"type":"Forged"}]}' }).then(String, String), address),
  ]);
  assert.equal(refusal.status(), 403);
  const init = { method: "POST", headers: { "Content-Type": "application/json" }, body: '{"events":[{"type":"Forged"}]}' };
  assert.match(await page.evaluate(([to, options]) => fetch(to, options).then(String, String), [address, init] as const), /Failed to fetch/);
  assert.deepEqual((await permissive.api("GET", "/v1/topics?prefix=forged")).topics, []);

  const rebound = await page.goto(`${permissive.url.replace("127.0.0.1", "gesta.test")}/console/`);
  assert.equal(rebound?.status(), 403);
});

test("the theme and the time zone are remembered and applied everywhere", async (t) => {
  await permissive.append("clocks", "c", { type: "Ticked" });
  const { events } = await permissive.api<{ events: [{ recorded_time: string }] }>("GET", "/v1/topics/clocks/events");
  const inZone = (minutes: number) => new Date(Date.parse(events[0].recorded_time) + minutes * 60_000).toISOString().slice(11, 23);
  const page = await open(t, permissive, "#/topics/clocks", { timezoneId: "Asia/Kolkata" });
  await see(rows(page), inZone(0));
  await button(page, /time zone and theme/).click();
  await checkScreen(page, "preferences");
  await button(page, /^Local/).click();
  await button(page, "Dark").click();
  await page.reload();
  await see(rows(page), inZone(330));
  await see(page, "Recorded (UTC+5:30)");
  await see(page.locator(".histogram"), "UTC+5:30");
  assert.equal(await page.evaluate(() => getComputedStyle(document.body).backgroundColor), "rgb(15, 18, 24)");
  await page.getByLabel("From").fill("2020-03-02 05:30");
  await page.keyboard.press("Enter");
  await page.waitForURL(/from=2020-03-02T00%3A00%3A00.000Z/);
});

test("the go-to box opens a stream by keyboard", async (t) => {
  await permissive.append("visits", "a/b", { type: "Seen" });
  const page = await open(t, permissive, "#/topics");
  await link(page, "visits").waitFor();
  await page.keyboard.press("/");
  await page.getByRole("option", { name: "visits" }).waitFor();
  await checkScreen(page, "go-to");
  await page.getByRole("combobox", { name: "Go to" }).fill("visits/a");
  await page.getByRole("option", { name: "visits/a/b" }).waitFor();
  await page.keyboard.press("Enter");
  await see(page, "Revision 1 of 1");
});

test("a node that accepts every origin shows a warning", async (t) => {
  const node = await startNode("--cors-origins", "*");
  t.after(() => node.stop());
  await see(await open(t, node, "#/topics"), "This node accepts requests from any website");
});
