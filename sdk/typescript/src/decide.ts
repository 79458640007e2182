// The loop that reads events, decides, and appends on the condition that no matching event has been written since.

import type { Cluster } from "./cluster.js";
import { checkArray } from "./codec.js";
import type { AppendCondition, EventQuery } from "./conditions.js";
import { GestaError, invalid } from "./errors.js";
import type { RecordedEvent } from "./events.js";
import { TOMBSTONE } from "./model.js";
import { type CallOptions, checkTimeout } from "./options.js";
import { reader } from "./read.js";
import { MAX_RETRY_DELAY_MS } from "./retry.js";
import { backoff, deadlineMargin, sleep } from "./time.js";

/** Implements `Client.decide`. A commit that may have been stored fails with `unknown_outcome`, so it is never decided again. */
export async function decide<Append, Result>(
  cluster: Cluster,
  topic: string,
  query: EventQuery,
  decision: (events: RecordedEvent[]) => readonly Append[] | Promise<readonly Append[]>,
  { signal, timeoutMs = cluster.settings.timeoutMs }: CallOptions,
  commit: (streams: readonly Append[], options: CallOptions & { condition: AppendCondition }) => Promise<Result>,
): Promise<Result | undefined> {
  checkArray(query, "query");
  if (typeof decision !== "function") throw invalid("decision", "must be a function");
  const deadline = performance.now() + checkTimeout(timeoutMs);
  let conflict: GestaError | undefined;
  const limits = () => {
    const remaining = deadline - performance.now();
    if (remaining > deadlineMargin(timeoutMs)) return { signal, timeoutMs: remaining };
    throw conflict ?? new GestaError("unavailable", `reading and deciding took too long for the timeout of ${timeoutMs} ms; nothing was written`, { details: { reason: "timeout" } });
  };
  for (let attempt = 0; ; attempt++) {
    if (attempt > 0) await sleep(Math.min(backoff(attempt, MAX_RETRY_DELAY_MS), limits().timeoutMs), signal, cluster.closed);
    const read = reader(cluster, { topic }, { query, ...limits() });
    const events = await read.toArray().catch((error: unknown) => {
      if (error instanceof GestaError && error.code === "not_found" && error.details.topic) return undefined;
      if (error instanceof GestaError && error.code === "trimmed") return error; // retention overtook the read
      throw error;
    });
    if (events instanceof GestaError) {
      conflict = events;
      continue;
    }
    const condition = { topic, failIfEventsMatch: query, after: events && read.head };
    const [version, shards = 1] = Buffer.from(condition.after ?? "", "base64url"); // the Go package api/position defines the format
    if (version === 1 && shards > 1) throw invalid("topic", `${topic} has ${shards} partitions; use a topic with one partition`);
    const tombstones = query.some((item) => item.types?.includes(TOMBSTONE));
    const streams = checkArray(await decision((events ?? []).filter((event) => tombstones || event.type !== TOMBSTONE)), "decision");
    if (streams.length === 0) return undefined;
    const options = { condition, ...limits() };
    try {
      return await commit(streams, options);
    } catch (error) {
      if (!(error instanceof GestaError && ["conflict", "trimmed"].includes(error.code) && "condition" in error.details)) throw error;
      conflict = error;
    }
  }
}
