// Receipts for the erasure of an owner.

import { toNumber } from "./codec.js";
import type { EraseOptions, ErasureHolder } from "./erasures.js";
import { GestaError } from "./errors.js";
import type { Caller } from "./events.js";
import type { OwnerErasure as OwnerErasureMessage } from "./gen/gesta/v1/owners_pb.js";
import { dateOf } from "./time.js";
import type { WarningLog } from "./warning-log.js";

export interface EraseOwnerOptions extends EraseOptions {
  /** Returns a preview, and erases nothing. */
  dryRun?: boolean | undefined;
}

/** The totals of an owner's erasure in one topic. */
export interface OwnerErasureTopic {
  topic: string;
  streamCount: number;
  eventCount: number;
  /** The number of streams that also have other owners. Only a preview sets it. */
  sharedStreams: number;
  /** The number of streams whose keys contain the owner's ID and more. Keys are not erased. */
  revealingKeys: number;
  /** How far the topic has been searched. */
  position: string;
}

/** The receipt for all erasures of one owner, or the preview of one. */
export interface OwnerErasure {
  ownership: string;
  owner: string;
  /** All events are unreadable when "removed", and in no node's files when "erased". It is "" in a preview. */
  state: "" | "requested" | "removed" | "erased";
  /** Whether the state cannot advance without another request. A holder or a warning has the reason. */
  mustRepeat: boolean;
  requested: Date | undefined;
  topics: OwnerErasureTopic[];
  holders: ErasureHolder[];
  /** What was not searched or could not be attributed. An erased receipt can have warnings. */
  warnings: string[];
  /** A stable code for each warning. The client always sets it, but older nodes send none. */
  warningCodes?: string[];
  /** Who made the newest request, if an audit resource existed at that time. */
  caller?: Caller;
}

/** @internal */
export function ownerErasureOf(receipt: OwnerErasureMessage | undefined, log: WarningLog): OwnerErasure {
  if (!receipt) throw new GestaError("internal", "the server's response has no receipt");
  log.report(receipt, `${receipt.ownership}/${receipt.owner}`);
  return {
    ownership: receipt.ownership,
    owner: receipt.owner,
    state: receipt.state as OwnerErasure["state"],
    mustRepeat: receipt.mustRepeat,
    requested: receipt.requested && dateOf(receipt.requested),
    topics: receipt.topics.map((totals) => ({
      topic: totals.topic,
      streamCount: toNumber(totals.streams, "streams"),
      eventCount: toNumber(totals.events, "events"),
      sharedStreams: toNumber(totals.sharedStreams, "sharedStreams"),
      revealingKeys: toNumber(totals.revealingKeys, "revealingKeys"),
      position: totals.position,
    })),
    holders: receipt.holders.map(({ kind, name, reason }) => ({ kind, name, reason })),
    warnings: receipt.warnings,
    warningCodes: receipt.warningCodes,
    ...(receipt.caller && { caller: { subject: receipt.caller.subject, via: receipt.caller.via } }),
  };
}
