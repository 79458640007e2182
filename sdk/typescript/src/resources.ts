// Applying resources.

import type { Cluster } from "./cluster.js";
import { GestaError } from "./errors.js";
import { type CallOptions, checkTimeout } from "./options.js";
import { interruption } from "./retry.js";
import { backoff, sleep } from "./time.js";

export interface ApplyOptions extends CallOptions {
  /** Reports the effects without changing anything. */
  dryRun?: boolean | undefined;
}

/** What applying a resource did. */
export interface Effect {
  kind: string;
  name: string;
  action: "created" | "changed" | "renamed" | "unchanged";
  /** Warnings and advice that did not prevent the change. */
  notes: string[];
}

/** The least default timeout, because the cluster may start together with the application. */
const STARTUP_TIMEOUT_MS = 60_000;
const MAX_RETRY_DELAY_MS = 500;

/**
 * Repeats an apply, which is idempotent, also where other calls give up: while no node has ever been reachable, after an
 * unknown outcome, and if other resources changed during its validation.
 * @internal
 */
export async function retryApply<T>(cluster: Cluster, { signal, timeoutMs }: CallOptions, apply: (options: CallOptions) => Promise<T>): Promise<T> {
  const deadline = performance.now() + checkTimeout(timeoutMs ?? Math.max(cluster.settings.timeoutMs, STARTUP_TIMEOUT_MS));
  let unknown: GestaError | undefined;
  for (let round = 1; ; round++) {
    try {
      return await apply({ signal, timeoutMs: Math.max(deadline - performance.now(), 1) });
    } catch (error) {
      if (!(error instanceof GestaError) || error.code === "invalid") throw error;
      if (!isTransient(error)) throw unknown ?? error;
      if (error.code === "unknown_outcome") unknown = error;
      if (interruption(cluster, signal) || deadline - performance.now() < 2 * MAX_RETRY_DELAY_MS) throw unknown ?? error;
      await sleep(backoff(round, MAX_RETRY_DELAY_MS), signal, cluster.closed);
      if (deadline - performance.now() < MAX_RETRY_DELAY_MS / 2) throw unknown ?? error; // the timer fired late
    }
  }
}

function isTransient({ code, details }: GestaError): boolean {
  if ("http_status" in details) return false; // a proxy has refused the call
  return ["busy", "no_leader", "unavailable", "unknown_outcome"].includes(code) || (code === "conflict" && "actual" in details);
}
