// Finding the events that were committed together.

import { get, getUrl, url } from "../api/client";
import { eventIdentity, type EventPage, type RecordedEvent } from "./events";

/** Returns the events of an event's commit. It reads shards, so it needs the permission to read all topics. */
export async function readCommit(event: RecordedEvent, signal: AbortSignal): Promise<RecordedEvent[]> {
  const { topics } = await get("/v1/topics", { prefix: event.topic, limit: 1 }, { signal });
  for (const shard of new Set(topics[0]?.partitions)) {
    const commit = await findInShard(shard, event, signal);
    if (commit) return commit;
  }
  return [];
}

/** The events of a commit have one recorded time, so a read from that time starts at or before the commit. */
async function findInShard(shard: number, event: RecordedEvent, signal: AbortSignal): Promise<RecordedEvent[] | undefined> {
  let commit: RecordedEvent[] = [];
  let next: string | undefined = url(`/v1/shards/${shard}/events`, { from: `time:${event.recorded_time}`, commit_ends: true, limit: 200, max_data_bytes: 0 });
  while (next) {
    const page: EventPage = await getUrl(next, { signal });
    for (const other of page.events) {
      if (other.recorded_time !== event.recorded_time) return undefined;
      commit.push(other);
      if (!other.ends_commit) continue;
      if (commit.some((one) => eventIdentity(one) === eventIdentity(event))) return commit;
      commit = [];
    }
    next = page.events.length > 0 ? page.next : undefined;
  }
  return undefined;
}
