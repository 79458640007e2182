// Limits the commands in flight for each kind, so that a stalled kind cannot fill the server's budget for a connection.

import { within } from "./time.js";

export const WINDOW_BYTES = 4 << 20;
const CALL_OVERHEAD = 512;
/** A command that returns its state is a unary call, and one kind may use half of the connection's streams. */
const STATE_BYTES = 4 << 10;

interface Window {
  used: number;
  /** In order of arrival. */
  waiting: Set<{ weight: number; admit: () => void }>;
}

/** Returns the part of a window that a command occupies. */
export function weightOf(request: Uint8Array, returnsState = false): number {
  return Math.min(Math.max(request.length + CALL_OVERHEAD, returnsState ? STATE_BYTES : 0), WINDOW_BYTES);
}

/** The windows of a client, by kind. */
export class Windows {
  readonly #windows = new Map<string, Window>();

  /** Acquires a part of a window if that needs no waiting, and reports whether it has. */
  tryAcquire(kind: string, weight: number): boolean {
    const window = this.#windows.get(kind);
    if (!window) this.#windows.set(kind, { used: weight, waiting: new Set() });
    else if (window.waiting.size === 0 && window.used + weight <= WINDOW_BYTES) window.used += weight;
    else return false;
    return true;
  }

  /** Waits for a part of a window. Returns false after the timeout, or when one of the signals is aborted. */
  async acquire(kind: string, weight: number, timeoutMs: number, ...signals: (AbortSignal | undefined)[]): Promise<boolean> {
    if (this.tryAcquire(kind, weight)) return true;
    const { waiting } = this.#windows.get(kind) as Window;
    const waiter = { weight, admit: (): void => undefined };
    waiting.add(waiter);
    await within(new Promise<void>((resolve) => (waiter.admit = resolve)), timeoutMs, ...signals);
    if (!waiting.has(waiter)) return true;
    waiting.delete(waiter);
    this.release(kind, 0); // smaller commands may have waited behind this one
    return false;
  }

  release(kind: string, weight: number): void {
    const window = this.#windows.get(kind) as Window;
    window.used -= weight;
    for (const waiter of window.waiting) {
      if (window.used + waiter.weight > WINDOW_BYTES) break;
      window.used += waiter.weight;
      window.waiting.delete(waiter);
      waiter.admit();
    }
    if (window.used === 0) this.#windows.delete(kind);
  }
}
