// Starts the entity, the consumer and the HTTP server in one process.

import { once } from "node:events";
import { readFileSync } from "node:fs";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { start } from "gestadb";
import { sendReceipt } from "./receipts.js";
import { routes } from "./routes.js";
import { tickets } from "./tickets.js";

const resources = readFileSync(new URL("../resources.yaml", import.meta.url), "utf8");

/** Listens on a port, or on any free one for 0. The node's address defaults to GESTA_ADDR. */
export async function startApp(port: number, address?: string) {
  const db = await start({ service: "box-office", kinds: [tickets], resources, address });
  await db.consume("receipts", sendReceipt);
  const http = createServer(routes(db)).listen(port, "127.0.0.1");
  await once(http, "listening");

  async function close(): Promise<void> {
    await once(http.close(), "close");
    await db.close();
  }
  return { url: `http://127.0.0.1:${(http.address() as AddressInfo).port}`, db, close };
}
