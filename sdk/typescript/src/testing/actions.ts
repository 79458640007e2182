// The test kit's checks of actions.

import { decode } from "../codec.js";
import type { StoredAction } from "../encode-action.js";
import type { Accepted } from "../model.js";

const MAX_ACTIONS = 100;
const MAX_ACTION_BYTES = 64 << 10;
const MAX_ACTION_NAME_BYTES = 256;

export const millisecondsOf = (unixNanos: bigint) => Number(unixNanos / 1_000_000n);

/** Describes an action as it is stored, without the members in `omitted`. */
export function describeAction({ name, what }: StoredAction, omitted: readonly string[] = []): object {
  if (what.case !== "send") return { cancel: name };
  const { kind, key, command, payload, atUnixNanos, metadata, onFailure } = what.value;
  const timer = atUnixNanos > 0n ? { timer: name, at: new Date(millisecondsOf(atUnixNanos)) } : {};
  const members = { ...timer, to: { kind, key }, type: command, data: payload && decode(payload), metadata, onFailure };
  return Object.fromEntries(Object.entries(members).filter(([member]) => !omitted.includes(member)));
}

/** Returns the reason for which the server would refuse a decision's actions, if there is one. */
export function refusal({ actions, events, delete: deletes }: Accepted, sends: readonly string[]): string | undefined {
  if (actions.length === 0) return undefined;
  if (sends.length === 0) return "it has actions, but sends is empty";
  if (events.length === 0 && !deletes) return "it has actions, but no event";
  if (actions.length > MAX_ACTIONS) return `it has ${actions.length} actions; the maximum is ${MAX_ACTIONS}`;
  for (const [i, { name, what }] of actions.entries()) {
    if (Buffer.byteLength(name) > MAX_ACTION_NAME_BYTES) return `action ${i} has a name of more than ${MAX_ACTION_NAME_BYTES} bytes`;
    if (what.case !== "send") {
      if (!name) return `action ${i} cancels a timer, but has no name`;
      continue;
    }
    const { kind, key, command, payload, atUnixNanos } = what.value;
    if (!kind || !key || !command) return `action ${i} needs a kind, a key and a command`;
    if (!sends.includes(kind)) return `action ${i} addresses the kind ${kind}, which is not in sends`;
    if (payload && payload.data.length > MAX_ACTION_BYTES) return `action ${i} has ${payload.data.length} bytes of data; the maximum is ${MAX_ACTION_BYTES}`;
    if (atUnixNanos > 0n && deletes) return `action ${i} sets a timer, but the decision deletes the entity`;
  }
  return undefined;
}
