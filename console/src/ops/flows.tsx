import { Plus, SearchX, Workflow } from "lucide";
import { useState } from "preact/hooks";
import { useCan } from "../api/session";
import { dash, formatDuration, formatNumber, formatRate, plural } from "../lib/format";
import { href, navigate, useRoute } from "../lib/router";
import { Async, Badge, Button, Empty, LinkButton, Page, Panel, Segmented, Table } from "../ui";
import { Graph, type Selection } from "./graph";
import { needsAttention, typeName, type Definition, type Source, type Subscription } from "./model";
import { Requires, Status } from "./parts";
import { useFlows, type FlowList } from "./queries";
import { SourcePanel } from "./source";
import { SubscriptionPanel } from "./subscription";

const views = [
  ["graph", "Graph"],
  ["table", "Table"],
] as const;

export function Flows() {
  const { query } = useRoute();
  const flows = useFlows();
  const chosen = views.find(([name]) => name === query.get("view"))?.[0];
  const [narrow] = useState(() => matchMedia("(width < 700px)").matches);
  const view = chosen ?? (narrow ? "table" : "graph");
  const filter = query.get("filter") ?? "";
  const [subscription, source] = [query.get("subscription") ?? undefined, query.get("source") ?? undefined];

  const link = (changes: Record<string, string | undefined>) => href(["flows"], { view: chosen, filter: filter || undefined, subscription, source, ...changes });
  const unselected = { subscription: undefined, source: undefined };
  const selection: Selection = { link: (flow) => link({ ...unselected, [flow.kind]: flow.name }), has: (flow) => query.get(flow.kind) === flow.name };
  const setFilter = (text: string) => navigate(link({ filter: text || undefined }), { replace: true });
  const panel = { flows, onClose: () => navigate(link(unselected)) };

  const all = flows.data && [...flows.data.sources, ...flows.data.subscriptions];
  const troubled = all?.filter((flow) => needsAttention(flow.health)).length ?? 0;
  const observer = useCan({ action: "observe" });
  return (
    <Page
      title="Flows"
      fill={view === "graph"}
      meta={
        flows.data && (
          <>
            <span>
              {plural(flows.data.sources.length, "source")}, {plural(flows.data.subscriptions.length, "subscription")}
            </span>
            {troubled > 0 && <Badge tone="warning">{`${formatNumber(troubled)} ${troubled === 1 ? "needs" : "need"} attention`}</Badge>}
          </>
        )
      }
      actions={
        !!all?.length && (
          <>
            <input class="input flow-filter" type="search" aria-label="Filter flows" placeholder="Name or topic" value={filter} onInput={(event) => setFilter(event.currentTarget.value)} />
            <Segmented label="View" value={view} options={views} onChange={(next) => navigate(link({ view: next }), { replace: true })} />
          </>
        )
      }
      aside={observer && (subscription ? <SubscriptionPanel key={subscription} name={subscription} {...panel} /> : source && <SourcePanel key={source} name={source} {...panel} />)}
    >
      <Requires action="observe">
        <Async query={flows}>
          {(data) => {
            const matches = ({ name, definition }: Source | Subscription) => [name, ...(definition?.inputs ?? []), ...(definition?.outputs ?? [])].some((text) => text.includes(filter));
            const shown = { sources: data.sources.filter(matches), subscriptions: data.subscriptions.filter(matches) };
            if (shown.sources.length + shown.subscriptions.length === 0) return <NoFlows clear={all?.length ? () => setFilter("") : undefined} />;
            return view === "graph" ? <Graph flows={shown} selection={selection} /> : <Tables flows={shown} selection={selection} />;
          }}
        </Async>
      </Requires>
    </Page>
  );
}

function NoFlows({ clear }: { clear?: () => void }) {
  const admin = useCan({ action: "admin" });
  return (
    <Panel>
      {clear ? (
        <Empty icon={SearchX} title="No matching flows">
          <Button onClick={clear}>Clear filters</Button>
        </Empty>
      ) : (
        <Empty icon={Workflow} title="No flows yet">
          <p>A source ingests events from a database or Kafka. A subscription delivers them to a SQL table, Redis, Kafka, a webhook or a consumer group.</p>
          {admin && (
            <LinkButton variant="primary" icon={Plus} href={href(["resources", "new"])}>
              Create a subscription
            </LinkButton>
          )}
        </Empty>
      )}
    </Panel>
  );
}

const topicsText = (definition: Definition | undefined, side: "input" | "output") =>
  (definition?.[`${side}_patterns`].length ? definition[`${side}_patterns`] : definition?.[`${side}s`])?.join(", ") || dash;

function Tables({ flows: { sources, subscriptions }, selection }: { flows: FlowList; selection: Selection }) {
  const common = { rowKey: (flow: Source | Subscription) => flow.name, href: selection.link, selected: selection.has };
  return (
    <>
      {subscriptions.length > 0 && (
        <Panel title="Subscriptions" flush>
          <Table<Subscription>
            {...common}
            label="Subscriptions"
            rows={subscriptions}
            columns={[
              { title: "Name", cell: (one) => one.name },
              { title: "Status", cell: (one) => <Status health={one.health} /> },
              { title: "Target", optional: true, cell: typeName },
              { title: "Topics", optional: true, grow: true, cell: (one) => topicsText(one.definition, "input") },
              { title: "Rate", numeric: true, optional: true, cell: (one) => formatRate(one.rate) },
              { title: "Parked", numeric: true, optional: true, cell: (one) => (one.lag === undefined ? dash : formatNumber(one.parked)) },
              { title: "Oldest", numeric: true, optional: true, cell: (one) => (one.lagSeconds >= 1 ? formatDuration(Math.floor(one.lagSeconds)) : dash) },
              { title: "Lag", numeric: true, cell: (one) => formatNumber(one.lag) },
            ]}
          />
        </Panel>
      )}
      {sources.length > 0 && (
        <Panel title="Sources" flush>
          <Table<Source>
            {...common}
            label="Sources"
            rows={sources}
            columns={[
              { title: "Name", cell: (one) => one.name },
              { title: "Status", cell: (one) => <Status health={one.health} /> },
              { title: "Type", optional: true, cell: typeName },
              { title: "Topics", optional: true, grow: true, cell: (one) => topicsText(one.definition, "output") },
              { title: "Lag", numeric: true, cell: (one) => formatDuration(one.lagSeconds) },
            ]}
          />
        </Panel>
      )}
    </>
  );
}
