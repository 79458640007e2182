// The background work of a client.

import { DRAIN_TIMEOUT_MS } from "./serve.js";
import { linked, within } from "./time.js";

/** Handlers or consumers that stop together. */
export class Jobs {
  readonly #stopping = new AbortController();
  readonly #running = new Set<Promise<void>>();

  get idle(): boolean {
    return this.#running.size === 0;
  }

  get draining(): boolean {
    return this.#stopping.signal.aborted;
  }

  /** Runs a job, whose signal is aborted by `signal` and by `drain`. */
  async run(signal: AbortSignal | undefined, job: (stop: AbortSignal) => Promise<void>): Promise<void> {
    const [stop, detach] = linked(signal, this.#stopping.signal);
    const running = job(stop.signal);
    this.#running.add(running);
    try {
      await running;
    } finally {
      this.#running.delete(running);
      detach();
    }
  }

  /** Stops the jobs, and waits a limited time for them to end. */
  async drain(): Promise<void> {
    this.#stopping.abort();
    if (!this.idle) await within(Promise.allSettled(this.#running), DRAIN_TIMEOUT_MS);
  }
}
