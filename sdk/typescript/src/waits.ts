// Waits for a subscription and for an entity's state.

import { types } from "node:util";

import type { Cluster } from "./cluster.js";
import { checkString } from "./codec.js";
import { GestaError, invalid } from "./errors.js";
import { type CallOptions, checkTimeout } from "./options.js";
import { reader } from "./read.js";
import { interruption } from "./retry.js";
import { linked } from "./time.js";
import type { WriteResult } from "./writes.js";

interface StreamId {
  topic: string;
  key: string;
}

/** The streams of each write. They are not members of its result, which applications compare and serialize. */
const streamsOf = new WeakMap<WriteResult, readonly StreamId[]>();

/** Records the streams of a write, and returns its result. */
export function writtenTo<T extends WriteResult>(streams: readonly StreamId[], result: T): T {
  streamsOf.set(result, streams);
  return result;
}

/** Makes the call that waits for a write. A server that cannot limit it to some streams, or to so many, is asked to wait for all. */
export async function waitForWrite(write: WriteResult | string, wait: (request: { position: string; streams: StreamId[] }) => Promise<unknown>): Promise<void> {
  const isResult = typeof write === "object" && (write as unknown) !== null;
  const position = isResult ? checkString(write.position, "write.position") : checkString(write, "write");
  const streams = (isResult ? (streamsOf.get(write) ?? []) : []).map(({ topic, key }) => ({ topic, key }));
  try {
    await wait({ position, streams });
  } catch (error) {
    if (!(hasCode(error, "unsupported") || hasCode(error, "too_large")) || streams.length === 0) throw error;
    await wait({ position, streams: [] });
  }
}

/** Alternates between fetching an entity's state and following its stream until the next event. */
export async function waitForState<T extends { state: unknown; revision: number }>(
  cluster: Cluster,
  stream: StreamId,
  predicate: (state: unknown) => unknown,
  { signal, timeoutMs = cluster.settings.timeoutMs }: CallOptions,
  fetch: (options: CallOptions) => Promise<T>,
): Promise<T> {
  if (typeof predicate !== "function") throw invalid("predicate", "must be a function");
  const limit = checkTimeout(timeoutMs);
  const deadline = performance.now() + limit;
  const [stop, detach] = linked(signal);
  const timer = limit === Infinity ? undefined : setTimeout(() => stop.abort(), limit);
  let seen = 0;
  try {
    while (!stop.signal.aborted) {
      const found = await ignoring("not_found", fetch({ signal, timeoutMs: Math.max(deadline - performance.now(), 1) }));
      if (found && satisfies(predicate, found.state)) return found;
      seen = found?.revision ?? seen;
      try {
        const [next] = await reader(cluster, stream, { from: seen + 1, follow: true, limit: 1, raw: true, signal: stop.signal }).toArray();
        seen = next?.revision ?? seen;
      } catch (error) {
        // With trimmed, events were written and deleted while the read was disconnected.
        if (!(stop.signal.aborted as boolean) && !hasCode(error, "trimmed")) throw error;
      }
    }
  } finally {
    clearTimeout(timer);
    detach();
  }
  const message = `the state of ${stream.topic}/${stream.key} did not satisfy the predicate within ${limit} ms; it is at revision ${seen}`;
  throw interruption(cluster, signal) ?? new GestaError("unavailable", message, { details: { reason: "timeout" } });
}

function satisfies(predicate: (state: unknown) => unknown, state: unknown): boolean {
  const verdict = predicate(state);
  if (types.isPromise(verdict)) throw invalid("predicate", "must be synchronous, because a promise is always truthy");
  return Boolean(verdict);
}

function hasCode(error: unknown, code: GestaError["code"]): boolean {
  return error instanceof GestaError && error.code === code;
}

async function ignoring<T>(code: GestaError["code"], call: Promise<T>): Promise<T | undefined> {
  try {
    return await call;
  } catch (error) {
    if (hasCode(error, code)) return undefined;
    throw error;
  }
}
