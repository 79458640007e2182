// Recognizes the facts that the released API carries only as text. No other file depends on the server's wording.

import type { ApiError } from "../api/client";
import { sentence } from "../lib/text";

/**
 * Describes why a delivery failed. The server reports "code CODE, table T, column C: MESSAGE", in which each part is
 * optional, and a webhook's message starts with its status line.
 */
export function explainFailure(reason: string, sinkType: string | undefined): { summary: string; response: string } {
  const status = sinkType === "http" ? /^code (\d{3})(?:: \1[^:]*(?:: (.*))?)?$/s.exec(reason) : null;
  if (status) return { summary: `The target answered HTTP ${status[1]}.`, response: status[2] ?? "" };
  const coded = /^(code [^:]*)(?:: (.*))?$/s.exec(reason);
  if (coded) return { summary: `Delivery failed with ${coded[1]}.`, response: coded[2] ?? "" };
  return { summary: sentence(reason), response: "" };
}

/** Classifies the reason of a lane. */
export function reasonKind(reason: string): "stalled" | "event" | "paused" | "other" {
  if (reason.startsWith("delivery is stalled: ")) return "stalled";
  if (reason.startsWith("paused by an operator")) return "paused";
  return /^(revision \d+ of|stream) /.test(reason) ? "event" : "other";
}

/** Returns the last attempted event that the reason of a stalled lane names. */
export function stalledEvent(reason: string): { topic: string; key: string; revision: number } | undefined {
  const [, revision, topic, key] = /^delivery is stalled: .*; the last attempted event was revision (\d+) of ([^/]+)\/(.*?); if it is the cause, skip it with /s.exec(reason) ?? [];
  if (topic === undefined || key === undefined) return undefined;
  return { topic, key, revision: Number(revision) };
}

/** Splits a validation error into its problems. It returns none unless the error names a line. */
export function problemsOf(error: ApiError | undefined): { line?: number; text: string }[] {
  const problems = (error?.message.split("\n") ?? []).map((text) => {
    const [, line, rest] = /^line (\d+): (.*)$/.exec(text) ?? [];
    return rest === undefined ? { text } : { line: Number(line), text: rest };
  });
  return problems.some((problem) => problem.line) ? problems : [];
}

/** Reports whether a forced apply would skip the check that failed. */
export const canForce = (error: ApiError | undefined): boolean => error?.message.includes("--force") ?? false;
