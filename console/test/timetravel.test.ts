// Entity states, with the data of `gesta demo`.

import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import type { Page } from "playwright-core";
import { checkScreen, open, startDemo, type GestaNode } from "./harness";
import { button, copied, expectTexts, link, rows, see } from "./locators";

let demo: GestaNode;
before(async () => {
  demo = await startDemo();
  demo.signal("SIGPIPE"); // leaving a live view can raise this signal, which must not stop the demo
});
after(() => demo?.stop());

const state = (page: Page, revision: number) => page.getByRole("region", { name: `State after #${revision}`, exact: true });

async function expectBalance(page: Page, revision: number, from: number, to: number): Promise<void> {
  await expectTexts(state(page, revision).locator("del, ins").filter({ hasText: '"balance"' }), [`"balance": ${from}`, `"balance": ${to}`]);
}

test("the console shows how an account reached its balance", async (t) => {
  const page = await open(t, demo, "#/topics");
  await see(page, "Entities");
  await checkScreen(page, "topics");
  await link(page, "account").click();
  await see(page, /^Live$/);
  await button(page, "Pause").click();
  await checkScreen(page, "events");
  await link(page, "Streams").click();
  await page.getByRole("table", { name: "Streams" }).waitFor();
  await page.getByLabel("Key prefix").fill("ali");
  await link(page, "alice").click();

  await see(page, "Handler attached");
  await expectBalance(page, 6, 1508, 1208);
  await see(rows(page).nth(3), "balance 2400 → 1450");
  await page.getByRole("slider").press("ArrowLeft");
  await expectBalance(page, 5, 1388, 1508);
  await link(page, "Related").click();
  await see(page.getByRole("group", { name: "Caused by" }), "payments/p-1 #1");
  await link(page, "Data").click();
  await button(page, "Previous revision").click();
  await expectBalance(page, 4, 1450, 1388);
  await see(page.getByRole("img", { name: "balance by revision" }), "1388");
  await checkScreen(page, "time-travel");

  await button(state(page, 4), "Raw").click();
  await see(state(page, 4), '"balance":1388');
  const shared = await open(t, demo, new URL(await copied(button(page, "Copy link"))).hash);
  await see(state(shared, 4), '"balance":1388');

  await button(page, "Full").click();
  await button(page, "First revision").click();
  await see(state(page, 1).locator("ins"), '"owner"');
  await page.getByLabel("Go to time").fill("2020-01-01");
  await page.keyboard.press("Enter");
  await see(page, "The stream has no event at or before this time.");
  await page.getByLabel("Go to time").fill("2100-01-01");
  await page.keyboard.press("Enter");
  await see(page, "Revision 6 of 6");
});

test("the timeline shows the caller of each event that has one", async (t) => {
  const send = (command: string, data: object) => demo.api("POST", `/v1/entities/account/zoe/commands/${command}`, data);
  await send("Open", { owner: "Zoe" });
  await demo.apply("kind: audit\nname: main\ncallers: [account]\n");
  t.after(() => demo.api("DELETE", "/v1/resources/audit/main"));
  await send("Deposit", { amount: 40 });
  const page = await open(t, demo, "#/topics/account/stream?key=zoe");
  await expectTexts(page.locator(".timeline-caller"), ["Caller anonymous"]);
  await checkScreen(page, "time-travel-caller");
  await button(page, "Previous revision").click();
  await see(page, "Revision 1 of 2");
  assert.equal(await page.locator(".timeline-caller").count(), 0);
});

test("the slider reaches any revision of a long history", async (t) => {
  const balance = async (revision: number) => (await demo.api<{ state: { data: { balance: number } } }>("GET", `/v1/entities/account/a-0/state?revision=${revision}`)).state.data.balance;
  const page = await open(t, demo, "#/topics/account/stream?key=a-0");
  for (const revision of [51, 500]) {
    await page.getByRole("slider").fill(String(revision));
    await expectBalance(page, revision, await balance(revision - 1), await balance(revision));
    await expectTexts(page.getByRole("row", { selected: true }).locator(".col-revision"), [String(revision)]);
  }
  await checkScreen(page, "time-travel-long");
});

test("a command shows its outcome, and equals its gesta and curl commands", async (t) => {
  const page = await open(t, demo, "#/topics/account/stream?key=..");
  await button(page, "Send command").click();
  const dialog = page.getByRole("dialog");
  const send = async (command: string, data: string) => {
    await button(dialog, command).click();
    await dialog.getByLabel("Data (JSON)").fill(data);
    await button(dialog, "Send").click();
  };
  await send("Open", '{"owner": "Dot"}');
  await see(dialog, "account/.. #1");
  await send("Withdraw", '{"amount": 5}');
  await see(dialog, "insufficient_funds");
  await send("Deposit", '{"amount": 50, "memo": "gift"}');
  await see(dialog, "account/.. #2");
  await checkScreen(page, "send");

  await demo.shell(await copied(button(dialog, "Copy command")));
  await button(dialog, "curl").click();
  assert.match(await demo.shell(`no_proxy=127.0.0.1 ${await copied(button(dialog, "Copy command"))}`), /"revision": 4/);
  await button(dialog, "Close").click();
  await expectBalance(page, 4, 100, 150);

  await demo.api("DELETE", "/v1/entities/account/-?key=..");
  await see(state(page, 5), "This event deleted the entity");
});
