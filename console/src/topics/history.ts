// Random access to the events and states of a stream, which may have millions of revisions.

import { useEffect, useMemo, useState } from "preact/hooks";
import { ApiError, getUrl, request, type Result } from "../api/client";
import { pollInterval, useQuery, type Loaded } from "../api/hooks";
import { previewBytes, readStream, streamUrl, type RecordedEvent, type StreamId } from "./events";

type States = Result<"/v1/entities/{kind}/{key}/states">;
export type State = States["states"][number];

/** The revisions of a stream's oldest and newest events. Without events, first is 0, and head is 0 unless they were removed. */
export interface Bounds {
  first: number;
  head: number;
  /** Changes when events are removed or the stream is recreated. */
  origin: string;
}

export function useBounds(stream: StreamId): Loaded<Bounds> {
  const load = async (signal: AbortSignal): Promise<Bounds> => {
    const end = async (direction: string) => (await readStream(stream, { direction, limit: 1, max_data_bytes: 0 }, signal)).events[0];
    const [oldest, newest] = await Promise.all([end("forwards"), end("backwards")]);
    if (oldest) return { first: oldest.revision, head: Math.max(oldest.revision, newest?.revision ?? 0), origin: String(oldest.offset) };
    const { headers } = await request("head", streamUrl("streams", stream, "events"), undefined, { signal });
    return { first: 0, head: Number(headers.get("Gesta-Revision")), origin: "" };
  };
  return useQuery("bounds", load, { poll: pollInterval });
}

export const readStates = async (stream: StreamId, from: number, to: number, signal?: AbortSignal): Promise<State[]> =>
  (await getUrl<States>(streamUrl("entities", stream, "states", { from, to }), { signal })).states;

const blockSize = 50;
const maxBlocks = 30;

interface Block {
  /** The newest revision that was requested. The stream's last block grows. */
  to: number;
  events: Map<number, RecordedEvent>;
  /** It lacks some revisions if the states are large, or could not be loaded. */
  states: Map<number, State>;
}

export interface History {
  /** Returns the event at a revision: null if it was removed, and undefined if it is not loaded. */
  event: (revision: number) => RecordedEvent | null | undefined;
  state: (revision: number) => State | undefined;
  /** Reports whether the block of a revision is complete. */
  loaded: (revision: number) => boolean;
  error?: ApiError;
  retry: () => void;
}

const blockOf = (revision: number) => Math.floor((revision - 1) / blockSize);
const byRevision = <T extends { revision: number }>(list: T[]) => new Map(list.map((item) => [item.revision, item]));

/** Loads the blocks that contain the given ranges of revisions, in that order. It discards all blocks when epoch changes. */
export function useHistory(stream: StreamId, bounds: Bounds, ranges: [from: number, to: number][], epoch: string): History {
  const blocks = useMemo(() => new Map<number, Block>(), [bounds.origin, epoch]);
  const [, update] = useState({});
  const wanted = new Set<number>();
  for (const [from, to] of ranges) {
    for (let index = blockOf(Math.min(to, bounds.head)); index >= blockOf(Math.max(from, bounds.first)); index--) wanted.add(index);
  }
  const lastOf = (index: number) => Math.min(bounds.head, (index + 1) * blockSize);
  const missing = [...wanted].find((index) => (blocks.get(index)?.to ?? 0) < lastOf(index));

  const query = useQuery(missing === undefined ? null : `${bounds.origin}/${epoch}/${lastOf(missing)}`, async (signal) => {
    const index = missing as number;
    const [from, to] = [Math.max(bounds.first, index * blockSize + 1), lastOf(index)];
    const [page, states] = await Promise.all([
      readStream(stream, { from, limit: to - from + 1, max_data_bytes: previewBytes, with_caller: true }, signal),
      // The state panel reports errors when it loads the selected revision by itself.
      stream.key === "" ? [] : readStates(stream, from, to, signal).catch(() => []),
    ]);
    signal.throwIfAborted();
    blocks.set(index, { to, events: byRevision(page.events), states: byRevision(states) });
    update({});
  });
  useEffect(() => {
    for (const index of blocks.keys()) if (blocks.size > maxBlocks && !wanted.has(index)) blocks.delete(index);
  });

  const loaded = (revision: number) => revision <= (blocks.get(blockOf(revision))?.to ?? 0);
  return {
    event: (revision) => (loaded(revision) ? (blocks.get(blockOf(revision))?.events.get(revision) ?? null) : undefined),
    state: (revision) => blocks.get(blockOf(revision))?.states.get(revision),
    loaded,
    error: query.error,
    retry: query.refresh,
  };
}
