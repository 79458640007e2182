import { ApiError, getUrl, url } from "../api/client";
import { follow } from "../api/follow";
import { pollInterval } from "../api/hooks";
import { Store, tabVisible } from "../lib/store";
import { parseTags } from "../lib/tags";
import { previewBytes, type EventPage, type RecordedEvent } from "./events";
import { startingPoint } from "./timeinput";

export interface Filter {
  prefix?: string;
  type?: string;
  /** The tags that an event must all have; see parseTags. */
  tag?: string;
  where?: string;
  /** The oldest time: an RFC 3339 time, or a relative one such as -2h. */
  from?: string;
  /** The newest time. Without it, the feed follows new events. */
  to?: string;
}

/** Together, these limits bound the events that a tab holds to 2,000. */
const maxRows = 1500;
const maxWaiting = 500;

const pageRows = 100;
const flushInterval = 200;

/** One step of a search ends after this many events or milliseconds. The user decides whether to continue. */
const searchBudget = { events: 100_000, time: 5000 };

/** Consecutive events, newest first. A backward read that starts at `from` returns them again. */
interface Chunk {
  from: string;
  events: RecordedEvent[];
}

const count = (chunks: Chunk[]) => chunks.reduce((sum, chunk) => sum + chunk.events.length, 0);

/** The events of a topic that match a filter, newest first. It grows at the top as events arrive, and at the bottom on request. */
export class Feed {
  /** Changes whenever a public field does. */
  readonly version = new Store(0);
  rows: RecordedEvent[] = [];
  /** The net number of rows that were added at the top, with which a table keeps its scroll position. */
  shift = 0;
  /** Counts the times that the feed started again from the newest event. */
  generation = 0;
  /** The number of new events that are not in rows, because the feed is held. */
  unseen = 0;
  /** Whether the newest rows were dropped, so that new events cannot be added without a gap. */
  detached = false;
  connection: "connecting" | "live" | "lost" = "connecting";
  loading = true;
  /** The starting point of the next older page, if there is one. */
  older?: string;
  /** Whether the last search step ended because of its budget. */
  budgetSpent = false;
  scan: { examined: number; time?: string } = { examined: 0 };
  empty: EventPage["empty"];
  /** The error of the last page, and that of the live connection. */
  error?: ApiError;
  liveError?: ApiError;

  #chunks: Chunk[] = [];
  #waiting: Chunk[] = [];
  #held = false;
  #position?: string;
  #abort = new AbortController();
  #live?: AbortController;
  #flushTimer?: ReturnType<typeof setTimeout>;

  constructor(
    readonly topic: string,
    readonly filter: Filter,
  ) {}

  /** Loads and follows events until the returned function is called. */
  open(): () => void {
    const unsubscribe = tabVisible.subscribe(() => this.#connect());
    this.restart();
    return () => {
      unsubscribe();
      this.#abort.abort();
    };
  }

  /** Discards all rows and starts again from the newest event. */
  restart(): void {
    this.#abort.abort();
    this.#abort = new AbortController();
    this.#position = undefined;
    this.#chunks = [];
    this.#waiting = [];
    this.generation++;
    this.unseen = 0;
    this.detached = this.loading = false;
    this.liveError = undefined;
    this.scan = { examined: 0 };
    this.older = this.filter.to ? startingPoint(this.filter.to) : "end";
    void this.loadOlder();
  }

  /** While the feed is held, new events are counted instead of inserted. */
  hold(held: boolean): void {
    this.#held = held;
    if (!held && !this.detached && this.unseen > 0) this.showNewest();
  }

  /** Inserts the unseen events. */
  showNewest(): void {
    if (this.detached || this.unseen > count(this.#waiting)) return this.restart();
    this.#chunks.unshift(...this.#waiting);
    this.shift += this.unseen;
    this.#waiting = [];
    this.unseen = 0;
    while (count(this.#chunks) > maxRows) this.older = this.#chunks.pop()?.from;
    this.#publish();
  }

  /** Loads older events until it has a page of them, reaches the oldest event, or has spent the search budget. */
  async loadOlder(): Promise<void> {
    if (this.loading || this.older === undefined) return;
    const { signal } = this.#abort;
    const deadline = performance.now() + searchBudget.time;
    let [found, examined] = [0, 0];
    this.loading = true;
    this.budgetSpent = false;
    try {
      if (this.older === "end") await this.#findEnd(signal);
      while (this.older !== undefined && found < pageRows && !this.budgetSpent) {
        this.#publish();
        const page = await this.#readPage(this.older, searchBudget.events - examined, signal);
        found += page.events.length;
        examined += page.scan?.examined ?? 0;
        this.budgetSpent = found < pageRows && (examined >= searchBudget.events || performance.now() > deadline);
      }
    } catch (error) {
      if (signal.aborted) return;
      this.error = ApiError.from(error);
    }
    this.loading = false;
    this.#publish();
  }

  /** Fixes the position that separates pages from live events, so that no event is missing or shown twice. */
  async #findEnd(signal: AbortSignal): Promise<void> {
    const { position } = await getUrl<EventPage>(url("/v1/topics/{topic}/events", { topic: this.topic, from: "end", limit: 1, max_data_bytes: 0 }), { signal });
    signal.throwIfAborted();
    this.#position = position ? `pos:${position}` : "start";
    this.older = position && this.#position;
    this.error = undefined;
    this.#connect();
  }

  async #readPage(from: string, maxScan: number, signal: AbortSignal): Promise<EventPage> {
    const until = this.filter.from && startingPoint(this.filter.from);
    const limits = { limit: pageRows, max_scan: maxScan, max_scan_ms: this.scan.examined === 0 ? 150 : 500 };
    const page = await getUrl<EventPage>(this.#url({ from, until, direction: "backwards", order: "recorded", ...limits }), { signal });
    signal.throwIfAborted();
    if (this.older !== from) return page; // the rows above this page were dropped meanwhile
    this.older = page.next && `pos:${page.position}`;
    this.error = undefined;
    this.empty = page.empty;
    this.scan = { examined: this.scan.examined + (page.scan?.examined ?? 0), time: page.scan?.time ?? this.scan.time };
    if (page.events.length > 0) this.#chunks.push({ from, events: page.events });
    while (count(this.#chunks) > maxRows) {
      this.shift -= this.#chunks.shift()?.events.length ?? 0;
      this.detached = true;
    }
    return page;
  }

  #url(params: object): string {
    const { prefix, type, tag, where } = this.filter;
    return url("/v1/topics/{topic}/events", { topic: this.topic, key_prefix: prefix, type, tag: parseTags(tag), where, max_data_bytes: previewBytes, ...params });
  }

  /** Holds a live connection if the tab is visible, and closes it otherwise. */
  #connect(): void {
    this.#live?.abort();
    if (!tabVisible.value || this.#position === undefined) return;
    this.#live = new AbortController();
    void this.#follow(AbortSignal.any([this.#live.signal, this.#abort.signal]));
  }

  async #follow(signal: AbortSignal): Promise<void> {
    this.connection = "connecting";
    while (!signal.aborted) {
      let backlog = 0;
      const error = await follow(this.#url({ from: this.#position }), signal, ({ name, id, data }) => {
        if (id) this.#position = `pos:${id}`;
        if (name === "live") this.connection = "live";
        else if (name === "" && data) this.#receive(data as RecordedEvent);
        else return;
        // After a long interruption, reading the newest page is faster than catching up.
        if (this.connection !== "live" && ++backlog > maxRows && !this.#held && !this.detached) this.restart();
        if (this.#flushTimer === undefined) this.#flushTimer = setTimeout(() => this.#flush(), flushInterval);
      }).catch(ApiError.from);
      if (signal.aborted) return;
      this.connection = "lost";
      this.liveError = error.transient ? undefined : error;
      this.#publish();
      if (!error.transient) return;
      await new Promise((resolve) => setTimeout(resolve, pollInterval / 2));
    }
  }

  #receive(event: RecordedEvent): void {
    if (this.unseen === maxWaiting && !this.#held && !this.detached) this.showNewest();
    if (++this.unseen > maxWaiting) {
      this.#waiting = [];
      return;
    }
    let chunk = this.#waiting[0];
    if (!chunk || chunk.events.length === pageRows) this.#waiting.unshift((chunk = { from: "", events: [] }));
    chunk.events.unshift(event);
    chunk.from = this.#position ?? "end";
  }

  #flush(): void {
    this.#flushTimer = undefined;
    if (this.#abort.signal.aborted) return;
    if (this.#held || this.detached) this.#publish();
    else this.showNewest();
  }

  #publish(): void {
    this.rows = this.#chunks.flatMap((chunk) => chunk.events);
    this.version.set(this.version.value + 1);
  }
}
