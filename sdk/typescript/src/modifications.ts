// Detects a `decide` that modifies the state and accepts the command. Only stored data counts, so a cache may change.

import { ignore, type Policy } from "./changes.js";
import { decode } from "./codec.js";
import { identical } from "./compare.js";
import type { Model } from "./model.js";

/** How many commands of each name are watched. Watching one takes time proportional to the state's size. */
const WATCHED_COMMANDS = 16;

/** The modifications of one kind's states in this process. */
export class Modifications {
  /** Whether any has been detected. */
  found = false;
  readonly #commands = new Map<string, number>();

  constructor(private readonly model: Model) {}

  /** Is called before `decide`. For the first commands of a name, returns the function to call if it accepts. */
  watch(command: string, state: unknown, policy: Policy): (() => void) | undefined {
    const count = this.#commands.get(command) ?? 0;
    if (this.found || count >= WATCHED_COMMANDS) return undefined;
    this.#commands.set(command, count + 1);
    const before = this.#storedData(state);
    return () => {
      if (identical(before, this.#storedData(state), false)) return;
      this.#report(policy, `decide modified the state for the command ${command}`);
    };
  }

  /** Reports whether a state has the same data as the fold of its events, and warns otherwise. */
  matches(state: unknown, folded: unknown, policy: Policy): boolean {
    const same = identical(state, folded, false) || identical(this.#storedData(state), this.#storedData(folded), false);
    if (!same) this.#report(policy, "decide modified the state, or fold or initial is not deterministic");
    return same;
  }

  #storedData(state: unknown): unknown {
    try {
      return decode(this.model.encodeState(state, ignore));
    } catch {
      return undefined; // the next snapshot reports the error
    }
  }

  #report({ logger, started }: Policy, cause: string): void {
    if (this.found) return;
    this.found = true;
    const effect = started ? "the change is undone" : "snapshots and views can differ from the events";
    logger.warn(`${this.model.kind}: ${cause}; ${effect}; change the state only in fold`);
  }
}
