// The server knows an entity kind only while it has a handler. Without one, the kind is recognized by its events.

import { useMemo, useState } from "preact/hooks";
import { ApiError, getUrl, url } from "../api/client";
import { pollInterval, useGet, useQuery } from "../api/hooks";
import { permits, useSession } from "../api/session";
import type { EventPage } from "./events";

/** Returns the entity kinds that have a handler. */
export const useKinds = (prefix: string) => useGet("/v1/entities", { prefix }, { poll: 2 * pollInterval });

/** Matches the events of commands: they have a cause, and the command's ID with a number. So does the tombstone of any stream. */
const decided = 'type != "gesta.deleted" && has(metadata.causation_id) && id.matches("/[0-9]+$")';

/** Reports whether a handler has decided any of a topic's newest events. */
export async function hasEntities(topic: string, signal: AbortSignal): Promise<boolean> {
  const params = { topic, where: decided, direction: "backwards", limit: 1, max_scan: 100, max_data_bytes: 0 };
  return (await getUrl<EventPage>(url("/v1/topics/{topic}/events", params), { signal })).events.length > 0;
}

/**
 * Returns those of the topics that hold entities but have no handler. `served` lists the kinds with a handler, and is
 * undefined while they load. Each topic is read once, and only if the caller may read it.
 */
export function useUnserved(topics: string[], served: { name: string }[] | undefined): string[] {
  const { identity } = useSession();
  const known = useMemo(() => new Map<string, boolean>(), []);
  const [, update] = useState({});
  const attached = new Set(served?.map(({ name }) => name));
  for (const name of attached) known.set(name, true);
  const next = served && topics.find((topic) => !known.has(topic) && permits(identity, { action: "read", topic }));
  useQuery(next ?? null, async (signal) => {
    const topic = next as string;
    const found = await hasEntities(topic, signal).catch(ApiError.from);
    signal.throwIfAborted();
    known.set(topic, found === true);
    update({});
    // A topic that cannot be read now must not delay the others, so it is read again later.
    if (found instanceof ApiError && found.transient) {
      setTimeout(() => {
        if (known.get(topic)) return;
        known.delete(topic);
        update({});
      }, pollInterval);
    }
  });
  return served ? topics.filter((topic) => known.get(topic) && !attached.has(topic)) : [];
}
