// The tests' entry point. Each test file has one browser, and each call of open has its own context.

import assert from "node:assert/strict";
import { after, type TestContext } from "node:test";
import type { Browser, BrowserContextOptions, Page } from "playwright-core";
import { launch, signIn, watchedContext } from "./browser";

export * from "./browser";
export * from "./node";

let launched: Promise<Browser> | undefined;
after(async () => (await launched)?.close());

/** The name gesta.test resolves to 127.0.0.1, but the browser treats it as another machine. */
export const browser = (): Promise<Browser> => (launched ??= launch("--host-resolver-rules=MAP gesta.test 127.0.0.1"));

/**
 * Opens the console of a node or proxy at a link such as "#/topics", and signs in if a token is given. The test fails
 * on any page error, policy violation or request to another address.
 */
export async function open(t: TestContext, server: { url: string }, link = "", { token, ...options }: BrowserContextOptions & { token?: string } = {}): Promise<Page> {
  const { context, faults } = await watchedContext(await browser(), server.url, options);
  t.after(async () => {
    await context.close();
    assert.deepEqual(faults, []);
  });
  const page = await context.newPage();
  await page.goto(`${server.url}/console/${link}`);
  if (token) await signIn(page, token);
  return page;
}
