import assert from "node:assert/strict";
import type { Locator, Page } from "playwright-core";
import { eventually } from "./node";

export const button = (within: Page | Locator, name: string | RegExp): Locator => within.getByRole("button", { name, exact: true });
export const link = (within: Page | Locator, name: string | RegExp): Locator => within.getByRole("link", { name, exact: true });

/** Waits until text is visible. */
export const see = (within: Page | Locator, text: string | RegExp): Promise<void> => within.getByText(text).filter({ visible: true }).first().waitFor();

/** The rendered rows of an event table. */
export const rows = (page: Page): Locator => page.locator("[role=rowgroup] > [role=row]");

export const details = (page: Page): Locator => page.getByRole("region", { name: "Details" });

/** Waits until the matching elements have exactly these texts. */
export const expectTexts = (locator: Locator, texts: string[]): Promise<void> => eventually(async () => assert.deepEqual(await locator.allTextContents(), texts));

/** Clicks a copy button, and returns the text that it put on the clipboard. */
export async function copied(target: Locator): Promise<string> {
  const page = target.page();
  await page.evaluate(() => addEventListener("copy", (event) => Object.assign(window, { copied: event.clipboardData?.getData("text/plain") }), { once: true }));
  await target.click();
  return page.evaluate(() => (window as unknown as { copied: string }).copied);
}

/** Tells a page that its tab is hidden or visible. In a headless browser, every tab is visible. */
export function setHidden(page: Page, hidden: boolean): Promise<void> {
  return page.evaluate((value) => {
    Object.defineProperty(document, "hidden", { value, configurable: true });
    document.dispatchEvent(new Event("visibilitychange"));
  }, hidden);
}

/** Waits until the rendered text of an element matches. */
export const shows = (element: Locator, pattern: RegExp): Promise<void> => eventually(async () => assert.match(await element.innerText(), pattern));
