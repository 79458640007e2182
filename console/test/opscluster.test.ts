// The views of a new cluster of three nodes. Leaders may change at any time, so no test expects a particular one.

import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import type { Locator } from "playwright-core";
import { checkScreen, eventually, open, startCluster, type GestaNode } from "./harness";
import { button, details, shows } from "./locators";

let nodes: GestaNode[] = [];
before(async () => void (nodes = await startCluster("--cluster-name", "production")));
after(() => Promise.all(nodes.map((node) => node.stop())));

const nodeNamed = (id: string) => nodes[Number(id.slice(1)) - 1] as GestaNode;

/** Clicks a button, if it is there, until an element matches. A change fails if an election interrupts it. */
const clickUntil = (target: Locator, element: Locator, pattern: RegExp) =>
  eventually(async () => {
    if (pattern.test(await element.innerText())) return;
    await target.evaluateAll((buttons) => (buttons[0] as HTMLElement | undefined)?.click());
    assert.fail(`no match for ${pattern} in ${await element.innerText()}`);
  });

test("a new cluster has no problems, and its empty views say what to do", async (t) => {
  const page = await open(t, nodeNamed("n1"));
  await shows(page.getByRole("main"), /No problems found.*3\s+of 3 ready.*No topics yet/s);
  await checkScreen(page, "overview-empty");
  await page.getByRole("link", { name: "Flows", exact: true }).click();
  await shows(page.getByRole("main"), /No flows yet/);
  await page.getByRole("link", { name: "Resources", exact: true }).click();
  await shows(page.getByRole("main"), /No resources yet/);
  await page.getByRole("link", { name: "Access", exact: true }).click();
  await shows(page.getByRole("main"), /Access control is not enforced/);
});

test("leadership is transferred, and a node is drained and undrained", async (t) => {
  const page = await open(t, nodeNamed("n1"), "#/cluster?shard=1");
  await clickUntil(button(details(page).getByRole("row", { name: /^n3/ }), "Make leader"), details(page), /Leader\s+n3\s+Tolerates/);
  await details(page).getByRole("link", { name: "n3" }).click();
  await button(page, "Drain…").click();
  await clickUntil(button(page, "Drain node"), details(page), /^n3\s+Draining.*Started to move/s);
  await shows(page.getByRole("table", { name: "Shards" }), /Shard 1\s+Available\s+n[12]/);
  await clickUntil(button(page, "Undrain"), details(page), /^n3\s+Ready/);
});

test("the console follows the death and the return of a shard's leader", async (t) => {
  const leader = await eventually(async () => {
    const { leader } = (await nodeNamed("n1").api<{ groups: { leader: string }[] }>("GET", "/v1/cluster")).groups[1] ?? {};
    assert(leader);
    return leader;
  });
  const page = await open(t, nodeNamed(leader === "n1" ? "n2" : "n1"), "#/cluster");
  const tolerance = page.getByRole("region", { name: "Fault tolerance" });
  await shows(tolerance, /Any one node can be lost now/);
  await checkScreen(page, "cluster");

  await nodeNamed(leader).kill();
  await shows(page.getByRole("table", { name: "Nodes" }), new RegExp(`${leader}\\s+Not responding(\\s+–){6}`));
  await shows(page.getByRole("table", { name: "Shards" }), new RegExp(`Shard 1\\s+Degraded\\s+(?!${leader})n\\d`));
  await shows(tolerance, /No fault tolerance now/);

  await page.getByRole("link", { name: "Overview", exact: true }).click();
  await page.getByRole("link", { name: new RegExp(`Error Node ${leader} Node ${leader} is not responding`) }).click();
  await shows(details(page), /Check that its process is running/);
  await checkScreen(page, "cluster-degraded");

  await nodeNamed(leader).start();
  await shows(tolerance, /Any one node can be lost now/);
});
