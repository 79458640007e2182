// Kysely and Drizzle against a real node. The tests need gesta in PATH.

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { after, before, describe, test } from "node:test";

import { eq, gt, max, relations, sql, sum } from "drizzle-orm";
import { integer, numeric, real, sqliteTable, text } from "drizzle-orm/sqlite-core";
import { bigint, drizzle, timestamp } from "gestadb/drizzle";
import { GestaDialect } from "gestadb/kysely";
import { server } from "gestadb/testing";
import { Kysely } from "kysely";

import { Queries } from "../dist/gen/gesta/v1/queries_pb.js";
import { connect, fakeServer, memoryLogger, run, timeoutMs } from "./support.js";

const views = `kind: view
name: orders
topic: orders
columns:
  customer: {value: data.customer, type: text}
  total: {value: data.total, type: decimal}
  placed: {value: data.placed, type: timestamp}
  paid: {value: data.paid, type: boolean}
  serial: {value: data.serial, type: integer}
  info: {value: data.info, type: json}
  amount: data.amount
indexes: [[customer]]
---
kind: view
name: customers
topic: customers
columns: {full_name: data.name, city: {value: data.city, type: text}}
summaries:
  cities: {sql: "select city, count(*) as n from customers group by 1"}
---
{kind: view, name: broken, topic: customers, columns: {name: {value: data.name, type: integer}}}
`;

const placed = new Date("2026-03-01T00:30:00+01:00");
const serial = 9007199254740993n;
const first = { customer: "ann", total: "9.50", placed, paid: true, serial, info: { tags: ["gift"] }, amount: 10 };
const nulls = Object.fromEntries(Object.keys(first).map((name) => [name, null]));
const data = {
  "o-1": first,
  "o-2": { customer: "ann", total: "100.10", placed: "2026-03-01T09:00:00Z", paid: false, amount: 20.5 },
  "o-3": { customer: "bob", total: "250", info: "12" },
  "o-4": {},
};
const sums = [{ customer: "ann", total: "109.60" }, { customer: "bob", total: "250" }];

const customers = sqliteTable("customers", { key: text().primaryKey(), fullName: text() });
const orders = sqliteTable("orders", {
  key: text().primaryKey(),
  customer: text(),
  total: numeric(),
  placed: timestamp(),
  paid: integer({ mode: "boolean" }),
  serial: bigint(),
  info: text({ mode: "json" }),
  amount: real(),
});
const schema = {
  customers,
  orders,
  ofCustomers: relations(customers, ({ many }) => ({ orders: many(orders) })),
  ofOrders: relations(orders, ({ one }) => ({ buyer: one(customers, { fields: [orders.customer], references: [customers.key] }) })),
};

describe("a real node", () => {
  const logger = memoryLogger();
  let node, kysely, db;
  before(async () => {
    node = await server({ client: { timeoutMs, logger } });
    await node.client.apply(views);
    for (const key of Object.keys(data)) await node.client.append("orders", key, [{ type: "Placed", data: data[key] }]);
    await node.client.append("customers", "ann", [{ type: "Joined", data: { name: "Ann" } }]);
    await node.client.query("select 1 from orders, customers, broken"); // waits until the views are built
    kysely = new Kysely({ dialect: new GestaDialect(node.client) });
    db = drizzle(node.client, { schema, casing: "snake_case" });
  });
  after(() => node.stop());

  test("Kysely reads and compares all types", async () => {
    const all = kysely.selectFrom("orders").select(Object.keys(first));
    for (const name of ["total", "placed", "paid", "serial", "amount"]) {
      assert.deepEqual(await all.where(name, "=", first[name]).execute(), [first], name);
    }
    const streamed = [];
    for await (const row of all.where("key", "=", "o-4").stream()) streamed.push(row);
    assert.deepEqual(streamed, [nulls]);
  });

  test("tables are described", async () => {
    const { columns, ...table } = (await node.client.tables()).at(-1);
    assert.deepEqual(table, { name: "orders", topic: "orders", primaryKey: ["key"], indexes: [["customer"]], search: [], history: false, historyOf: "" });
    assert.deepEqual(columns.find(({ name }) => name === "amount"), { name: "amount", type: "", observedType: "real" });

    const tables = await kysely.introspection.getTables();
    assert.deepEqual(tables.map(({ name }) => name), ["broken", "customers", "customers_cities", "events", "orders"]);
    const types = Object.fromEntries(tables[4].columns.map((column) => [column.name, [column.dataType, column.isNullable]]));
    assert.deepEqual([types.key, types.total, types.amount], [["text", false], ["decimal", true], ["real", true]]);
  });

  test("a summary is a table whose key can be NULL", async () => {
    const tables = await kysely.introspection.getTables();
    const isNullable = (table, column) => tables.find(({ name }) => name === table).columns.find(({ name }) => name === column).isNullable;
    assert.deepEqual([isNullable("customers_cities", "city"), isNullable("events", "key")], [true, false]);

    const groups = [{ city: null, n: 1 }];
    assert.deepEqual(await kysely.selectFrom("customers_cities").selectAll().execute(), groups);
    assert.deepEqual(await db.select().from(sqliteTable("customers_cities", { city: text(), n: integer() })), groups);
  });

  test("Drizzle reads and compares all types", async () => {
    for (const name of ["total", "placed", "paid", "serial", "amount"]) {
      assert.deepEqual(await db.select().from(orders).where(eq(orders[name], first[name])), [{ key: "o-1", ...first }], name);
    }
    const get = (key) => db.select().from(orders).where(eq(orders.key, key)).get();
    assert.equal((await get("o-3")).info, "12");
    assert.deepEqual(await get("o-4"), { key: "o-4", ...nulls });
    assert.equal(await get("absent"), undefined);
    const latest = await db.select({ placed: max(orders.placed), one: sql`1` }).from(orders);
    assert.deepEqual(latest, [{ placed: new Date(data["o-2"].placed), one: 1 }]);
  });

  test("Drizzle joins tables and nests relations", async () => {
    const ann = { key: "ann", fullName: "Ann" };
    const joined = await db.select().from(orders).innerJoin(customers, eq(orders.customer, customers.key)).orderBy(orders.total).get();
    assert.deepEqual(joined, { orders: { key: "o-1", ...first }, customers: ann });
    assert.deepEqual((await db.query.orders.findFirst({ where: eq(orders.key, "o-2"), with: { buyer: true } })).buyer, ann);

    const nested = await db.query.customers.findFirst({ with: { orders: { columns: { serial: false }, orderBy: orders.total } } });
    assert.deepEqual({ ...nested.orders[0], serial }, joined.orders);
    await assert.rejects(db.query.customers.findMany({ with: { orders: true } }).execute(), { code: "invalid", message: /join/ });
  });

  test("decimal expressions are exact", async () => {
    const total = kysely.fn.sum("total");
    for (const limit of ["99.5", 99.5]) {
      const grouped = kysely.selectFrom("orders").select(["customer", total.as("total")]).groupBy("customer");
      assert.deepEqual(await grouped.having(total, ">", limit).orderBy(total).execute(), sums);
      const selected = db.select({ customer: orders.customer, total: sum(orders.total) }).from(orders);
      assert.deepEqual(await selected.groupBy(orders.customer).having(gt(sum(orders.total), limit)).orderBy(orders.customer), sums);
    }
    const statement = "select sum(total) as total from orders";
    assert.deepEqual((await node.client.query(statement)).rows, [{ total: 359.6 }]);
    assert.deepEqual((await node.client.query(statement, [], { typed: true })).rows, [{ total: "359.60" }]);
  });

  test("writes and transactions are refused", async () => {
    const write = { code: "invalid", message: /commands/ };
    await assert.rejects(kysely.insertInto("orders").values({ key: "o-5" }).execute(), write);
    for (const method of ["insert", "update", "delete"]) assert.throws(() => db[method](orders), write);
    await assert.rejects(kysely.transaction().execute(assert.fail), { code: "unsupported" });
    await assert.rejects(db.transaction(assert.fail), { code: "unsupported" });
    await assert.rejects(db.batch([db.select().from(orders)]), { code: "unsupported" });
  });

  test("a mismatched comparison fails, and other warnings are logged", async () => {
    const mismatched = kysely.selectFrom("orders").select("key").where("placed", ">", "yesterday");
    await assert.rejects(mismatched.execute(), { code: "invalid", details: { warning: "mismatched_comparison" } });
    await assert.rejects(db.select().from(orders).where(gt(orders.total, "much")).execute(), ({ cause }) => cause.code === "invalid");
    assert.deepEqual(await kysely.selectFrom("broken").select("name").execute(), [{ name: null }]);
    assert.match(logger.lines.at(-1), /broken/);
  });
});

test("a statement outlasts the node's limits, and the node must confirm that it is typed", async (t) => {
  let seen;
  const answer = (request, stream) => {
    seen = { stale: request.stale, deadline: Number(stream.getDeadline()) };
    stream.write({ complete: true });
    stream.end();
  };
  const client = connect(t, { address: (await fakeServer(t, [Queries.method.query, answer])).address, timeoutMs: undefined });
  const kysely = new Kysely({ dialect: new GestaDialect(client, { stale: true }) });
  const began = Date.now();
  await assert.rejects(kysely.selectFrom("t").selectAll().execute(), { code: "unsupported" });
  assert.ok(seen.stale && seen.deadline > began + 60_000);
  await assert.rejects(client.watch("select", [], { typed: true }).next(), { code: "unsupported" });
  assert.throws(() => new GestaDialect({ client }), { code: "invalid" });
});

test("both adapters send their point, which the node must confirm", async (t) => {
  const points = [];
  let confirms = true;
  const answer = (request, stream) => {
    points.push(request.at);
    stream.write({ typed: true, at: confirms ? request.at : "", complete: true });
    stream.end();
  };
  const client = connect(t, { address: (await fakeServer(t, [Queries.method.query, answer])).address });
  const kysely = new Kysely({ dialect: new GestaDialect(client, { at: placed }) });
  await kysely.selectFrom("t").selectAll().execute();
  await drizzle(client, { at: "-2h" }).select().from(orders);
  assert.deepEqual(points, ["time:2026-02-28T23:30:00.000Z", "-2h"]);
  confirms = false;
  await assert.rejects(kysely.selectFrom("t").selectAll().execute(), { code: "unsupported" });
  assert.throws(() => drizzle(client, { at: "" }), { code: "invalid" });
});

test("Kysely runs statements concurrently", { timeout: timeoutMs }, async (t) => {
  const answer = (_, stream) => {
    stream.write({ typed: true, complete: true });
    stream.end();
  };
  const client = connect(t, { address: (await fakeServer(t, [Queries.method.query, answer])).address });
  const kysely = new Kysely({ dialect: new GestaDialect(client) });
  // The outer statement's connection is still in use, as it is in a loop over a stream.
  assert.deepEqual(await kysely.connection().execute(() => kysely.selectFrom("t").selectAll().execute()), []);
});

test("the guide runs", async (t) => {
  const node = await server({ client: { timeoutMs } });
  t.after(() => node.stop());
  const page = readFileSync("../../docs/guides/sql-tools.md", "utf8");
  await node.client.apply(/```yaml\n(.*?)```/s.exec(page)[1]);
  for (const [, key, type, json] of page.matchAll(/^\$ gesta append orders\/(\S+) (\S+) '(.*)'$/gm)) {
    await node.client.append("orders", key, [{ type, data: JSON.parse(json) }]);
  }
  const output = await run(process.execPath, ["build/docs/guides/page.js"], { env: { GESTA_ADDR: node.address, FORCE_COLOR: "0" } });
  assert.equal(output, "[ { total: '100.10' } ]\n[ { placed: 2026-03-02T09:00:00.000Z } ]\n");
});
