import { useEffect, useRef, useState } from "preact/hooks";
import { tabVisible, useStore } from "../lib/store";
import { ApiError, get, url, type Params, type Path, type Result } from "./client";
import { token } from "./token";

/** The polling interval for status, in milliseconds. */
export const pollInterval = 2000;

export interface Loaded<T> {
  /** The last result. It is kept when a refresh fails with a transient error. */
  data?: T;
  /** The error of the last attempt. */
  error?: ApiError;
  /** The time at which data was loaded. */
  updated?: number;
  /** Loads the data again now. */
  refresh: () => void;
}

/**
 * Loads data, and loads it again when key or the token changes. With a null key, it loads nothing. It repeats every
 * `poll` milliseconds and retries transient errors, but only while the tab is visible.
 */
export function useQuery<T>(key: string | null, load: (signal: AbortSignal) => Promise<T>, { poll = 0 } = {}): Loaded<T> {
  const [state, setState] = useState<Omit<Loaded<T>, "refresh"> & { key?: string }>({});
  const [attempt, setAttempt] = useState(0);
  const credentials = useStore(token);
  const latest = useRef(load);
  latest.current = load;

  useEffect(() => {
    if (key === null) return;
    const abort = new AbortController();
    let timer: ReturnType<typeof setTimeout> | undefined;
    let due = false;
    const run = async () => {
      let delay = poll;
      try {
        const data = await latest.current(abort.signal);
        if (abort.signal.aborted) return;
        setState({ key, data, updated: Date.now() });
      } catch (caught) {
        if (abort.signal.aborted) return;
        const error = ApiError.from(caught);
        const keep = error.transient || error.code === "unauthenticated";
        setState((old) => ({ ...(keep && old.key === key && old), key, error }));
        if (error.transient) delay = pollInterval;
      }
      if (delay > 0) timer = setTimeout(() => (tabVisible.value ? void run() : (due = true)), delay);
    };
    const unsubscribe = tabVisible.subscribe(() => {
      if (!due || !tabVisible.value) return;
      due = false;
      void run();
    });
    void run();
    return () => {
      abort.abort();
      clearTimeout(timer);
      unsubscribe();
    };
  }, [key, poll, attempt, credentials]);

  return { ...(state.key === key && state), refresh: () => setAttempt((n) => n + 1) };
}

/** Loads one call with useQuery: `useGet("/v1/cluster", {}, {poll: pollInterval})`. With null parameters, it loads nothing. */
export function useGet<P extends Path>(path: P, params: Params<P> | null, options?: { poll?: number }): Loaded<Result<P>> {
  return useQuery(params && url(path, params), (signal) => get(path, params as Params<P>, { signal }), options);
}

export interface Action<Args extends unknown[], T> {
  /** Runs the action, and reports whether it succeeded. It never throws. */
  run: (...args: Args) => Promise<boolean>;
  pending: boolean;
  result?: T;
  error?: ApiError;
  reset: () => void;
}

// crypto.randomUUID is unavailable on plain HTTP.
const randomKey = () => [...crypto.getRandomValues(new Uint8Array(16))].map((byte) => byte.toString(16).padStart(2, "0")).join("");

/** Tracks a write. Until it succeeds, running it again with equal arguments reuses the idempotency key. */
export function useAction<Args extends unknown[], T>(perform: (idempotencyKey: string, ...args: Args) => Promise<T>): Action<Args, T> {
  const [state, setState] = useState<{ pending: boolean; result?: T; error?: ApiError }>({ pending: false });
  const last = useRef({ key: "", args: "", running: false }).current;
  const run = async (...args: Args) => {
    if (last.running) return false;
    const text = JSON.stringify(args);
    Object.assign(last, { key: last.args === text ? last.key : randomKey(), args: text, running: true });
    setState({ pending: true });
    try {
      setState({ pending: false, result: await perform(last.key, ...args) });
      last.args = "";
      return true;
    } catch (error) {
      setState({ pending: false, error: ApiError.from(error) });
      return false;
    } finally {
      last.running = false;
    }
  };
  return { ...state, run, reset: () => setState({ pending: last.running }) };
}

/** Renders the component again every second, for text such as "12 s ago". */
export function useClock(): void {
  const [, update] = useState({});
  useEffect(() => {
    const timer = setInterval(() => tabVisible.value && update({}), 1000);
    return () => clearInterval(timer);
  }, []);
}
