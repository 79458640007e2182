// The driver for `gesta conform --client`. It translates JSON lines into calls of the public API. The Go package
// client/conformance documents the protocol.

import { createInterface } from "node:readline";

import { Client, type Expect, GestaError, type NewEvent, park, type RecordedEvent, retryAfter, type StreamAppend } from "gestadb";

import { accounts } from "./account.js";

/** A call. Each operation has only some of the members. */
interface Call {
  id: number;
  client: string;
  op: string;
  addrs: string[];
  timeout_ms?: number;
  token?: string;
  token_file?: string;
  tls_ca?: string;
  tls_cert?: string;
  tls_key?: string;
  topic: string;
  key: string;
  events: NewEvent[];
  streams: StreamAppend[];
  expect?: string | number;
  command_id?: string;
  from?: string;
  limit?: number;
  follow?: boolean;
  backwards?: boolean;
  types?: string[];
  batches?: boolean;
  take?: number;
  stall?: number;
  name: string;
  position: string;
  concurrency?: number;
  kind?: string;
  call: number;
  command: string;
  data: unknown;
  return_state?: boolean;
  commands: Call[];
  service: string;
}

interface Session {
  db: Client;
  released: Promise<void>;
  release(): void;
}

const sessions = new Map<string, Session>();
/** The commands in progress, by the ID of their call. */
const executing = new Map<number, AbortController>();

const print = (message: object) => process.stdout.write(JSON.stringify(message) + "\n");
const itemOf = ({ topic, key, revision, id, type, data }: RecordedEvent) => ({ topic, key, revision, id, type, data });

function connect(call: Call): Session {
  const tls = call.tls_ca === undefined ? undefined : { ca: call.tls_ca, cert: call.tls_cert, key: call.tls_key };
  const db = new Client({ address: call.addrs, timeoutMs: call.timeout_ms, token: call.token, tokenFile: call.token_file, tls });
  let release!: () => void;
  const released = new Promise<void>((resolve) => (release = resolve));
  return { db, released, release };
}

async function read({ db, released }: Session, call: Call) {
  const { id, topic, key, from, limit, follow, backwards, types } = call;
  const reader = db.read(key !== undefined ? { topic, key } : { topic }, { from, limit, follow, backwards, types });
  let count = 0;
  for await (const next of call.batches ? reader.batches() : reader) {
    print({ id, item: "events" in next ? { events: next.events.map(itemOf), position: next.position } : itemOf(next) });
    if (++count === call.take) break;
    if (count === call.stall) await released;
  }
}

function subscribe({ db, released }: Session, { id, name, concurrency }: Call) {
  const handle = async (event: RecordedEvent) => {
    print({ id, item: itemOf(event) });
    if (event.type === "Fail") throw new Error("failed in driver");
    if (event.type === "Park") throw park("parked by driver");
    if (event.type === "Later") throw retryAfter(1500);
    if (event.type === "Block") await released;
  };
  return db.subscribe(name, handle, { concurrency });
}

async function execute({ db }: Session, call: Call) {
  const controller = new AbortController();
  const command = { type: call.command, data: call.data };
  const options = { id: call.command_id, expect: call.expect as number | undefined, returnState: call.return_state, signal: controller.signal };
  executing.set(call.id, controller);
  try {
    if (call.kind) return await db.execute(call.kind, call.key, command, options);
    // The command is known only at run time, where the entity's schemas validate it.
    return await db.execute(accounts, call.key, command as never, options);
  } finally {
    executing.delete(call.id);
  }
}

async function run(call: Call): Promise<unknown> {
  if (call.op === "connect") {
    sessions.set(call.client, connect(call));
    return { features: ["routing", "transport", "isolation", "failover", "cancel"] };
  }
  const session = sessions.get(call.client);
  if (!session) throw new Error(`unknown client ${call.client}`);
  const { db } = session;
  const { topic, key, name, command_id: id } = call;
  switch (call.op) {
    case "close":
      session.release();
      return db.close();
    case "release":
      return session.release();
    case "append":
      return db.append(topic, key, call.events, { expect: call.expect as Expect | undefined, id });
    case "commit": {
      const result = await db.commit(call.streams, { id });
      return { ...result, revisions: result.streams.map((stream) => stream.revision) };
    }
    case "head":
      return db.head(topic, key);
    case "read":
      return read(session, call);
    case "cursor":
      return db.cursor(name);
    case "set_cursor":
      return db.setCursor(name, call.position, { expect: call.expect as string | undefined });
    case "subscribe":
      return subscribe(session, call);
    case "execute":
      return execute(session, call);
    case "cancel":
      return executing.get(call.call)?.abort();
    case "transact":
      return db.transact(call.commands.map((one) => ({ entity: accounts.kind, key: one.key, command: { type: one.command, data: one.data } })));
    case "state":
      return db.state(accounts, key);
    case "delete_entity":
      return db.deleteEntity(accounts, key, { id });
    case "serve":
      return db.serve(accounts, { service: call.service });
  }
  throw new Error(`unknown operation ${call.op}`);
}

function describe(error: unknown) {
  if (!(error instanceof GestaError)) return { code: "driver", message: String(error) };
  return { code: error.code, message: error.message, details: error.details, ids: error.ids };
}

for await (const line of createInterface({ input: process.stdin })) {
  const call = JSON.parse(line) as Call;
  run(call).then(
    (result) => print({ id: call.id, result: result ?? {} }),
    (error: unknown) => print({ id: call.id, error: describe(error) }),
  );
}
for (const { db, release } of sessions.values()) {
  release();
  await db.close();
}
