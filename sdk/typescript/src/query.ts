import { types } from "node:util";

import { create, fromBinary, type MessageInitShape, toBinary } from "@bufbuild/protobuf";
import { timestampFromDate } from "@bufbuild/protobuf/wkt";
import type { StandardSchemaV1 } from "@standard-schema/spec";

import type { Cluster } from "./cluster.js";
import { checkDate, checkString, encode, validateDecoded } from "./codec.js";
import { GestaError, invalid } from "./errors.js";
import { Queries, type QueryRequest, QueryRequestSchema, type QueryResponse, QueryResponseSchema, type Value, type ValueSchema } from "./gen/gesta/v1/queries_pb.js";
import { isLargeInteger, parseQuoting } from "./numbers.js";
import type { CallOptions, Settings } from "./options.js";
import { startingPoint } from "./read.js";
import { asFailure, interruption, Reconnector } from "./retry.js";
import type { Stream } from "./stream.js";
import { dateOf, linked } from "./time.js";
import type { WarningLog } from "./warning-log.js";

/**
 * The values of `?` parameters in order, or of `:name` parameters by name. A value is null, a string, number, bigint,
 * boolean, Date or Uint8Array. Arrays and other objects are sent as JSON.
 */
export type Params = readonly unknown[] | Readonly<Record<string, unknown>>;

/**
 * A row by column name. Timestamps are Dates, decimals are strings, and JSON is parsed. An integer is a number, or a
 * bigint if a number cannot represent it.
 */
export type Row = Record<string, unknown>;

export interface WatchOptions<R = Row> {
  /** A schema, such as a zod object, that validates and converts each row. */
  row?: StandardSchemaV1<unknown, R> | undefined;
  /** Sees at least this position, without contacting the leader. */
  after?: string | undefined;
  /** Uses the node's local data, which may miss recent writes. */
  stale?: boolean | undefined;
  /** Returns expressions with their inferred types, so the sum of decimals is an exact string. `start` implies it. */
  typed?: boolean | undefined;
  /** Cancels the call. */
  signal?: AbortSignal | undefined;
}

export interface QueryOptions<R = Row> extends WatchOptions<R>, CallOptions {
  /** Runs the statement as of a past point: a time, "-2h" or "pos:POSITION". Its views need `history: true`. */
  at?: Date | string | undefined;
}

export interface Column {
  /** The key in each row. A repeated name gets a suffix, as in `key:1`. */
  name: string;
  /** One of text, integer, real, boolean, timestamp, decimal or json. It is empty for most expressions. */
  type: string;
}

export interface QueryResult<R = Row> {
  columns: Column[];
  rows: R[];
  /** The position that the result reflects, for use as `after`. */
  position: string;
  /** For a query of the past, the absolute point as of which it ran: "time:…" or "pos:…". It is otherwise absent. */
  at?: string;
  /** Problems that may make the result incomplete, such as values that do not fit their column. */
  warnings: string[];
  /** A stable code for each warning, such as `mismatched_comparison`. Older nodes send none. */
  warningCodes: string[];
}

/** @internal */
export interface QueryChannel {
  settings: Settings;
  warnings: WarningLog;
  send(request: QueryRequest, options: CallOptions): Promise<QueryResponse>;
}

/** @internal */
export class Query<R> {
  readonly request: QueryRequest;
  readonly #schema: WatchOptions<R>["row"];

  constructor(sql: string, params: Params, options: QueryOptions<R>) {
    const positional = Array.isArray(params);
    if (!positional && Object.prototype.toString.call(params) !== "[object Object]") throw invalid("params", "must be an array or an object");
    this.#schema = options.row;
    this.request = create(QueryRequestSchema, {
      sql: checkString(sql, "sql"),
      params: Object.entries(params).map(([name, value]) => ({ name: positional ? "" : name, value: encodeValue(value, `params.${name}`) })),
      after: checkString(options.after ?? "", "after"),
      at: pastPoint(options.at) ?? "",
      stale: Boolean(options.stale),
      typed: Boolean(options.typed),
    });
  }

  /** Converts the merged responses of one result. */
  result(response: QueryResponse, decode: (value: Value | undefined) => unknown = decodeValue): QueryResult<R> {
    if (this.request.typed && !response.typed) {
      throw new GestaError("unsupported", "the node does not support typed queries; upgrade it");
    }
    if (this.request.at && !response.at) {
      throw new GestaError("unsupported", "the node does not support queries of the past; upgrade it");
    }
    const taken = new Set<string>();
    const columns = response.columns.map((column) => {
      let { name } = column;
      for (let suffix = 1; taken.has(name); suffix++) name = `${column.name}:${suffix}`;
      taken.add(name);
      return { name, type: column.type };
    });
    const rows = response.rows.map(({ values }, index) => {
      const row = Object.fromEntries(columns.map(({ name }, i) => [name, decode(values[i])]));
      return (this.#schema ? validateDecoded(this.#schema, row, `rows.${index}`) : row) as R;
    });
    const { position, at, warnings, warningCodes } = response;
    return { columns, rows, position, ...(at && { at }), warnings, warningCodes };
  }
}

/**
 * Encodes a request. That of a started client is typed and strict, and reads its build's tables.
 * @internal
 */
export function encodeQuery({ buildTables: tables }: Cluster, request: QueryRequest): Uint8Array {
  return toBinary(QueryRequestSchema, tables === undefined ? request : { ...request, tables, typed: true, strict: true });
}

/**
 * Converts a query's `at` to the server's syntax. It returns undefined for the present.
 * @internal
 */
export function pastPoint(at: Date | string | undefined): string | undefined {
  if (at === undefined) return undefined;
  // For an empty string, the node would answer for the present.
  if (!at || typeof at === "number") throw invalid("at", 'must be a Date, or a string such as "-2h" or "pos:POSITION"');
  return startingPoint(at, "at");
}

/** @internal */
export async function* watch<R>(cluster: Cluster, query: Query<R>, signal: AbortSignal | undefined): AsyncGenerator<QueryResult<R>> {
  const [stop, detach] = linked(signal, cluster.closed);
  const reconnector = new Reconnector(cluster, "a live query", stop.signal);
  const request = { ...query.request, follow: true };
  let stream: Stream | undefined;
  try {
    for (;;) {
      const stopped = interruption(cluster, signal);
      if (stopped) throw stopped;
      try {
        stream = await reconnector.open(Queries.method.query, encodeQuery(cluster, request), stop.signal);
        let partial: QueryResponse | undefined;
        for (let frame; (frame = await stream.receive()); ) {
          reconnector.responded();
          const part = fromBinary(QueryResponseSchema, frame);
          partial = partial ? { ...part, columns: partial.columns, typed: partial.typed, rows: partial.rows.concat(part.rows) } : part;
          if (!partial.complete) continue;
          request.after &&= partial.position || request.after; // after a reconnect, the node must not return an older result
          cluster.warnings.report(partial);
          yield query.result(partial);
          partial = undefined;
        }
        await reconnector.recover(undefined);
      } catch (error) {
        const failure = asFailure(error);
        if (!stop.signal.aborted) await reconnector.recover(failure);
      }
    }
  } finally {
    stream?.cancel();
    detach();
  }
}

function encodeValue(value: unknown, field: string): MessageInitShape<typeof ValueSchema> {
  if (value === null) return {};
  if (value === undefined || Number.isNaN(value)) throw invalid(field, "is undefined or NaN; pass null for NULL");
  if (typeof value === "string") return { kind: { case: "text", value: checkString(value, field) } };
  if (typeof value === "boolean") return { kind: { case: "boolean", value } };
  if (typeof value === "number") return { kind: Number.isSafeInteger(value) ? { case: "integer", value: BigInt(value) } : { case: "real", value } };
  if (typeof value === "bigint") {
    if (BigInt.asIntN(64, value) !== value) throw invalid(field, "exceeds a signed 64-bit integer; pass it as a string");
    return { kind: { case: "integer", value } };
  }
  if (types.isDate(value)) return { kind: { case: "timestamp", value: timestampFromDate(checkDate(value, field)) } };
  if (types.isUint8Array(value)) return { kind: { case: "blob", value } };
  const json = Buffer.from(encode(value, field).data).toString();
  // An object such as a decimal number or a URL encodes itself as a string.
  return { kind: json.startsWith('"') ? { case: "text", value: JSON.parse(json) as string } : { case: "json", value: json } };
}

/** @internal */
export function decodeValue(value: Value | undefined): unknown {
  const kind = value?.kind;
  if (kind?.case === "integer") return Number.isSafeInteger(Number(kind.value)) ? Number(kind.value) : kind.value;
  if (kind?.case === "timestamp") return dateOf(kind.value);
  if (kind?.case === "json") return parseQuoting(kind.value, isLargeInteger);
  if (kind?.case === "blob") return new Uint8Array(kind.value);
  return kind?.value ?? null;
}
