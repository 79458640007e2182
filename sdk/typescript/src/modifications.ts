// Detects a `decide` that modifies the state and accepts the command. Only stored data counts, so a cache may change.

import { ignore, type Policy, type Report } from "./changes.js";
import { decode, type Payload } from "./codec.js";
import { identical } from "./compare.js";

/** The part of a kind's model that encodes its states. */
interface StateEncoder {
  readonly kind: string;
  encodeState(state: unknown, report: Report): Payload;
}

/** The modifications of one kind's states in this process. */
export class Modifications {
  /** Whether any has been detected. */
  found = false;

  constructor(private readonly model: StateEncoder) {}

  /** Reports whether a state has the same data as the fold of its events, and warns otherwise. */
  matches(state: unknown, folded: unknown, policy: Policy): boolean {
    const same = identical(state, folded, false) || identical(this.#storedData(state), this.#storedData(folded), false);
    if (!same && !this.found) {
      this.found = true;
      const cause = "decide modified the state, or fold or initial is not deterministic";
      policy.logger.warn(`${this.model.kind}: ${cause}; the change is undone; change the state only in fold`);
    }
    return same;
  }

  #storedData(state: unknown): unknown {
    try {
      return decode(this.model.encodeState(state, ignore));
    } catch {
      return undefined; // the next snapshot reports the error
    }
  }
}
