// Measures the time to the first rows of a large topic, and the heap while the console follows a busy one.
//
//   tools/console bench [--events 10000000] [--rate 1000] [--seconds 120]

import assert from "node:assert/strict";
import { setTimeout as delay } from "node:timers/promises";
import { parseArgs } from "node:util";
import { launch, watchedContext } from "./browser";
import { see } from "./locators";
import { startNode } from "./node";

const { values } = parseArgs({
  options: { events: { type: "string", default: "10000000" }, rate: { type: "string", default: "1000" }, seconds: { type: "string", default: "120" } },
});
const [events, rate, seconds] = [Number(values.events), Number(values.rate), Number(values.seconds)];
assert(events > 0 && rate >= 10 && seconds >= 10, "use --events N, --rate N (at least 10) and --seconds N (at least 10)");

const firstRowsTarget = 300; // milliseconds
const heapGrowthTarget = 1.1;

const [node, browser] = await Promise.all([startNode(), launch()]);
const event = JSON.stringify({ type: "OrderPlaced", data: { total: 120, currency: "EUR", items: [{ sku: "kettle", quantity: 1 }] } });
let appends = 0;
const append = (count: number) => node.append("orders", `order-${appends++ % 10_000}`, ...Array<string>(count).fill(event));

/** Returns the time from the start of navigation to the first frame with rows, with an empty browser cache. */
async function timeToFirstRows(): Promise<number> {
  const { context, faults } = await watchedContext(browser, node.url);
  const page = await context.newPage();
  await page.addInitScript(() => {
    const firstRows = new Promise((resolve) => {
      const check = () => (document.querySelector("[role=gridcell]") ? resolve(performance.now()) : requestAnimationFrame(check));
      check();
    });
    Object.assign(window, { firstRows });
  });
  await page.goto(`${node.url}/console/#/topics/orders`);
  const time = await page.evaluate<number>("firstRows");
  await context.close();
  assert.deepEqual(faults, []);
  return time;
}

/** Follows the topic during live traffic, and returns ten samples of the heap in MiB, each after a garbage collection. */
async function heapWhileFollowing(): Promise<number[]> {
  const { context, faults } = await watchedContext(browser, node.url);
  const page = await context.newPage();
  await page.goto(`${node.url}/console/#/topics/orders`);
  await see(page, /^Live$/);
  const session = await context.newCDPSession(page);
  const samples: number[] = [];
  const start = performance.now();
  for (let tick = 1; tick <= seconds * 10; tick++) {
    await append(Math.round(rate / 10));
    await delay(Math.max(0, start + tick * 100 - performance.now()));
    if (tick % seconds > 0) continue;
    await session.send("HeapProfiler.collectGarbage");
    const { usedSize, embedderHeapUsedSize } = await session.send("Runtime.getHeapUsage");
    samples.push((usedSize + embedderHeapUsedSize) / 2 ** 20);
  }
  console.log(`followed ${Math.round((rate * seconds * 1000) / (performance.now() - start))} events/s for ${seconds} s`);
  await node.append("orders", "last", { type: "BenchmarkEnded" });
  await see(page, "BenchmarkEnded");
  assert.deepEqual(faults, []);
  return samples;
}

try {
  let remaining = events;
  const writer = async () => {
    while (remaining > 0) await append(Math.min(1000, (remaining -= 1000) + 1000));
  };
  await Promise.all([writer(), writer(), writer(), writer()]);
  console.log(`appended ${events.toLocaleString("en-US")} events`);

  const times: number[] = [];
  while (times.length < 9) times.push(Math.round(await timeToFirstRows()));
  const median = times.toSorted((a, b) => a - b)[4] as number;
  console.log(`first rows: median ${median} ms (target ${firstRowsTarget} ms); runs: ${times.join(" ")}`);

  const heap = await heapWhileFollowing();
  const growth = Math.max(...heap.slice(7)) / Math.max(...heap.slice(2, 5)); // the first samples include the warm-up
  console.log(`heap: ${heap.map((size) => size.toFixed(1)).join(" ")} MiB; late peak / early peak ${growth.toFixed(2)} (target ${heapGrowthTarget})`);
  if (median > firstRowsTarget || growth > heapGrowthTarget) process.exitCode = 1;
} finally {
  await Promise.all([browser.close(), node.stop()]);
}
