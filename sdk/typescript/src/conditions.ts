// Event queries and append conditions.

import { checkArray, checkMembers, checkString, checkStrings } from "./codec.js";

/** Matches an event that has one of `types`, or any type if there are none, and all of `tags`. */
export interface QueryItem {
  types?: readonly string[] | undefined;
  tags?: readonly string[] | undefined;
}

/** Matches the events that match any of its items. A query without items matches every event. */
export type EventQuery = readonly QueryItem[];

/** Fails a commit with `conflict` if a topic has a matching event. The topic must be on the commit's shard. */
export interface AppendCondition {
  topic: string;
  failIfEventsMatch: EventQuery;
  /** The `head` of the read on which the commit is based. Only later events count; by default, all do. */
  after?: string | undefined;
}

/** @internal */
export function encodeQuery(query: EventQuery, field: string) {
  const items = checkArray(query, field).map((item, i) => {
    checkMembers(item, ["types", "tags"], `${field}.${i}`);
    return { types: checkStrings(item.types, `${field}.${i}.types`), tags: checkStrings(item.tags, `${field}.${i}.tags`) };
  });
  return { items };
}

/** @internal */
export function encodeConditions(option: AppendCondition | readonly AppendCondition[] = []) {
  return [option].flat().map((condition, i) => {
    const field = Array.isArray(option) ? `condition.${i}` : "condition";
    checkMembers(condition, ["topic", "failIfEventsMatch", "after"], field);
    return {
      topic: checkString(condition.topic, `${field}.topic`),
      failIfEventsMatch: encodeQuery(condition.failIfEventsMatch, `${field}.failIfEventsMatch`),
      after: checkString(condition.after ?? "", `${field}.after`),
    };
  });
}
