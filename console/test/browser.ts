// Drives the console in headless Chromium. These environment variables are optional:
//
//   CHROMIUM      the path of the browser
//   SCREENSHOTS   a directory, in which checkScreen saves every screen at both widths and in both themes
//   CONSOLE_DIST  a directory whose scripts and styles replace those in the binary, to try a change without rebuilding it

import assert from "node:assert/strict";
import { existsSync } from "node:fs";
import { basename, join } from "node:path";
import axe from "axe-core";
import { chromium, type Browser, type BrowserContext, type BrowserContextOptions, type Page } from "playwright-core";
import { timeout } from "./node";

export const desktop = { width: 1440, height: 900 };
export const phone = { width: 390, height: 844 };

export function launch(...args: string[]): Promise<Browser> {
  const installed = ["/usr/bin/chromium-headless-shell", "/usr/bin/chromium", "/usr/bin/google-chrome"].find((path) => existsSync(path));
  const executablePath = process.env.CHROMIUM ?? installed;
  assert(executablePath, "Chromium is not installed; run tools/servers or set CHROMIUM");
  const offline = ["--disable-quic", "--disable-background-networking", "--disable-component-update", "--disable-sync", "--no-proxy-server"];
  return chromium.launch({ executablePath, args: [...offline, ...args], timeout: 3 * timeout });
}

/** Returns a context that records page errors, policy violations and requests to addresses outside base. */
export async function watchedContext(browser: Browser, base: string, options: BrowserContextOptions = {}): Promise<{ context: BrowserContext; faults: string[] }> {
  const context = await browser.newContext({ viewport: desktop, locale: "en-US", timezoneId: "UTC", reducedMotion: "reduce", ...options });
  context.setDefaultTimeout(timeout);
  const faults: string[] = [];
  context.on("weberror", (error) => faults.push(error.error().stack ?? error.error().message));
  context.on("dialog", (dialog) => void (faults.push(`unexpected dialog: ${dialog.message()}`), dialog.dismiss()));
  context.on("console", (message) => {
    // Chromium logs policy violations as errors, and also every failed request.
    if (message.type() === "error" && !message.text().startsWith("Failed to load resource")) faults.push(message.text());
  });
  context.on("request", (request) => {
    if (!request.url().replace(/^blob:/, "").startsWith(`${base}/`)) faults.push(`foreign request: ${request.url()}`);
  });
  const dist = process.env.CONSOLE_DIST;
  if (dist) await context.route(/\/console\.(js|css)$/, (route) => route.fulfill({ path: join(dist, basename(route.request().url())) }));
  return { context, faults };
}

export async function signIn(page: Page, token: string): Promise<void> {
  const dialog = page.getByRole("dialog", { name: "Sign in" });
  await dialog.getByLabel("Token").fill(token);
  await dialog.getByRole("button", { name: "Sign in" }).click();
  await dialog.waitFor({ state: "hidden" });
}

/** Fails if the page has accessibility violations or scrolls sideways. */
async function audit(page: Page, name: string): Promise<void> {
  if (!(await page.evaluate("'axe' in window"))) await page.evaluate(axe.source);
  const problems = await page.evaluate(async () => {
    const { violations } = await (window as unknown as { axe: typeof axe }).axe.run(document, { preload: false, resultTypes: ["violations"] });
    const scrolling = [document.documentElement, ...document.querySelectorAll(".page, .side-body, .dialog-body")].filter(
      (element) => element.checkVisibility({ visibilityProperty: true }) && element.scrollWidth > element.clientWidth + 1,
    );
    return [
      ...violations.flatMap((violation) => violation.nodes.slice(0, 3).map((node) => `${violation.id}: ${node.html.slice(0, 200)}: ${node.failureSummary}`)),
      ...scrolling.map((element) => `${element.className || element.tagName} scrolls sideways`),
    ];
  });
  assert.deepEqual(problems, [], `${name}:\n${problems.join("\n")}`);
}

/**
 * Checks the current screen with axe, on a desktop in the light theme and on a phone in the dark theme. With
 * SCREENSHOTS, it checks and saves all four combinations.
 */
export async function checkScreen(page: Page, name: string): Promise<void> {
  const directory = process.env.SCREENSHOTS;
  const variants = [
    [phone, "dark"],
    ...(directory ? ([[phone, "light"], [desktop, "dark"]] as const) : []),
    [desktop, "light"],
  ] as const;
  for (const [viewport, colorScheme] of variants) {
    await page.setViewportSize(viewport);
    await page.emulateMedia({ colorScheme });
    await page.evaluate(() => new Promise((resolve) => requestAnimationFrame(() => requestAnimationFrame(resolve))));
    const variant = `${name}-${viewport.width}-${colorScheme}`;
    if (directory) await page.screenshot({ path: join(directory, `${variant}.png`) });
    await audit(page, variant);
  }
}
