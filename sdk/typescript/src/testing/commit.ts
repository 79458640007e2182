import { GestaError } from "../errors.js";
import type { Accepted } from "../model.js";

/** The server's default limits on a transaction. */
const LIMITS = { transaction_commands: 32, commit_streams: 256, commit_events: 4096, commit_bytes: 4 << 20 };

/**
 * Throws `too_large` if `n` exceeds the named limit.
 * @internal
 */
export function checkLimit(limit: keyof typeof LIMITS, n: number): void {
  const max = LIMITS[limit];
  if (n > max) throw new GestaError("too_large", `the transaction exceeds the ${limit} limit of ${max} with ${n}; use several transactions or a saga`, { details: { limit, max: String(max) } });
}

/** What a commit adds to one stream. */
interface Stream {
  events: number;
  bytes: number;
  deleted: boolean;
}

/**
 * The streams that a server would write or guard for a transaction.
 * @internal
 */
export class Commit {
  readonly #streams = new Map<string, Stream>();

  /** Returns the stream of the entity at a path or, with further arguments, one of its actions. Adds it if necessary. */
  stream(...id: [path: string, ...action: (string | number)[]]): Stream {
    const name = JSON.stringify(id);
    const stream = this.#streams.get(name) ?? { events: 0, bytes: 0, deleted: false };
    this.#streams.set(name, stream);
    return stream;
  }

  /** Adds a decision of the entity at a path. Of several actions on one timer, only the last is stored. */
  add(path: string, decided: Accepted): void {
    const own = this.stream(path);
    own.events += decided.events.length + Number(decided.delete);
    own.bytes += decided.events.reduce((sum, { stored }) => sum + stored.data.length, decided.reply?.data.length ?? 0);
    own.deleted = decided.delete;
    for (const { name, what } of decided.actions) {
      const send = what.case === "send" ? what.value : undefined;
      const bytes = send?.payload?.data.length ?? 0;
      if (send?.atUnixNanos === 0n) {
        const outbox = this.stream(path, send.kind, send.key);
        outbox.events++;
        outbox.bytes += bytes;
      } else {
        Object.assign(this.stream(path, name || this.#streams.size), { events: 1, bytes });
      }
    }
  }

  /** Throws the error with which a server would refuse the commit, if there is one. */
  checkLimits(): void {
    const total = (field: "events" | "bytes") => [...this.#streams.values()].reduce((sum, stream) => sum + stream[field], 0);
    checkLimit("commit_streams", this.#streams.size);
    checkLimit("commit_events", total("events"));
    checkLimit("commit_bytes", total("bytes"));
  }
}
