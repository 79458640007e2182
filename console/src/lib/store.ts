import { useLayoutEffect, useState } from "preact/hooks";

/** A value that is shared between components. */
export class Store<T> {
  #value: T;
  readonly #listeners = new Set<() => void>();

  constructor(value: T) {
    this.#value = value;
  }

  get value(): T {
    return this.#value;
  }

  set(value: T): void {
    if (Object.is(value, this.#value)) return;
    this.#value = value;
    for (const listener of [...this.#listeners]) listener();
  }

  /** Calls listener after every change, until the returned function is called. */
  subscribe(listener: () => void): () => void {
    this.#listeners.add(listener);
    return () => void this.#listeners.delete(listener);
  }
}

/** Returns the store's value, and renders the component again when it changes. */
export function useStore<T>(store: Store<T>): T {
  const [, update] = useState({});
  const value = store.value;
  useLayoutEffect(() => {
    if (!Object.is(value, store.value)) update({});
    return store.subscribe(() => update({}));
  }, [store]);
  return value;
}

/** Whether the tab is visible. A hidden tab neither polls nor holds a connection. */
export const tabVisible = new Store(!document.hidden);
document.addEventListener("visibilitychange", () => tabVisible.set(!document.hidden));
