// Searches that have no index. They read pages from several sources in turn, in steps that the user can stop.

import { useLayoutEffect, useMemo } from "preact/hooks";
import { ApiError, getUrl } from "../api/client";
import { token } from "../api/token";
import { Store, useStore } from "../lib/store";

/** A topic or shard, with the progress of the search in it. */
export interface Source {
  name: string;
  /** The address of its next page. It is undefined once the search has reached its end. */
  next?: string;
  /** The recorded time that the search has reached. */
  time?: string;
  /** The number of entities whose states were unavailable, and the first reason. */
  unavailable?: number;
  reason?: string;
  /** The error of its last page. The next step requests that page again. */
  error?: ApiError;
}

interface Page {
  next?: string;
  scan?: { examined: number; time?: string; opaque?: number; unavailable?: number; reason?: string };
}

export interface Plan<P, T> {
  sources: (signal: AbortSignal) => Promise<Source[]>;
  results: (page: P, source: Source) => T[];
  /** The duration of a step in milliseconds. */
  stepTime?: number;
}

/** The bounds of one page. */
export const pageBounds = { max_scan_ms: 500 };

/** A step ends once it has found this many results. */
const stepResults = 200;

/** A search ends once it has this many results, which bounds the memory of a tab. */
const maxResults = 2000;

/** A page runs two searches at most, and a browser opens only six connections to a node. */
const concurrentPages = 2;

export class Scan<T, P extends Page = Page> {
  /** Changes whenever a public field does. */
  readonly version = new Store(0);
  /** Undefined until the sources have been listed. */
  sources?: Source[];
  results: T[] = [];
  examined = 0;
  /** The number of binary payloads, which were searched only as bytes. */
  opaque = 0;
  running = false;
  /** The error of listing the sources. */
  error?: ApiError;

  /** The sources with more pages, starting with the one that has waited longest. */
  #queue = new Set<Source>();
  #abort = new AbortController();

  constructor(private readonly plan: Plan<P, T>) {}

  get complete(): boolean {
    return this.sources !== undefined && this.#queue.size === 0;
  }

  get full(): boolean {
    return this.results.length >= maxResults;
  }

  /** Cancels the requests in flight. The next step repeats them. */
  stop(): void {
    this.#abort.abort();
    this.running = false;
    this.#publish();
  }

  /** Reads pages until the sources end or fail, or until the step's budget is spent. */
  async step(): Promise<void> {
    if (this.running) return;
    const { signal } = (this.#abort = new AbortController());
    this.running = true;
    this.error = undefined;
    this.#publish();
    try {
      if (!this.sources) {
        const sources = await this.plan.sources(signal);
        signal.throwIfAborted();
        this.sources = sources;
        this.#queue = new Set(sources.filter((source) => source.next));
      }
      const deadline = performance.now() + (this.plan.stepTime ?? 10_000);
      const enough = Math.min(maxResults, this.results.length + stepResults);
      const waiting = [...this.#queue];
      const work = async () => {
        for (let source = waiting.shift(); source; source = waiting.shift()) {
          await this.#readPage(source, signal);
          if (source.next && !source.error) waiting.push(source);
          if (performance.now() > deadline || this.results.length >= enough) return;
        }
      };
      await Promise.all(Array.from({ length: concurrentPages }, work));
    } catch (error) {
      if (signal.aborted) return;
      this.error = ApiError.from(error);
    }
    this.running = false;
    this.#publish();
  }

  async #readPage(source: Source, signal: AbortSignal): Promise<void> {
    const page = await getUrl<P>(source.next ?? "", { signal }).catch(ApiError.from);
    signal.throwIfAborted();
    if (page instanceof ApiError) {
      source.error = page;
    } else {
      const { examined = 0, opaque = 0, unavailable = 0, time = source.time, reason } = page.scan ?? {};
      Object.assign(source, { next: page.next, time, error: undefined, unavailable: (source.unavailable ?? 0) + unavailable, reason: source.reason ?? reason });
      this.examined += examined;
      this.opaque += opaque;
      this.results = [...this.results, ...this.plan.results(page, source)];
    }
    this.#queue.delete(source);
    if (source.next) this.#queue.add(source);
    this.#publish();
  }

  #publish(): void {
    this.version.set(this.version.value + 1);
  }
}

/** Runs the first step of a search. It stops when the component is removed, and starts again when the token changes. */
export function useScan<T, P extends Page>(plan: Plan<P, T>): Scan<T, P> {
  const credentials = useStore(token);
  const scan = useMemo(() => new Scan(plan), [credentials]);
  useLayoutEffect(() => {
    void scan.step();
    return () => scan.stop();
  }, [scan]);
  useStore(scan.version);
  return scan;
}
