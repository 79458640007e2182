// What the adapters for Kysely and Drizzle share.

import type { Client } from "./client.js";
import { checkFlag, checkMembers } from "./codec.js";
import { GestaError, invalid } from "./errors.js";
import type { Value } from "./gen/gesta/v1/queries_pb.js";
import { checkTimeout } from "./options.js";
import { decodeValue, type Params, pastPoint, Query, type QueryChannel, type QueryResult, type Row } from "./query.js";

export interface AdapterOptions {
  /** Uses the node's local data, which may miss recent writes. */
  stale?: boolean | undefined;
  /** Runs each statement as of a past point: a time, "-2h" or "pos:POSITION". Its views need `history: true`. */
  at?: Date | string | undefined;
  /** The deadline of each statement. The default is 65,000, or the client's `timeoutMs` if that is longer. */
  timeoutMs?: number | undefined;
}

/** A node may wait 30 s for views, and then run a statement for 30 s. Its error explains more than a timeout would. */
const defaultTimeoutMs = 65_000;

/**
 * Runs typed statements, and reports their warnings, for which an ORM has no place.
 * @internal
 */
export class Statements {
  readonly #channel: QueryChannel;
  readonly #stale: boolean;
  readonly #at: string | undefined;
  readonly #timeoutMs: number;

  constructor(client: Client, options: AdapterOptions) {
    if (typeof (client as Client | undefined)?.queryChannel !== "function") throw invalid("client", "must be a Client");
    checkMembers(options, ["stale", "at", "timeoutMs"], "options");
    this.#channel = client.queryChannel();
    this.#stale = checkFlag(options.stale, "stale");
    this.#at = pastPoint(options.at);
    this.#timeoutMs = checkTimeout(options.timeoutMs ?? Math.max(defaultTimeoutMs, this.#channel.settings.timeoutMs));
  }

  async run(sql: string, params: Params, json: "parsed" | "text"): Promise<QueryResult> {
    const query = new Query<Row>(sql, params, { typed: true, stale: this.#stale, at: this.#at });
    const response = await this.#channel.send(query.request, { timeoutMs: this.#timeoutMs });
    const result = query.result(response, json === "text" ? decodeExceptJson : decodeValue);
    for (const [i, warning] of result.warnings.entries()) {
      const code = result.warningCodes[i];
      if (code === "mismatched_comparison") throw new GestaError("invalid", warning, { details: { warning: code } });
    }
    this.#channel.warnings.report(result);
    return result;
  }
}

function decodeExceptJson(value: Value | undefined): unknown {
  return value?.kind.case === "json" ? value.kind.value : decodeValue(value);
}

/** @internal */
export function refuseTransaction(): Promise<never> {
  const message =
    "SQL transactions are not supported, because each statement has its own snapshot; " +
    "read related data in one statement, and send commands to change data";
  return Promise.reject(new GestaError("unsupported", message));
}
