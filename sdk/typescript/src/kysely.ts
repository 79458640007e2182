// A dialect for Kysely, which the application installs itself.

import {
  type CompiledQuery,
  type DatabaseConnection,
  type DatabaseIntrospector,
  type Dialect,
  type DialectAdapter,
  type Driver,
  type QueryCompiler,
  type QueryResult,
  SqliteAdapter,
  SqliteQueryCompiler,
  type TableMetadata,
} from "kysely";

import { type AdapterOptions, refuseTransaction, Statements } from "./adapter.js";
import type { Client } from "./client.js";
import type { Table } from "./tables.js";

export type { AdapterOptions };

/** Runs Kysely's queries on views and `events`. Destroying the Kysely instance leaves the client open. */
export class GestaDialect implements Dialect {
  readonly #client: Client;
  readonly #statements: Statements;

  constructor(client: Client, options: AdapterOptions = {}) {
    this.#client = client;
    this.#statements = new Statements(client, options);
  }

  createAdapter(): DialectAdapter {
    return new ConcurrentAdapter();
  }

  createQueryCompiler(): QueryCompiler {
    return new SqliteQueryCompiler();
  }

  createDriver(): Driver {
    return {
      init: () => Promise.resolve(),
      acquireConnection: () => Promise.resolve(new Connection(this.#statements)),
      releaseConnection: () => Promise.resolve(),
      beginTransaction: refuseTransaction,
      commitTransaction: refuseTransaction,
      rollbackTransaction: refuseTransaction,
      destroy: () => Promise.resolve(),
    };
  }

  createIntrospector(): DatabaseIntrospector {
    const getTables = async (): Promise<TableMetadata[]> => (await this.#client.tables()).map(metadataOf);
    const introspector = {
      getSchemas: () => Promise.resolve([]),
      getTables,
      getMetadata: async () => ({ tables: await getTables() }), // only Kysely 0.28 and earlier have this method
    };
    return introspector;
  }
}

/**
 * With SQLite's own adapter, Kysely 0.29 allows one connection at a time. A slow statement would then delay all others,
 * and a statement inside a loop over `stream()` would wait forever.
 */
class ConcurrentAdapter extends SqliteAdapter {
  override get supportsMultipleConnections(): boolean {
    return true;
  }
}

class Connection implements DatabaseConnection {
  readonly #statements: Statements;

  constructor(statements: Statements) {
    this.#statements = statements;
  }

  async executeQuery<R>({ sql, parameters }: CompiledQuery): Promise<QueryResult<R>> {
    const { rows } = await this.#statements.run(sql, parameters, "parsed");
    return { rows: rows as R[] };
  }

  /** Receives the whole result first, because a warning at its end can invalidate it. */
  async *streamQuery<R>(query: CompiledQuery): AsyncIterableIterator<QueryResult<R>> {
    yield await this.executeQuery<R>(query);
  }
}

function metadataOf(table: Table): TableMetadata {
  // The key of a summary can be NULL. Only a summary has a topic but no column _error.
  const isSummary = table.topic !== "" && !table.columns.some(({ name }) => name === "_error");
  return {
    name: table.name,
    isView: table.topic !== "",
    isForeign: false,
    columns: table.columns.map((column) => ({
      name: column.name,
      dataType: column.type || column.observedType,
      isNullable: isSummary || !table.primaryKey.includes(column.name),
      isAutoIncrementing: false,
      hasDefaultValue: false,
    })),
  };
}
