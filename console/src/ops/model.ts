// Combines the status of lanes and shards into one status for each subscription and source.

import type { Result } from "../api/client";
import { formatNumber } from "../lib/format";
import { href } from "../lib/router";
import type { Tone } from "../ui";
import { stalledEvent } from "./wiretext";

export type ClusterStatus = Result<"/v1/cluster">;
export type ClusterNode = ClusterStatus["nodes"][number];
export type Group = ClusterStatus["groups"][number];
export type Definition = Result<"/v1/flows">["sources"][number];
export type Lane = Result<"/v1/subscriptions">["lanes"][number];
export type Held = Lane["held"][number];
export type SourceShard = Result<"/v1/sources">["sources"][number];
export type Backup = Result<"/v1/backups">["backups"][number];
export type Problem = Result<"/v1/problems">["problems"][number];
export type Schema = Result<"/v1/schemas">["schemas"][number];

export interface Health {
  tone: Tone;
  label: string;
}

interface Flow {
  name: string;
  /** Missing if the flow was applied or deleted between two requests. */
  definition?: Definition;
  /** The most serious state of any lane or shard. */
  state: string;
  reason: string;
  health: Health;
  /** The most serious problem that the server reports, other than a pause. */
  problem?: Problem;
}

export interface Subscription extends Flow {
  kind: "subscription";
  lanes: Lane[];
  /** The parked and failing events, including those at which a lane is stalled. */
  held: Held[];
  parked: number;
  /** Undefined while a lane does not report. */
  lag?: number;
  rate?: number;
  /** The age of the oldest pending event, in seconds. */
  lagSeconds: number;
}

export interface Source extends Flow {
  kind: "source";
  shards: SourceShard[];
  lagSeconds?: number;
}

/** Returns the most serious problem of a resource, other than a pause. The server lists errors first. */
export function problemOf(problems: Problem[], kind: string, name: string): Problem | undefined {
  return problems.find((problem) => {
    if (problem.code.endsWith("_paused")) return false;
    if (problem.code.startsWith("actions_")) return problem.subject === actionTarget(name);
    if (problem.kind === "resource") return problem.subject.replace(/^topic\//, "source/") === `${kind}/${name}`;
    return problem.kind === kind && problem.subject === name;
  });
}

/** Returns a health that is at least as serious as a problem. The label comes from the code, as in source_stalled. */
export function withProblem(health: Health, problem: Problem | undefined): Health {
  if (!problem || health.tone === "error") return health;
  const tone = problem.severity === "warning" ? "warning" : "error";
  if (health.tone === "warning") return { ...health, tone };
  const words = problem.code === "resource_unusable" ? "check failed" : problem.code.split("_").slice(1).join(" ");
  return { tone, label: words.replace(/^./, (first) => first.toUpperCase()) };
}

/** The states of lanes and sources, most serious first. */
const states: Record<string, Health> = {
  stopped: { tone: "error", label: "Stopped" },
  ahead: { tone: "error", label: "Ahead of the log" },
  retrying: { tone: "warning", label: "Retrying" },
  paused: { tone: "neutral", label: "Paused" },
  starting: { tone: "neutral", label: "Starting" },
  running: { tone: "ok", label: "Running" },
};

export const stateHealth = (state: string): Health => states[state] ?? { tone: "neutral", label: state };

export const sum = <T>(items: T[], value: (item: T) => number): number => items.reduce((total, item) => total + value(item), 0);

/** Returns the seconds from a time until now, or 0 if the time is unset. */
export const age = (time: string | null | undefined, now: number): number => (time ? Math.max(0, (now - Date.parse(time)) / 1000) : 0);

function groupBy<T>(items: T[], key: (item: T) => string): [string, T[]][] {
  const groups = new Map<string, T[]>();
  for (const item of items) groups.set(key(item), [...(groups.get(key(item)) ?? []), item]);
  return [...groups];
}

function worst(parts: { state: string; reason: string }[]): { state: string; reason: string } {
  const rank = (state: string) => Object.keys(states).indexOf(state);
  const [first] = parts.toSorted((a, b) => rank(a.state) - rank(b.state) || b.reason.length - a.reason.length);
  return { state: first?.state ?? "starting", reason: first?.reason ?? "" };
}

export const heldId = ({ topic, key, revision }: Held): string => `${topic}/${revision}/${key}`;

/** Returns the event at which a whole lane is stalled, if there is one. The server names it only in the lane's reason. */
function stalledAt(lane: Lane): Held[] {
  const at = stalledEvent(lane.reason);
  if (!at) return [];
  const event = { ...at, alone: false, parked: false, tries: 0, since: null, next: null, reason: lane.last_error };
  return lane.held.some((other) => heldId(other) === heldId(event)) ? [] : [event];
}

export function summarizeSubscriptions(all: Lane[], definitions: Definition[], now: number, problems: Problem[] = []): Subscription[] {
  return groupBy(all, (lane) => lane.subscription).map(([name, lanes]) => {
    const { state, reason } = worst(lanes);
    const held = lanes.flatMap((lane) => [...stalledAt(lane), ...lane.held]);
    const parked = held.filter((event) => event.parked).length;
    const lagSeconds = Math.max(0, ...lanes.map((lane) => age(lane.waiting_since, now)));
    // The server lists a lane that no node reports without a position.
    const known = lanes.every((lane) => !lane.lag_unknown && (lane.position !== "" || lane.state === "running"));

    let health = stateHealth(state);
    if (state === "retrying" && parked > 0) health = { ...health, label: `${formatNumber(parked)} parked` };
    if (state === "running") {
      if (parked > 0) health = { tone: "warning", label: `${formatNumber(parked)} parked` };
      else if (held.length > 0) health = { tone: "warning", label: `${formatNumber(held.length)} failing` };
      else if (reason !== "") health = { tone: "neutral", label: "Waiting" };
    }
    const problem = problemOf(problems, "subscription", name);
    const definition = definitions.find((one) => one.name === name);
    return {
      kind: "subscription",
      name,
      // Actions are read from an internal topic, which users cannot open.
      definition: definition && actionTarget(name) ? { ...definition, inputs: [], input_patterns: [] } : definition,
      state,
      reason,
      health: withProblem(health, problem),
      problem,
      lanes,
      held,
      parked,
      lag: known ? sum(lanes, (lane) => lane.lag) : undefined,
      rate: known ? sum(lanes, (lane) => lane.rate) : undefined,
      lagSeconds,
    };
  });
}

export function summarizeSources(all: SourceShard[], definitions: Definition[], problems: Problem[]): Source[] {
  return groupBy(all, (shard) => shard.source).map(([name, shards]) => {
    const { state, reason } = worst(shards);
    const lagSeconds = state === "running" && !shards.some((shard) => shard.lag_unknown) ? Math.max(...shards.map((shard) => shard.lag_seconds)) : undefined;
    const problem = problemOf(problems, "source", name);
    const health = withProblem(stateHealth(state), problem);
    return { kind: "source", name, definition: definitions.find((definition) => definition.name === name), state, reason, health, problem, shards, lagSeconds };
  });
}

export const needsAttention = ({ tone }: Health): boolean => tone === "warning" || tone === "error";

/** Returns the entity kind to which a built-in subscription delivers actions, or undefined for any other subscription. */
export const actionTarget = (subscription: string): string | undefined => /^@actions\.(.+)$/.exec(subscription)?.[1];

const typeNames: Record<string, string> = {
  postgres: "PostgreSQL",
  mysql: "MySQL",
  sqlite: "SQLite",
  redis: "Redis",
  kafka: "Kafka",
  kafka_backed: "Kafka-backed topic",
  events: "Derived topic",
  http: "Webhook",
  entity: "Entity commands",
  consumers: "Consumer group",
  chief_of_state: "Chief of State",
};

/** Names the system that a source reads or that a subscription writes. */
export function typeName({ name, definition }: Flow): string {
  if (actionTarget(name)) return "Entity actions";
  return definition ? (typeNames[definition.type] ?? definition.type) : "";
}

export const groupName = (shard: number): string => (shard === 0 ? "the meta group" : `shard ${shard}`);

export const flowLink = (kind: "source" | "subscription", name: string): string => href(["flows"], { [kind]: name });
export const nodeLink = (node: string): string => href(["cluster"], { node });
export const resourceLink = (kind: string, name: string): string => href(["resources", kind, name]);

/** The entry that counts a topic's events without a schema has no name. */
export const schemaId = (schema: Schema): string => schema.name || `${schema.topic}/`;
export const schemaLink = (schema: Schema): string => href(["resources", "schemas"], { schema: schemaId(schema) });
