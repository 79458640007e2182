import { ArrowUpToLine, Eraser, History, Link, Pause, Play, Radio, SearchX } from "lucide";
import { useEffect, useLayoutEffect, useMemo, useRef, useState } from "preact/hooks";
import { pollInterval } from "../api/hooks";
import { token } from "../api/token";
import { formatNumber, formatTime, plural, zoneLabel } from "../lib/format";
import { absolute, hrefWith, navigate, streamLink, topicLink, useRoute } from "../lib/router";
import { tabVisible, useStore } from "../lib/store";
import { keyLabel, sentence, visible } from "../lib/text";
import { Badge, Button, CopyButton, Empty, ErrorNotice, Failure, LinkButton, Loading, Notice, Panel, SidePanel, Time, VirtualTable } from "../ui";
import { EventDetails, useEvent } from "./details";
import { parseRevision, preview, type StreamId } from "./events";
import { Feed, type Filter } from "./feed";
import { filterOf, Filters } from "./filters";
import { Histogram } from "./histogram";
import { HeldBadge, useHeld } from "./parked";
import { isReversed } from "./timeinput";
import { TopicPage, useTopic } from "./topicpage";
import { FirstEvent } from "./write";

function useFeed(topic: string, filter: Filter): Feed {
  const credentials = useStore(token);
  const feed = useMemo(() => new Feed(topic, filter), [topic, JSON.stringify(filter), credentials]);
  useLayoutEffect(() => feed.open(), [feed]);
  useStore(feed.version);

  // A topic that does not exist yet appears with its first event.
  const retrying = useStore(tabVisible) && !feed.loading && (feed.error?.transient || feed.error?.code === "not_found");
  useEffect(() => {
    if (!retrying) return;
    const timer = setTimeout(() => void feed.loadOlder(), pollInterval);
    return () => clearTimeout(timer);
  }, [feed, feed.error, retrying]);
  return feed;
}

/** Reports whether the pointer moved recently. Rows must not move while the user aims at one. */
function useAiming(): [boolean, (event: PointerEvent) => void] {
  const [aiming, setAiming] = useState(false);
  const timer = useRef<ReturnType<typeof setTimeout> | undefined>(undefined);
  const onPointerMove = (event: PointerEvent) => {
    if (event.movementX === 0 && event.movementY === 0) return;
    clearTimeout(timer.current);
    timer.current = setTimeout(() => setAiming(false), 1500);
    setAiming(true);
  };
  return [aiming, onPointerMove];
}

export function EventsPage({ topic }: { topic: string }) {
  const route = useRoute();
  const filter = filterOf(route);
  const feed = useFeed(topic, filter);
  const info = useTopic(topic);
  const undelivered = useHeld(topic);
  const [paused, setPaused] = useState(false);
  const [view, setView] = useState({ end: 0, scrolled: false });
  const [aiming, onPointerMove] = useAiming();
  const body = useRef<HTMLDivElement>(null);

  const key = route.query.get("key") ?? "";
  const revision = parseRevision(route.query.get("rev"));
  const { rows } = feed;
  const held = paused || revision !== undefined || (rows.length > 0 && (view.scrolled || aiming));
  useLayoutEffect(() => feed.hold(held), [feed, held]);
  useEffect(() => {
    if (rows.length > 0 && view.end + 20 > rows.length && !feed.budgetSpent && !feed.error) void feed.loadOlder();
  }, [feed, view, feed.loading]);

  const select = (index: number) => navigate(hrefWith({ key: rows[index]?.key, rev: rows[index]?.revision }), { replace: revision !== undefined });
  const showNewest = () => {
    body.current?.querySelector("[role=grid]")?.scrollTo(0, 0);
    setView({ end: 0, scrolled: false });
    feed.showNewest();
  };
  const selected = rows.findIndex((event) => event.revision === revision && event.key === key);
  const dated = rows.length > 0 && formatTime(rows.at(-1)?.recorded_time, "short").length > 8;
  return (
    <TopicPage name={topic} topic={info} tab="events" aside={revision !== undefined && <EventPanel stream={{ topic, key }} revision={revision} />}>
      <Panel flush class="fills">
        <Filters topic={topic} filter={filter} invalid={feed.error?.field} />
        {(!feed.error || rows.length > 0) && <Histogram topic={topic} filter={filter} />}
        <div class="feed" ref={body} onPointerMove={onPointerMove}>
          {rows.length > 0 ? (
            <VirtualTable
              key={`${JSON.stringify(filter)}/${feed.generation}`}
              label="Events"
              columns={[
                { title: `Recorded (${zoneLabel()})`, class: `col-time ${dated ? "dated" : ""}` },
                { title: "Key", class: "col-key mono" },
                { title: "Rev", class: "col-revision numeric" },
                { title: "Type", class: "col-type" },
                { title: "Data", class: "col-data mono" },
              ]}
              count={rows.length}
              shift={feed.shift}
              selected={selected < 0 ? undefined : selected}
              selectionKey={`${revision}/${key}`}
              onSelect={select}
              onView={setView}
              row={(index) => {
                const event = rows[index];
                if (!event) return [];
                return [
                  <Time value={event.recorded_time} style="precise" />,
                  <a href={streamLink(topic, event.key, event.revision)} tabIndex={-1} title="Open the stream">
                    {keyLabel(event.key)}
                  </a>,
                  formatNumber(event.revision),
                  <>
                    <HeldBadge compact held={undelivered.find((one) => one.key === event.key && one.revision === event.revision)} />
                    {visible(event.type)}
                  </>,
                  preview(event),
                ];
              }}
            />
          ) : (
            <NoRows feed={feed} hadEvents={(info?.events ?? 0) > 0} />
          )}
          {rows.length > 0 && !feed.error?.transient && <ErrorNotice error={feed.error} retry={() => feed.loadOlder()} />}
          {!feed.error && <ErrorNotice error={feed.liveError} retry={() => feed.restart()} />}
        </div>
        {(!feed.error || rows.length > 0) && (
          <div class="list-foot">
            <Progress feed={feed} />
            <div class="panel-actions">
              {(feed.detached || (held && feed.unseen > 0)) && (
                <Button icon={ArrowUpToLine} onClick={showNewest}>
                  {feed.unseen > 0 ? `${formatNumber(feed.unseen)} new` : "Back to the top"}
                </Button>
              )}
              {filter.to ? (
                <LinkButton icon={Radio} href={hrefWith({ to: undefined })}>
                  Follow new events
                </LinkButton>
              ) : (
                <>
                  <Connection feed={feed} paused={paused} />
                  <Button icon={paused ? Play : Pause} label={paused ? "Resume" : "Pause"} onClick={() => setPaused(!paused)} />
                </>
              )}
            </div>
          </div>
        )}
      </Panel>
    </TopicPage>
  );
}

function Connection({ feed, paused }: { feed: Feed; paused: boolean }) {
  if (feed.connection === "lost") return feed.liveError ? <Badge tone="error">Stopped</Badge> : <Badge tone="warning">Reconnecting</Badge>;
  if (feed.connection === "connecting") return <Badge tone="neutral">Connecting</Badge>;
  return (
    <Badge tone={paused ? "neutral" : "ok"} icon={paused ? Pause : Radio}>
      {paused ? "Paused" : "Live"}
    </Badge>
  );
}

/** Reports how far the feed has read, and continues a search. */
function Progress({ feed }: { feed: Feed }) {
  const { rows, scan, older } = feed;
  const searched = feed.filter.where && scan.time && older !== undefined;
  return (
    <>
      <span class="muted">
        {searched
          ? `Searched ${plural(scan.examined, "event")} back to ${formatTime(scan.time, "short")}`
          : older === undefined && !feed.detached
            ? plural(rows.length, "event")
            : rows.length > 0 && `${plural(rows.length, "event")} loaded`}
      </span>
      {older !== undefined && (feed.budgetSpent || (searched && feed.loading)) && (
        <Button busy={feed.loading} onClick={() => feed.loadOlder()}>
          Search further
        </Button>
      )}
    </>
  );
}

function NoRows({ feed, hadEvents }: { feed: Feed; hadEvents: boolean }) {
  const { error, topic } = feed;
  if (error?.code === "not_found") return <FirstEvent title="This topic does not exist yet" topic={topic} />;
  if (error?.code === "invalid" && error.field === "where") {
    const reason = error.message.replace(/ expecting \{.*?\}(?!')/g, "").replace("mismatched input '<EOF>'", "unexpected end of the expression").replace(/(mismatched|extraneous) input/g, "unexpected");
    return <Notice tone="error">The expression is invalid. {sentence(reason.replace(/[^\n]+/g, visible))}</Notice>;
  }
  if (error && error.code !== "trimmed") return <Failure error={error} retry={() => feed.loadOlder()} />;
  if (feed.loading) return <Loading rows={12} />;
  const filtered = Object.keys(feed.filter).length > 0;
  if (error || (hadEvents && !filtered && feed.unseen === 0)) {
    return (
      <Empty icon={Eraser} title="The events were removed">
        <p>Retention or erasure has deleted these events.</p>
      </Empty>
    );
  }
  const timed = feed.filter.from ?? feed.filter.to;
  if (!filtered || (feed.empty === "no_events" && feed.scan.examined === 0 && !timed)) return <FirstEvent title="No events yet" topic={topic} />;
  return (
    <Empty icon={SearchX} title={feed.older === undefined ? "No matching events" : "No matching events so far"}>
      {isReversed(feed.filter.from, feed.filter.to) ? (
        <p>The time range is empty, because From is later than To.</p>
      ) : (
        feed.filter.where && <p>An event does not match if the expression uses a field that it lacks, or compares different types. Check the field names, and do not quote numbers.</p>
      )}
      <Button onClick={() => navigate(topicLink(topic))}>Clear filters</Button>
    </Empty>
  );
}

function EventPanel({ stream, revision }: { stream: StreamId; revision: number }) {
  const query = useEvent(stream, revision);
  const event = query.data;
  const footer = (
    <>
      <LinkButton icon={History} href={streamLink(stream.topic, stream.key, revision)}>
        Open stream
      </LinkButton>
      {/* The link starts the list at this event, so that it shows the same rows later. */}
      <CopyButton icon={Link} text={absolute(hrefWith(event ? { to: event.recorded_time } : {}))}>
        Copy link
      </CopyButton>
    </>
  );
  const meta = (
    <>
      <span class="mono truncate">
        {keyLabel(stream.key)} #{revision}
      </span>
      <Time value={event?.recorded_time} style="full" />
    </>
  );
  return (
    <SidePanel title={event ? visible(event.type) : "Event"} meta={meta} footer={footer} onClose={() => navigate(hrefWith({ key: undefined, rev: undefined, tab: undefined }))}>
      <EventDetails query={query} />
    </SidePanel>
  );
}
