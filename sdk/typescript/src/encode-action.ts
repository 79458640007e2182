import { create } from "@bufbuild/protobuf";

import type { Action } from "./actions.js";
import { checkMembers, checkMetadata, checkString, type Payload } from "./codec.js";
import { invalid } from "./errors.js";
import { type Action as StoredAction, ActionSchema } from "./gen/gesta/v1/runtime_pb.js";

export type { StoredAction };

/** The latest time, in Unix milliseconds, whose nanoseconds fit in 63 bits. */
const MAX_TIMER_MS = 9_223_372_036_854;

/** The entity that an action belongs to. */
interface Sender {
  kind: string;
  key: string;
  /** Encodes the data of a command for any kind. */
  encode: (kind: string, type: string, data: unknown, field: string) => Payload;
}

/** Encodes an action of the given entity. `field` is its path, for error messages. */
export function encodeAction(action: Action, sender: Sender, field: string): StoredAction {
  if (!["send", "timer", "cancel"].includes((action as Partial<Action> | null | undefined)?.action ?? "")) {
    throw invalid(field, "must be the result of send(), timer() or cancel()");
  }
  const name = action.action === "send" ? "" : checkString(action.name, `${field}.name`);
  if (action.action === "cancel") return create(ActionSchema, { name, what: { case: "cancel", value: true } });
  const { command, options } = action;
  checkMembers(command, ["type", "data"], `${field}.command`);
  checkMembers(options, ["onFailure", "metadata", ...(action.action === "timer" ? ["to"] : [])], `${field}.options`);
  const target = action.action === "send" ? action : (action.options.to ?? sender);
  const path = `${field}.command.data`;
  const value = {
    kind: checkString(target.kind, `${field}.kind`),
    key: checkString(target.key, `${field}.key`),
    command: checkString(command.type, `${field}.command.type`),
    ...(command.data !== undefined && { payload: sender.encode(target.kind, command.type, command.data, path) }),
    atUnixNanos: action.action === "timer" ? unixNanos(action.at, `${field}.at`) : 0n,
    metadata: checkMetadata(options.metadata, `${field}.options.metadata`),
    onFailure: checkString(options.onFailure ?? "", `${field}.options.onFailure`),
  };
  return create(ActionSchema, { name, what: { case: "send", value } });
}

function unixNanos(at: Partial<Date> | undefined, field: string): bigint {
  const ms = at?.getTime?.() ?? NaN;
  if (!(ms > 0 && ms <= MAX_TIMER_MS)) throw invalid(field, "must be a Date between the years 1970 and 2262");
  return BigInt(ms) * 1_000_000n;
}
