import { useEffect, useState } from "preact/hooks";
import { get, getUrl, url } from "../api/client";
import { useAction, useQuery } from "../api/hooks";
import { permits, useSession, type Identity } from "../api/session";
import { formatTime, plural } from "../lib/format";
import { streamLink } from "../lib/router";
import { keyLabel, visible } from "../lib/text";
import { Async, Button, ErrorNotice, Loading, Time } from "../ui";
import { readCommit } from "./commit";
import { eventIdentity, type EventPage, type RecordedEvent } from "./events";

/** A read that moves away from the event, into the past or the future. */
interface Scan {
  backwards: boolean;
  /** The address of its next page. It is undefined once the read has reached the end. */
  next?: string;
  /** The time that it has reached. */
  time: string;
}

interface Search {
  scans: Scan[];
  examined: number;
  events: RecordedEvent[];
}

/** Causation and correlation have no index, so the search reads outward from the event's time, a step at a time. */
async function startSearch(event: RecordedEvent, identity: Identity | undefined): Promise<Search> {
  const { causation_id: cause, correlation_id: correlation } = event.metadata ?? {};
  const conditions = [
    `metadata.causation_id == ${JSON.stringify(event.id)}`,
    cause && `id == ${JSON.stringify(cause)}`,
    correlation && `metadata.correlation_id == ${JSON.stringify(correlation)}`,
  ];
  const { topics } = await get("/v1/topics", { limit: 10000 });
  const paths = permits(identity, { action: "read", topic: "*" })
    ? [...new Set(topics.flatMap((topic) => topic.partitions))].map((shard) => `/v1/shards/${shard}/events`)
    : topics.filter((topic) => permits(identity, { action: "read", topic: topic.name })).map((topic) => `/v1/topics/${topic.name}/events`);
  const params = { where: conditions.filter(Boolean).join(" || "), from: `time:${event.recorded_time}`, limit: 50, max_data_bytes: 0, max_scan_ms: 500 };
  const scans = paths.flatMap((path) =>
    [true, false].map((backwards) => ({ backwards, time: event.recorded_time, next: url(path, { ...params, direction: backwards ? "backwards" : "forwards" }) })),
  );
  return { scans, examined: 0, events: [] };
}

/** Reads one more page of each scan, a few at a time. */
async function advance(search: Search): Promise<Search> {
  const events = new Map(search.events.map((event) => [eventIdentity(event), event]));
  const scans = search.scans.map((scan) => ({ ...scan }));
  const queue = scans.values();
  let { examined } = search;
  const work = async () => {
    for (const scan of queue) {
      if (!scan.next) continue;
      const page = await getUrl<EventPage>(scan.next);
      Object.assign(scan, { next: page.next, time: page.scan?.time ?? scan.time });
      examined += page.scan?.examined ?? 0;
      // Shard reads include system topics, whose names start with @.
      for (const event of page.events) if (!event.topic.startsWith("@")) events.set(eventIdentity(event), event);
    }
  };
  await Promise.all([work(), work(), work()]);
  return { scans, examined, events: [...events.values()].sort((a, b) => Date.parse(a.recorded_time) - Date.parse(b.recorded_time) || a.offset - b.offset) };
}

/** Describes the time span that every scan has covered. */
function coverage({ scans, examined }: Search): string {
  const reached = (backwards: boolean) => scans.filter((scan) => scan.next && scan.backwards === backwards).map((scan) => Date.parse(scan.time));
  const [past, future] = [reached(true), reached(false)];
  const from = past.length > 0 ? formatTime(Math.max(...past), "short") : "the start";
  const to = future.length > 0 ? formatTime(Math.min(...future), "short") : "now";
  return `Searched ${plural(examined, "event")} from ${from} to ${to}.`;
}

export function Related({ event }: { event: RecordedEvent }) {
  const { identity } = useSession();
  const [search, setSearch] = useState<Search>();
  const step = useAction(async () => setSearch(await advance(search ?? (await startSearch(event, identity)))));
  useEffect(() => void step.run(), []);
  if (!search) return step.error ? <ErrorNotice error={step.error} retry={() => step.run()} /> : <Loading />;

  const { causation_id: cause, correlation_id: correlation } = event.metadata ?? {};
  const others = search.events.filter((other) => eventIdentity(other) !== eventIdentity(event));
  const causes = others.filter((other) => other.id === cause);
  const effects = others.filter((other) => other.metadata?.causation_id === event.id);
  const correlated = search.events.filter((other) => correlation && other.metadata?.correlation_id === correlation);
  return (
    <>
      <Commit event={event} />
      <Group title="Caused by" events={causes} none={cause ? `No event with the ID ${visible(cause)} was found. The cause may be a command.` : "This event has no causation ID."} />
      <Group title="Effects" events={effects} none="No event names this event as its cause." />
      <Group title="Same correlation ID" events={correlated} current={event} none={correlation ? "No events were found." : "This event has no correlation ID."} />
      <ErrorNotice error={step.error} />
      <div class="inline">
        <span class="label">{coverage(search)}</span>
        {search.scans.some((scan) => scan.next) && (
          <Button busy={step.pending} onClick={() => step.run()}>
            Search further
          </Button>
        )}
      </div>
    </>
  );
}

function Commit({ event }: { event: RecordedEvent }) {
  const allowed = permits(useSession().identity, { action: "read", topic: "*" });
  const commit = useQuery(allowed ? eventIdentity(event) : null, (signal) => readCommit(event, signal));
  if (!allowed) return <Group title="Same commit" events={[]} none="Listing a commit requires the permission to read all topics." />;
  return <Async query={commit}>{(events) => <Group title="Same commit" events={events.length > 1 ? events : []} current={event} none="The commit has no other events." />}</Async>;
}

function Group({ title, events, current, none }: { title: string; events: RecordedEvent[]; current?: RecordedEvent; none: string }) {
  return (
    <div class="related" role="group" aria-label={title}>
      <h3>{title}</h3>
      {events.length === 0 && <p class="muted">{none}</p>}
      {events.map((event) => (
        <a key={eventIdentity(event)} href={streamLink(event.topic, event.key, event.revision)} aria-current={(current && eventIdentity(current) === eventIdentity(event)) || undefined}>
          <span class="truncate">{visible(event.type)}</span> <Time value={event.recorded_time} style="precise" />{" "}
          <span class="mono truncate">{`${event.topic}/${keyLabel(event.key)} #${event.revision}`}</span>
        </a>
      ))}
    </div>
  );
}
