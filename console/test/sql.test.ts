// The SQL page, on a node with one view.

import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import type { Page } from "playwright-core";
import { checkScreen, eventually, open, startNode, type GestaNode } from "./harness";
import { button, copied, expectTexts, link, see, shows } from "./locators";

const markup = "<img src=x onerror=alert(1)>";

let node: GestaNode;
before(async () => {
  node = await startNode();
  await node.apply("kind: view\nname: loans\ntopic: loan\ncolumns:\n  member: data.member\n  isbn: {value: data.isbn, type: integer}\n  fine: {value: data.fine, type: decimal}\n");
  await node.append("loan", "a/b&c", `{"type":"Opened","data":{"member":"${markup}","isbn":9007199254740993,"fine":2.50}}`);
  await node.append("loan", "l-2", { type: "Opened", data: { member: "ann", isbn: 2, fine: 1 } });
  await node.append("loan", "l-3", { type: "Opened", data: { member: "ann", isbn: "unknown", fine: 0 } });
});
after(() => node?.stop());

const cells = (page: Page) => page.getByRole("table", { name: "Result" }).getByRole("cell");

async function run(page: Page, sql: string): Promise<void> {
  await page.getByLabel("Statement").fill(sql);
  await button(page, "Run").click();
}

test("a result keeps its digits and its text, and its keys link to their streams", async (t) => {
  const page = await open(t, node, "#/sql");
  await shows(page.getByRole("region", { name: "Tables" }), /events.*loans.*fine\s+decimal/s);
  await link(page, "loans").click();
  await see(page, /^3 rows in/);
  await shows(page.getByRole("status").filter({ hasText: "loans" }), /\b1\b/); // the warning about the value "unknown"
  await checkScreen(page, "sql");

  await run(page, "select key as id, member, isbn, fine, fine * 2, fine > 1, null from loans order by key limit 1");
  await expectTexts(cells(page), ["a/b&c", markup, "9007199254740993", "2.50", "5.00", "true", "NULL"]);
  await link(page, "a/b&c").click();
  await shows(page.getByRole("heading", { level: 1 }), /a\/b&c/);
  await page.goBack();
  await run(page, "select topic, key from events where key = 'l-2'");
  assert.equal(await link(page, "l-2").first().getAttribute("href"), "#/topics/loan/stream?key=l-2");
});

test("a shared link runs the query, and two columns get a chart", async (t) => {
  const page = await open(t, node, "#/sql");
  await page.getByLabel("Statement").fill("select member, count(*) + 0 as loans from loans group by 1 order by 2 desc -- ?#&%");
  const shared = await open(t, node, new URL(await copied(button(page, "Copy link"))).hash);
  await expectTexts(cells(shared), ["ann", "2", markup, "1"]);
  const [first = 0, second = 0] = await shared.locator(".sql-bar").evaluateAll((bars) => bars.map((bar) => bar.getBoundingClientRect().width));
  assert.equal(Math.round((10 * first) / second), 20);
  await checkScreen(shared, "sql-chart");
});

test("a mistake is selected in the editor, and a long result is truncated", async (t) => {
  const page = await open(t, node, "#/sql");
  const editor = page.getByLabel("Statement");
  await editor.fill("select '日本', membr from loans");
  await editor.press("Control+Enter");
  await shows(page.getByRole("alert"), /membr.*member/s);
  await eventually(async () => assert.equal(await editor.evaluate((area: HTMLTextAreaElement) => area.value.slice(area.selectionStart, area.selectionEnd)), "membr"));
  await run(page, "with recursive c(n) as (select 1 union all select n + 1 from c where n < 1500) select n from c");
  await see(page, "The first 1,000 of 1,500 rows");
});
