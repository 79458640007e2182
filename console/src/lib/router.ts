// Routes live in the URL fragment, so that the console works behind any path prefix.

import { Store, useStore } from "./store";

export interface Route {
  /** The decoded path segments: `#/topics/orders` is `["topics", "orders"]`. */
  path: string[];
  query: URLSearchParams;
}

/** Query parameters. Undefined values are omitted, and arrays repeat the parameter. */
export type Query = Record<string, string | number | boolean | readonly (string | number)[] | undefined>;

function decode(segment: string): string {
  try {
    return decodeURIComponent(segment);
  } catch {
    return segment;
  }
}

function parse(hash: string): Route {
  const [path = "", ...query] = hash.slice(1).split("?");
  return { path: path.split("/").filter(Boolean).map(decode), query: new URLSearchParams(query.join("?")) };
}

export const route = new Store(parse(location.hash));
addEventListener("hashchange", () => route.set(parse(location.hash)));

export const useRoute = (): Route => useStore(route);

/** Returns "?a=1&b=2", or "" if there are no parameters. The values in query replace those in base. */
export function queryString(query: Query, base?: URLSearchParams): string {
  const params = new URLSearchParams(base);
  for (const [name, value] of Object.entries(query)) {
    params.delete(name);
    for (const one of [value ?? []].flat()) params.append(name, String(one));
  }
  return params.size > 0 ? `?${params}` : "";
}

/** Returns the link to a view: `href(["flows"], {source: "shop"})` is `#/flows?source=shop`. */
export const href = (path: string[], query: Query = {}): string => `#/${path.map(encodeURIComponent).join("/")}${queryString(query)}`;

/** Returns the link to the current view with some parameters changed. */
export const hrefWith = (query: Query): string => href(route.value.path) + queryString(query, route.value.query);

/** Opens a link. With replace, it adds no entry to the browser's history. */
export function navigate(to: string, { replace = false } = {}): void {
  route.set(parse(to));
  try {
    history[replace || to === location.hash ? "replaceState" : "pushState"](null, "", to);
  } catch {
    location.replace(to); // Safari limits the rate of history updates
  }
}

/** Returns the absolute URL of a link, for sharing. */
export const absolute = (to: string): string => new URL(to, location.href).href;

export const topicLink = (topic: string, query: Query = {}): string => href(["topics", topic], query);

export const correlationLink = (id: string): string => href(["search", "correlation"], { id });

/** Returns the link to a stream, or to one of its events. The key is a parameter, because it can be empty. */
export const streamLink = (topic: string, key: string, revision?: number): string => href(["topics", topic, "stream"], { key, rev: revision });
