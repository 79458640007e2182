// Erasure receipts.

import { toNumber } from "./codec.js";
import type { Caller } from "./events.js";
import type { Erasure as ErasureMessage } from "./gen/gesta/v1/erasures_pb.js";
import type { CallOptions } from "./options.js";
import { dateOf } from "./time.js";
import type { WarningLog } from "./warning-log.js";

export interface EraseOptions extends CallOptions {
  /** Rewrites the files at once instead of within a day. */
  now?: boolean | undefined;
  /** The idempotency key within the stream: a duplicate does not erase events that were written since. */
  id?: string | undefined;
}

/** A place that may still have a copy of erased events, such as a node, a subscription's sink or a backup. */
export interface ErasureHolder {
  kind: string;
  name: string;
  /** Why the copy remains, or what to do about it. */
  reason: string;
}

/** The receipt for the erasure of a stream. */
export interface Erasure {
  topic: string;
  key: string;
  /** Events are unreadable when "removed", and in no node's files when "erased". It is "" if there were none. */
  state: "" | "requested" | "removed" | "erased";
  eventCount: number;
  /** The revision of the tombstone, or 0 if there is none. */
  revision: number;
  /** The number of the entity's pending timers and undelivered commands that were discarded. */
  undeliveredActions: number;
  /** Whether an earlier request had already removed everything. */
  repeated: boolean;
  requested: Date | undefined;
  /** The time at which the files will be rewritten. */
  due: Date | undefined;
  holders: ErasureHolder[];
  /** Problems that the state does not show, such as a stalled backup that lacks the request. The client always sets it. */
  warnings?: string[];
  /** A stable code for each warning. The client always sets it, but older nodes send none. */
  warningCodes?: string[];
  /** Who made the request. It is absent unless an audit resource existed at that time. */
  caller?: Caller;
}

/** @internal */
export function erasureOf(receipt: ErasureMessage, log: WarningLog): Erasure {
  log.report(receipt, receipt.topic);
  return {
    topic: receipt.topic,
    key: receipt.key,
    state: receipt.state as Erasure["state"],
    eventCount: toNumber(receipt.events, "events"),
    revision: toNumber(receipt.revision, "revision"),
    undeliveredActions: toNumber(receipt.undeliveredActions ?? 0n, "undeliveredActions"),
    repeated: receipt.before,
    requested: receipt.requested && dateOf(receipt.requested),
    due: receipt.due && dateOf(receipt.due),
    holders: receipt.holders.map(({ kind, name, reason }) => ({ kind, name, reason })),
    warnings: receipt.warnings,
    warningCodes: receipt.warningCodes,
    ...(receipt.caller && { caller: { subject: receipt.caller.subject, via: receipt.caller.via } }),
  };
}
