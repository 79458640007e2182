// A read model of accounts by owner: "serve" maintains accounts.jsonl, and "find" queries it.
//
// The subscription account-search delivers each event with its resulting state, in order and at least once, so the file
// stays correct after a crash. The program needs only Node.js and consumes over HTTP from GESTA_URL.
// If access control is enforced, set GESTA_TOKEN_FILE to a token file.

import { appendFileSync, readFileSync } from "node:fs";

const url = `${process.env.GESTA_URL ?? "http://127.0.0.1:7080"}/v1/subscriptions/account-search/`;
const file = "accounts.jsonl"; // one line per event; the newest line for a key wins

interface Row {
  key: string;
  restart: number;
  revision: number;
  owner?: string; // absent if the account is closed
  balance?: number;
}

async function call(what: string, body: unknown): Promise<any> {
  const headers: Record<string, string> = { "Content-Type": "application/json" };
  const token = process.env.GESTA_TOKEN_FILE; // reread on each request so that the token can be rotated
  if (token) headers.Authorization = `Bearer ${readFileSync(token, "utf8").trim()}`;
  const answer = await fetch(url + what, { method: "POST", headers, body: JSON.stringify(body) });
  if (!answer.ok) throw new Error(await answer.text());
  return answer.json();
}

function row({ event, state, restart }: any): Row {
  const { owner, balance } = state?.data ?? ({} as any);
  return { key: event.subject, restart, revision: Number(event.gestarevision), owner, balance };
}

async function serve() {
  console.log(`projecting accounts into ${file}`);
  for (;;) {
    try {
      const { deliveries } = await call("pull", { max: 100, wait_seconds: 30 });
      if (deliveries.length === 0) continue;
      // Sync before acknowledging. Each record starts a new line, in case a crash truncated the previous one.
      const lines = deliveries.map((d: any) => "\n" + JSON.stringify(row(d)));
      appendFileSync(file, lines.join(""), { flush: true });
      await call("settle", { verdicts: deliveries.map((d: any) => ({ attempt: d.attempt })) });
    } catch (e) {
      console.error("retrying:", e); // unacknowledged events are redelivered
      await new Promise((later) => setTimeout(later, 1000));
    }
  }
}

function find(owner: string) {
  const rows = new Map<string, Row>();
  for (const line of readFileSync(file, "utf8").split("\n")) {
    try {
      const next: Row = JSON.parse(line);
      const last = rows.get(next.key);
      // An event can be redelivered, even after later ones.
      if (!last || (next.restart - last.restart || next.revision - last.revision) > 0) rows.set(next.key, next);
    } catch {} // skip empty and truncated lines; their events were redelivered
  }
  const found = [...rows.values()].filter((r) => r.owner?.toLowerCase().includes(owner.toLowerCase()));
  found.sort((a, b) => (a.key < b.key ? -1 : 1));
  for (const r of found) console.log(r.key, r.owner, r.balance);
}

const [command, owner] = process.argv.slice(2);
if (command === "serve") serve();
else if (command === "find" && owner) find(owner);
else console.error("usage: search.js serve | find OWNER");
