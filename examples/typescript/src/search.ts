// A read model of accounts by owner: "serve" maintains accounts.jsonl, and "find" queries it.
//
// The subscription account-search delivers each event with its resulting state, in order and at least once, so the file
// stays correct after a crash.

import { appendFile, readFile } from "node:fs/promises";

import { Client, type Delivery } from "gestadb";

import { state } from "./account.ts";

const file = "accounts.jsonl"; // one line per event; the newest line for a key wins
// Only the fields that the model needs. The handler may be the Go one, which writes an empty `holds` as null.
const searched = state.pick({ owner: true, balance: true }).optional();

interface Row {
  key: string;
  restart: number;
  revision: number;
  owner?: string; // absent if the account is closed
  balance?: number;
}

async function project(delivery: Delivery) {
  const { key, restart, revision } = delivery;
  const account = searched.parse(delivery.state);
  const row: Row = { key, restart, revision, owner: account?.owner, balance: account?.balance };
  // Sync before returning, which acknowledges the event. Each row starts a new line, in case a crash truncated the last.
  await appendFile(file, "\n" + JSON.stringify(row), { flush: true });
}

async function serve() {
  const db = new Client();
  for (const signal of ["SIGINT", "SIGTERM"]) process.once(signal, () => void db.close());
  console.log(`projecting accounts into ${file}`);
  await db.subscribe("account-search", project, { concurrency: 16 });
}

async function find(owner: string) {
  const rows = new Map<string, Row>();
  for (const line of (await readFile(file, "utf8")).split("\n")) {
    try {
      const next: Row = JSON.parse(line);
      const last = rows.get(next.key);
      // An event can be redelivered, even after later ones.
      if (!last || (next.restart - last.restart || next.revision - last.revision) > 0) rows.set(next.key, next);
    } catch {
      // Skip empty and truncated lines. Their events were redelivered.
    }
  }
  const found = [...rows.values()].filter((r) => r.owner?.toLowerCase().includes(owner.toLowerCase()));
  found.sort((a, b) => (a.key < b.key ? -1 : 1));
  for (const r of found) console.log(`${r.key} ${r.owner} ${r.balance}`);
}

const [command, owner] = process.argv.slice(2);
if (command === "serve") await serve();
else if (command === "find" && owner) await find(owner);
else {
  console.error("usage: search.ts serve | find OWNER");
  process.exitCode = 2;
}
