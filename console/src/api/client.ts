// The client of the HTTP API. openapi.d.ts is generated from a node's /openapi.json by `tools/console lint`.

import { parseResponse, stringify } from "../lib/json";
import { queryString, type Query } from "../lib/router";
import { Store } from "../lib/store";
import type { components, paths } from "./openapi";
import { token } from "./token";

export type Schemas = components["schemas"];

type Method = "get" | "post" | "put" | "delete";
type Operation<P extends keyof paths, M extends Method> = NonNullable<paths[P][M]>;
type Field<T, K extends string> = K extends keyof T ? ([NonNullable<T[K]>] extends [never] ? unknown : NonNullable<T[K]>) : unknown;
type JsonOf<T> = T extends { content: { "application/json": infer Body } } ? Body : undefined;

export type Path<M extends Method = "get"> = { [P in keyof paths]: [Operation<P, M>] extends [never] ? never : P }[keyof paths];

/** The path and query parameters of a call, in one object. */
export type Params<P extends keyof paths, M extends Method = "get"> = object &
  Field<Field<Operation<P, M>, "parameters">, "path"> &
  Field<Field<Operation<P, M>, "parameters">, "query">;

type Success<Responses> = JsonOf<Responses[keyof Responses & (200 | 201 | 202 | 204)]>;

/** The response body of a call: `Result<"/v1/status">`, `Result<"/v1/resources", "post">`. */
export type Result<P extends keyof paths, M extends Method = "get"> = Success<Field<Operation<P, M>, "responses">>;

type Body<P extends keyof paths, M extends Method> = Partial<JsonOf<Field<Operation<P, M>, "requestBody">>>;

/** A failed request. The code is the problem's, or "unreachable" if the node did not respond. */
export class ApiError extends Error {
  constructor(
    message: string,
    readonly code: Schemas["Problem"]["code"] | "unreachable",
    readonly status = 0,
    readonly field = "",
    readonly details: Record<string, string | undefined> = {},
  ) {
    super(message);
  }

  static fromProblem(problem: Schemas["Problem"]): ApiError {
    return new ApiError(problem.detail, problem.code, problem.status, problem.field, problem.details);
  }

  /** Converts a caught value. */
  static from(error: unknown): ApiError {
    return error instanceof ApiError ? error : new ApiError(error instanceof Error ? error.message : String(error), "internal");
  }

  /** Whether the same request may succeed later. */
  get transient(): boolean {
    return ["unreachable", "busy", "no_leader", "unavailable", "unknown_outcome"].includes(this.code);
  }
}

export const unreachable = (): ApiError => new ApiError("Cannot reach the node.", "unreachable");

/** The address that API paths are relative to. It includes a proxy's path prefix, and has no trailing slash. */
export const apiBase = new URL("..", location.href).href.slice(0, -1);

/** The time of the last response while the node is unreachable, and undefined while it responds. */
export const staleSince = new Store<number | undefined>(undefined);
let lastResponse = Date.now();

/** The number of requests that were rejected as unauthenticated. */
export const rejections = new Store(0);

/** Fills in the {placeholders} of a path. The other parameters become the query. */
export function url(path: string, params: object = {}): string {
  const query = { ...params } as Query;
  const filled = path.replace(/\{(\w+)\}/g, (_, name: string) => {
    const value = String(query[name]);
    query[name] = undefined;
    // The browser would resolve these two segments. They are not valid names, so let the server reject them.
    return value === "." || value === ".." ? value.replaceAll(".", "%252E") : encodeURIComponent(value.toWellFormed());
  });
  return filled + queryString(query);
}

export interface Options {
  signal?: AbortSignal;
  headers?: Record<string, string>;
  /** Makes a retry safe. useAction supplies it. */
  idempotencyKey?: string;
  /** A token to try instead of the current one. Its rejection is not counted. */
  token?: string;
}

/** The time after which a request counts as unanswered. It does not limit a streamed response. */
const responseTimeout = 60_000;

/** Sends a request to an address such as "/v1/topics?limit=1", and throws an ApiError unless it succeeds. */
export async function request(method: string, address: string, body: string | undefined, options: Options = {}): Promise<Response> {
  const timeout = new AbortController();
  const timer = setTimeout(() => timeout.abort(), responseTimeout);
  const bearer = options.token ?? token.value;
  let response: Response;
  try {
    response = await fetch(apiBase + address, {
      method: method.toUpperCase(),
      body,
      cache: "no-store",
      signal: AbortSignal.any([timeout.signal, ...(options.signal ? [options.signal] : [])]),
      headers: {
        Accept: "application/json",
        ...(body !== undefined && { "Content-Type": "application/json" }),
        ...(bearer && { Authorization: `Bearer ${bearer}` }),
        ...(options.idempotencyKey && { "Idempotency-Key": options.idempotencyKey }),
        ...options.headers,
      },
    });
  } catch (error) {
    if (options.signal?.aborted) throw error;
    staleSince.set(lastResponse);
    throw unreachable();
  } finally {
    clearTimeout(timer);
  }

  const isProblem = response.headers.get("Content-Type")?.startsWith("application/problem+json");
  if (!isProblem && response.status >= 502) {
    staleSince.set(lastResponse); // a proxy answered instead of the node
    throw unreachable();
  }
  lastResponse = Date.now();
  staleSince.set(undefined);
  if (response.ok) return response;
  if (response.status === 401 && options.token === undefined) rejections.set(rejections.value + 1);
  if (isProblem) throw ApiError.fromProblem((await readJson(response)) as Schemas["Problem"]);
  throw new ApiError(`The request failed with HTTP status ${response.status}.`, "internal", response.status);
}

async function readJson(response: Response): Promise<unknown> {
  const text = await response.text().catch(() => Promise.reject(unreachable()));
  return text ? parseResponse(text) : undefined;
}

/** Gets JSON from a complete address, such as a page's `next` link. */
export const getUrl = async <T>(address: string, options?: Options): Promise<T> => (await readJson(await request("get", address, undefined, options))) as T;

/** Posts JSON text to a complete address. */
export const postUrl = async <T>(address: string, body: string, options?: Options): Promise<T> => (await readJson(await request("post", address, body, options))) as T;

/** Gets JSON: `get("/v1/topics/{topic}", {topic})`. */
export const get = <P extends Path>(path: P, params: Params<P>, options?: Options): Promise<Result<P>> => getUrl(url(path, params), options);

/** Sends a change. An object body is serialized as JSON, and a string is sent unchanged. */
export async function send<M extends Exclude<Method, "get">, P extends Path<M> & keyof paths>(
  method: M,
  path: P,
  params: Params<P, M>,
  body?: Body<P, M> | string,
  options?: Options,
): Promise<Result<P, M>> {
  const text = body === undefined || typeof body === "string" ? body : stringify(body);
  return (await readJson(await request(method, url(path, params), text, options))) as Result<P, M>;
}
