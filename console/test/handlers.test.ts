// The Handlers page during a rollout.

import assert from "node:assert/strict";
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { test } from "node:test";
import { checkScreen, GestaNode, open } from "./harness";
import { shows } from "./locators";

test("the handlers page shows the versions of each build, and what prevents a rollback", async (t) => {
  const handler = createServer((_, response) => response.end("{}"));
  await once(handler.listen(0, "127.0.0.1"), "listening");
  t.after(() => handler.close().closeAllConnections());
  const build = (name: string, state: object, versions: number[]) => ({
    url: `http://127.0.0.1:${(handler.address() as AddressInfo).port}/${name}`,
    service: "blog",
    build: name,
    kinds: [{ name: "article", commands: [{ name: "Publish" }], state, events: [{ name: "Published", versions }] }, { name: "author" }],
  });
  const node = await GestaNode.reserve();
  t.after(() => node.stop());
  const handlers = [build("v1.4.0", { name: "article" }, [0]), build("v2.0.0", { name: "article", version: 2, reads: [0] }, [0, 1])];
  writeFileSync(join(node.directory, "webhooks.json"), JSON.stringify({ handlers }));
  await node.start(["serve", "--data", "data", "--webhooks", "webhooks.json"], /\bready\b.*\bgrpc\b/);
  await node.ready();

  const page = await open(t, node, "#/handlers");
  const panel = (name: string) => page.getByRole("region", { name, exact: true });
  const row = (name: string) => panel("article").getByRole("row", { name });
  await shows(panel("article").getByRole("status"), /v1\.4\.0 cannot read Published version 1, which build v2\.0\.0 may write/);
  await shows(row("v1.4.0"), /\s0\s+1 type/);
  await row("v2.0.0").getByText("1 type").click();
  await shows(row("v2.0.0"), /2 \(reads 0\)\s+1 type\s+Published 0, 1/);
  assert.equal(await panel("author").getByRole("status").count(), 0);
  await checkScreen(page, "handlers-rollout");
  await page.close();
});
