import { after, before, test } from "node:test";
import { open, startNode, type GestaNode } from "./harness";

let node: GestaNode;

before(async () => {
  node = await startNode();
});
after(() => node?.stop());

test("the API page sends a request with the token, and shows the response as text", async (t) => {
  await node.append("orders", "a", { type: "Noted", data: { note: "<b>bold</b>" } });
  const page = await open(t, node);
  await page.goto(`${node.url}/docs#get-/v1/topics/{topic}/events`);
  const form = page.locator("details[open] form");
  await form.getByLabel("topic", { exact: true }).fill("orders");
  await form.getByRole("button", { name: "Send" }).click();
  await form.getByRole("status").getByText(/200 OK.*<b>bold<\/b>/s).waitFor();

  await page.getByLabel("Bearer token").fill("secret");
  await Promise.all([
    page.waitForRequest((request) => request.headers().authorization === "Bearer secret"),
    form.getByRole("button", { name: "Send" }).click(),
  ]);
});
