import { create, fromBinary, type MessageInitShape, toBinary } from "@bufbuild/protobuf";

import type { Cluster } from "./cluster.js";
import { GestaError, messageOf } from "./errors.js";
import { HandlerFrameSchema, ResultSchema, Runtime, type ServerFrame, ServerFrameSchema } from "./gen/gesta/v1/runtime_pb.js";
import { decodeMessage, encodeMessage } from "./messages.js";
import { checkTimeout, type Logger } from "./options.js";
import { FieldWriter } from "./protobuf.js";
import { asFailure, Reconnector } from "./retry.js";
import { type Accept, Secondaries } from "./secondaries.js";
import type { Service } from "./service.js";
import { type Failure, unavailable } from "./status.js";
import type { Stream } from "./stream.js";
import { linked, onAbort, sleep, within } from "./time.js";
import { SessionCache, Worker } from "./worker.js";

export interface ServeOptions {
  /** The name that all processes of the service share: 1 to 128 characters of [a-z0-9._-]. */
  service: string;
  /** The program's version, for display. */
  build?: string | undefined;
  /** The name of this process within the service. By default, the server assigns one. */
  process?: string | undefined;
  /** The maximum number of commands in flight to this process from one node. The default is 1,024. */
  credit?: number | undefined;
  /** The limit on the encoded size of the cached states. The default is 64 MiB. */
  cacheBytes?: number | undefined;
  /** Called with the node's ID each time a server accepts the handler. */
  onAttach?: ((nodeId: string) => void) | undefined;
  /** Stops the handler after the commands in progress have been decided. */
  signal?: AbortSignal | undefined;
}

export interface StartServingOptions extends ServeOptions {
  /** How long to wait for a server to accept the handler. The default is 60 seconds. */
  timeoutMs?: number | undefined;
}

/** A handler that serves in the background. */
export interface Serving extends AsyncDisposable {
  /** Stops the handler, and resolves after the commands in progress have been decided. */
  stop(): Promise<void>;
}

/** The response header with which a node confirms that it records command fields. */
const ROUTING_HEADER = "gesta-routing";
/** The response header with the size of the largest frame that a node reads. Older nodes omit it. */
const MAX_FRAME_HEADER = "gesta-max-frame-bytes";
export const STARTUP_TIMEOUT_MS = 60_000;
/** How long a handler that serves in the background waits after a failure. */
export const RESTART_DELAY_MS = 5000;
/** How long a handler that is stopping waits for the server to move its entities. */
export const DRAIN_TIMEOUT_MS = 10_000;
/** How long the server has to process the last results after Goodbye. */
const GOODBYE_TIMEOUT_MS = 2000;
/** The size at which results are sent without waiting for more. */
const RESULT_FRAME_BYTES = 256 << 10;

const encodeFrame = (frame: MessageInitShape<typeof HandlerFrameSchema>) => toBinary(HandlerFrameSchema, create(HandlerFrameSchema, frame));

/**
 * Serves entities until `stop` is aborted.
 * @internal
 */
export async function serve(cluster: Cluster, service: Service, stop: AbortSignal, onAttach: ServeOptions["onAttach"]): Promise<void> {
  const { models, build } = service;
  const { acceptsInvitations, started } = service.hello;
  const hello = encodeFrame({ hello: service.hello });
  const cache = new SessionCache(service.cacheBytes);
  const { logger, strict } = cluster.settings;
  const reconnector = new Reconnector(cluster, `the handler of ${service.hello.service}`, stop);
  const attach = (stream: Stream) => new Attachment(stream, new Worker(models, cache, logger, { strict, started }), logger);
  const secondaries = new Secondaries(cluster, hello, (stream, signal) => attach(stream).run(signal));
  const servePrimary = async () => {
    while (!stop.aborted) {
      let attachment: Attachment | undefined;
      let failure: Failure | undefined;
      const [primary, detach] = linked(stop);
      try {
        const stream = await reconnector.open(Runtime.method.attach, hello, cluster.closed);
        const attached = (nodeId: string) => {
          reconnector.responded();
          build.onOlderNode = !stream.headers?.get(ROUTING_HEADER).length;
          onAttach?.(nodeId);
        };
        attachment = attach(stream);
        await attachment.run(stop, attached, acceptsInvitations ? secondaries.acceptUntil(primary.signal) : undefined);
      } catch (error) {
        failure = asFailure(error);
        if (attachment?.welcomed && failure.error.code === "internal") failure = unavailable(failure.message, "lost");
      } finally {
        primary.abort();
        detach();
      }
      if (stop.aborted as boolean) return;
      if (!failure) cluster.tokens.expire(); // the server drains a handler whose token is about to expire
      await reconnector.recover(failure, { anyCluster: true });
    }
  };
  await cluster.implicit.serving(build, () => servePrimary().finally(() => secondaries.ended()));
}

/** Runs a background job of a client. The job's signal is aborted with `signal`, and when the client closes. */
export type Run = (signal: AbortSignal, job: (stop: AbortSignal) => Promise<void>) => Promise<void>;

/**
 * Serves entities in the background, and resolves once a server has accepted the handler.
 * @internal
 */
export async function startServing(cluster: Cluster, service: Service, { timeoutMs, ...options }: StartServingOptions, run: Run): Promise<Serving> {
  const limit = checkTimeout(timeoutMs ?? STARTUP_TIMEOUT_MS);
  const [stopper, detach] = linked(options.signal);
  const accepted = new AbortController();
  const onAttach = (nodeId: string) => {
    options.onAttach?.(nodeId);
    accepted.abort();
  };
  const running = run(stopper.signal, async (stop) => {
    for (; !stop.aborted; await sleep(RESTART_DELAY_MS, stop)) {
      try {
        await serve(cluster, service, stop, onAttach);
      } catch (error) {
        if (!accepted.signal.aborted) throw error;
        cluster.settings.logger.error(`the handler of ${options.service} failed; retrying in ${RESTART_DELAY_MS / 1000} s: ${messageOf(error)}`);
      }
    }
  }).finally(detach);
  const stop = async () => {
    stopper.abort();
    await running;
  };
  const canceled = await within(running.then(() => true), limit, accepted.signal);
  if (accepted.signal.aborted) return { stop, [Symbol.asyncDispose]: stop };
  await stop();
  throw new GestaError("unavailable", canceled ? "the call was canceled" : `no server accepted the handler of ${options.service} within ${limit} ms; check the address and the server`);
}

/**
 * Splits a frame of results that exceeds `maxBytes`, because it would end the attachment for all entities. A task fails if
 * its result alone does not fit.
 */
function splitFrame(frame: Uint8Array, maxBytes: number): Uint8Array[] {
  if (frame.length <= maxBytes) return [frame];
  const { results, credit } = fromBinary(HandlerFrameSchema, frame);
  const parts = results.map((result) => {
    const part = encodeFrame({ results: [result] });
    if (part.length <= maxBytes) return part;
    const message = `its result of ${part.length} bytes does not fit in a message of ${maxBytes}; reduce the size of the state or the events`;
    return encodeFrame({ results: [{ taskId: result.taskId, failure: { message } }] });
  });
  return [...parts, encodeFrame({ credit })];
}

/** A handler's connection to one node. Its cached states end with it. */
class Attachment {
  welcomed = false;

  readonly #results = new FieldWriter(); // the next HandlerFrame
  #credit = 0;
  #maxFrameBytes = Infinity;
  #writes = 0; // in progress
  #timer: NodeJS.Timeout | undefined;

  constructor(
    private readonly stream: Stream,
    private readonly worker: Worker,
    private readonly logger: Logger,
  ) {}

  async run(stop: AbortSignal, attached?: (nodeId: string) => void, accept?: Accept): Promise<void> {
    const detach = onAbort(stop, () => this.#drain());
    try {
      for (let data; (data = await this.stream.receive()); ) {
        const frame = decodeMessage(ServerFrameSchema, data);
        if (frame.welcome) {
          this.welcomed = true;
          this.#maxFrameBytes = Number(this.stream.headers?.get(MAX_FRAME_HEADER)[0] ?? Infinity);
          attached?.(frame.welcome.nodeId);
        }
        this.#process(frame);
        for (const invitation of frame.invitations) accept?.(invitation);
      }
    } finally {
      detach();
      clearTimeout(this.#timer);
      this.stream.cancel();
      this.worker.close();
    }
  }

  #process({ evicts, tasks, faults, warnings, drain }: ServerFrame): void {
    for (const evict of evicts) this.worker.evict(evict);
    for (const task of tasks) {
      const result = this.worker.process(task);
      if (!result) continue;
      this.#results.bytes(HandlerFrameSchema.field.results.number, encodeMessage(ResultSchema, result));
      this.#credit += Math.max(task.commands.length, 1);
      if (this.#results.length >= RESULT_FRAME_BYTES) this.#flush();
    }
    if (this.#writes === 0) this.#flush();
    for (const { kind, key, code, message } of faults) this.logger.error(`the server rejected a result for ${kind}/${key}: ${code}: ${message}`);
    for (const { message } of warnings) this.logger.warn(message);
    if (drain) this.#goodbye("finished"); // tasks are synchronous, so none is in progress
  }

  /** Sends the results. Those that are ready before the frame has been written share the next one. */
  #flush(): void {
    if (this.#results.length === 0) return;
    this.#results.varint(HandlerFrameSchema.field.credit.number, this.#credit);
    const frames = splitFrame(this.#results.copy(), this.#maxFrameBytes);
    this.#results.reset();
    this.#credit = 0;
    for (const frame of frames) {
      this.#writes++;
      this.stream.send(frame, () => {
        if (--this.#writes === 0) this.#flush();
      });
    }
  }

  #drain(): void {
    if (!this.welcomed) return this.stream.cancel();
    this.stream.send(encodeFrame({ drain: { reason: "process is shutting down" } }));
    this.#timer ??= setTimeout(() => this.#goodbye("drain timed out"), DRAIN_TIMEOUT_MS);
  }

  #goodbye(reason: string): void {
    this.#flush();
    this.stream.send(encodeFrame({ goodbye: { reason } }));
    this.stream.end();
    clearTimeout(this.#timer);
    this.#timer = setTimeout(() => this.stream.cancel(), GOODBYE_TIMEOUT_MS);
  }
}
