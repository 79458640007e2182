// Saves the README's screenshot to the given file: time travel through an account of `gesta demo`.

import assert from "node:assert/strict";
import { launch, watchedContext } from "./browser";
import { see } from "./locators";
import { startDemo } from "./node";

const [demo, browser] = await Promise.all([startDemo(), launch()]);
try {
  const { context, faults } = await watchedContext(browser, demo.url, { viewport: { width: 1280, height: 910 }, colorScheme: "light" });
  const page = await context.newPage();
  await page.goto(`${demo.url}/console/#/topics/account/stream?key=alice&rev=4`);
  for (const text of ["Handler attached", "balance 2400 → 1450", '"amount"']) await see(page, text);
  await page.screenshot({ path: process.argv[2] });
  assert.deepEqual(faults, []);
} finally {
  await Promise.all([browser.close(), demo.stop()]);
}
