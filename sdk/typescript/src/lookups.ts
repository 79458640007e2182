// Sends short queries in batches, over LookupStream. A lookup is only an optimization, and is attempted once. Without a
// definite result, the query becomes a call of its own, which retries, fails over and explains errors.

import { fromBinary } from "@bufbuild/protobuf";

import { type Batcher, IDLE_TIMEOUT_MS } from "./batch.js";
import type { Cluster } from "./cluster.js";
import { Lookups } from "./gen/gesta/v1/lookups_pb.js";
import { Queries, type QueryResponse, QueryResponseSchema } from "./gen/gesta/v1/queries_pb.js";
import { type CallOptions, checkTimeout } from "./options.js";
import { asFailure, interruption, unary } from "./retry.js";
import { unavailable } from "./status.js";

const MAX_REQUEST_BYTES = 16 << 10;
/** A larger result would delay the replies behind it. */
const MAX_RESULT_BYTES = 64 << 10;
/** Half of the time after which a node abandons a lookup. */
const MAX_DURATION_MS = 500;
/** A node answers every lookup within a second. */
const MAX_WAIT_MS = 1500;
/** The share of a query's timeout that its lookup may use. The rest remains for running it again. */
const TIMEOUT_SHARE = 1 / 20;
const MAX_STATEMENTS = 1024;
/** How long a node gets no lookups after a stream has failed without a reply, as with an older node or some proxies. */
const RETRY_INTERVAL_MS = 60_000;

/** Sends the queries of a client. Only a statement whose last result was quick and small is sent as a lookup. */
export class QuerySender {
  readonly #cluster: Cluster;
  /** The last duration of each such statement, in milliseconds. */
  readonly #durations = new Map<string, number>();
  /** When a query last began or returned a result. */
  #activeAt = -Infinity;

  constructor(cluster: Cluster) {
    this.#cluster = cluster;
  }

  /** Returns the complete response to an encoded QueryRequest with the statement `sql`. */
  async send(sql: string, request: Uint8Array, options: CallOptions): Promise<QueryResponse> {
    const { signal } = options;
    let timeoutMs = checkTimeout(options.timeoutMs ?? this.#cluster.settings.timeoutMs);
    const began = performance.now();
    const sporadic = began - this.#activeAt > IDLE_TIMEOUT_MS; // a stream for one query costs more than a call
    this.#activeAt = began;
    const fits = request.length <= MAX_REQUEST_BYTES;
    const decode = (encoded: Uint8Array) => {
      const response = fromBinary(QueryResponseSchema, encoded);
      if (!response.complete) throw unavailable("the server ended the query before its result was complete", "lost");
      this.#activeAt = performance.now();
      if (fits) this.#record(sql, this.#activeAt - began, encoded.length);
      return response;
    };
    const waitMs = Math.min(timeoutMs * TIMEOUT_SHARE, MAX_WAIT_MS);
    const expectedMs = this.#durations.get(sql) ?? Infinity;
    if (fits && !sporadic && 2 * expectedMs < waitMs) {
      const response = await this.#lookup(request, decode, timeoutMs, waitMs, signal);
      if (response) return response;
      if (!signal?.aborted) this.#durations.delete(sql);
      timeoutMs = Math.max(timeoutMs - (performance.now() - began), 1);
    }
    return await unary(this.#cluster, Queries.method.query, request, decode, { signal, timeoutMs });
  }

  #record(sql: string, durationMs: number, resultBytes: number): void {
    const durations = this.#durations;
    if (durationMs < MAX_DURATION_MS && resultBytes <= MAX_RESULT_BYTES) durations.set(sql, durationMs);
    else durations.delete(sql);
    if (durations.size > MAX_STATEMENTS) durations.delete(durations.keys().next().value as string);
  }

  /** Returns undefined if the query needs a call of its own. Throws the error that such a call would end with. */
  async #lookup(
    request: Uint8Array,
    decode: (encoded: Uint8Array) => QueryResponse,
    timeoutMs: number,
    waitMs: number,
    signal: AbortSignal | undefined,
  ): Promise<QueryResponse | undefined> {
    const cluster = this.#cluster;
    const node = cluster.current;
    const usable = node.ready && !cluster.tokens.stale && performance.now() >= node.lookupsPausedUntil;
    if (!usable || interruption(cluster, signal)) return undefined;
    let batcher: Batcher | undefined;
    try {
      batcher = node.batcher(Lookups.method.lookupStream, cluster.headers());
      const encoded = await batcher?.call(request, timeoutMs, signal, Infinity, waitMs);
      if (!encoded) return undefined;
      cluster.succeeded(node);
      return decode(encoded);
    } catch (caught) {
      const { error, origin, retryable } = asFailure(caught);
      if (signal?.aborted || error.code === "unauthenticated") return undefined;
      if (batcher?.refused) {
        node.lookupsPausedUntil = performance.now() + RETRY_INTERVAL_MS;
        return undefined;
      }
      const definite = origin === "server" && !retryable && error.code !== "unsupported";
      if (definite) throw error;
      return undefined;
    }
  }
}
