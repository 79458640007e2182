import { Boxes, Database, GitBranch, Layers, Radio, Users, Webhook, Workflow, type IconNode } from "lucide";
import { useLayoutEffect, useRef } from "preact/hooks";
import { formatDuration, formatNumber, formatRate, plural } from "../lib/format";
import { topicLink } from "../lib/router";
import { Icon } from "../ui";
import { corner, grid, layOut, route, type Cell, type Edge } from "./layout";
import { needsAttention, typeName, type Source, type Subscription } from "./model";
import { Status } from "./parts";
import { useActivity, type FlowList } from "./queries";

type Flow = Source | Subscription;

const icons: Record<string, IconNode> = {
  postgres: Database,
  mysql: Database,
  sqlite: Database,
  redis: Database,
  kafka: Radio,
  kafka_backed: Radio,
  events: GitBranch,
  http: Webhook,
  entity: Boxes,
  consumers: Users,
};

const flowId = (flow: Flow) => `${flow.kind}/${flow.name}`;

/** Returns the graph's topics and edges. A pattern that matches no topic takes the place of a topic. */
function connect(flows: Flow[]): { topics: Map<string, { exists: boolean }>; edges: (Edge & { flow: Flow })[] } {
  const topics = new Map<string, { exists: boolean }>();
  const add = (names: string[] = [], patterns: string[] = []) =>
    (names.length > 0 ? names : patterns).map((name) => {
      topics.set(name, { exists: names.length > 0 });
      return name;
    });
  const edges = flows.flatMap((flow) => [
    ...add(flow.definition?.inputs, flow.definition?.input_patterns).map((topic) => ({ from: topic, to: flowId(flow), flow })),
    ...add(flow.definition?.outputs, flow.definition?.output_patterns).map((topic) => ({ from: flowId(flow), to: topic, flow })),
  ]);
  return { topics, edges };
}

function box(cell: Cell) {
  const { x, y } = corner(cell);
  return { left: `${x}px`, top: `${y}px`, width: `${grid.width}px`, height: `${grid.height}px` };
}

/** How a flow is selected. Selecting keeps the view and the filter. */
export interface Selection {
  link: (flow: Source | Subscription) => string;
  has: (flow: Source | Subscription) => boolean;
}

/** Draws the sources, topics and subscriptions in the direction in which events flow. */
export function Graph({ flows: { sources, subscriptions }, selection }: { flows: FlowList; selection: Selection }) {
  const activity = useActivity().data?.topics;
  const flows = new Map([...sources, ...subscriptions].map((flow) => [flowId(flow), flow]));
  const { topics, edges } = connect([...flows.values()]);
  const cells = layOut([...[...topics.keys()].sort(), ...flows.keys()], edges);
  const last = corner({ column: Math.max(...[...cells.values()].map((cell) => cell.column)), row: Math.max(...[...cells.values()].map((cell) => cell.row)) });
  const size = { width: last.x + grid.width + grid.margin, height: last.y + grid.height + grid.margin };

  const canvas = useRef<HTMLDivElement>(null);
  const selected = [...flows.values()].find(selection.has);
  useLayoutEffect(() => canvas.current?.querySelector("[aria-current]")?.scrollIntoView({ block: "nearest", inline: "nearest" }), [selected && flowId(selected)]);

  // Edges overlap where they branch, so the highlighted ones are drawn last.
  const emphasis = (flow: Flow) => (needsAttention(flow.health) ? 2 : Number(flow === selected));
  return (
    <section class="graph" aria-label="Flow graph">
      <div class="graph-canvas" ref={canvas} style={{ width: `${size.width}px`, height: `${size.height}px` }}>
        <svg {...size} aria-hidden="true">
          {edges
            .toSorted((a, b) => emphasis(a.flow) - emphasis(b.flow))
            .map(({ from, to, flow }) => {
              const [start, end] = [cells.get(from), cells.get(to)];
              if (!start || !end) return null;
              const tip = corner(end);
              const tone = ["", "tone-info", `tone-${flow.health.tone}`][emphasis(flow)];
              return (
                <g key={`${from} ${to}`} class={`edge ${tone} ${flow.state === "running" ? "" : "halted"}`}>
                  <path class="edge-line" d={route(start, end)} />
                  <path class="edge-arrow" d={`M${tip.x} ${tip.y + grid.height / 2}l-7 -4v8z`} />
                </g>
              );
            })}
        </svg>
        {[...cells].map(([id, cell]) => {
          const flow = flows.get(id);
          if (flow) return <FlowNode key={id} flow={flow} cell={cell} selection={selection} />;
          const topic = activity?.find(({ name }) => name === id);
          const exists = topics.get(id)?.exists;
          return (
            <a key={id} class={`graph-node topic ${exists ? "" : "missing"}`} href={exists ? topicLink(id) : undefined} style={box(cell)}>
              <NodeTitle icon={Layers} name={id} kind="Topic" />
              <span class="graph-figures">
                <span>{exists ? topic && plural(topic.events, "event") : "No such topic yet"}</span>
                <span>{topic?.activity && formatRate(topic.activity.events_per_second)}</span>
              </span>
            </a>
          );
        })}
      </div>
    </section>
  );
}

function NodeTitle({ icon, name, kind }: { icon: IconNode; name: string; kind: string }) {
  return (
    <>
      <span class="graph-kind">
        <Icon icon={icon} />
        <span class="truncate">{kind}</span>
      </span>
      <strong class="truncate" title={name}>
        {name}
      </strong>
    </>
  );
}

function FlowNode({ flow, cell, selection }: { flow: Flow; cell: Cell; selection: Selection }) {
  return (
    <a class={`graph-node ${needsAttention(flow.health) ? `troubled tone-${flow.health.tone}` : ""}`} href={selection.link(flow)} aria-current={selection.has(flow) || undefined} style={box(cell)}>
      <NodeTitle icon={icons[flow.definition?.type ?? ""] ?? Workflow} name={flow.name} kind={typeName(flow)} />
      <span class="graph-figures">
        <Status health={flow.health} />
        <span class="truncate">lag {flow.kind === "source" ? formatDuration(flow.lagSeconds) : formatNumber(flow.lag)}</span>
      </span>
    </a>
  );
}
