import { useState } from "preact/hooks";
import { ApiError, get, url, type Result, type Schemas } from "../api/client";
import { formatNumber, plural, zoneLabel } from "../lib/format";
import { streamLink } from "../lib/router";
import { keyLabel, list, visible } from "../lib/text";
import { byRecordedTime, eventIdentity } from "../topics/events";
import { hasEntities } from "../topics/kinds";
import { Table, Time } from "../ui";
import { ScanPanel } from "./coverage";
import { pageBounds, useScan, type Source } from "./scan";
import { eventSearch, sourceFor, topicsIn, type Scope } from "./sources";

type StatePage = Result<"/v1/entities/{kind}">;

/** Shows a match with its surroundings. If space is short, the surroundings are truncated first. */
function Excerpt({ match }: { match?: Schemas["TextMatch"] }) {
  if (!match) return null;
  const line = (text: string) => visible(text.replace(/\s+/g, " "));
  return (
    <span class="excerpt">
      {match.field !== "data" && match.field !== "state" && <span class="field-name">{visible(match.field)}: </span>}
      <span class="before">
        <span>{line(match.before)}</span>
      </span>
      <mark>{line(match.text)}</mark>
      <span class="after">{line(match.after)}</span>
    </span>
  );
}

export function EventMatches({ scope, text }: { scope: Scope; text: string }) {
  const scan = useScan(eventSearch(scope, { text }));
  return (
    <ScanPanel title="Events" noun="event" scan={scan}>
      <Table
        label="Matching events"
        rows={scan.results.toSorted((a, b) => byRecordedTime(b, a))}
        rowKey={eventIdentity}
        href={(event) => streamLink(event.topic, event.key, event.revision)}
        columns={[
          { title: "Event", mono: true, cell: (event) => <span class="clipped">{`${event.topic}/${keyLabel(event.key)} #${event.revision}`}</span> },
          { title: "Type", optional: true, cell: (event) => <span class="clipped">{visible(event.type)}</span> },
          { title: "Match", grow: true, mono: true, cell: (event) => <Excerpt match={event.match} /> },
          { title: `Recorded (${zoneLabel()})`, optional: true, cell: (event) => <Time value={event.recorded_time} style="seconds" /> },
        ]}
      />
    </ScanPanel>
  );
}

/**
 * Returns a source for each entity kind, including those without a handler, whose states are reported as not searched.
 * Such a kind is recognized only by its newest events, so the other topics are returned too.
 */
async function kindSources(scope: Scope, text: string, signal: AbortSignal): Promise<{ sources: Source[]; others: string[] }> {
  const [topics, { kinds }] = await Promise.all([topicsIn(scope, signal), get("/v1/entities", {}, { signal })]);
  const sources: Source[] = [];
  const others: string[] = [];
  for (const kind of topics) {
    const source = sourceFor(scope, kind, url("/v1/entities/{kind}", { kind, text, ...pageBounds }));
    try {
      if (kinds.some(({ name }) => name === kind) || (source.next && (await hasEntities(kind, signal)))) sources.push(source);
      else others.push(kind);
    } catch (error) {
      signal.throwIfAborted();
      sources.push({ name: kind, error: ApiError.from(error) });
    }
  }
  return { sources, others };
}

const maxNamedTopics = 8;

export function StateMatches({ scope, text }: { scope: Scope; text: string }) {
  const [others, setOthers] = useState<string[]>([]);
  const scan = useScan({
    sources: async (signal) => {
      const found = await kindSources(scope, text, signal);
      setOthers(found.others);
      return found.sources;
    },
    results: (page: StatePage, { name }) => page.entities.map((entity) => ({ ...entity, kind: name })),
  });
  const named = others.length > maxNamedTopics ? [...others.slice(0, maxNamedTopics), plural(others.length - maxNamedTopics, "more topic")] : others;
  const note = others.length > 0 && <p class="muted">No states were searched in {list(named)}, where no handler was found.</p>;
  if (scan.sources?.length === 0) return <>{note}</>;
  const panel = (
    <ScanPanel title="Current states" noun="state" scan={scan}>
      <Table
        label="Matching states"
        rows={scan.results.toSorted((a, b) => a.kind.localeCompare(b.kind))}
        rowKey={({ kind, key }) => `${kind}/${key}`}
        href={({ kind, key }) => `${streamLink(kind, key)}&state=full`}
        columns={[
          { title: "Entity", mono: true, cell: ({ kind, key }) => <span class="clipped">{`${kind}/${keyLabel(key)}`}</span> },
          { title: "Match", grow: true, mono: true, cell: ({ match }) => <Excerpt match={match} /> },
          { title: "Revision", numeric: true, optional: true, cell: ({ revision }) => formatNumber(revision) },
        ]}
      />
    </ScanPanel>
  );
  return (
    <>
      {panel}
      {note}
    </>
  );
}
