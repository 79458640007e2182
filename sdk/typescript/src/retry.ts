// Retries of unary calls and reconnects of streams.

import type { DescMethod } from "@bufbuild/protobuf";

import type { Cluster } from "./cluster.js";
import type { Connection } from "./connection.js";
import { GestaError } from "./errors.js";
import { type CallOptions, checkTimeout } from "./options.js";
import { CLUSTER_HEADER, Failure } from "./status.js";
import type { Stream } from "./stream.js";
import { backoff, deadlineMargin, sleep, within } from "./time.js";
import { weightOf } from "./windows.js";

/** Allows an isolated node to end a stream, which then resumes on another node. */
const FAILOVER_HEADER = "gesta-failover";

export const MAX_RETRY_DELAY_MS = 500;
/** The time that a server needs to end a waiting command with its cause rather than with an unknown outcome. */
const MIN_SLOW_ATTEMPT_MS = 1000;
/** With less time left, an attempt could only turn a definite failure into an unknown outcome. */
const MIN_ATTEMPT_MS = 5;
export const MAX_RECONNECT_DELAY_MS = 2000;
/** How long a stream must go without a failure before the next one counts as a new outage. */
export const OUTAGE_RESET_MS = 10_000;

/** Describes a call that writes. */
export interface Write {
  /** The IDs that deduplicate the write. Without any, it is not retried after an unknown outcome. */
  ids: readonly string[];
  /** The streaming method over which the write is batched with others. */
  batch?: DescMethod | undefined;
  /** For commands, their kind, which names the window that they occupy. A transaction joins its kinds. */
  kind?: string;
  /** For commands, the names of the queues in which they keep their order. */
  entities?: readonly string[];
  returnsState?: boolean;
}

/** Accumulates the failed attempts of a call, and determines the error that it ends with. */
class Attempts {
  count = 0;

  readonly #write: Write | undefined;
  #last: GestaError | undefined;
  #unknown: GestaError | undefined; // an attempt that may have been written

  constructor(write?: Write) {
    this.#write = write;
  }

  get outcomeUnknown(): boolean {
    return this.#unknown !== undefined;
  }

  /** Records a failure. One that was merely cut short by the deadline is less informative than the one before it. */
  record(failure: Failure, cutShort = false): void {
    this.count++;
    const { error } = failure;
    if (!cutShort || !this.#last) this.#last = error;
    if (failure.definitive) this.#unknown = undefined;
    else if (this.#write && (failure.origin === "lost" || error.code === "unknown_outcome")) this.#unknown ??= error;
  }

  /** Returns the call's error. An unknown outcome stays unknown unless a later attempt failed definitively. */
  error(interruption?: GestaError): GestaError {
    const last = interruption ?? this.#last ?? new GestaError("unavailable", "timed out before the request was sent");
    if (!this.#unknown) return last;
    const advice = this.#write?.ids.length ? "repeat it with the same IDs" : "check whether it was";
    const later = last === this.#unknown ? "" : `; then: ${last.message}`;
    return new GestaError("unknown_outcome", `the write may have been committed, so ${advice}: ${this.#unknown.message}${later}`, {
      details: this.#unknown.details,
      ids: this.#write?.ids ?? [],
      cause: interruption?.cause ?? last,
    });
  }
}

/** Returns the error for a call whose signal is aborted or whose client is closed, and otherwise undefined. */
export function interruption(cluster: Cluster, signal: AbortSignal | undefined): GestaError | undefined {
  if (cluster.closed.aborted) return new GestaError("unavailable", "the client is closed");
  if (signal?.aborted) return new GestaError("unavailable", "the call was canceled", { cause: signal.reason });
  return undefined;
}

/** Reports whether a failure makes the client switch clusters. If so, it adds that to the error's message. */
function switchesCluster(cluster: Cluster, { error }: Failure): boolean {
  if (error.details.reason !== CLUSTER_HEADER || !cluster.rejectedByOtherCluster()) return false;
  error.message += "; the previous cluster has been unreachable for too long, so the client has switched to this one";
  return true;
}

/** Fetches the token if it is stale. Throws a Failure if there is none. */
async function ensureToken(cluster: Cluster, timeoutMs: number, signal: AbortSignal | undefined): Promise<void> {
  try {
    await within(cluster.tokens.refresh(), timeoutMs, signal, cluster.closed);
  } catch (error) {
    throw new Failure(error as GestaError, "refused");
  }
  if (cluster.tokens.current === undefined) throw new Failure(new GestaError("unauthenticated", "timed out waiting for a token"), "refused");
}

/** Fetches the token after a failure, and reports whether the failure was a rejection of a token that has changed. */
async function tokenRenewed(cluster: Cluster, failure: Failure, used: string | undefined, timeoutMs: number, signal?: AbortSignal): Promise<boolean> {
  if (failure.error.code !== "unauthenticated" || !cluster.tokens.renewable || used === undefined) return false;
  await ensureToken(cluster, timeoutMs, signal);
  return cluster.tokens.current !== used;
}

/**
 * Makes a unary call and retries it, with the same IDs, until it succeeds, fails permanently or times out. `decode` can
 * fail an attempt by throwing a Failure.
 */
export async function unary<T>(cluster: Cluster, method: DescMethod, request: Uint8Array, decode: (response: Uint8Array) => T, options: CallOptions, write?: Write): Promise<T> {
  const { signal } = options;
  const timeoutMs = checkTimeout(options.timeoutMs ?? cluster.settings.timeoutMs);
  const deadline = performance.now() + timeoutMs;
  const call = { method, request, decode, signal, write, deadline, margin: deadlineMargin(timeoutMs) };
  if (write?.kind === undefined) return await retry(cluster, call);
  const { queues } = cluster;
  const { kind, entities = [] } = write;
  const ticket = { kind, entities, weight: weightOf(request, write.returnsState), active: false, windows: undefined };
  try {
    const admitted = queues.tryAcquire(ticket) || (await queues.acquire(ticket, timeoutMs - 2 * call.margin, signal, cluster.closed));
    if (!admitted) {
      const message = `timed out behind this client's earlier commands for ${kind}; nothing was written; check the kind's handler`;
      throw interruption(cluster, signal) ?? new GestaError("unavailable", message);
    }
    return await retry(cluster, call);
  } finally {
    queues.release(ticket);
  }
}

interface Call<T> {
  method: DescMethod;
  request: Uint8Array;
  decode: (response: Uint8Array) => T;
  signal: AbortSignal | undefined;
  write: Write | undefined;
  deadline: number;
  margin: number;
}

async function retry<T>(cluster: Cluster, { method, request, decode, signal, write, deadline, margin }: Call<T>): Promise<T> {
  const needsCancellation = signal !== undefined && write?.kind !== undefined && write.batch !== undefined;
  const remaining = () => deadline - performance.now();
  const cutoff = deadline - Math.max(margin / 2, MIN_ATTEMPT_MS);
  const attempts = new Attempts(write);
  let renewed = false;
  for (let first = true; ; first = false) {
    const stopped = interruption(cluster, signal);
    if (stopped) throw attempts.error(stopped);
    const node = cluster.current;
    const began = performance.now();
    let token: string | undefined;
    let failure: Failure;
    try {
      const immediate = first && !cluster.tokens.stale && node.ready;
      if (!immediate) {
        if (cluster.tokens.stale) await ensureToken(cluster, remaining(), signal);
        await node.connect(remaining(), signal, cluster.closed);
      }
      if (needsCancellation && node.cancelsCalls === undefined) await within(node.negotiate(cluster.headers()), remaining() / 2, signal);
      if (signal?.aborted) continue;
      const sendBy = immediate ? Infinity : cutoff;
      if (performance.now() > sendBy) throw attempts.error();
      token = cluster.tokens.current;
      const headers = cluster.headers();
      const batch = needsCancellation && !node.cancelsCalls ? undefined : write?.batch;
      const batcher = batch && node.batcher(batch, headers);
      const encoded = await (batcher ? batcher.call(request, remaining(), signal, sendBy) : node.call(method, request, headers, remaining(), signal));
      if (!encoded) continue;
      const response = decode(encoded);
      cluster.succeeded(node);
      return response;
    } catch (error) {
      if (!(error instanceof Failure)) throw error;
      failure = error;
    }
    const unknownField = failure.error.code === "unsupported" && "field" in failure.error.details;
    const forOlderNode = unknownField && cluster.implicit.remove(method.input, request);
    if (forOlderNode) {
      request = forOlderNode;
      continue;
    }
    attempts.record(failure, failure.origin !== "server" && remaining() < margin);
    if (interruption(cluster, signal)) continue;
    if (!renewed && (await tokenRenewed(cluster, failure, token, remaining(), signal))) {
      renewed = true;
      continue;
    }
    const nodes = cluster.size;
    // During a rolling upgrade, another node may implement the call. Another address may also have another proxy.
    const retryable = failure.permanent ? attempts.count < nodes : failure.retryable;
    if (switchesCluster(cluster, failure) || !retryable) throw attempts.error();
    cluster.failed(node);
    if (attempts.outcomeUnknown && write?.ids.length === 0) throw attempts.error();
    // A server that waited, for example for a handler, answers shortly before the deadline and would wait again.
    if (failure.origin === "server" && remaining() < Math.min(performance.now() - began, MIN_SLOW_ATTEMPT_MS)) throw attempts.error();
    if (attempts.count % nodes === 0) {
      if (!cluster.everConnected && failure.error.cause) throw attempts.error(); // the addresses are probably wrong
      await sleep(Math.min(backoff(attempts.count / nodes, MAX_RETRY_DELAY_MS), remaining() - margin), signal, cluster.closed);
    }
    if (remaining() <= margin + 1) throw attempts.error(interruption(cluster, signal));
  }
}

/** Opens a long-lived stream again and again, moving between nodes and backing off during an outage. */
export class Reconnector {
  readonly #cluster: Cluster;
  readonly #name: string;
  readonly #signal: AbortSignal;
  #node: Connection;
  #token: string | undefined;
  #openedAt = Infinity;
  #failures = 0; // in this outage
  #failedAt = -Infinity;
  #authFailures = 0;
  #accepted = false;

  /** `name` identifies the stream in the log. `signal` ends any waiting. */
  constructor(cluster: Cluster, name: string, signal: AbortSignal) {
    this.#cluster = cluster;
    this.#name = name;
    this.#signal = signal;
    this.#node = cluster.current;
  }

  /** Opens the stream on the current node. `cancel` ends the call. Throws a Failure. */
  async open(method: DescMethod, first: Uint8Array, cancel: AbortSignal): Promise<Stream> {
    const cluster = this.#cluster;
    this.#node = cluster.current;
    this.#token = undefined;
    this.#openedAt = Infinity;
    if (cluster.tokens.stale) await ensureToken(cluster, Infinity, this.#signal);
    await this.#node.connect(Infinity, this.#signal, cancel);
    this.#token = cluster.tokens.current;
    this.#openedAt = performance.now();
    const stream = this.#node.stream(method, first, { ...cluster.headers(), [FAILOVER_HEADER]: "true" }, cancel);
    cluster.discover(this.#node); // an idle stream also needs other nodes to fail over to
    return stream;
  }

  /** Records that the server has sent a message. */
  responded(): void {
    this.#accepted = true;
    this.#authFailures = 0;
    this.#cluster.succeeded(this.#node);
  }

  /**
   * Waits before the next attempt, or throws the error if the failure is permanent. Without a failure, the server has
   * ended the stream. A `bounded` stream belongs to a call with a deadline, so it does not log or wait for a new token.
   * A handler can serve `anyCluster`.
   */
  async recover(failure: Failure | undefined, { bounded = false, anyCluster = false } = {}): Promise<void> {
    const cluster = this.#cluster;
    if (performance.now() - this.#openedAt > OUTAGE_RESET_MS) {
      this.#accepted = true; // an idle subscription receives nothing
      this.#authFailures = 0;
    }
    if (failure?.error.code === "unauthenticated" && cluster.tokens.renewable) return this.#renewToken(failure, bounded);
    if (failure && ((switchesCluster(cluster, failure) && !anyCluster) || !failure.retryable)) throw failure.error;
    cluster.failed(this.#node);
    const outage = this.#accepted ? "lost its connection; reconnecting" : "is waiting for a server";
    const round = this.#countFailure(bounded ? undefined : `${outage}: ${failure?.message ?? "closed by the server"}`) / cluster.size;
    if (!Number.isInteger(round)) return;
    if (bounded && !this.#accepted && failure?.permanent) throw failure.error;
    if (bounded && !cluster.everConnected && failure?.error.cause) throw failure.error;
    await this.#sleep(backoff(round, bounded ? MAX_RETRY_DELAY_MS : MAX_RECONNECT_DELAY_MS));
  }

  /** Waits before the next attempt on the same node. */
  async pause(reason: string): Promise<void> {
    await this.#sleep(backoff(this.#countFailure(reason), MAX_RECONNECT_DELAY_MS));
  }

  /** Returns the number of failures in this outage, and logs the first. */
  #countFailure(message: string | undefined): number {
    if (performance.now() - this.#failedAt > OUTAGE_RESET_MS) this.#failures = 0;
    this.#failedAt = performance.now();
    if (this.#failures === 0 && message) this.#cluster.settings.logger.warn(`${this.#name} ${message}`);
    return ++this.#failures;
  }

  /** A stream that has been accepted before waits for a valid token. Otherwise the client is probably misconfigured. */
  async #renewToken(failure: Failure, bounded: boolean): Promise<void> {
    const renewed = await tokenRenewed(this.#cluster, failure, this.#token, Infinity, this.#signal);
    if (this.#authFailures++ === 0 && renewed) return;
    if (bounded || !this.#accepted) throw failure.error;
    this.#cluster.settings.logger.warn(`${this.#name} is waiting for a new token: ${failure.message}`);
    await this.#sleep(Math.min(1000 * 2 ** (this.#authFailures - 1), 60_000));
    await ensureToken(this.#cluster, Infinity, this.#signal);
  }

  #sleep(ms: number): Promise<void> {
    return sleep(ms, this.#signal, this.#cluster.closed);
  }
}

/** Returns a caught value if it is a Failure, and otherwise throws it again. */
export function asFailure(error: unknown): Failure {
  if (error instanceof Failure) return error;
  throw error;
}
