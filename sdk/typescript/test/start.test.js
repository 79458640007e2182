// Builds start side by side on a real node. The tests need gesta in PATH.

import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { readFileSync } from "node:fs";
import { describe, test } from "node:test";

import { create } from "@bufbuild/protobuf";
import { EnumValueDescriptorProtoSchema } from "@bufbuild/protobuf/wkt";
import { integer, sqliteTable } from "drizzle-orm/sqlite-core";
import { entity, start } from "gestadb";
import { drizzle } from "gestadb/drizzle";
import { GestaDialect } from "gestadb/kysely";
import { protobuf } from "gestadb/protobuf";
import { server } from "gestadb/testing";
import { Kysely } from "kysely";
import { z } from "zod";

import { saved, shop } from "./shop.js";
import { eventually, memoryLogger, run, timeoutMs } from "./support.js";

const at = new Date("2030-01-02T03:04:05Z");
const save = (db, key, name = key) => db.execute("item", key, { type: "Save", data: { name, at } });
const rows = async (db, ...query) => (await db.query(...query)).rows;

/** Starts a node until the test ends. `launch` starts a build on it. */
async function fixture(t) {
  const logger = memoryLogger();
  const node = await server({ client: { timeoutMs, logger } });
  const clients = [];
  t.after(() => Promise.all(clients.map((db) => db.close())).finally(node.stop));
  const launch = async (options) => {
    const db = await start({ address: node.address, timeoutMs, startTimeoutMs: 2 * timeoutMs, logger, ...options });
    clients.push(db);
    return db;
  };
  const env = { GESTA_ADDR: node.address };
  const gesta = (noun, verb, ...args) => run("gesta", [noun, verb, "--timeout=120s", ...args], { env });
  return { node, launch, env, gesta };
}

/** Runs `action` while build 1 writes and reads, and fails if any of its calls does. */
async function underLoad(db, action) {
  let running = true;
  const load = async () => {
    for (let i = 0; running; i++) {
      await save(db, `k${i % 5}`, `n${i}`);
      assert.deepEqual(await rows(db, "select build1 from items where name = ?", [`n${i}`]), [{ build1: 1 }]);
    }
  };
  await Promise.all([load(), action().finally(() => (running = false))]);
}

/** Returns a kind whose state is the data of its last event. */
function record(kind, schema, changes) {
  const decide = (_, { data }) => ({ events: [{ type: "Saved", data }] });
  const types = { state: schema.partial?.() ?? schema, commands: { Save: schema }, events: { Saved: schema } };
  return entity({ kind, ...types, initial: () => ({}), decide, fold: (_, { data }) => data, ...changes });
}

describe("start", { concurrency: 2 }, () => {
  test("commands prefer the build of their client", async (t) => {
    const { launch } = await fixture(t);
    const builds = [0, 1].map((version) => shop(version, { decide: () => ({ events: [], reply: version }) }));
    const clients = await Promise.all(builds.map((build) => launch({ ...build, resources: "" })));
    const command = { type: "Save", data: { name: "a", at } };
    for (const [version, db] of clients.entries()) {
      for (const entity of [builds[version].kinds[0], "item"]) {
        for (const key of "abcdefgh") {
          const { reply } = await db.execute(entity, key, command);
          const { results } = await db.transact([{ entity, key: `t${key}`, command }]);
          assert.deepEqual([reply, results[0].reply], [version, version]);
        }
      }
    }
  });

  test("racing builds and their web tiers read their own tables in every way", async (t) => {
    const { launch } = await fixture(t);
    const [first, second] = await Promise.all([1, 2, 2].map((version) => launch(shop(version))));
    const web = await launch({ ...shop(2), serve: false, onAttach: assert.fail });
    const { position } = await save(web, "a");
    await assert.rejects(save(first, "b", "a"), { rejectionCode: "not_unique" });
    for (const [db, version] of [[first, 1], [second, 2], [web, 2]]) {
      const column = `build${version}`;
      const sql = `select ${column} from items`;
      const expected = [{ [column]: version }];
      for (let i = 0; i < 3; i++) assert.deepEqual(await rows(db, sql), expected); // a repeated query is batched
      assert.deepEqual(await rows(db, sql, [], { at: `pos:${position}` }), expected);
      const live = db.watch(sql);
      assert.deepEqual((await live.next()).value.rows, expected);
      await live.return();
      const kysely = new Kysely({ dialect: new GestaDialect(db) });
      assert.deepEqual(await kysely.selectFrom("items").select(column).execute(), expected);
      assert.deepEqual(await drizzle(db).select().from(sqliteTable("items", { [column]: integer() })), expected);
      const table = (await db.tables()).find(({ name }) => name === "items");
      assert.ok(table.columns.some(({ name }) => name === column));
    }
    assert.deepEqual(await rows(web, "select max(at) as at from items"), [{ at }]);
    await assert.rejects(web.query("select name from items where at > 5"), { code: "invalid" });
    const undeclared = { type: "Save", data: { name: "c", at, extra: 1 } };
    await assert.rejects(web.execute(shop(2).kinds[0], "c", undeclared), { details: { field: "data.extra" } });
  });

  test("a refused build changes nothing, and the running build does not fail", async (t) => {
    const { launch, gesta } = await fixture(t);
    const db = await launch(shop(1));
    const before = await gesta("get", "view");
    const withResource = (yaml) => ({ ...shop(2), resources: `${shop(2).resources}\n---\n${yaml}` });
    const refusals = [
      [shop(1, { state: saved.extend({ color: z.string() }).partial() }), /color/],
      [shop(2, { events: { Saved: saved.extend({ name: z.string().max(99) }) } }), /Saved/],
      [withResource("{kind: unique, name: other, topic: item, value: state.title}"), /title/],
      [withResource("{kind: view, name: other, topic: item, colums: [name]}"), /colums/],
      [{ ...shop(2), service: "other" }, /shop/],
    ];
    await underLoad(db, async () => {
      for (const [options, message] of refusals) await assert.rejects(launch(options), { message });
    });
    assert.equal(await gesta("get", "view"), before);
  });

  test("a build that is killed at any step starts again, and the running build does not fail", async (t) => {
    const { launch, env } = await fixture(t);
    await underLoad(await launch(shop(1)), async () => {
      for (const [version, step] of [[2, "applied"], [3, "attached"], [4, "ready"]]) {
        await assert.rejects(run(process.execPath, ["test/shop.js", version, step], { env }), { signal: "SIGKILL" });
        const db = await launch(shop(version));
        await save(db, step);
        assert.deepEqual(await rows(db, `select build${version} as n from items where key = ?`, [step]), [{ n: version }]);
        await db.close();
      }
    });
  });

  test("a rehearsal does not get past start, and an old replica does not revert a constraint", async (t) => {
    const { launch, gesta } = await fixture(t);
    await save(await launch(shop(1)), "a");
    const before = await gesta("get", "view");
    // The program would kill itself if start returned.
    await gesta("entities", "rehearse", "--candidate-timeout=120s", "--", process.execPath, "test/shop.js", "2", "ready");
    assert.equal(await gesta("get", "view"), before);

    await launch({ ...shop(1), resources: shop(1).resources.replace("state.name", "state.name.lower()") });
    await assert.rejects(save(await launch(shop(1)), "b", "A"), { rejectionCode: "not_unique" });
  });

  test("only a started build must name the version of an event that has several", async (t) => {
    const { launch, node } = await fixture(t);
    const choice = z.object({ version: z.int().optional() });
    const decide = (_, { data }) => ({ events: [{ type: "Saved", version: data.version }] });
    const kind = (name) => record(name, choice, { events: { Saved: { 0: choice, 1: choice } }, decide });
    const db = await launch({ service: "new", kinds: [kind("new")] });
    await node.client.startServing(kind("old"), { service: "old" });
    await assert.rejects(db.execute("new", "a", { type: "Save" }), { code: "internal", message: /events\.0\.version/ });
    await db.execute("new", "b", { type: "Save", data: { version: 0 } });
    await db.execute("old", "b", { type: "Save" });
    for (const [topic, version] of [["new", 0], ["old", 1]]) {
      assert.deepEqual((await db.read({ topic }).toArray()).map((event) => event.version), [version]);
    }
  });

  test("the resources of Conduit and the columns of Protobuf messages need no types", async (t) => {
    const { launch } = await fixture(t);
    const strings = (...names) => z.object(Object.fromEntries(names.map((name) => [name, z.string()])));
    const account = strings("email", "username", "bio").extend({ image: z.string().nullable() });
    const times = { created: z.date(), updated: z.date() };
    const users = record("user", z.object({ active: z.boolean(), account }));
    const articles = record("article", strings("slug", "author", "title", "description").extend({ tags: z.array(z.string()), ...times }));
    const comments = record("comment", strings("article", "body", "by").extend({ at: z.date() }));
    const resources = readFileSync("test/conduit.yaml", "utf8");
    const db = await launch({ service: "conduit", kinds: [users, articles, comments], resources });
    const put = (kind, key, data) => db.execute(kind, key, { type: "Save", data });

    const ann = { email: "Ann@example.com", username: "ann", bio: "", image: null };
    const article = { slug: "hello", author: "u", title: "Hello", description: "", tags: ["a", "b"], created: at, updated: at };
    await put(users, "u", { active: true, account: ann });
    await put(articles, "a", article);
    await put(comments, "c", { article: "a", body: "Hi", by: "u", at });
    await assert.rejects(put(articles, "b", article), { rejectionCode: "not_unique" });
    const feed = `select u.email, a.tags, t.created, c.created as commented from article_tags t
      join articles a on a.key = t.key join comments c on c.article = a.key join users u on u.key = c.author
      where t.tag = 'b'`;
    assert.deepEqual(await rows(db, feed), [{ email: "ann@example.com", tags: ["a", "b"], created: at, commented: at }]);
    await put(users, "u", { active: false, account: ann });
    assert.deepEqual(await rows(db, feed), []);

    const message = EnumValueDescriptorProtoSchema;
    const labels = record("label", protobuf(message), { initial: () => create(message) });
    const view = "{kind: view, name: labels, topic: label, with_state: true, columns: [name, number]}";
    const other = await launch({ service: "labels", kinds: [labels], resources: view });
    await put(labels, "l", { name: "one", number: 1 });
    const result = await other.query("select name, number from labels");
    assert.deepEqual([result.columns.map(({ type }) => type), result.rows], [["text", "integer"], [{ name: "one", number: 1 }]]);
  });
});

test("a consumer can send commands to its own process while the client closes", async (t) => {
  const { launch } = await fixture(t);
  const kinds = [record("note", z.object({}))];
  const resources = "{kind: subscription, name: notes, topic: note, from: start}";
  const db = await launch({ service: "notes", kinds, resources });
  const write = (key) => db.execute("note", key, { type: "Save", data: {} });
  await write("first");
  let sent = 0;
  await db.subscribe("notes", async () => {
    // A loaded machine may need more time than close allows.
    const setTimer = globalThis.setTimeout;
    const extended = t.mock.method(globalThis, "setTimeout", (callback) => setTimer(callback, timeoutMs));
    void db.close();
    extended.mock.restore();
    // A draining handler still decides the first commands.
    for (; sent < 50; sent++) await write(`k${sent}`);
  });
  assert.equal(sent, 50);
});

test("consume checks its arguments at once, and its deliveries keep their enumerable members", async (t) => {
  const { launch, gesta } = await fixture(t);
  const resources = "{kind: topic, name: orders}\n---\n{kind: subscription, name: mails, topic: orders, from: start}";
  const db = await launch({ service: "mails", kinds: [], resources });
  const ignore = () => undefined;
  await assert.rejects(db.consume("mails", undefined), { code: "invalid" });
  await assert.rejects(db.consume("mails", ignore, { concurrency: 0 }), { code: "invalid" });
  await assert.rejects(db.consume("mails", ignore, { signal: AbortSignal.abort() }), { code: "invalid" });

  const deliveries = [];
  await db.consume("mails", (delivery) => deliveries.push(delivery));
  await db.append("orders", "café", [{ type: "Placed", id: "place/0", source: "/shop" }]);
  await eventually(() => deliveries.length > 0);
  await gesta("subscriptions", "restart", "mails", "--yes");
  await eventually(() => deliveries.at(-1).restart > 0);

  const { state, failures, restart, repeated, late, ...event } = deliveries.at(-1);
  assert.deepEqual([state, failures, typeof repeated, late], [undefined, 0, "boolean", false]);
  await db.append("copies", "a", [event]);
  const text = `5:mails6:orders5:café5:/shop7:place/01:113:${restart}`;
  assert.equal(deliveries.at(-1).idempotencyKey, createHash("sha256").update(text).digest("hex"));

  await db.close();
  await assert.rejects(db.consume("mails", ignore), { code: "unavailable" });
});
