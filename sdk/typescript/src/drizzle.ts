// A driver and column types for Drizzle, which the application installs itself.

import type { DrizzleConfig } from "drizzle-orm";
import { customType } from "drizzle-orm/sqlite-core";
import { drizzle as proxy, type RemoteCallback, type SqliteRemoteDatabase } from "drizzle-orm/sqlite-proxy";

import { type AdapterOptions, refuseTransaction, Statements } from "./adapter.js";
import type { Client } from "./client.js";
import { GestaError } from "./errors.js";

export type { AdapterOptions };

/** Returns a Drizzle database that reads views and `events`. Describe them with `sqliteTable`. */
export function drizzle<Schema extends Record<string, unknown> = Record<string, never>>(
  client: Client,
  { stale, at, timeoutMs, ...config }: DrizzleConfig<Schema> & AdapterOptions = {},
): SqliteRemoteDatabase<Schema> {
  const statements = new Statements(client, { stale, at, timeoutMs });
  const run: RemoteCallback = async (sql, params, method) => {
    const result = await statements.run(sql, params, "text"); // Drizzle parses JSON itself
    // Object.values would move a column with a name such as "1" to the front.
    const rows = result.rows.map((row) => result.columns.map(({ name }) => row[name]));
    return { rows: method === "get" ? (rows[0] as unknown[]) : rows };
  };
  // The node refuses these too, but Drizzle would replace its message with "Failed query".
  const refusals = { transaction: refuseTransaction, insert: refuseWrite, update: refuseWrite, delete: refuseWrite };
  return Object.assign(proxy(run, refuseTransaction, config), refusals);
}

function refuseWrite(): never {
  throw new GestaError("invalid", "SQL is read-only; to change data, append events or send commands");
}

/** A column of the type `timestamp`. Drizzle's `integer({ mode: "timestamp" })` would misread it. */
export const timestamp = customType<{ data: Date; driverData: Date | string }>({
  dataType: () => "timestamp",
  fromDriver: (value) => new Date(value), // a string within a nested relation
});

/** A column of the type `integer` whose values may exceed 2^53. */
export const bigint = customType<{ data: bigint; driverData: bigint | number }>({
  dataType: () => "integer",
  fromDriver(value) {
    if (typeof value === "number" && Math.abs(value) > Number.MAX_SAFE_INTEGER) {
      throw new GestaError("invalid", "Drizzle rounds integers from 2^53 in a nested relation; use a join instead");
    }
    return BigInt(value);
  },
});
