import { inspect, types } from "node:util";

/** An error code. See docs/reference/errors.md for the meaning of each and its remedy. */
export type ErrorCode =
  | "invalid"
  | "unauthenticated"
  | "forbidden"
  | "not_found"
  | "gone"
  | "exists"
  | "conflict"
  | "rejected"
  | "too_large"
  | "busy"
  | "no_space"
  | "trimmed"
  | "no_leader"
  | "unavailable"
  | "unknown_outcome"
  | "corrupt"
  | "unsupported"
  | "internal";

/** Machine-readable details of an error or a rejection. */
export type Details = Readonly<Record<string, string>>;

/**
 * Makes `instanceof` recognize instances that another copy of this package created, which happens when a bundle or a
 * dependency tree contains two versions.
 */
function brand(type: { prototype: object }, name: string): void {
  const symbol = Symbol.for(`gestadb.${name}`);
  Object.defineProperty(type.prototype, symbol, { value: true });
  Object.defineProperty(type.prototype, "name", { value: name, writable: true, configurable: true });
  Object.defineProperty(type, Symbol.hasInstance, {
    value(this: unknown, value: unknown): boolean {
      if (this !== type) return Function.prototype[Symbol.hasInstance].call(this, value); // a subclass
      return typeof value === "object" && value !== null && symbol in value;
    },
  });
}

/** The error with which every call of a client fails. */
export class GestaError extends Error {
  static {
    brand(this, "GestaError");
  }

  readonly code: ErrorCode;
  /** For example `field`, `limit`, `actual_revision` or `rejection_code`. */
  readonly details: Details;
  /** With `unknown_outcome`, the IDs with which the write can be repeated safely. Otherwise empty. */
  readonly ids: readonly string[];

  constructor(code: ErrorCode, message: string, options: { details?: Details; ids?: readonly string[]; cause?: unknown } = {}) {
    super(message, options.cause === undefined ? undefined : { cause: options.cause });
    this.code = code;
    this.details = options.details ?? {};
    this.ids = options.ids ?? [];
  }

  /** The code that the handler passed to `reject`, if it rejected the command. */
  get rejectionCode(): string | undefined {
    return this.details.rejection_code;
  }

  /** The index of the command that made a transaction fail, if a single command did. */
  get commandIndex(): number | undefined {
    const index = this.details.command_index;
    return index === undefined ? undefined : Number(index);
  }
}

/** A handler's refusal of a command. Create one with {@link reject}. */
export class Rejection extends Error {
  static {
    brand(this, "Rejection");
  }

  constructor(
    readonly code: string,
    message: string,
    readonly details: Details,
  ) {
    super(message);
  }
}

/** A request to try a command or a delivery again later. Create one with {@link retryAfter}. */
export class Retry extends Error {
  static {
    brand(this, "Retry");
  }

  constructor(
    readonly delayMs: number,
    message: string,
  ) {
    super(message);
  }
}

/** A request to stop delivering an event. Create one with {@link park}. */
export class Park extends Error {
  static {
    brand(this, "Park");
  }

  constructor(readonly reason: string) {
    super(reason);
  }
}

/** Rejects a command. Return or throw the result in `decide`; the caller gets the error code `rejected`. */
export function reject(code: string, message = code, details: Readonly<Record<string, string | number | bigint | boolean>> = {}): Rejection {
  if (typeof code !== "string") throw invalid("code", "must be a string");
  return new Rejection(code, message, Object.fromEntries(Object.entries(details).map(([name, value]) => [name, String(value)])));
}

/** Asks for another attempt after a delay. Return or throw the result in `decide` or in a subscription's callback. */
export function retryAfter(delayMs: number, message = "retry requested"): Retry {
  if (!Number.isFinite(delayMs) || delayMs < 0) throw invalid("delayMs", `must be a non-negative number, got ${delayMs}`);
  return new Retry(delayMs, message);
}

/** Parks an event until an operator replays or skips it. Return or throw the result in a subscription's callback. */
export function park(reason: string): Park {
  return new Park(reason);
}

/** Returns the error for a malformed argument or payload. */
export function invalid(field: string, problem: string, cause?: unknown): GestaError {
  return new GestaError("invalid", `${field}: ${problem}`, { details: { field }, cause });
}

/** Returns the message of a thrown value, which need not be an Error. */
export function messageOf(thrown: unknown): string {
  try {
    // eslint-disable-next-line @typescript-eslint/no-deprecated -- Node.js 20 lacks the replacement, Error.isError
    return String(thrown instanceof Error || types.isNativeError(thrown) ? (thrown.message as unknown) : thrown);
  } catch {
    return "unknown error";
  }
}

/** Returns the longest prefix of a string that has at most `limit` bytes of UTF-8. */
export function truncate(text: string, limit: number): string {
  return text.slice(0, new TextEncoder().encodeInto(text, new Uint8Array(limit)).read);
}

/** Describes a thrown value for the log, with its stack trace and causes. */
export function stackOf(thrown: unknown): string {
  try {
    return inspect(thrown);
  } catch {
    return messageOf(thrown);
  }
}
