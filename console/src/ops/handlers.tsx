import { Plug, Unplug } from "lucide";
import type { Result } from "../api/client";
import { useGet, useQuery } from "../api/hooks";
import { dash, plural } from "../lib/format";
import { topicLink } from "../lib/router";
import { list, visible } from "../lib/text";
import { listTopics } from "../search/sources";
import { useUnserved } from "../topics/kinds";
import { Async, Badge, Empty, Notice, Page, Panel, Table } from "../ui";
import type { Health } from "./model";
import { Status } from "./parts";
import { live, slow } from "./queries";

type Kind = Result<"/v1/entities">["kinds"][number];
type Handler = Kind["handlers"][number];

const states: Record<string, Health> = {
  ready: { tone: "ok", label: "Ready" },
  draining: { tone: "neutral", label: "Draining" },
  unresponsive: { tone: "warning", label: "Unresponsive" },
};

/** The handler processes of all nodes, by entity kind. */
export function Handlers() {
  const query = useGet("/v1/entities", {}, live);
  const topics = useQuery("topics", listTopics, slow).data ?? [];
  const unserved = useUnserved(topics.flatMap(({ name, events }) => (events > 0 ? [name] : [])), query.data?.kinds);
  const processes = new Set(query.data?.kinds.flatMap(({ handlers }) => handlers.map(({ node, service, process }) => JSON.stringify([node, service, process]))));
  return (
    <Page title="Handlers" meta={query.data && `${plural(processes.size, "process", "processes")}, ${plural(query.data.kinds.length + unserved.length, "entity kind")}`}>
      <Async query={query}>
        {({ kinds, unreachable_nodes: silent }) => (
          <>
            {silent.length > 0 && <Notice tone="warning">The list is incomplete, because {list(silent)} did not respond.</Notice>}
            {unserved.map((name) => (
              <Panel key={name} title={name} actions={<a href={topicLink(name)}>Events</a>}>
                <p class="inline">
                  <Badge tone="warning" icon={Unplug}>
                    No handler attached
                  </Badge>
                  <span class="muted">Commands fail, and actions wait, until a handler attaches.</span>
                </p>
              </Panel>
            ))}
            {kinds.map((kind) => (
              <KindPanel key={kind.name} kind={kind} />
            ))}
            {kinds.length + unserved.length === 0 && (
              <Panel>
                <Empty icon={Plug} title="No handlers are attached">
                  <p>A handler is a process of your application that decides the commands of an entity kind.</p>
                </Empty>
              </Panel>
            )}
          </>
        )}
      </Async>
    </Page>
  );
}

function stateVersions({ state_version: writes, state_reads: reads }: Handler) {
  return (
    <>
      {writes}
      {reads.length > 0 && <span class="muted"> (reads {reads.join(", ")})</span>}
    </>
  );
}

function eventVersions({ events }: Handler) {
  if (events.length === 0) return <span class="muted">Any</span>;
  return (
    <details>
      <summary>{plural(events.length, "type")}</summary>
      {events.map(({ name, versions }) => (
        <div key={name}>
          {visible(name)} <span class="muted">{versions.join(", ")}</span>
        </div>
      ))}
    </details>
  );
}

function KindPanel({ kind: { name, handlers, commands, rollback_limits: limits } }: { kind: Kind }) {
  const builds = new Set(handlers.map(({ build }) => build)).size;
  const declared = ({ commands: own }: Handler) => {
    const lacking = commands.filter((command) => !own.includes(command));
    if (own.length === 0) return <span class="muted">Any</span>;
    const text = visible(lacking.length > 0 ? `Lacks ${list(lacking)}` : own.join(", "));
    return <span title={text}>{lacking.length > 0 ? <Badge tone="warning">{text}</Badge> : text}</span>;
  };
  const clipped = (text: string) => (
    <span class="clipped" title={visible(text)}>
      {visible(text) || dash}
    </span>
  );
  return (
    <Panel flush class="handlers" title={name} meta={`${plural(handlers.length, "process", "processes")}${builds > 1 ? `, ${builds} builds` : ""}`} actions={<a href={topicLink(name)}>Events</a>}>
      {limits.length > 0 && (
        <Notice tone="warning">
          <strong>A rollback is limited.</strong> Entities with these events fail unless a build that reads them is attached.
          <ul>
            {limits.map((limit) => (
              <li key={limit}>{visible(limit)}</li>
            ))}
          </ul>
        </Notice>
      )}
      <Table
        label={`Handlers of ${name}`}
        rows={handlers.map((handler, index) => ({ ...handler, index }))}
        rowKey={({ index }) => index}
        columns={[
          { title: "Process", mono: true, cell: ({ process }) => clipped(process) },
          { title: "Service", optional: true, cell: ({ service }) => clipped(service) },
          { title: "Build", mono: true, cell: ({ build }) => clipped(build) },
          { title: "Node", optional: true, cell: ({ node }) => clipped(node) },
          { title: "State version", cell: stateVersions },
          { title: "Event versions", optional: true, cell: eventVersions },
          { title: "Status", cell: ({ state }) => <Status health={states[state] ?? { tone: "neutral", label: state }} /> },
          { title: "Commands", grow: true, cell: declared },
        ]}
      />
    </Panel>
  );
}
