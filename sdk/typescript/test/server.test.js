// The client, the documentation and the bank example against a real node. The tests need gesta in PATH.

import assert from "node:assert/strict";
import { existsSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { dirname, join, resolve } from "node:path";
import { after, before, describe, test } from "node:test";

import { entity } from "gestadb";
import { server } from "gestadb/testing";
import { z } from "zod";

import { accounts } from "../build/examples/typescript/src/account.js";
import { connect, eventually, memoryLogger, run, start, timeoutMs } from "./support.js";

const page = (section) => readFileSync(`../../docs/${section}/typescript.md`, "utf8");
const blocks = (text, language) => [...text.matchAll(new RegExp("```" + language + "\n(.*?)```", "gs"))].map((match) => match[1]);

describe("a real node", { concurrency: true }, () => {
  let node, db, scratch, options;
  before(async () => {
    node = await server({ client: { timeoutMs, logger: memoryLogger() } });
    db = node.client;
    scratch = dirname(node.dataDirectory);
    options = { env: { GESTA_ADDR: node.address }, cwd: scratch };
  });
  after(async () => {
    await node.stop();
    assert.ok(!existsSync(scratch));
  });

  const gesta = (...args) => run("gesta", [...args, "--timeout", "60s"], options);
  const apply = (name, yaml) => {
    writeFileSync(join(scratch, `${name}.yaml`), yaml);
    return gesta("apply", `${name}.yaml`);
  };

  const nodeArgs = (path, args) => ["--import", resolve("test/long-timeout.js"), resolve("build", path), ...args];
  const program = (path, ...args) => run(process.execPath, nodeArgs(path, args), options);
  const background = (t, path, ...args) => start(t, nodeArgs(path, args), options);

  test("every attribute of an event is read back", async () => {
    const envelope = { id: "e-1", type: "Ünïcode", version: 3, time: new Date("1969-07-20T20:17:40.5Z"), source: "/test", metadata: { a: "b" }, tags: ["x", "y"] };
    const binary = Uint8Array.of(0, 255);
    const written = await db.append("attributes", "k", [{ ...envelope, data: { n: 2n ** 64n } }, { type: "B", data: binary }, { type: "E" }, { type: "N", data: null }]);
    const read = (readOptions) => db.read({ topic: "attributes", key: "k" }, readOptions).toArray();
    const [{ recorded, ...first }, ...rest] = await read();
    const data = { n: "18446744073709551616" };
    assert.deepEqual(first, { ...envelope, topic: "attributes", key: "k", revision: 1, offset: written.firstOffset, contentType: "application/json", data });
    assert.equal(recorded.getTime(), (await db.head("attributes", "k")).recorded.getTime());
    assert.deepEqual(rest.map((event) => event.data), [binary, undefined, null]);
    assert.equal(Buffer.from((await read({ raw: true, tags: ["x"] }))[0].data).toString(), JSON.stringify(data));
    assert.deepEqual((await read({ from: 3 })).map((event) => event.type), ["E", "N"]);
    assert.equal((await read({ from: recorded, where: "revision > 1" })).length, 3);
    assert.deepEqual(await read({ after: written.position }), []);
    assert.deepEqual(await read({ limit: 0 }), []);
  });

  test("an append with the same ID is stored once", async () => {
    const append = () => db.append("once", "k", [{ type: "T" }], { id: "request-1", expect: "none" });
    const first = await append();
    assert.deepEqual(await append(), { ...first, repeated: true });
  });

  test("a follower ends when its signal is aborted or its client is closed", async (t) => {
    await db.append("followed", "k", [{ type: "T" }, { type: "T" }]);
    const follow = async (client, signal, stop) => {
      for await (const event of client.read({ topic: "followed" }, { follow: true, signal })) stop(event);
    };
    const controller = new AbortController();
    const seen = [];
    await assert.rejects(follow(db, controller.signal, (event) => controller.abort(seen.push(event))), { code: "unavailable", cause: 1 });
    assert.equal(seen.length, 1);
    const other = connect(t, { address: node.address });
    await assert.rejects(follow(other, undefined, () => void other.close()), /the client is closed/);
  });

  test("an invalid command or event is reported with its path, and nothing is stored", async (t) => {
    const number = z.object({ n: z.number() });
    const strict = entity({
      kind: "strict",
      state: z.null(),
      initial: () => null,
      commands: { Set: number },
      events: { Set: z.object({ n: z.number().positive() }) },
      decide: (_, { data }, context) => ({ events: [{ type: "Set", data }], reply: context }),
      fold: () => null,
    });
    const handler = connect(t, { address: node.address });
    const serving = handler.serve(strict, { service: "strict" });
    for (const target of [strict, "strict"]) {
      await assert.rejects(db.execute(target, "k", { type: "Set", data: { n: "1" } }), (error) => error.code === "invalid" && error.details.field === "data.n");
    }
    await assert.rejects(db.execute(strict, "k", { type: "Set", data: { n: 0 } }), { code: "internal", message: /events\.0\.data\.n/ });
    const { reply, revision, state } = await db.execute(strict, "k", { type: "Set", data: { n: 1 } }, { id: "c", expect: "none", metadata: { actor: "ann" }, returnState: true });
    assert.deepEqual([revision, state, reply.key, reply.id, reply.revision, reply.metadata.actor], [1, null, "k", "c", 0, "ann"]);
    await assert.rejects(db.serve(strict, { service: "another" }), { code: "exists" });
    await handler.close();
    await serving;
  });

  test("the overview follows a topic", async (t) => {
    const overview = background(t, "programs/overview.js");
    await db.append("show", "friday", [{ type: "Reserved", data: { seats: 2 } }]);
    await eventually(() => overview.lines.length > 0);
    assert.deepEqual(overview.lines, ["friday 1 Reserved"]);
  });

  test("the reference runs", async () => {
    await apply("mailer", blocks(page("reference"), "yaml").join("---\n"));
    assert.match(await program("docs/reference/page.js"), /o-1 is paid\n[^]*mailing Paid for o-1\n/);
  });

  test("the bank example serves accounts, and its read model survives a crash and a rebuild", async (t) => {
    const handler = background(t, "examples/typescript/src/handler.js");
    await eventually(() => handler.lines.length > 0);
    const send = (key, type, data) => db.execute(accounts, key, { type, data });
    await send("ann", "Open", { owner: "Ann", limit: 100 });
    await send("bob", "Open", { owner: "Bob Hannigan" });
    await send("ann", "Hold", { id: "h", amount: 30 });
    assert.deepEqual((await send("ann", "Capture", { id: "h" })).reply, { balance: -30, available: 70 });
    await assert.rejects(send("ann", "Withdraw", { amount: 71 }), { code: "rejected", rejectionCode: "insufficient_funds" });

    await apply("search", "kind: subscription\nname: account-search\ntopic: account\nwith_state: true\n");
    const serveSearch = () => background(t, "examples/typescript/src/search.js", "serve");
    const find = async () => {
      await gesta("subscriptions", "wait", "account-search");
      return program("examples/typescript/src/search.js", "find", "ANN");
    };
    let search = serveSearch();
    assert.equal(await find(), "ann Ann -30\nbob Bob Hannigan 0\n");
    await search.stop("SIGKILL");
    await send("ann", "Deposit", { amount: 30 });
    await send("ann", "Close");
    await send("bob", "Deposit", { amount: 7 });
    search = serveSearch();
    assert.equal(await find(), "bob Bob Hannigan 7\n");
    assert.equal(await search.stop("SIGTERM"), 0);

    rmSync(join(scratch, "accounts.jsonl"));
    await gesta("subscriptions", "restart", "account-search", "--yes");
    serveSearch();
    assert.equal(await find(), "bob Bob Hannigan 7\n");
    assert.equal(await handler.stop("SIGTERM"), 0);
  });
});

test("the fixture reports why a node did not start", async () => {
  await assert.rejects(server({ binary: "./no-such-program" }), /ENOENT; install gesta/);
  await assert.rejects(server({ args: ["--no-such-flag"] }), /no-such-flag/);
});
