// Keeps the backlog of a slow entity out of the windows that it shares with the other entities of its kind.
//
// A command leads if its entity is idle or stays within its allowance, and then needs room in a window. Any other command
// is backlog. It needs no window, but waits in its entity's queue while the active commands of the kind would exceed the
// size of one. A transaction counts for all of its entities, and queues at the busiest.

import { within } from "./time.js";
import { WINDOW_BYTES, Windows } from "./windows.js";

/** Lets about 25 small commands share a round trip. */
const ALLOWANCE_BYTES = 16 << 10;

/** The capacity that a command or a transaction needs. */
export interface Ticket {
  readonly kind: string;
  readonly entities: readonly string[];
  readonly weight: number;
  /** Whether it counts toward its kind and its entities. */
  active: boolean;
  /** Set while it occupies a window. */
  windows: Windows | undefined;
}

type Activation = Pick<Ticket, "windows">;
type Resume = (activation: Activation) => void;

/** Admits the commands of each entity in order. A ticket must be released, whether or not it has been admitted. */
export class EntityQueues {
  readonly #small = new Windows();
  readonly #large = new Windows(); // apart, because a few large commands can fill a window
  readonly #kindBytes = new Map<string, number>(); // of the active tickets
  readonly #entityBytes = new Map<string, number>();
  readonly #waiting = new Map<string, Map<Ticket, Resume>>();

  /** Admits a ticket if that needs no waiting, and reports whether it has. */
  tryAcquire(ticket: Ticket): boolean {
    const entity = this.#busiest(ticket);
    if (this.#waiting.has(entity)) return false;
    const windows = this.#windowsIfLeading(ticket, entity);
    const admitted = windows ? windows.tryAcquire(ticket.kind, ticket.weight) : this.#fitsBacklog(ticket);
    if (!admitted) return false;
    ticket.windows = windows;
    this.#setActive(ticket, true);
    return true;
  }

  /** Waits until a ticket is admitted. Returns false after the timeout, or when one of the signals is aborted. */
  async acquire(ticket: Ticket, timeoutMs: number, ...signals: (AbortSignal | undefined)[]): Promise<boolean> {
    const deadline = performance.now() + timeoutMs;
    const entity = this.#busiest(ticket);
    const queue = this.#waiting.get(entity) ?? new Map<Ticket, Resume>();
    this.#waiting.set(entity, queue);
    const activated = new Promise<Activation>((resolve) => queue.set(ticket, resolve));
    this.#advance(entity);
    const activation = await within(activated, timeoutMs, ...signals);
    if (!activation) return false;
    const { windows } = activation;
    const admitted = !windows || (await windows.acquire(ticket.kind, ticket.weight, deadline - performance.now(), ...signals));
    if (!admitted) return false;
    ticket.windows = windows;
    queue.delete(ticket); // only now, so that no later ticket resumes first
    this.#advance(entity);
    return true;
  }

  release(ticket: Ticket): void {
    ticket.windows?.release(ticket.kind, ticket.weight);
    if (ticket.active) this.#setActive(ticket, false);
    for (const entity of ticket.entities) {
      this.#waiting.get(entity)?.delete(ticket);
      this.#advance(entity);
    }
  }

  /** Activates the first ticket in an entity's queue if there is room. */
  #advance(entity: string): void {
    const first = this.#waiting.get(entity)?.entries().next().value;
    if (!first) {
      this.#waiting.delete(entity);
      return;
    }
    const [ticket, resume] = first;
    const windows = this.#windowsIfLeading(ticket, entity);
    const hasRoom = windows !== undefined || this.#fitsBacklog(ticket);
    if (ticket.active || !hasRoom) return;
    this.#setActive(ticket, true);
    resume({ windows });
  }

  #busiest({ entities }: Ticket): string {
    return entities.reduce((a, b) => (a !== b && this.#usedBy(b) > this.#usedBy(a) ? b : a), entities[0] ?? "");
  }

  #usedBy(entity: string): number {
    return this.#entityBytes.get(entity) ?? 0;
  }

  #windowsIfLeading({ weight }: Ticket, entity: string): Windows | undefined {
    const used = this.#usedBy(entity);
    if (used + weight <= ALLOWANCE_BYTES) return this.#small;
    return used === 0 ? this.#large : undefined;
  }

  #fitsBacklog({ kind, weight }: Ticket): boolean {
    return (this.#kindBytes.get(kind) ?? 0) + weight <= WINDOW_BYTES;
  }

  #setActive(ticket: Ticket, active: boolean): void {
    ticket.active = active;
    const bytes = active ? ticket.weight : -ticket.weight;
    addOrDelete(this.#kindBytes, ticket.kind, bytes);
    for (const entity of ticket.entities) addOrDelete(this.#entityBytes, entity, bytes);
  }
}

function addOrDelete(sums: Map<string, number>, key: string, n: number): void {
  const sum = (sums.get(key) ?? 0) + n;
  if (sum === 0) sums.delete(key);
  else sums.set(key, sum);
}
