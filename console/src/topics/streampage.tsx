import { Eraser, Link, Plug, Plus, Send, Unplug } from "lucide";
import { useEffect, useState } from "preact/hooks";
import { token } from "../api/token";
import { formatDuration, formatNumber, plural, zoneLabel } from "../lib/format";
import { absolute, href, hrefWith, navigate, topicLink, useRoute } from "../lib/router";
import { useStore } from "../lib/store";
import { keyLabel, visible } from "../lib/text";
import { PendingTimers } from "../ops/actions";
import { Async, Badge, Button, CopyButton, Empty, ErrorNotice, Notice, Page, Panel, Time, VirtualTable } from "../ui";
import { EventDetails, useEvent } from "./details";
import { parseRevision, preview, type StreamId } from "./events";
import { useBounds, useHistory, type Bounds } from "./history";
import { useKinds, useUnserved } from "./kinds";
import { HeldBadge, HeldNotices, useHeld, type HeldEvent } from "./parked";
import { ChangeSummary, StatePanel } from "./state";
import { chartRange, Timeline } from "./timeline";
import { AppendDialog, FirstEvent, SendDialog } from "./write";

/** A stream's events and, for an entity, its state after each of them. */
export function StreamPage({ stream }: { stream: StreamId }) {
  const { topic, key } = stream;
  const bounds = useBounds(stream);
  const { kinds: served, unreachable_nodes: silent = [] } = useKinds(topic).data ?? {};
  const kind = served?.find(({ name }) => name === topic && key !== "");
  const unserved = useUnserved(key === "" ? [] : [topic], served);
  const [hasSnapshots, setHasSnapshots] = useState(false);
  const entity = kind !== undefined || unserved.length > 0 || (served !== undefined && hasSnapshots);
  const held = useHeld(topic).filter((event) => event.key === key);
  const [dialog, setDialog] = useState<"append" | "send">();
  const write = { streamKey: key, onClose: () => setDialog(undefined), onWritten: bounds.refresh };
  const { first = 0, head = 0 } = bounds.data ?? {};

  const meta = (
    <>
      {first > 0 && <span>{first === 1 ? plural(head, "event") : `Revisions ${formatNumber(first)} to ${formatNumber(head)}`}</span>}
      {entity && (
        <a href={href(["handlers"])}>
          <Badge tone={kind ? "ok" : "warning"} icon={kind ? Plug : Unplug}>
            {kind ? "Handler attached" : silent.length > 0 ? "No handler on the reachable nodes" : "No handler attached"}
          </Badge>
        </a>
      )}
      <HeldBadge held={held[0]} />
    </>
  );
  const action = entity ? (
    <Button variant="primary" icon={Send} needs={{ action: "execute", topic }} disabled={!kind && silent.length === 0 && `Start a handler for ${topic} first.`} onClick={() => setDialog("send")}>
      Send command
    </Button>
  ) : (
    <Button variant="primary" icon={Plus} needs={{ action: "append", topic }} onClick={() => setDialog("append")}>
      Append
    </Button>
  );
  const crumbs = [
    { label: "Topics", href: href(["topics"]) },
    { label: visible(topic), href: topicLink(topic) },
  ];
  return (
    <Page title={keyLabel(key)} crumbs={crumbs} meta={meta} actions={action} fill>
      <HeldNotices stream={stream} held={held} entity={entity} />
      {key !== "" && first > 0 && <PendingTimers kind={topic} entityKey={key} head={head} />}
      {bounds.data && first > 0 ? (
        <Async query={bounds}>
          {(data) => <TimeTravel stream={stream} bounds={data} entity={entity} attached={kind !== undefined} held={held} onSnapshot={() => setHasSnapshots(true)} />}
        </Async>
      ) : (
        <Panel flush class="fills">
          <Async query={bounds} rows={12}>
            {() =>
              head === 0 ? (
                <FirstEvent title="This stream has no events" topic={topic} streamKey={key} commands={entity ? (kind?.commands ?? []) : undefined} />
              ) : (
                <Empty icon={Eraser} title="The events were removed">
                  <p>The stream is at revision {formatNumber(head)}, but retention or erasure has deleted its events.</p>
                </Empty>
              )
            }
          </Async>
        </Panel>
      )}
      {dialog === "append" && <AppendDialog topic={topic} {...write} />}
      {dialog === "send" && <SendDialog kind={topic} commands={kind?.commands ?? []} {...write} />}
    </Page>
  );
}

/** Browsers limit the height of an element, so the table has at most this many rows. The slider reaches all revisions. */
const maxTableRows = 200_000;

interface TimeTravelProps {
  stream: StreamId;
  bounds: Bounds;
  entity: boolean;
  attached: boolean;
  held: HeldEvent[];
  /** Reports that the stream has a snapshot, which only an entity has. */
  onSnapshot: () => void;
}

function TimeTravel({ stream, bounds, entity, attached, held, onSnapshot }: TimeTravelProps) {
  const { first, head } = bounds;
  const linked = parseRevision(useRoute().query.get("rev"));
  const revision = Math.max(first, Math.min(head, linked ?? head));
  const select = (one?: number) => navigate(hrefWith({ rev: one }), { replace: true });

  const top = Math.min(head, (Math.ceil(revision / (maxTableRows / 4)) + 1) * (maxTableRows / 4));
  const count = Math.min(maxTableRows, top - first + 1);
  const [view, setView] = useState({ first: 0, end: 0 });
  const inView: [number, number] = [top - view.end - 8, top - view.first + 8];
  const history = useHistory(stream, bounds, [[revision - 1, revision], inView, chartRange(bounds, revision)], `${attached}/${useStore(token)}`);
  const event = useEvent(stream, revision);

  let seesSnapshot = false;
  for (let one = Math.min(head, inView[1]); one >= inView[0] && !seesSnapshot; one--) seesSnapshot = history.state(one)?.origin === "snapshot";
  useEffect(() => void (seesSnapshot && onSnapshot()), [seesSnapshot]);

  const row = (index: number) => {
    const one = top - index;
    const [current, previous] = [history.event(one), history.event(one - 1)];
    if (!current) return [formatNumber(one), current === null && <span class="muted">Removed</span>];
    const elapsed = previous && `+${formatDuration((Date.parse(current.recorded_time) - Date.parse(previous.recorded_time)) / 1000)}`;
    const type = (
      <>
        <HeldBadge compact held={held.find((other) => other.revision === one)} />
        {visible(current.type)}
      </>
    );
    return [formatNumber(one), type, <Time value={current.recorded_time} />, elapsed, entity ? <ChangeSummary revision={one} history={history} fallback={preview(current)} /> : <span class="muted">{preview(current)}</span>];
  };
  const type = (event.data ?? history.event(revision))?.type;
  const actor = history.event(revision)?.metadata?.actor;
  return (
    <>
      {linked !== undefined && linked < first && <Notice tone="warning">Revision {formatNumber(linked)} was removed by retention or erasure. Showing the oldest remaining revision.</Notice>}
      {linked !== undefined && linked > head && <Notice tone="warning">The stream has not reached revision {formatNumber(linked)}. Showing the newest revision.</Notice>}
      <Timeline stream={stream} bounds={bounds} revision={revision} history={history} select={select} />
      <div class="travel">
        <Panel flush class="history">
          {history.error?.code !== "unreachable" && <ErrorNotice error={history.error} retry={history.retry} />}
          <VirtualTable
            label="Revisions"
            columns={[
              { title: "Rev", class: `col-revision numeric ${head > 99_999 ? "long" : ""}` },
              { title: "Type", class: "col-type" },
              { title: `Recorded (${zoneLabel()})`, class: "col-recorded" },
              { title: "Elapsed", class: "col-elapsed numeric" },
              { title: attached ? "Change" : entity ? "Change or data" : "Data", class: "col-change mono" },
            ]}
            count={count}
            shift={top}
            selected={top - revision}
            selectionKey={linked}
            onSelect={(index) => select(top - index)}
            onView={setView}
            row={row}
          />
        </Panel>
        <div class="inspector">
          {entity && <StatePanel stream={stream} revision={revision} history={history} />}
          <Panel
            class="event"
            title={type ? visible(type) : "Event"}
            meta={`#${formatNumber(revision)}${actor ? ` by ${visible(actor)}` : ""}`}
            actions={<CopyButton icon={Link} label="Copy link" text={absolute(hrefWith({ rev: revision }))} />}
          >
            <EventDetails query={event} />
          </Panel>
          {!entity && stream.key !== "" && <p class="label">To see the state at each revision, attach an entity handler to this topic.</p>}
        </div>
      </div>
    </>
  );
}
