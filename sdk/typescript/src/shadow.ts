// Undoes the changes that `decide` makes to a state. Copying the state for each command would be slow, so a session
// only records its latest snapshot and the events after it. A second state, which `decide` never receives, is folded
// from them when it is needed.

import type { Policy } from "./changes.js";
import type { Model, Snapshot, StoredEvent } from "./model.js";

/** The size at which the recorded events are folded and discarded. */
const MAX_EVENT_BYTES = 1 << 20;
/** The approximate size of a recorded event without its data. */
const EVENT_OVERHEAD = 32;

/** A message with its data as a string. A view of the bytes would retain their whole frame. */
type Packed<T> = Omit<T, "data"> & { data: string };

const pack = (data: Uint8Array): string => Buffer.from(data.buffer, data.byteOffset, data.length).toString("latin1");
const unpack = (data: string): Uint8Array => Buffer.from(data, "latin1");

export class Shadow {
  /** Whether a command has been accepted or an event recorded since `verify`. */
  unverified = false;
  readonly #snapshot: Packed<Snapshot> | undefined;
  #events: Packed<StoredEvent>[] = [];
  #eventBytes = 0;
  /** Whether events have been discarded, so that the second state cannot be built again. */
  #truncated = false;
  /** The second state, and the number of recorded events that it includes. */
  #second: { state: unknown; folded: number } | undefined;

  /** Starts from a snapshot, or else from the initial state. `verified` passes on its second state. */
  constructor(
    private readonly model: Model,
    snapshot: Snapshot | undefined,
    verified?: Shadow,
  ) {
    const second = verified ? verified.#second : undefined;
    if (second) this.#second = { state: second.state, folded: 0 };
    if (!snapshot) return;
    const { type, version, contentType, data } = snapshot;
    this.#snapshot = { type, version, contentType, data: pack(data) };
  }

  /** Whether `restore` has returned the last unmodified state. The session must then be loaded again. */
  get exhausted(): boolean {
    return this.#truncated && !this.#second;
  }

  /** The number of events that building a second state would fold, or Infinity if it cannot be built again. */
  get length(): number {
    return this.#truncated ? Infinity : this.#events.length;
  }

  /** Returns the approximate memory usage, given that of a state. */
  size(stateBytes: number): number {
    return (this.#snapshot?.data.length ?? 0) + this.#eventBytes + (this.#second ? stateBytes : 0);
  }

  /** Records an event that has been folded into the session's state. */
  record({ type, schemaVersion, contentType, data }: StoredEvent): void {
    if (this.exhausted) return;
    this.unverified = true;
    this.#events.push({ type, schemaVersion, contentType, data: pack(data) });
    this.#eventBytes += EVENT_OVERHEAD + data.length;
    if (this.#eventBytes < MAX_EVENT_BYTES) return;
    this.#second = { state: this.#fold(), folded: 0 };
    this.#events = [];
    this.#eventBytes = 0;
    this.#truncated = true;
  }

  /** Returns the session's state if it is what the events produce, and otherwise a state that is. */
  restore(state: unknown): unknown {
    const second = this.#fold();
    if (this.model.sameState(state, second)) return state;
    this.#second = undefined;
    return second;
  }

  /** Is like `restore`, after accepted commands. It keeps a state that differs only in what is not stored. */
  verify(state: unknown, policy: Policy): unknown {
    if (!this.unverified || this.exhausted) return state;
    this.unverified = false;
    const restoreShared = this.model.checkpointShared(); // shared objects must not receive an event twice
    const second = this.#fold();
    restoreShared?.();
    if (this.model.modifications.matches(state, second, policy)) return state;
    this.#second = undefined;
    return second;
  }

  /** Brings the second state up to date, and returns it. */
  #fold(): unknown {
    let state = this.#second ? this.#second.state : this.#start();
    for (const event of this.#events.slice(this.#second?.folded)) {
      state = this.model.replay(state, { ...event, data: unpack(event.data) });
    }
    this.#second = { state, folded: this.#events.length };
    return state;
  }

  #start(): unknown {
    const snapshot = this.#snapshot;
    return snapshot ? this.model.loadState({ ...snapshot, data: unpack(snapshot.data) }) : this.model.initial();
  }
}
