import { get } from "../api/client";
import { pollInterval, useGet, useQuery, type Loaded } from "../api/hooks";
import { useCan } from "../api/session";
import { summarizeSources, summarizeSubscriptions, type Problem, type Source, type Subscription } from "./model";

export const live = { poll: pollInterval };

/** The polling interval for data that changes slowly or is costly to compute. */
export const slow = { poll: 2.5 * pollInterval };

export interface FlowList {
  subscriptions: Subscription[];
  sources: Source[];
  problems?: Problem[];
}

/** Returns empty parameters if the caller may observe, and otherwise null, so that polling causes no denied requests. */
export const useIfObserver = (): object | null => (useCan({ action: "observe" }) ? {} : null);

export function useFlows(): Loaded<FlowList> {
  return useQuery(
    useIfObserver() && "flows",
    async (signal) => {
      const [definitions, { lanes }, { sources }, { problems }] = await Promise.all([
        get("/v1/flows", {}, { signal }),
        get("/v1/subscriptions", {}, { signal }),
        get("/v1/sources", {}, { signal }),
        get("/v1/problems", {}, { signal }),
      ]);
      return {
        subscriptions: summarizeSubscriptions(lanes, definitions.subscriptions, Date.now(), problems),
        sources: summarizeSources(sources, definitions.sources, problems),
        problems,
      };
    },
    live,
  );
}

export const useProblems = (): Problem[] => useGet("/v1/problems", useIfObserver(), live).data?.problems ?? [];

export const useActivity = () => useGet("/v1/topics", { activity: true }, slow);
