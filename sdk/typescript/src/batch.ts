// Sends concurrent appends, commands or queries in batches, over AppendStream, ExecuteStream or LookupStream.

import { clearTimeout, setTimeout } from "node:timers";

import { type ErrorCode, GestaError, messageOf } from "./errors.js";
import { ErrorSchema } from "./gen/gesta/v1/log_pb.js";
import { decodeMessage } from "./messages.js";
import { FieldReader, FieldWriter } from "./protobuf.js";
import { canceled, Failure, serverFailure, unavailable } from "./status.js";
import type { Stream } from "./stream.js";
import { deadlineMargin, onAbort } from "./time.js";

/**
 * The limit on a batched request, and the size at which a batch is full. A batch thus fits the smallest message limit
 * that a server can have, and a request that may exceed it cannot end the stream of other calls.
 */
export const MAX_BATCH_BYTES = 32 << 10;
/** How long a stream without calls stays open. gRPC keeps the process alive until then. */
export const IDLE_TIMEOUT_MS = 50;
/** The longest timeout that a server accepts. */
const MAX_SERVER_TIMEOUT_MS = 3_600_000;
/** How much a stream carries through a proxy. By default, nginx cuts a request after 1 MiB. */
const MAX_PROXIED_BYTES = 960 << 10;
/** Covers the framing of a call and its cancellation. */
const CALL_OVERHEAD = 48;

const CALLS_HEADER = "gesta-calls";
/** Asks the server to admit and cancel each command on its own, and to drop the queued ones if their stream is canceled. */
export const commandStreamHeaders = { [CALLS_HEADER]: "independent", "gesta-stream": "drop-on-cancel" };

/** Reports whether the server has confirmed that it can cancel single commands of a stream. */
export function canCancelCalls({ headers }: Stream): boolean {
  return headers?.get(CALLS_HEADER).includes("independent") ?? false;
}

/** Reports whether a proxy may limit the size of a stream. Gesta sends neither header, and Envoy has no limit. */
function mayBeLimited({ headers }: Stream): boolean {
  if (!headers) return true;
  const server = headers.get("server").join();
  return server ? !server.endsWith("envoy") : headers.get("date").length > 0;
}

/** The calls that a stream carries. */
export type CallKind = "append" | "command" | "query";

interface Call {
  request: Uint8Array;
  deadline: number;
  sendBy: number;
  sent: boolean;
  resolve: (response: Uint8Array | undefined) => void;
  reject: (failure: Failure) => void;
  timer: NodeJS.Timeout | undefined;
  detach: (() => void) | undefined;
}

/**
 * Multiplexes calls over one stream, and closes it when it is idle. Each call is one attempt, with the same outcomes as a
 * unary call. No call waits for others to arrive: a batch has those that were made while the previous one was written.
 */
export class Batcher {
  readonly #address: string;
  readonly #stream: Stream;
  readonly #kind: CallKind;
  readonly #payloadField: number; // of the request in a call, and of the response in a reply
  readonly #calls = new Map<number, Call>();
  readonly #batch = new FieldWriter();
  readonly #idleTimer = setTimeout(() => this.#closeIfIdle(), IDLE_TIMEOUT_MS).unref();
  #idleSince = performance.now();
  #lastId = 0;
  #lastSentId = 0;
  #sentCount = 0;
  #sentBytes = 0;
  #maxBytes = MAX_PROXIED_BYTES;
  readonly #canceledIds: number[] = []; // of sent commands, until the server has been notified
  #sending = false;
  #retired = false;
  #closing = false;
  #replied = false;
  #broken = false; // the stream has ended with calls in flight

  constructor(address: string, stream: Stream, kind: CallKind) {
    this.#address = address;
    this.#stream = stream;
    this.#kind = kind;
    this.#payloadField = kind === "query" ? 4 : 2;
    void this.#receive();
    void stream.answered.then(() => {
      if (!mayBeLimited(stream)) this.#maxBytes = Infinity;
      this.#scheduleSend();
    });
  }

  /** Reports whether the stream takes calls. While the process was blocked, an idle one may have ended unnoticed. */
  get open(): boolean {
    if (this.#retired || this.#closing || this.#stream.finished) return false;
    return this.#calls.size > 0 || performance.now() - this.#idleSince < IDLE_TIMEOUT_MS;
  }

  /** Reports whether the stream has not been accepted, or has failed before its first reply. */
  get refused(): boolean {
    return !this.#stream.accepted || (this.#broken && !this.#replied);
  }

  /** Reports whether calls are in flight. */
  get busy(): boolean {
    return this.#calls.size > 0;
  }

  /**
   * Returns the encoded response to a request, or undefined if it was not sent, because it needs another stream or has
   * waited beyond the time `sendBy`. A query that the server has abandoned also returns undefined. Rejects with a Failure,
   * at the latest after `waitMs`.
   */
  call(
    request: Uint8Array,
    timeoutMs: number,
    signal: AbortSignal | undefined,
    sendBy: number,
    waitMs = timeoutMs,
  ): Promise<Uint8Array | undefined> {
    return new Promise((resolve, reject) => {
      const id = ++this.#lastId;
      const call: Call = { request, deadline: performance.now() + timeoutMs, sendBy, sent: false, resolve, reject, timer: undefined, detach: undefined };
      this.#calls.set(id, call);
      const origin = () => (call.sent ? "lost" : "refused");
      if (waitMs !== Infinity) {
        call.timer = setTimeout(() => this.#abandon(id)?.reject(unavailable(`${this.#address} did not respond in time`, origin())), Math.max(Math.ceil(waitMs), 1));
      }
      if (signal) call.detach = onAbort(signal, () => this.#cancel(id, canceled(signal, origin())));
      this.#scheduleSend();
    });
  }

  /** Removes a call before its reply. A query stops only with its stream, which is canceled after the other calls. */
  #abandon(id: number): Call | undefined {
    if (this.#kind === "query" && this.#calls.get(id)?.sent) this.#retire();
    return this.#take(id);
  }

  #cancel(id: number, failure: Failure): void {
    const call = this.#abandon(id);
    call?.reject(failure);
    if (!call?.sent || this.#kind !== "command") return;
    this.#canceledIds.push(id);
    this.#scheduleSend();
  }

  #scheduleSend(): void {
    if (this.#sending) return;
    this.#sending = true;
    process.nextTick(this.#send); // callers that resumed together share a batch
  }

  /** Returns the unsent calls to their callers. The stream is closed when the others have ended. */
  #retire(): void {
    this.#retired = true;
    while (this.#lastSentId < this.#lastId) this.#take(++this.#lastSentId)?.resolve(undefined);
  }

  /** Removes a call, unless it has already ended. */
  #take(id: number): Call | undefined {
    const call = this.#calls.get(id);
    if (!call) return undefined;
    this.#calls.delete(id);
    clearTimeout(call.timer);
    call.detach?.();
    if (this.#calls.size === 0) {
      this.#idleSince = performance.now();
      this.#idleTimer.refresh();
      if (this.#retired && this.#kind === "query") this.#stream.cancel();
    }
    return call;
  }

  /** Sends the next batch. Only one is written at a time, so calls wait here when flow control blocks the stream. */
  readonly #send = (): void => {
    const w = this.#batch;
    const now = performance.now();
    if (this.#canceledIds.length > 0 && this.#stream.accepted) this.#writeCancellations();
    while (this.#lastSentId < this.#lastId && w.length < MAX_BATCH_BYTES && !this.#stream.finished) {
      const call = this.#calls.get(this.#lastSentId + 1);
      const bytes = call ? call.request.length + CALL_OVERHEAD : 0;
      if (this.#sentBytes + bytes > this.#maxBytes) {
        if (this.#stream.accepted) this.#retire(); // otherwise, the response headers may lift the limit
        break;
      }
      this.#lastSentId++;
      if (!call) continue;
      if (now > call.sendBy) {
        this.#take(this.#lastSentId)?.resolve(undefined);
        continue;
      }
      call.sent = true;
      this.#sentCount++;
      this.#sentBytes += bytes;
      writeCall(w, this.#lastSentId, this.#payloadField, call.request, call.deadline - now);
    }
    this.#sending = w.length > 0;
    if (this.#sending) this.#stream.send(w.copy(), this.#send);
    w.reset();
  };

  #writeCancellations(): void {
    if (!canCancelCalls(this.#stream)) return this.#retire(); // an older node drops commands only with their stream
    const w = this.#batch;
    while (this.#canceledIds.length > 0 && w.length < MAX_BATCH_BYTES) {
      const entry = w.begin(1);
      w.varint(1, this.#canceledIds.pop() as number);
      w.varint(5, 1);
      w.end(entry);
    }
  }

  async #receive(): Promise<void> {
    let failure = unavailable(`the call to ${this.#address} ended without a response`, "lost");
    try {
      for (let data; (data = await this.#stream.receive()); ) {
        for (const replies = new FieldReader(data); replies.next(); ) if (replies.field === 1) this.#complete(replies.message());
      }
    } catch (error) {
      // A server that rejects a stream has executed none of its calls. If it ends the stream later, it first answers all
      // that it has accepted, but gRPC may discard those replies. A size limit may have let the first calls pass.
      const rejected = error instanceof Failure && !this.#stream.accepted && (error.error.code !== "too_large" || this.#sentCount <= 1);
      failure = rejected ? error : unavailable(messageOf(error), "lost");
    }
    this.#stream.cancel();
    this.#broken = this.busy;
    const { code, message, details, cause } = failure.error;
    for (const [id, { sent }] of this.#calls) {
      if (!sent && code === "too_large") this.#take(id)?.resolve(undefined); // another call was too large
      const origin = !sent && failure.origin === "lost" ? "refused" : failure.origin;
      this.#take(id)?.reject(new Failure(new GestaError(code, message, { details, cause }), origin, failure.permanent));
    }
    clearTimeout(this.#idleTimer);
  }

  /** Completes the call of an AppendReply, an ExecuteReply or a LookupReply. */
  #complete(reply: FieldReader): void {
    let id = 0;
    let incomplete = false;
    let outcome: Uint8Array | Failure | undefined;
    while (reply.next()) {
      if (reply.field === 1) id = reply.number;
      else if (reply.field === this.#payloadField) outcome = reply.bytes();
      else if (reply.field === 5 && this.#kind === "query") incomplete = reply.number !== 0;
      else if (reply.field === 3) {
        const { code, message, details } = decodeMessage(ErrorSchema, reply.bytes());
        outcome = serverFailure(this.#address, new GestaError(code as ErrorCode, message, { details }));
      }
    }
    this.#replied = true;
    const call = this.#take(id);
    if (incomplete) return call?.resolve(undefined);
    if (outcome === undefined || outcome instanceof Failure) call?.reject(outcome ?? unavailable(`${this.#address} sent a reply without an outcome`, "lost"));
    else call?.resolve(outcome);
  }

  /** Ends an idle stream, and cancels it after another timeout if the server has not ended its side. */
  #closeIfIdle(): void {
    if (this.#calls.size > 0) return;
    if (this.#closing) return this.#stream.cancel();
    this.#closing = true;
    this.#stream.end();
    this.#idleTimer.refresh();
  }
}

/** Writes one call of a batch. The server's timeout is shorter, so that it can report the cause of a delay. */
function writeCall(w: FieldWriter, id: number, field: number, request: Uint8Array, timeoutMs: number): void {
  const call = w.begin(1);
  w.varint(1, id);
  w.bytes(field, request);
  if (timeoutMs !== Infinity) {
    const ms = Math.min(Math.max(Math.floor(timeoutMs - deadlineMargin(timeoutMs)), 1), MAX_SERVER_TIMEOUT_MS);
    const duration = w.begin(3);
    w.varint(1, Math.floor(ms / 1000));
    w.varint(2, (ms % 1000) * 1e6);
    w.end(duration);
  }
  w.end(call);
}
