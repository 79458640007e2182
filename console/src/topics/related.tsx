import { url } from "../api/client";
import { useQuery } from "../api/hooks";
import { permits, useSession, type Identity } from "../api/session";
import { formatTime, plural } from "../lib/format";
import { correlationLink, streamLink } from "../lib/router";
import { keyLabel, visible } from "../lib/text";
import { ScanButton } from "../search/coverage";
import { pageBounds, useScan, type Source } from "../search/scan";
import { listTopics } from "../search/sources";
import { Async, ErrorNotice, Loading, Time } from "../ui";
import { readCommit } from "./commit";
import { byRecordedTime, eventIdentity, type EventPage, type RecordedEvent } from "./events";

/** Causation and correlation have no index, so the search reads outward from the event's time. Each source is named after its direction. */
async function outwardSources(event: RecordedEvent, identity: Identity | undefined, signal: AbortSignal): Promise<Source[]> {
  const { causation_id: cause, correlation_id: correlation } = event.metadata ?? {};
  const conditions = [
    `metadata.causation_id == ${JSON.stringify(event.id)}`,
    cause && `id == ${JSON.stringify(cause)}`,
    correlation && `metadata.correlation_id == ${JSON.stringify(correlation)}`,
  ];
  const topics = await listTopics(signal);
  const paths = permits(identity, { action: "read", topic: "*" })
    ? [...new Set(topics.flatMap((topic) => topic.partitions))].map((shard) => `/v1/shards/${shard}/events`)
    : topics.filter((topic) => permits(identity, { action: "read", topic: topic.name })).map((topic) => `/v1/topics/${topic.name}/events`);
  const params = { where: conditions.filter(Boolean).join(" || "), from: `time:${event.recorded_time}`, limit: 50, max_data_bytes: 0, ...pageBounds };
  return paths.flatMap((path) => ["backwards", "forwards"].map((direction) => ({ name: direction, time: event.recorded_time, next: url(path, { ...params, direction }) })));
}

/** Describes the time span that every source has covered. */
function coverage(sources: Source[], examined: number): string {
  const reached = (direction: string) => sources.filter(({ name, next }) => next && name === direction).map(({ time = "" }) => Date.parse(time));
  const [past, future] = [reached("backwards"), reached("forwards")];
  const from = past.length > 0 ? formatTime(Math.max(...past), "short") : "the start";
  const to = future.length > 0 ? formatTime(Math.min(...future), "short") : "now";
  return `Searched ${plural(examined, "event")} from ${from} to ${to}.`;
}

export function Related({ event }: { event: RecordedEvent }) {
  const { identity } = useSession();
  const scan = useScan({
    sources: (signal) => outwardSources(event, identity, signal),
    // Shard reads include system topics, whose names start with @.
    results: (page: EventPage) => page.events.filter(({ topic }) => !topic.startsWith("@")),
    stepTime: 2000,
  });
  if (!scan.sources) return scan.error ? <ErrorNotice error={scan.error} retry={() => scan.step()} /> : <Loading />;

  // Both directions return the events at the starting time.
  const events = [...new Map(scan.results.map((other) => [eventIdentity(other), other])).values()].sort(byRecordedTime);
  const { causation_id: cause, correlation_id: correlation } = event.metadata ?? {};
  const others = events.filter((other) => eventIdentity(other) !== eventIdentity(event));
  const causes = others.filter((other) => other.id === cause);
  const effects = others.filter((other) => other.metadata?.causation_id === event.id);
  const correlated = events.filter((other) => correlation && other.metadata?.correlation_id === correlation);
  const none = (text: string) => (scan.running ? "Searching…" : text);
  return (
    <>
      <Commit event={event} />
      <Group title="Caused by" events={causes} none={cause ? none(`No event with the ID ${visible(cause)} was found. The cause may be a command.`) : "This event has no causation ID."} />
      <Group title="Effects" events={effects} none={none("No event names this event as its cause.")} />
      <Group title="Same correlation ID" events={correlated} current={event} none={correlation ? none("No events were found.") : "This event has no correlation ID."} />
      {correlation && <a href={correlationLink(correlation)}>Open the timeline</a>}
      <ErrorNotice error={scan.sources.find(({ error }) => error)?.error} />
      <div class="inline">
        <span class="label">{coverage(scan.sources, scan.examined)}</span>
        <ScanButton scan={scan} />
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
