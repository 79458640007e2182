import { ApiError, getUrl, url, type Result } from "../api/client";
import { describeNeed, permits, type Identity } from "../api/session";
import { previewBytes, type EventPage, type RecordedEvent } from "../topics/events";
import { startingPoint } from "../topics/timeinput";
import { pageBounds, type Plan, type Source } from "./scan";

type Topics = Result<"/v1/topics">;

/** The part of the cluster to search. */
export interface Scope {
  identity?: Identity;
  /** Without it, all topics are searched. */
  topic?: string;
  /** The oldest recorded time, as in a link. */
  from?: string;
}

/** Lists all topics on which the caller has any permission. */
export async function listTopics(signal: AbortSignal): Promise<Topics["topics"]> {
  const all: Topics["topics"] = [];
  for (let next: string | undefined = url("/v1/topics", { limit: 10000 }); next; ) {
    const page: Topics = await getUrl(next, { signal });
    all.push(...page.topics);
    next = page.next;
  }
  return all;
}

export const topicsIn = async ({ topic }: Scope, signal: AbortSignal): Promise<string[]> => (topic ? [topic] : (await listTopics(signal)).map(({ name }) => name));

/** Returns a source that starts at an address. A topic that the caller may not read is not requested, so that no denial is recorded. */
export function sourceFor({ identity }: Scope, topic: string, address: string): Source {
  const need = { action: "read", topic } as const;
  return permits(identity, need) ? { name: topic, next: address } : { name: topic, error: new ApiError(describeNeed(need), "forbidden") };
}

/** Plans a search of events, from the newest to the oldest. The server merges the shards of each topic. */
export function eventSearch(scope: Scope, filter: { text: string } | { where: string }): Plan<EventPage, RecordedEvent> {
  const params = { ...filter, ...pageBounds, direction: "backwards", until: scope.from && startingPoint(scope.from), max_data_bytes: previewBytes };
  return {
    sources: async (signal) => (await topicsIn(scope, signal)).map((topic) => sourceFor(scope, topic, url("/v1/topics/{topic}/events", { topic, ...params }))),
    results: (page) => page.events,
  };
}
