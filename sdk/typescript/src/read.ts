import { create, toBinary } from "@bufbuild/protobuf";

import type { Cluster } from "./cluster.js";
import { checkDate, checkInteger, checkMembers, checkString, checkStrings } from "./codec.js";
import { encodeQuery, type EventQuery } from "./conditions.js";
import { GestaError, invalid } from "./errors.js";
import { decodeEvent, MAX_UINT32, type RecordedEvent } from "./events.js";
import { FilterSchema, Log, ReadOrder, type ReadRequest, ReadRequestSchema, StreamRefSchema } from "./gen/gesta/v1/log_pb.js";
import { type CallOptions, checkTimeout } from "./options.js";
import { FieldReader } from "./protobuf.js";
import { asFailure, interruption, Reconnector } from "./retry.js";
import type { Failure } from "./status.js";
import type { Stream } from "./stream.js";
import { linked } from "./time.js";

/** What to read: a stream (`topic` and `key`), a topic, or a shard. */
export type Scope = { topic: string; key?: string } | { shard: number };

export interface ReadOptions extends CallOptions {
  /** The starting point: a revision (in a shard, an offset), a time, or "start", "end", "-2h", "id:ID" or "pos:POSITION". */
  from?: string | number | Date | undefined;
  /** Starts after this position, from a batch, a write or a cursor. It takes precedence over `from`. */
  after?: string | undefined;
  /** Keeps waiting for new events, and reconnects without limit. `timeoutMs` does not apply. */
  follow?: boolean | undefined;
  /** Reads the newest events first. */
  backwards?: boolean | undefined;
  /** The maximum number of events. */
  limit?: number | undefined;
  /** Selects events of these types. */
  types?: readonly string[] | undefined;
  /** Selects events whose key has this prefix. */
  keyPrefix?: string | undefined;
  /** Selects events that have all of these tags. */
  tags?: readonly string[] | undefined;
  /** Selects events for which this CEL expression is true. */
  where?: string | undefined;
  /** Selects events that match any of these items. */
  query?: EventQuery | undefined;
  /** Reads the node's local data without contacting the leader, and may miss recent events. */
  stale?: boolean | undefined;
  /** Merges the partitions of a topic by recorded time. */
  byTime?: boolean | undefined;
  /** Applies schema migrations. */
  latest?: boolean | undefined;
  /** Converts Protobuf data that a registered schema describes to JSON. */
  json?: boolean | undefined;
  /** Returns all data as a Uint8Array, without parsing JSON. */
  raw?: boolean | undefined;
}

const readOptions = "from after follow backwards limit types keyPrefix tags where query stale byTime latest json raw signal timeoutMs".split(" ");

/** Consecutive events and the position after them. */
export interface Batch {
  /** Empty if a filter has excluded all events up to the position. */
  events: RecordedEvent[];
  /** Store this, and pass it as `after` to resume. */
  position: string;
  /** Whether a read with `follow` has caught up with the log. */
  live: boolean;
}

/** A read. Each iteration starts it anew, and leaving the loop cancels it. */
export interface Reader extends AsyncIterable<RecordedEvent> {
  /**
   * The `after` of a condition for a decision that is based on the events of the latest iteration so far. In a forward
   * read, it is undefined until a whole batch has been returned. It throws `unsupported` if the server reports none.
   */
  readonly head?: string | undefined;
  /** Iterates over batches, whose positions can be stored. */
  batches(): AsyncIterableIterator<Batch>;
  /** Collects the events. With `follow`, this requires a `limit`. */
  toArray(): Promise<RecordedEvent[]>;
}

/** The heads of one iteration. */
interface Heads {
  /** The head after the last batch: undefined before the first, and "" if the server has sent none. */
  latest?: string | undefined;
  /** The head before that batch. */
  previous?: string | undefined;
  /** The number of events of that batch that the caller has yet to receive. */
  pending: number;
}

/** @internal */
export function reader(cluster: Cluster, scope: Scope, options: ReadOptions): Reader {
  const request = readRequest(scope, options);
  const timeoutMs = checkTimeout(options.timeoutMs ?? cluster.settings.timeoutMs);
  let current: Heads = { pending: 0 };
  const batches = () => readBatches(cluster, { ...request }, options, request.follow ? Infinity : timeoutMs, (current = { pending: 0 }));
  return {
    get head() {
      if (current.latest === "") throw new GestaError("unsupported", "the server reported no head for this read; upgrade it, or read a topic with one partition");
      return current.pending > 0 && !request.backwards ? current.previous || undefined : current.latest;
    },
    batches,
    async *[Symbol.asyncIterator]() {
      const iteration = batches();
      const heads = current;
      for await (const { events } of iteration) {
        heads.pending = events.length;
        for (const event of events) {
          if (options.signal?.aborted) throw interruption(cluster, options.signal) as GestaError;
          heads.pending--;
          yield event;
        }
      }
    },
    async toArray() {
      if (options.follow && options.limit === undefined) throw invalid("follow", "toArray would never return; set a limit or iterate");
      const all: RecordedEvent[] = [];
      for await (const { events } of batches()) for (const event of events) all.push(event);
      return all;
    },
  };
}

function readRequest(scope: Scope, o: ReadOptions): ReadRequest {
  checkMembers(o, readOptions, "options");
  const request = create(ReadRequestSchema, {
    from: o.after ? `pos:${checkString(o.after, "after")}` : startingPoint(o.from ?? "", "from"),
    limit: BigInt(checkInteger(o.limit ?? 0, "limit")),
    follow: Boolean(o.follow),
    backwards: Boolean(o.backwards),
    stale: Boolean(o.stale),
    latest: Boolean(o.latest),
    json: Boolean(o.json),
    order: o.byTime ? ReadOrder.RECORDED : ReadOrder.UNSPECIFIED,
  });
  checkMembers(scope, ["topic", "key", "shard"], "scope");
  if ("shard" in scope) {
    checkMembers(scope, ["shard"], "scope");
    request.scope = { case: "shard", value: checkInteger(scope.shard, "shard", 0, MAX_UINT32) };
  } else if ("key" in scope) {
    // An undefined key is an error, because it would otherwise widen a read of one stream to the whole topic.
    const stream = { topic: checkString(scope.topic, "topic"), key: checkString(scope.key, "key") };
    request.scope = { case: "stream", value: create(StreamRefSchema, stream) };
  } else {
    request.scope = { case: "topic", value: checkString(scope.topic, "topic") };
  }
  const query = encodeQuery(o.query ?? [], "query"); // omitted if it is empty, because an older server would refuse it
  if (o.types ?? o.keyPrefix ?? o.tags ?? o.where ?? query.items[0]) {
    request.filter = create(FilterSchema, {
      types: checkStrings(o.types, "types"),
      keyPrefix: checkString(o.keyPrefix ?? "", "keyPrefix"),
      tags: checkStrings(o.tags, "tags"),
      where: checkString(o.where ?? "", "where"),
      ...(query.items.length > 0 && { query }),
    });
  }
  return request;
}

/** Converts a point in a stream's history to the server's syntax. */
export function startingPoint(point: string | number | Date, field: string): string {
  if (typeof point === "number") return String(checkInteger(point, field));
  return typeof point === "object" ? `time:${checkDate(point, field).toISOString()}` : checkString(point, field);
}

/**
 * Yields the batches of a read, and updates `request` after each so that a new stream continues there. It also updates
 * `heads`. `timeoutMs` limits how long the read may go without a server, not how long it takes.
 */
async function* readBatches(cluster: Cluster, request: ReadRequest, options: ReadOptions, timeoutMs: number, heads: Heads): AsyncGenerator<Batch> {
  const [stop, detach] = linked(options.signal, cluster.closed);
  const reconnector = new Reconnector(cluster, "a reader", stop.signal);
  const checkInterrupted = () => {
    const error = interruption(cluster, options.signal);
    if (error) throw error;
  };
  let timer: NodeJS.Timeout | undefined; // runs from the first attempt of an outage to the next frame
  let stream: Stream | undefined;
  let failure: Failure | undefined;
  let position = "";
  let remaining = options.limit ?? Infinity;
  try {
    while (remaining > 0) {
      checkInterrupted();
      if (stop.signal.aborted) {
        throw failure?.error ?? new GestaError("unavailable", `no response within ${timeoutMs} ms; check the node's status, retry, or use a stale read`);
      }
      if (timeoutMs !== Infinity) timer ??= setTimeout(() => stop.abort(), timeoutMs);
      try {
        stream = await reconnector.open(Log.method.read, toBinary(ReadRequestSchema, request), stop.signal);
        let live = false;
        for (let frame; remaining > 0 && (frame = await stream.receive()); ) {
          clearTimeout(timer);
          timer = failure = undefined;
          reconnector.responded();
          const { head, ...batch } = decodeBatch(frame, Boolean(options.raw));
          if (heads.latest === undefined || !request.backwards) {
            heads.previous = heads.latest;
            heads.latest = head || (heads.latest ?? "");
          }
          batch.position = position = batch.position || position;
          batch.live = live ||= batch.live;
          remaining -= batch.events.length;
          if (position) request.from = `pos:${position}`; // so "end" and "-2h" are resolved only once
          if (remaining > 0 && remaining !== Infinity) request.limit = BigInt(remaining);
          if (position || batch.events.length > 0) yield batch;
        }
        heads.latest ??= "";
        break;
      } catch (error) {
        const current = asFailure(error);
        if (stop.signal.aborted as boolean) continue;
        failure = current;
        if (topicMissing(request, current.error)) {
          if (request.from === "end") request.from = "start"; // all events of the new topic are newer than the read
          await reconnector.pause(`is waiting for its topic to be created: ${current.message}`);
        } else {
          await reconnector.recover(current, { bounded: !request.follow });
        }
      }
    }
    checkInterrupted();
  } finally {
    clearTimeout(timer);
    stream?.cancel();
    detach();
  }
}

function topicMissing(request: ReadRequest, error: GestaError): boolean {
  return request.follow && error.code === "not_found" && Boolean(error.details.topic) && !/^(pos|id):/.test(request.from);
}

/** Decodes a gesta.v1.ReadResponse. */
function decodeBatch(frame: Uint8Array, raw: boolean): Batch & { head: string } {
  const batch = { events: [] as RecordedEvent[], position: "", live: false, head: "" };
  for (const r = new FieldReader(frame); r.next(); ) {
    if (r.field === 1) batch.events.push(decodeEvent(r.message(), raw));
    else if (r.field === 2) batch.position = r.string();
    else if (r.field === 3) batch.live = r.number !== 0;
    else if (r.field === 9) batch.head = r.string();
  }
  return batch;
}
