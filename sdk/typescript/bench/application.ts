// The TypeScript application of `make bench`, written once for Gesta and once for PostgreSQL.
//
//	application handler --addr HOST:PORT
//	application commands|appends --callers N --warmup SECONDS --duration SECONDS (--addr HOST:PORT | --postgres URL)
//
// The handler prints "ready" and serves until SIGTERM. A workload prints its result as JSON.

import { randomUUID } from "node:crypto";
import { parseArgs } from "node:util";

import { Client, entity } from "gestadb";
import pg from "pg";
import { z } from "zod";

const ACCOUNTS = 1000;
/** The limit on connections to PostgreSQL. More than this are no faster. */
const POOL_SIZE = 32;

const deposit = z.object({ amount: z.int(), note: z.string() });
const data = { amount: 1, note: "x".repeat(200) };

const accounts = entity({
  kind: "accounts",
  state: z.object({ balance: z.int() }),
  initial: () => ({ balance: 0 }),
  commands: { Deposit: deposit },
  events: { Deposited: deposit },
  decide: (_, command) => ({ events: [{ type: "Deposited", data: command.data }] }),
  fold: ({ balance }, event) => ({ balance: balance + event.data.amount }),
});

/** The operations of the application. Each stores one event. */
interface Store {
  deposit(account: number): Promise<unknown>;
  append(stream: string, version: number): Promise<unknown>;
  close(): Promise<void>;
}

function gesta(address: string | undefined): Store {
  const db = connect(address);
  return {
    deposit: (account) => db.execute(accounts, String(account), { type: "Deposit", data }),
    append: (stream) => db.append("appends", stream, [{ type: "Deposited", data }]),
    close: () => db.close(),
  };
}

function connect(address: string | undefined): Client {
  if (!address) throw new Error("--addr is required");
  return new Client({ address, token: "", tls: false });
}

function postgres(connectionString: string): Store {
  const pool = new pg.Pool({ connectionString, max: POOL_SIZE });
  // A statement with a name is prepared once for each connection.
  const insert = (stream: string, version: number): pg.QueryConfig => ({
    name: "insert",
    text: "insert into events (stream, version, type, data) values ($1, $2, 'Deposited', $3)",
    values: [stream, version, Buffer.from(JSON.stringify(data))],
  });
  return {
    async deposit(account) {
      const connection = await pool.connect();
      try {
        await connection.query("begin");
        const { rows } = await connection.query<{ version: string; balance: string }>({ name: "lock", text: "select version, balance from accounts where id = $1 for update", values: [account] });
        const version = Number(rows[0].version) + 1;
        await connection.query(insert(`account-${account}`, version));
        await connection.query({ name: "update", text: "update accounts set version = $2, balance = $3 where id = $1", values: [account, version, Number(rows[0].balance) + data.amount] });
        await connection.query("commit");
      } finally {
        connection.release();
      }
    },
    append: (stream, version) => pool.query(insert(stream, version)),
    close: () => pool.end(),
  };
}

/** Runs callers in closed loops. Returns the calls per second after the warm-up, and the number of all calls. */
async function measure(call: (caller: number, n: number) => Promise<unknown>, callers: number, warmup: number, duration: number): Promise<{ rate: number; acknowledged: number }> {
  const start = performance.now() + warmup * 1000;
  const end = start + duration * 1000;
  let measured = 0;
  let acknowledged = 0;
  const loop = async (caller: number): Promise<void> => {
    for (let n = 1, now = 0; now < end; n++) {
      await call(caller, n);
      acknowledged++;
      now = performance.now();
      if (now >= start && now < end) measured++;
    }
  };
  await Promise.all(Array.from({ length: callers }, (_, caller) => loop(caller)));
  return { rate: measured / duration, acknowledged };
}

const { values: flags, positionals } = parseArgs({
  allowPositionals: true,
  options: {
    addr: { type: "string" },
    postgres: { type: "string" },
    callers: { type: "string", default: "64" },
    warmup: { type: "string", default: "1" },
    duration: { type: "string", default: "3" },
  },
});
const [mode] = positionals;

if (mode === "handler") {
  const db = connect(flags.addr);
  process.once("SIGTERM", () => void db.close());
  await db.startServing(accounts, { service: "accounts" });
  console.log("ready");
} else if (mode === "commands" || mode === "appends") {
  const store = flags.postgres ? postgres(flags.postgres) : gesta(flags.addr);
  const run = randomUUID().slice(0, 8);
  const call = mode === "commands" ? () => store.deposit(Math.floor(Math.random() * ACCOUNTS)) : (caller: number, n: number) => store.append(`${run}-${caller}`, n);
  console.log(JSON.stringify(await measure(call, Number(flags.callers), Number(flags.warmup), Number(flags.duration))));
  await store.close();
} else {
  throw new Error("the first argument must be handler, commands or appends");
}
