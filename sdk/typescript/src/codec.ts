// The one codec for events, commands, replies and states: bytes are stored as they are, and everything else as JSON.

import type { StandardSchemaV1 } from "@standard-schema/spec";

import { GestaError, invalid, messageOf } from "./errors.js";

/** Any Standard Schema, such as a zod, valibot or arktype schema. */
export type Schema = StandardSchemaV1;

/** The schema of binary data, which is stored without encoding. */
export const bytes: StandardSchemaV1<Uint8Array> = {
  "~standard": {
    version: 1,
    vendor: "gestadb",
    validate: (value) => (value instanceof Uint8Array ? { value } : { issues: [{ message: "expected a Uint8Array" }] }),
  },
};

/** The type that a value has after it has been encoded and decoded without a schema. */
export type Encoded<T> = T extends Uint8Array
  ? Uint8Array
  : T extends bigint
    ? string
    : T extends { toJSON(): infer J }
      ? J
      : T extends object
        ? { [K in keyof T]: Encoded<T[K]> }
        : T;

/** Encoded data with its media type. */
export interface Payload {
  contentType: string;
  data: Uint8Array;
}

const JSON_TYPE = "application/json";
const MAX_DEPTH = 1000;
const stringOrNumber = /"[^"\\]*(?:\\.[^"\\]*)*"|-?\d[\d.eE+-]*/g;
const utf8 = new TextDecoder("utf-8", { fatal: true });

export const NO_PAYLOAD: Payload = { contentType: "", data: new Uint8Array() };

/** Encodes a value. `field` is its path, for error messages. Dates and bigints become strings. */
export function encode(value: unknown, field: string): Payload {
  if (value === undefined) return NO_PAYLOAD;
  if (value instanceof Uint8Array) return { contentType: "application/octet-stream", data: value };
  const text = checkJson(value, field, []) ? JSON.stringify(value, bigintAsString) : JSON.stringify(value);
  return { contentType: JSON_TYPE, data: Buffer.from(text) };
}

function bigintAsString(_name: string, value: unknown): unknown {
  return typeof value === "bigint" ? value.toString() : value;
}

/** Throws for a value that JSON.stringify would silently alter or drop. Reports whether the value contains a bigint. */
function checkJson(value: unknown, field: string, path: (string | number)[]): boolean {
  let unsupported: string | undefined;
  switch (typeof value) {
    case "bigint":
      return true;
    case "number":
      if (!Number.isFinite(value)) unsupported = String(value);
      break;
    case "string":
      if (!value.isWellFormed()) unsupported = "a string with an unpaired surrogate";
      break;
    case "function":
    case "symbol":
      unsupported = `a ${typeof value}`;
      break;
    case "undefined":
      if (typeof path.at(-1) === "number") unsupported = "undefined in an array";
      break;
    case "object": {
      if (value === null) break;
      if (path.length > MAX_DEPTH) throw invalid(field, "is circular or nested too deeply");
      unsupported = unsupportedObject(value);
      if (unsupported) break;
      if (hasToJson(value)) {
        const replacement = value.toJSON();
        return replacement !== value && checkJson(replacement, field, path);
      }
      let hasBigint = false;
      for (const name of Array.isArray(value) ? value.keys() : Object.keys(value)) {
        if (typeof name === "string") checkJson(name, field, path);
        path.push(name);
        hasBigint = checkJson((value as Record<string | number, unknown>)[name], field, path) || hasBigint;
        path.pop();
      }
      return hasBigint;
    }
  }
  if (unsupported) throw invalid([field, ...path].join("."), `cannot encode ${unsupported} as JSON`);
  return false;
}

function hasToJson(value: object): value is { toJSON(): unknown } {
  return "toJSON" in value && typeof value.toJSON === "function";
}

function unsupportedObject(value: object): string | undefined {
  if (Array.isArray(value) || Object.getPrototypeOf(value) === Object.prototype) return undefined;
  if (value instanceof Date) return Number.isNaN(value.getTime()) ? "an invalid Date" : undefined;
  const type = Object.prototype.toString.call(value).slice(8, -1);
  return type === "Object" || (hasToJson(value) && !ArrayBuffer.isView(value)) ? undefined : `a value of type ${type}`;
}

function isJson(contentType: string): boolean {
  return contentType === JSON_TYPE || /^\s*((application|text)\/json|[^;]*\+json)?\s*(;|$)/i.test(contentType);
}

/** Decodes data that has no schema. Returns undefined for no data, and a copy of the bytes if they are not JSON. */
export function decode({ contentType, data }: Payload): unknown {
  if (isJson(contentType)) {
    if (data.length === 0) return undefined;
    try {
      return JSON.parse(utf8.decode(data));
    } catch {
      // The server does not check that data matches its content type, and one such event must not block a reader.
    }
  }
  return new Uint8Array(data);
}

function isBytes(schema: Schema): boolean {
  return schema["~standard"].vendor === "gestadb";
}

/** Returns the value to encode for a schema. Missing data is an empty object, unless the schema accepts undefined. */
export function normalize(schema: Schema, value: unknown, field: string): unknown {
  if (isBytes(schema)) return validate(schema, value, field);
  return value === undefined && run(schema, undefined, field).issues ? {} : value;
}

/** Decodes data and validates it. Returns the schema's output, which shares no memory with the payload. */
export function decodeAs(schema: Schema, { contentType, data }: Payload, field: string): unknown {
  if (isBytes(schema)) return new Uint8Array(data);
  if (!isJson(contentType)) throw invalid(field, `expected JSON, got the content type ${contentType}`);
  if (data.length === 0) return validate(schema, normalize(schema, undefined, field), field);
  let text: string;
  let value: unknown;
  try {
    value = JSON.parse((text = utf8.decode(data)));
  } catch (error) {
    throw invalid(field, `is not valid JSON: ${messageOf(error)}`, error);
  }
  if (!/\d{16}/.test(text)) return validate(schema, value, field);
  // JSON.parse rounds integers above 2^53, so the schema gets them as strings. If it wants numbers, it gets only those
  // that JSON.stringify could have written.
  const { quoted, large } = quoteLargeIntegers(text);
  if (large.length === 0) return validate(schema, value, field);
  const exact: unknown = JSON.parse(quoted);
  const asNumbers = large.every((token) => String(Number(token)) === token) && run(schema, exact, field).issues;
  return validate(schema, asNumbers ? value : exact, field);
}

/** Puts the integers of a JSON text that a number cannot represent in quotes, and lists them. */
export function quoteLargeIntegers(text: string): { quoted: string; large: string[] } {
  const large: string[] = [];
  const quoted = text.replace(stringOrNumber, (token) => {
    if (!/^-?\d+$/.test(token) || Number.isSafeInteger(Number(token))) return token;
    large.push(token);
    return `"${token}"`;
  });
  return { quoted, large };
}

/** Returns the schema's output for a value, or throws `invalid` with the path of the first offending field. */
export function validate(schema: Schema, value: unknown, field: string): unknown {
  const result = run(schema, value, field);
  if (!result.issues) return result.value;
  const issue = result.issues[0];
  const path = Array.from(issue?.path ?? [], (segment) => String(typeof segment === "object" ? segment.key : segment));
  throw invalid([field, ...path].join("."), issue?.message ?? "is invalid");
}

function run(schema: Schema, value: unknown, field: string): StandardSchemaV1.Result<unknown> {
  return synchronous(schema["~standard"].validate(value), `the schema of ${field}`);
}

/** Returns the result of user code, or throws if it is a promise. */
export function synchronous<T>(result: T | PromiseLike<T>, what: string): T {
  if (typeof (result as Partial<PromiseLike<T>> | null | undefined)?.then !== "function") return result as T;
  Promise.resolve(result).catch(() => undefined); // an unhandled rejection would end the process
  throw new GestaError("internal", `${what} returned a promise, but must be synchronous`);
}

/** Returns the path at which two values differ, or undefined if they are equal. Undefined members count as absent. */
export function difference(a: unknown, b: unknown, path: string): string | undefined {
  if (a === b) return undefined;
  if (typeof a !== "object" || typeof b !== "object" || a === null || b === null) return path;
  if (a instanceof Uint8Array && b instanceof Uint8Array) return Buffer.compare(a, b) === 0 ? undefined : path;
  if (className(a) !== className(b)) return path;
  if (hasToJson(a) && hasToJson(b)) return difference(a.toJSON(), b.toJSON(), path);
  for (const name of new Set([...Object.keys(a), ...Object.keys(b)])) {
    const found = difference(ownValue(a, name), ownValue(b, name), `${path}.${name}`);
    if (found) return found;
  }
  return undefined;
}

function ownValue(value: object, name: string): unknown {
  return Object.hasOwn(value, name) ? (value as Record<string, unknown>)[name] : undefined;
}

// Classes are compared by name, because test runners such as Jest create values in several realms.
function className(value: object): string {
  return (Object.getPrototypeOf(value) as object | null)?.constructor.name ?? "Object";
}

/** Converts a revision or an offset to a number. */
export function toNumber(value: bigint | number, field: string): number {
  if (value > Number.MAX_SAFE_INTEGER) {
    throw new GestaError("unsupported", `${field} exceeds 2^53 - 1, the largest exact JavaScript integer`, { details: { field } });
  }
  return Number(value);
}

/** Checks that an argument is an integer within a range, and returns it. */
export function checkInteger(value: unknown, field: string, min = 0, max = Number.MAX_SAFE_INTEGER): number {
  if (typeof value === "number" && Number.isInteger(value) && value >= min && value <= max) return value;
  throw invalid(field, `must be an integer from ${min} to ${max}, got ${typeof value === "string" ? JSON.stringify(value) : String(value)}`);
}

/** Checks that an argument is a string that UTF-8 can represent, and returns it. */
export function checkString(value: unknown, field: string): string {
  if (typeof value !== "string") throw invalid(field, `must be a string, got ${value === null ? "null" : typeof value}`);
  if (!value.isWellFormed()) throw invalid(field, "contains an unpaired surrogate");
  return value;
}

/** Checks that an argument is an array, and returns it. */
export function checkArray<T>(value: readonly T[], field: string): readonly T[] {
  if (!Array.isArray(value)) throw invalid(field, "must be an array");
  return value as readonly T[];
}

/** Checks an optional array of strings, and returns a copy. */
export function checkStrings(values: readonly string[] | undefined, field: string): string[] {
  return checkArray(values ?? [], field).map((value, i) => checkString(value, `${field}.${i}`));
}

/** Checks optional metadata, and returns a copy. */
export function checkMetadata(metadata: Readonly<Record<string, string>> | undefined, field: string): Record<string, string> {
  return Object.fromEntries(Object.entries(metadata ?? {}).map(([name, value]) => [name, checkString(value, `${field}.${name}`)]));
}

/** Checks that an argument is a valid Date, and returns it. */
export function checkDate(value: Date, field: string): Date {
  if (typeof value.getTime !== "function" || Number.isNaN(value.getTime())) throw invalid(field, "must be a valid Date");
  return value;
}

/** Rejects unknown members, so that a misspelled option, such as a precondition, is not silently ignored. */
export function checkMembers(value: unknown, known: readonly string[], field: string): void {
  if (typeof value !== "object" || value === null || Array.isArray(value)) throw invalid(field, "must be an object");
  for (const name of Object.keys(value)) {
    if (!known.includes(name)) throw invalid(`${field}.${name}`, `is unknown; expected one of ${known.join(", ")}`);
  }
}
