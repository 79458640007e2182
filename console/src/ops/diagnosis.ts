// Describes the state of one subscription, source or backup on its page. The server decides what is a problem.

import { formatDuration, plural } from "../lib/format";
import { sentence } from "../lib/text";
import { actionTarget, age, problemOf, sum, withProblem, type Backup, type Health, type Problem, type Source, type Subscription } from "./model";
import { explainFailure, reasonKind } from "./wiretext";

const are = (count: number, noun: string) => `${plural(count, noun)} ${count === 1 ? "is" : "are"}`;
const join = (...sentences: (string | false)[]) => sentences.filter(Boolean).join(" ");

/** Explains in a few sentences why a subscription is not delivering everything. It is empty if nothing is wrong. */
export function diagnose({ name, definition, lanes, held, parked, state, reason, lag, lagSeconds, problem }: Subscription): string {
  const noun = actionTarget(name) ? "action" : "event";
  const kind = reasonKind(reason);
  const stalled = kind === "stalled";
  const cause = stalled ? lanes.find((lane) => lane.reason === reason)?.last_error : (held.find((event) => event.parked) ?? held[0])?.reason;
  const failing = held.length - parked;

  let headline = sentence(reason);
  if (stalled && cause) headline = "Delivery is stalled.";
  else if (state === "retrying" && kind === "event" && failing > 0) headline = "";
  else if (state === "stopped") headline = `Delivery has stopped. ${headline}`;
  else if (kind === "paused") headline = "An operator paused delivery.";
  else if (reason === "" && held.length === 0 && problem) headline = sentence(problem.cause);

  const delayed = state !== "running" || reason !== "";
  return join(
    headline,
    parked > 0 && `${are(parked, noun)} parked.`,
    failing > 0 && !stalled && `${are(failing, noun)} being retried.`,
    !!cause && explainFailure(cause, definition?.type).summary,
    !!lag && delayed && `${are(lag, noun)} waiting${lagSeconds >= 1 ? `, the oldest for ${formatDuration(Math.floor(lagSeconds))}` : ""}.`,
  );
}

/** Explains why a source is not ingesting everything. It is empty if nothing is wrong. */
export function diagnoseSource({ state, reason, shards, problem }: Source): string {
  const refused = sum(shards, (shard) => shard.refused);
  return join(
    state === "stopped" && "Ingestion has stopped.",
    sentence(reason),
    reason === "" && (problem?.code === "source_behind" || problem?.kind === "resource") && sentence(problem.cause),
    refused > 0 && `${plural(refused, "change")} could not be stored; see the gesta.refused events.`,
    ...new Set(shards.flatMap((shard) => shard.warnings.map(sentence))),
  );
}

/** The age of the recovery point at which the bundled alert fires, in seconds. */
const maxBackupAge = 900;

export const backupHealth = (backup: Backup, problems: Problem[]): Health =>
  withProblem(backupState(backup, Date.now()), problemOf(problems, "backup", backup.name));

function backupState(backup: Backup, now: number): Health {
  if (backup.state === "diverged") return { tone: "error", label: "Diverged" };
  if (backup.damaged_objects > 0) return { tone: "error", label: "Corrupt" };
  if (backup.state === "retrying") return { tone: "warning", label: "Retrying" };
  if (backup.state === "paused") return { tone: "warning", label: "Paused" };
  if (age(backup.recovery_point, now) > maxBackupAge) return { tone: "warning", label: "Behind" };
  if (backup.state === "running") return { tone: "ok", label: "Running" };
  return { tone: "neutral", label: backup.state === "uploading" ? "Uploading" : "Starting" };
}
