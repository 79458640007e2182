import { ChevronRight, ChevronsLeft, Plus, Search, SearchX, Unplug } from "lucide";
import { useRef, useState } from "preact/hooks";
import { pollInterval, useGet, type Loaded } from "../api/hooks";
import { dash, formatNumber, formatRate, plural } from "../lib/format";
import { hrefWith, navigate, streamLink, topicLink, useRoute } from "../lib/router";
import { keyLabel } from "../lib/text";
import { Ago, Async, Badge, Button, Empty, Icon, LinkButton, Page, Panel, Sparkline, Table, Time } from "../ui";
import { useKinds, useUnserved } from "./kinds";
import { HeldBadge, useHeld } from "./parked";
import { TopicPage, useTopic } from "./topicpage";
import { AppendDialog, FirstEvent } from "./write";

const pageSize = 100;

/** Returns the route's list parameters. */
function usePaging() {
  const { query } = useRoute();
  return { prefix: query.get("prefix") || undefined, after: query.get("after") ?? undefined, limit: pageSize };
}

/** Keeps the previous result while the next one loads, so that a list does not flicker as the user types. */
function useSteady<T>(query: Loaded<T>): Loaded<T> {
  const last = useRef(query);
  if (query.data !== undefined || query.error) last.current = query;
  return last.current;
}

function PrefixSearch({ label }: { label: string }) {
  const { prefix = "" } = usePaging();
  const search = (text: string) => navigate(hrefWith({ prefix: text || undefined, after: undefined }), { replace: true });
  return (
    <div class="toolbar">
      <label class="filter prefix-search">
        <Icon icon={Search} />
        <input class="mono" aria-label={label} placeholder={label} spellcheck={false} autocapitalize="off" value={prefix} onInput={(event) => search(event.currentTarget.value)} />
      </label>
    </div>
  );
}

function Pager({ last }: { last: string | undefined }) {
  const { after } = usePaging();
  if (after === undefined && last === undefined) return null;
  return (
    <div class="list-foot">
      {after !== undefined && (
        <LinkButton icon={ChevronsLeft} href={hrefWith({ after: undefined })}>
          First page
        </LinkButton>
      )}
      {last !== undefined && (
        <LinkButton icon={ChevronRight} href={hrefWith({ after: last })}>
          Next page
        </LinkButton>
      )}
    </div>
  );
}

function NoMatch({ title }: { title: string }) {
  return (
    <Empty icon={SearchX} title={title}>
      <Button onClick={() => navigate(hrefWith({ prefix: undefined, after: undefined }))}>Clear filters</Button>
    </Empty>
  );
}

export function TopicList() {
  const paging = usePaging();
  const topics = useSteady(useGet("/v1/topics", { ...paging, activity: true }, { poll: pollInterval }));
  const served = useKinds("").data?.kinds;
  const unserved = useUnserved(topics.data?.topics.flatMap(({ name, events }) => (events > 0 ? [name] : [])) ?? [], served);
  const kindOf = ({ name, kafka }: { name: string; kafka?: string | null }) =>
    unserved.includes(name) ? (
      <Badge tone="warning" icon={Unplug}>
        Entities, no handler
      </Badge>
    ) : (
      <span class="muted">{served?.some((kind) => kind.name === name) ? "Entities" : kafka ? "Kafka-backed" : "Events"}</span>
    );
  const [appending, setAppending] = useState(false);
  const complete = topics.data && !topics.data.next && paging.after === undefined;
  const append = (
    <Button variant="primary" icon={Plus} needs={{ action: "append", anyTopic: true }} onClick={() => setAppending(true)}>
      Append
    </Button>
  );
  return (
    <Page title="Topics" meta={complete && plural(topics.data?.topics.length ?? 0, "topic")} actions={append}>
      <Panel flush>
        <PrefixSearch label="Name prefix" />
        <Async query={topics}>
          {({ topics: rows, next }) =>
            rows.length > 0 ? (
              <>
                <Table
                  label="Topics"
                  rows={rows}
                  rowKey={(topic) => topic.name}
                  href={(topic) => topicLink(topic.name)}
                  columns={[
                    { title: "Name", grow: true, cell: (topic) => topic.name },
                    { title: "Kind", optional: true, cell: kindOf },
                    { title: "Last 5 minutes", optional: true, cell: (topic) => (topic.activity ? <Sparkline values={topic.activity.counts} /> : dash) },
                    { title: "Rate", numeric: true, cell: (topic) => formatRate(topic.activity?.events_per_second) },
                    { title: "Events", numeric: true, cell: (topic) => formatNumber(topic.events) },
                    { title: "Partitions", numeric: true, optional: true, cell: (topic) => topic.partitions.length },
                    { title: "Created", optional: true, cell: (topic) => <Time value={topic.created} style="seconds" /> },
                  ]}
                />
                <Pager last={next && rows.at(-1)?.name} />
              </>
            ) : paging.prefix || paging.after ? (
              <NoMatch title="No matching topics" />
            ) : (
              <FirstEvent title="No topics yet" topic="orders" />
            )
          }
        </Async>
      </Panel>
      {appending && <AppendDialog onClose={() => setAppending(false)} />}
    </Page>
  );
}

export function StreamList({ topic }: { topic: string }) {
  const paging = usePaging();
  const streams = useSteady(useGet("/v1/topics/{topic}/streams", { topic, ...paging }, { poll: pollInterval }));
  const held = useHeld(topic);
  const delivery = { title: "Delivery", cell: (stream: { key: string }) => <HeldBadge held={held.find(({ key }) => key === stream.key)} /> };
  return (
    <TopicPage name={topic} topic={useTopic(topic)} tab="streams">
      <Panel flush>
        <PrefixSearch label="Key prefix" />
        <Async query={streams}>
          {({ streams: rows, next }) =>
            rows.length > 0 ? (
              <>
                <Table
                  label="Streams"
                  rows={rows}
                  rowKey={(stream) => stream.key}
                  href={(stream) => streamLink(topic, stream.key)}
                  columns={[
                    { title: "Key", grow: true, mono: true, cell: (stream) => keyLabel(stream.key) },
                    ...(held.length > 0 ? [delivery] : []),
                    { title: "Revision", numeric: true, cell: (stream) => formatNumber(stream.revision) },
                    { title: "Last event", numeric: true, cell: (stream) => <Ago value={stream.recorded_time} /> },
                  ]}
                />
                <Pager last={next && rows.at(-1)?.key} />
              </>
            ) : paging.prefix || paging.after ? (
              <NoMatch title="No matching streams" />
            ) : (
              <FirstEvent title="No streams yet" topic={topic} />
            )
          }
        </Async>
      </Panel>
    </TopicPage>
  );
}
