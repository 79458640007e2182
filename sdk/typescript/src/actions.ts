// The public types of actions. model.ts encodes them.

import type { StandardSchemaV1 } from "@standard-schema/spec";

/** The command of an action. Its data is encoded like any command's. */
export interface ActionCommand {
  type: string;
  data?: unknown;
}

export interface SendOptions {
  /** The sender's command that receives an {@link ActionFailure} if this command is not accepted. */
  onFailure?: string | undefined;
  /** The metadata of the command, and of its failure command. */
  metadata?: Readonly<Record<string, string>> | undefined;
}

export interface TimerOptions extends SendOptions {
  /** The target. The default is the sender. Its kind must be listed in `sends` in either case. */
  to?: { kind: string; key: string } | undefined;
}

/** A part of a decision that is performed after the commit. Create one with {@link send}, {@link timer} or {@link cancel}. */
export type Action =
  | { readonly action: "send"; readonly kind: string; readonly key: string; readonly command: ActionCommand; readonly options: SendOptions }
  | { readonly action: "timer"; readonly name: string; readonly at: Date; readonly command: ActionCommand; readonly options: TimerOptions }
  | { readonly action: "cancel"; readonly name: string };

/** Sends a command to an entity, whose kind must be listed in the sender's `sends`. The reply is discarded. */
export function send(kind: string, key: string, command: ActionCommand, options: SendOptions = {}): Action {
  return { action: "send", kind, key, command, options };
}

/**
 * Sends a command at a time, which should be computed from `context.now`. It replaces the sender's pending timer of the
 * same name. If the name is empty, it cannot be replaced or cancelled. Once it has fired, its command arrives even if it
 * is cancelled, so `decide` must check that the command still applies.
 */
export function timer(name: string, at: Date, command: ActionCommand, options: TimerOptions = {}): Action {
  return { action: "timer", name, at, command, options };
}

/** Cancels the sender's timer of this name. An unknown name is not an error. */
export function cancel(name: string): Action {
  return { action: "cancel", name };
}

/** Describes an action that was not accepted. */
export interface ActionFailure {
  actionId: string;
  /** The timer's name, if the action had one. */
  name: string;
  /** The target's kind. */
  kind: string;
  /** The target's key. */
  key: string;
  /** The name of the failed command. */
  command: string;
  outcome: "rejected" | "gone" | "abandoned";
  /** The code of the rejection. For other outcomes, it equals `outcome`. */
  code: string;
  message: string;
  details: Record<string, string>;
}

/** An {@link ActionFailure} as the server encodes it. Empty members are omitted. */
export type ActionFailureInput = Pick<ActionFailure, "kind" | "key" | "command" | "outcome"> & Partial<Omit<ActionFailure, "actionId">> & { action_id?: string };

/** The schema of the command that `onFailure` names. */
export const actionFailure: StandardSchemaV1<ActionFailureInput, ActionFailure> = {
  "~standard": {
    version: 1,
    vendor: "gestadb/actions",
    validate(input) {
      const { action_id = "", name = "", kind, key, command, outcome, code = "", message = "", details = {} } = (input ?? {}) as Record<string, unknown>;
      const issue = (member: string, expected: string) => ({ issues: [{ path: [member], message: `expected ${expected}` }] });
      for (const [member, value] of Object.entries({ action_id, name, kind, key, command, code, message })) {
        if (typeof value !== "string") return issue(member, "a string");
      }
      if (outcome !== "rejected" && outcome !== "gone" && outcome !== "abandoned") return issue("outcome", "rejected, gone or abandoned");
      if (typeof details !== "object" || details === null || Object.values(details).some((value) => typeof value !== "string")) {
        return issue("details", "an object of strings");
      }
      return { value: { actionId: action_id, name, kind, key, command, outcome, code, message, details } as ActionFailure };
    },
  },
};
