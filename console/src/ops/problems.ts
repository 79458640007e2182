// Derives the Overview's list of problems. The thresholds are those of the bundled Prometheus alerts.

import { formatBytes, formatDuration, plural } from "../lib/format";
import { href } from "../lib/router";
import { sentence } from "../lib/text";
import { actionTarget, age, flowLink, maxLag, needsAttention, nodeLink, schemaLink, sum } from "./model";
import type { Backup, ClusterStatus, Health, Schema, Source, Subscription } from "./model";
import { explainFailure } from "./reasons";
import { diskHealth, faultTolerance } from "./tolerance";

export interface Problem {
  tone: "error" | "warning";
  /** The kind of object that has the problem, such as "Subscription". */
  area: string;
  name: string;
  text: string;
  link: string;
}

/** The time for which a schema violation stays on the list, in seconds. */
const violationWindow = 3600;

const are = (count: number, noun: string) => `${plural(count, noun)} ${count === 1 ? "is" : "are"}`;
const join = (...sentences: (string | false)[]) => sentences.filter(Boolean).join(" ");

export function clusterProblems(cluster: ClusterStatus, now: number): Problem[] {
  const problems: Problem[] = [];
  const tolerance = faultTolerance(cluster);
  // A shard that is configured with one replica is a choice, not a problem.
  if (cluster.tolerates < 0 || cluster.groups.some((group) => group.tolerates === 0 && group.voters.length > 1)) {
    problems.push({ tone: cluster.tolerates < 0 ? "error" : "warning", area: "Cluster", name: "", text: `${tolerance.label}. ${tolerance.detail}`, link: href(["cluster"]) });
  }
  for (const node of cluster.nodes) {
    const add = (tone: Problem["tone"], text: string) => problems.push({ tone, area: "Node", name: node.node_id, text, link: nodeLink(node.node_id) });
    const reasons = node.reasons.map(sentence).join(" ");
    const disk = diskHealth(node);
    if (node.state === "silent") add("error", node.heard ? `The node has not responded for ${formatDuration(Math.floor(age(node.heard, now)))}.` : "The node is not responding.");
    else if (node.state === "not_ready") add("error", join("The node is not ready.", reasons));
    else if (reasons && node.state === "ready") add("warning", reasons);
    if (disk) add(disk.tone === "error" ? "error" : "warning", `The disk has ${formatBytes(node.disk_free_bytes)} free. Appends are rejected below ${formatBytes(node.disk_floor_bytes)}.`);
  }
  return problems;
}

/** Explains in a few sentences why a subscription is not delivering everything. It is empty if nothing is wrong. */
export function diagnose({ name, definition, lanes, held, parked, state, reason, lag, lagSeconds }: Subscription): string {
  const noun = actionTarget(name) ? "action" : "event";
  const stalled = reason.startsWith("delivery is stalled: ");
  const cause = stalled ? lanes.find((lane) => lane.reason === reason)?.last_error : (held.find((event) => event.parked) ?? held[0])?.reason;
  const failing = held.length - parked;

  let headline = sentence(reason);
  if (stalled && cause) headline = "Delivery is stalled.";
  else if (state === "retrying" && /^(revision \d+ of|stream) /.test(reason) && failing > 0) headline = "";
  else if (state === "stopped") headline = `Delivery has stopped. ${headline}`;
  else if (reason.startsWith("paused by an operator")) headline = "An operator paused delivery.";

  const delayed = state !== "running" || reason !== "" || lagSeconds > maxLag.subscription;
  return join(
    headline,
    parked > 0 && `${are(parked, noun)} parked.`,
    failing > 0 && !stalled && `${are(failing, noun)} being retried.`,
    !!cause && explainFailure(cause, definition?.type).summary,
    !!lag && delayed && `${are(lag, noun)} waiting${lagSeconds >= 1 ? `, the oldest for ${formatDuration(Math.floor(lagSeconds))}` : ""}.`,
  );
}

export function subscriptionProblems(subscription: Subscription): Problem[] {
  const { name, health, held, lanes, lagSeconds } = subscription;
  const base = { area: "Subscription", name, link: flowLink("subscription", name) };
  const problems: Problem[] = [];
  if (needsAttention(health) || held.length > 0 || lagSeconds > maxLag.subscription) {
    problems.push({ ...base, tone: health.tone === "error" ? "error" : "warning", text: diagnose(subscription) });
  }
  const unanswered = sum(lanes, (lane) => lane.unanswered);
  if (unanswered > 0) problems.push({ ...base, tone: "warning", text: `The filter could not be evaluated for ${plural(unanswered, "event")}, which the subscription skipped.` });
  return problems;
}

/** Explains why a source is not ingesting everything. It is empty if nothing is wrong. */
export function diagnoseSource({ state, reason, shards, lagSeconds = 0 }: Source): string {
  const refused = sum(shards, (shard) => shard.refused);
  return join(
    state === "stopped" && "Ingestion has stopped.",
    sentence(reason),
    lagSeconds > maxLag.source && `The source is ${formatDuration(lagSeconds)} behind.`,
    refused > 0 && `${plural(refused, "change")} could not be stored; see the gesta.refused events.`,
    ...new Set(shards.flatMap((shard) => shard.warnings.map(sentence))),
  );
}

export function sourceProblems(source: Source): Problem[] {
  if (!needsAttention(source.health) && source.shards.every((shard) => shard.refused === 0 && shard.warnings.length === 0)) return [];
  return [{ tone: source.health.tone === "error" ? "error" : "warning", area: "Source", name: source.name, text: diagnoseSource(source), link: flowLink("source", source.name) }];
}

export function backupHealth(backup: Backup, now: number): Health {
  if (backup.state === "diverged") return { tone: "error", label: "Diverged" };
  if (backup.damaged_objects > 0) return { tone: "error", label: "Corrupt" };
  if (backup.state === "retrying") return { tone: "warning", label: "Retrying" };
  if (backup.state === "paused") return { tone: "warning", label: "Paused" };
  if (age(backup.recovery_point, now) > maxLag.backup) return { tone: "warning", label: "Behind" };
  if (backup.state === "running") return { tone: "ok", label: "Running" };
  return { tone: "neutral", label: backup.state === "uploading" ? "Uploading" : "Starting" };
}

export function backupProblems(backup: Backup, now: number): Problem[] {
  const health = backupHealth(backup, now);
  if (!needsAttention(health)) return [];
  const text = join(
    sentence(backup.reason),
    backup.damaged_objects > 0 && `${are(backup.damaged_objects, "object")} missing or corrupt.`,
    backup.recovery_point ? `The newest restorable state is ${formatDuration(Math.floor(age(backup.recovery_point, now)))} old.` : "No restorable state is known.",
  );
  return [{ tone: health.tone === "error" ? "error" : "warning", area: "Backup", name: backup.name, text, link: href(["cluster"], { backup: backup.name }) }];
}

export function schemaProblems(schema: Schema, now: number): Problem[] {
  const [latest] = schema.misfits.toSorted((a, b) => age(a.last_time, now) - age(b.last_time, now));
  if (!latest || age(latest.last_time, now) > violationWindow) return [];
  const written = sum(schema.misfits, (violation) => violation.written);
  const refused = sum(schema.misfits, (violation) => violation.refused);
  const were = (count: number) => `${plural(count, "invalid event")} ${count === 1 ? "was" : "were"}`;
  const text = join(
    written > 0 && `${were(written)} written to ${schema.topic}.`,
    refused > 0 && `${were(refused)} rejected.`,
    sentence(`Latest violation: ${latest.field} ${latest.rule}`),
  );
  return [{ tone: "warning", area: "Schema", name: schema.name || schema.topic, text, link: schemaLink(schema) }];
}

/** Puts errors before warnings, and otherwise preserves the order. */
export const bySeverity = (problems: Problem[]): Problem[] => problems.toSorted((a, b) => Number(b.tone === "error") - Number(a.tone === "error"));
