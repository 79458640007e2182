import type { ComponentChildren } from "preact";
import { useMemo, useRef } from "preact/hooks";
import { staleSince, type Result } from "../api/client";
import { useGet } from "../api/hooks";
import { useSession, useGesta } from "../api/session";
import { dash, formatAgo, formatDuration, formatNumber, formatRate, plural } from "../lib/format";
import { href, topicLink } from "../lib/router";
import { useStore } from "../lib/store";
import { Async, Command, Empty, Notice, Page, Panel, Sparkline, Table } from "../ui";
import { backupHealth } from "./diagnosis";
import { flowLink, sum, type Backup, type ClusterStatus } from "./model";
import { Constraints, listed, Subscriptions, Views } from "./overviewpanels";
import { Status } from "./parts";
import { Problems } from "./problems";
import { live, useActivity, useFlows, useIfObserver, useProblems, type FlowList } from "./queries";
import { faultTolerance } from "./tolerance";

type Topic = Result<"/v1/topics">["topics"][number];

const samples = 30;

export function Overview() {
  const observer = useIfObserver();
  const { status } = useSession();
  const connected = useStore(staleSince) === undefined;
  const cluster = useGet("/v1/cluster", observer, live);
  const backups = useGet("/v1/backups", observer, live);
  const flows = useFlows();
  const topics = useActivity();
  return (
    <Page title="Overview" meta={status && `${connected ? "Connected to" : "Disconnected from"} node ${status.node_id}`}>
      {observer ? (
        <>
          <Problems />
          <div class="tiles">
            <Throughput topics={topics.data?.topics} />
            <Lag flows={flows.data} />
            <LastBackup backups={backups.data?.backups} />
            <Nodes cluster={cluster.data} />
          </div>
        </>
      ) : (
        <Notice tone="info">You need the observe permission to see problems, lag and the status of views and constraints.</Notice>
      )}
      <div class="columns">
        <Panel title="Busiest topics" flush actions={<a href={href(["topics"])}>All topics</a>}>
          <Async query={topics}>{(data) => <BusiestTopics topics={data.topics} />}</Async>
        </Panel>
        <Views />
        <Constraints />
        <Subscriptions flows={flows} />
      </div>
    </Page>
  );
}

function Tile({ label, link, value, unit, chart, children }: { label: string; link: string; value: string; unit?: string | false; chart?: number[]; children: ComponentChildren }) {
  return (
    <a class="tile" href={link}>
      <span class="label">{label}</span>
      <span class="tile-figure">
        <span class="tile-value">{value}</span> {unit && <span class="muted">{unit}</span>}
        {chart && <Sparkline values={chart} />}
      </span>
      <span class="tile-note">{children}</span>
    </a>
  );
}

function Throughput({ topics }: { topics?: Topic[] }) {
  const active = topics?.flatMap((topic) => topic.activity ?? []);
  const known = topics && active?.length === topics.length;
  const counts = active && Array.from({ length: samples }, (_, bucket) => sum(active, (activity) => activity.counts[bucket] ?? 0));
  const rate = known && active ? formatRate(sum(active, (activity) => activity.events_per_second)).replace("/s", "") : dash;
  return (
    <Tile label="Throughput" link={href(["topics"])} value={rate} unit={known && (rate === "1" ? "event/s" : "events/s")} chart={known ? counts : undefined}>
      {known && counts ? `${plural(sum(counts, Number), "event")} in 5 minutes` : topics && "Some shards did not respond"}
    </Tile>
  );
}

function Lag({ flows }: { flows?: FlowList }) {
  const subscriptions = flows?.subscriptions ?? [];
  const lag = flows && subscriptions.every((one) => one.lag !== undefined) ? sum(subscriptions, (one) => one.lag ?? 0) : undefined;
  const history = useRef(Array<number>(samples).fill(0));
  const chart = useMemo(() => (lag === undefined ? undefined : (history.current = [...history.current.slice(1), lag])), [flows]);
  const [slowest] = subscriptions.toSorted((a, b) => b.lagSeconds - a.lagSeconds);
  if (!slowest) return null;
  const behind = slowest.lagSeconds >= 1 ? slowest : undefined;

  let note = lag === undefined ? "Some shards did not respond" : "No backlog is older than 1 s";
  if (behind) note = `${behind.name} is ${formatDuration(Math.floor(behind.lagSeconds))} behind`;
  return (
    <Tile label="Subscription lag" link={behind ? flowLink("subscription", behind.name) : href(["flows"])} value={formatNumber(lag)} unit={lag !== undefined && (lag === 1 ? "event" : "events")} chart={chart}>
      <span class="wrap">{note}</span>
    </Tile>
  );
}

function LastBackup({ backups }: { backups?: Backup[] }) {
  const problems = useProblems();
  const [newest] = backups?.toSorted((a, b) => Date.parse(b.recovery_point ?? "1970") - Date.parse(a.recovery_point ?? "1970")) ?? [];
  if (!newest) return null;
  return (
    <Tile label="Last backup" link={href(["cluster"], { backup: newest.name })} value={formatAgo(newest.recovery_point)}>
      <Status health={backupHealth(newest, problems)} /> <span class="truncate">{newest.name}</span>
    </Tile>
  );
}

function Nodes({ cluster }: { cluster?: ClusterStatus }) {
  const ready = cluster?.nodes.filter((node) => node.state === "ready").length;
  return (
    <Tile label="Nodes" link={href(["cluster"])} value={formatNumber(ready)} unit={cluster && `of ${cluster.nodes.length} ready`}>
      {cluster && <Status health={faultTolerance(cluster)} />}
    </Tile>
  );
}

function BusiestTopics({ topics }: { topics: Topic[] }) {
  const gesta = useGesta();
  const observer = useIfObserver();
  if (topics.length === 0 && !observer) return <Empty title="No topics that you may read" />;
  if (topics.length === 0) {
    return (
      <Empty title="No topics yet">
        <p>Appending an event creates its topic.</p>
        <Command gesta={gesta("append", ["orders/o-1", "OrderPlaced", '{"total": 120}'])} />
      </Empty>
    );
  }
  const rate = (topic: Topic) => topic.activity?.events_per_second ?? 0;
  const recent = (topic: Topic) => sum(topic.activity?.counts ?? [], Number);
  return (
    <Table
      label="Busiest topics"
      rows={topics.toSorted((a, b) => rate(b) - rate(a) || recent(b) - recent(a) || b.events - a.events).slice(0, listed)}
      rowKey={(topic) => topic.name}
      href={(topic) => topicLink(topic.name)}
      columns={[
        { title: "Topic", grow: true, cell: (topic) => topic.name },
        { title: "Last 5 minutes", optional: true, cell: (topic) => (topic.activity ? <Sparkline values={topic.activity.counts} /> : dash) },
        { title: "Rate", numeric: true, cell: (topic) => formatRate(topic.activity?.events_per_second) },
        { title: "Events", numeric: true, cell: (topic) => formatNumber(topic.events) },
      ]}
    />
  );
}
