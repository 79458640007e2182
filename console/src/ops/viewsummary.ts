import type { Result } from "../api/client";
import { plural } from "../lib/format";
import type { Health } from "./model";

/** The status of one definition of a view on one node. */
export type ViewStatus = Result<"/v1/views">["views"][number];

/** One definition of a view, as the node that is furthest behind reports it. */
export interface ViewSummary {
  /** The name to use in SQL. */
  table: string;
  /** The table's name, or NAME@HASH while builds of an application define the view differently. */
  name: string;
  health: Health;
  /** The completed fraction, while the view is being computed from the log. */
  progress?: number;
  rows: number;
  lag?: number;
}

const tableOf = (view: string): string => view.replace(/@[0-9a-f]{12}$/, "");

/** Combines the statuses of all nodes. */
export function summarizeViews(statuses: ViewStatus[]): ViewSummary[] {
  const definitions = [...new Set(statuses.map((status) => status.view))];
  return definitions.map((view) => {
    const copies = statuses.filter((status) => status.view === view);
    const worst = copies.reduce((a, b) => (compare(a, b) >= 0 ? a : b));
    const table = tableOf(view);
    const ambiguous = definitions.some((other) => other !== view && tableOf(other) === table);
    const lag = Math.max(...copies.map((copy) => copy.lag_events));
    return {
      table,
      name: ambiguous ? view : table,
      health: healthOf(worst),
      progress: progressOf(worst),
      rows: worst.rows,
      lag: lag > 0 || worst.state === "ready" ? lag : undefined, // a view that is not ready may be unable to measure it
    };
  });
}

const states = ["ready", "building", "stalled"];

/** Returns a positive number if a is worse than b. */
function compare(a: ViewStatus, b: ViewStatus): number {
  return (
    states.indexOf(a.state) - states.indexOf(b.state) ||
    (progressOf(b) ?? 1) - (progressOf(a) ?? 1) ||
    a.error_rows - b.error_rows ||
    a.warnings.length - b.warnings.length
  );
}

/** The fraction does not cover the indexes, which are created after it reaches 1. */
function progressOf({ state, build_progress }: ViewStatus): number | undefined {
  return state === "building" && build_progress < 1 ? build_progress : undefined;
}

function healthOf({ state, error_rows, warnings, reason }: ViewStatus): Health {
  if (state === "stalled") return { tone: "error", label: "Stalled" };
  if (state === "building") return { tone: "neutral", label: "Building" };
  if (error_rows > 0) return { tone: "warning", label: plural(error_rows, "row error") };
  if (warnings.length > 0 || reason) return { tone: "warning", label: "Has warnings" };
  return { tone: "ok", label: "Ready" };
}
