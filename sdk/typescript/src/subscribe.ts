import { createHash } from "node:crypto";

import { create, fromBinary, type MessageInitShape, toBinary } from "@bufbuild/protobuf";
import { durationFromMs } from "@bufbuild/protobuf/wkt";

import type { Cluster } from "./cluster.js";
import { checkInteger, checkMembers, checkString, decode } from "./codec.js";
import { invalid, messageOf, Park, Retry, stackOf, truncate } from "./errors.js";
import { decodeEvent, type RecordedEvent } from "./events.js";
import { ConsumeRequestSchema, ConsumeResponseSchema, type Delivery as DeliveryMessage, type VerdictSchema } from "./gen/gesta/v1/consumers_pb.js";
import { RecordedEventSchema } from "./gen/gesta/v1/event_pb.js";
import { Subscriptions } from "./gen/gesta/v1/subscriptions_pb.js";
import type { Logger } from "./options.js";
import { FieldReader } from "./protobuf.js";
import { asFailure, Reconnector } from "./retry.js";
import type { Failure } from "./status.js";
import type { Stream } from "./stream.js";
import { onAbort } from "./time.js";

/** An event that a subscription delivers. */
export interface Delivery extends RecordedEvent {
  /** The entity's state after the event, if the subscription sets `with_state`. Undefined after a deletion. */
  state: unknown;
  /** The number of earlier failed attempts for this event. */
  failures: number;
  /** When the subscription was last restarted, in Unix milliseconds, or 0. Each stream's (restart, revision) increases. */
  restart: number;
  /** Whether the event was already delivered before the subscription was restarted. */
  repeated: boolean;
  /** Whether the event was parked on its own, so that later events of its stream may have been delivered first. */
  late: boolean;
  /**
   * Identifies the event to another system, such as a payment provider. Unlike `id`, it is unique across streams and
   * subscriptions. It is the same on every redelivery, until the subscription is restarted. Every delivery that the SDK
   * passes to a callback has it, but it is not enumerable, so a copy such as `{ ...delivery }` does not.
   */
  readonly idempotencyKey?: string;
}

/**
 * Handles a delivery. The event is acknowledged when the callback has returned and its promise has been fulfilled. The
 * signal is aborted when the server takes the event back, or when `subscribe` stops.
 */
export type DeliveryHandler = (delivery: Delivery, context: { signal: AbortSignal }) => unknown;

export interface SubscribeOptions {
  /** The number of events to handle concurrently, up to 1,000. The default is 1. Each stream stays in order. */
  concurrency?: number | undefined;
  /** Delivers all data as a Uint8Array, without parsing JSON. */
  raw?: boolean | undefined;
  /** Stops the consumer after the callbacks in progress have finished. */
  signal?: AbortSignal | undefined;
}

type Verdict = MessageInitShape<typeof VerdictSchema>;

const MAX_REASON_BYTES = 200;
/** The longest delay that is sent. A much longer one cannot be encoded. */
const MAX_DELAY_MS = 1e12;
/** How long the server has to process the final verdicts. */
const FINAL_ACK_TIMEOUT_MS = 2000;

/**
 * Checks that a callback can handle deliveries.
 * @internal
 */
export function checkHandler(handle: unknown): void {
  if (typeof handle !== "function") throw invalid("handle", "must be a function");
  // Calling a generator function does not run its body, so its events would be acknowledged without being handled.
  if (Object.prototype.toString.call(handle).includes("Generator")) throw invalid("handle", "must not be a generator");
}

/**
 * Checks the arguments, and returns a function that consumes a subscription until `stop` is aborted. With `finish`, that
 * does not abort the signals of the callbacks in progress.
 * @internal
 */
export function subscriber(cluster: Cluster, name: string, handle: DeliveryHandler, options: SubscribeOptions, finish = false) {
  checkMembers(options, ["concurrency", "raw", "signal"], "options");
  const max = checkInteger(options.concurrency ?? 1, "concurrency", 1, 1000);
  const first = toBinary(ConsumeRequestSchema, create(ConsumeRequestSchema, { name: checkString(name, "name"), max }));
  return async (stop: AbortSignal): Promise<void> => {
    const reconnector = new Reconnector(cluster, `the consumer of ${name}`, stop);
    while (!stop.aborted) {
      let failure: Failure | undefined;
      try {
        const stream = await reconnector.open(Subscriptions.method.consume, first, cluster.closed);
        const consumer = new Consumer(name, stream, handle, Boolean(options.raw), cluster.settings.logger);
        await consumer.run(stop, finish, () => reconnector.responded());
      } catch (error) {
        failure = asFailure(error);
      }
      if (!(stop.aborted as boolean)) await reconnector.recover(failure);
    }
  };
}

/** A consumer's connection to one node. */
class Consumer {
  readonly #running = new Map<string, { abort: AbortController; done: Promise<void> }>(); // by attempt ID
  #verdicts: Verdict[] = [];

  constructor(
    private readonly name: string,
    private readonly stream: Stream,
    private readonly handle: DeliveryHandler,
    private readonly raw: boolean,
    private readonly logger: Logger,
  ) {}

  /** Handles deliveries until the stream ends, and then waits for the callbacks in progress. */
  async run(stop: AbortSignal, finish: boolean, responded: () => void): Promise<void> {
    const detach = onAbort(stop, () => void this.#leave(finish));
    try {
      for (let frame; (frame = await this.stream.receive()); ) {
        responded();
        const { deliveries, late } = fromBinary(ConsumeResponseSchema, frame);
        for (const attempt of late) this.#running.get(attempt)?.abort.abort();
        for (const delivery of deliveries) if (!stop.aborted) this.#start(delivery);
      }
    } finally {
      detach();
      this.stream.cancel();
      await this.#interrupt();
    }
  }

  async #interrupt(): Promise<void> {
    for (const { abort } of this.#running.values()) abort.abort();
    await this.#finish();
  }

  async #finish(): Promise<void> {
    await Promise.all([...this.#running.values()].map(({ done }) => done));
  }

  async #leave(finish: boolean): Promise<void> {
    await (finish ? this.#finish() : this.#interrupt());
    this.#flush();
    this.stream.end();
    setTimeout(() => this.stream.cancel(), FINAL_ACK_TIMEOUT_MS).unref();
  }

  #start(message: DeliveryMessage): void {
    const { attempt } = message;
    const abort = new AbortController();
    // The callback starts after it has been registered, because it may stop the consumer.
    const done = Promise.resolve().then(async () => {
      const verdict = await this.#call(message, abort.signal);
      this.#running.delete(attempt);
      if (verdict && this.#verdicts.push({ ...verdict, attempt }) === 1) setImmediate(() => this.#flush());
    });
    this.#running.set(attempt, { abort, done });
  }

  /** Returns the verdict, or undefined for an interrupted attempt, which is redelivered without counting as a failure. */
  async #call(message: DeliveryMessage, signal: AbortSignal): Promise<Verdict | undefined> {
    let result: unknown;
    try {
      result = await this.handle(decodeDelivery(this.name, message, this.raw), { signal });
      if (!(result instanceof Park || result instanceof Retry)) return {};
    } catch (error) {
      result = error;
    }
    try {
      const reason = truncate(messageOf(result), MAX_REASON_BYTES);
      if (result instanceof Park) return { park: true, reason };
      if (result instanceof Retry && !signal.aborted) return { retry: true, after: durationFromMs(Math.min(Math.max(Math.ceil(result.delayMs), 0), MAX_DELAY_MS)), reason };
    } catch (error) {
      result = error; // for example, a delay that is not a number
    }
    if (signal.aborted) return undefined;
    const { topic, key, revision } = message.event ?? create(RecordedEventSchema);
    this.logger.error(`failed to handle ${topic}/${key} at revision ${revision}; it will be redelivered: ${stackOf(result)}`);
    return { retry: true, reason: truncate(messageOf(result), MAX_REASON_BYTES) };
  }

  #flush(): void {
    if (this.#verdicts.length === 0) return;
    this.stream.send(toBinary(ConsumeRequestSchema, create(ConsumeRequestSchema, { verdicts: this.#verdicts })));
    this.#verdicts = [];
  }
}

function decodeDelivery(subscription: string, message: DeliveryMessage, raw: boolean): Delivery {
  const { event = create(RecordedEventSchema), state, failures, restart, repeated, late } = message;
  const delivery = {
    ...decodeEvent(new FieldReader(toBinary(RecordedEventSchema, event)), raw),
    state: state && (raw ? new Uint8Array(state.data) : decode(state)),
    failures,
    restart: Number(restart),
    repeated,
    late,
  };
  // An enumerable member would break a program that passes the rest of a delivery to `append`, which refuses unknown
  // members: `const { state, failures, restart, repeated, late, ...event } = delivery`.
  return Object.defineProperty(delivery, "idempotencyKey", { get: () => idempotencyKey(subscription, message) });
}

/** Returns the key that docs/reference/subscriptions.md specifies for all SDKs. */
function idempotencyKey(subscription: string, message: DeliveryMessage): string {
  const { topic, key, event, revision } = message.event ?? create(RecordedEventSchema);
  const parts = [subscription, topic, key, event?.source ?? "", event?.id ?? "", `${revision}`, `${message.restart}`];
  const text = parts.map((part) => `${Buffer.byteLength(part)}:${part}`).join("");
  return createHash("sha256").update(text).digest("hex");
}
