import type { Timestamp } from "@bufbuild/protobuf/wkt";

const listeners = new WeakMap<AbortSignal, Set<() => void>>();

/**
 * Calls `listener` when the signal is aborted, or at once if it already is. Returns a function that unregisters it. All
 * listeners of a signal share one event listener, because Node.js warns about more than ten.
 */
export function onAbort(signal: AbortSignal | undefined, listener: () => void): () => void {
  if (signal?.aborted) listener();
  if (!signal || signal.aborted) return () => undefined;
  const set = listeners.get(signal) ?? new Set();
  if (!listeners.has(signal)) {
    listeners.set(signal, set);
    signal.addEventListener("abort", notify, { once: true });
  }
  set.add(listener);
  return () => set.delete(listener);
}

function notify(this: AbortSignal): void {
  for (const listener of listeners.get(this) ?? []) listener();
}

/** Returns a controller that is also aborted by any of the signals, and a function that detaches it from them. */
export function linked(...signals: (AbortSignal | undefined)[]): [AbortController, () => void] {
  const controller = new AbortController();
  const detach = signals.map((signal) => onAbort(signal, () => controller.abort(signal?.reason)));
  return [controller, () => detach.forEach((f) => f())];
}

/** Waits for a promise. Returns undefined after `ms`, or when one of the signals is aborted. */
export async function within<T>(promise: Promise<T>, ms: number, ...signals: (AbortSignal | undefined)[]): Promise<T | undefined> {
  let timer: NodeJS.Timeout | undefined;
  let detach: (() => void)[] = [];
  try {
    return await new Promise<T | undefined>((resolve, reject) => {
      const giveUp = () => resolve(undefined);
      if (ms !== Infinity) timer = setTimeout(giveUp, Math.max(ms, 0));
      detach = signals.map((signal) => onAbort(signal, giveUp));
      promise.then(resolve, reject);
    });
  } finally {
    clearTimeout(timer);
    detach.forEach((f) => f());
  }
}

/** Waits for `ms`, or until one of the signals is aborted. */
export async function sleep(ms: number, ...signals: (AbortSignal | undefined)[]): Promise<void> {
  await within(new Promise<never>(() => undefined), ms, ...signals);
}

/** Returns the delay after round `n`, counting from 1. It grows exponentially from 10 ms to `maxMs`, with jitter. */
export function backoff(n: number, maxMs: number): number {
  return (Math.min(10 * 2 ** (n - 1), maxMs) * (1 + Math.random())) / 2;
}

/** Returns the last part of a timeout, in which an attempt could only turn a known outcome into an unknown one. */
export function deadlineMargin(timeoutMs: number): number {
  return Math.min(timeoutMs / 8, 250);
}

/** Truncates to milliseconds, as reads do. A time that was rounded up would be later than its event. */
export function dateOf({ seconds, nanos }: Timestamp): Date {
  return new Date(Number(seconds) * 1000 + Math.floor(nanos / 1e6));
}
