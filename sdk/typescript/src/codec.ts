// The one codec for events, commands, replies and states: bytes are stored as they are, values with a Protobuf schema as
// Protobuf, and everything else as JSON.

import { types } from "node:util";

import type { StandardSchemaV1 } from "@standard-schema/spec";

import { type Change, refuse, type Report } from "./changes.js";
import { className, difference, differences, droppedKey, hasToJson, isObject, isPlain, type Members, ownValue, type Path } from "./compare.js";
import { GestaError, invalid, messageOf } from "./errors.js";
import { hasLongNumber, isLargeInteger, isRounded, parseQuoting } from "./numbers.js";
import { protoOf } from "./proto-codec.js";
import { revive } from "./revive.js";
import { hideKeys } from "./shapes.js";
import { resolveUnions, stripped } from "./unions.js";

/** Any Standard Schema, such as a zod, valibot or arktype schema. */
export type Schema = StandardSchemaV1;

/** The schema of binary data, which is stored without encoding. */
export const bytes: StandardSchemaV1<Uint8Array> = {
  "~standard": {
    version: 1,
    vendor: "gestadb",
    validate: (value) => (types.isUint8Array(value) ? { value } : { issues: [{ message: "expected a Uint8Array" }] }),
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

/** The data of a command or a reply. */
export interface TypedPayload extends Payload {
  /** The full name of the Protobuf message, if it is one. */
  type?: string;
}

const JSON_TYPE = "application/json";
const MAX_DEPTH = 1000;
const REMEDY = "use a schema that restores it from JSON, and a discriminating property in a union";
const utf8 = new TextDecoder("utf-8", { fatal: true });

export const NO_PAYLOAD: Payload = { contentType: "", data: new Uint8Array() };

/** The state of a walk through a value that is about to be encoded. */
interface Scan {
  field: string;
  path: (string | number)[];
  /** Whether a schema will read the value, which allows Maps, Sets and nested bytes. */
  typed: boolean;
  /** Whether JSON.stringify needs `replace`. */
  replaces: boolean;
  /** Whether the value may differ from its parsed JSON, as a Date does. */
  converts: boolean;
  /** Receives the parts whose JSON lacks their data. */
  report: Report;
  /** The schema and the whole value, if the schema is known. */
  root?: { schema: Schema; value: unknown };
}

function newScan(field: string, typed: boolean, report: Report): Scan {
  return { field, path: [], typed, replaces: false, converts: false, report };
}

/** Encodes a value. `field` is its path, for error messages. Dates and bigints become strings. */
export function encode(value: unknown, field: string, report = refuse): Payload {
  return stringify(value, newScan(field, false, report));
}

/** Encodes a value that a schema will read, without checking the result. */
export function encodeTyped(value: unknown, field: string, report = refuse): Payload {
  return stringify(value, newScan(field, true, report));
}

function stringify(value: unknown, scan: Scan): Payload {
  if (value === undefined) return NO_PAYLOAD;
  if (types.isUint8Array(value)) return { contentType: "application/octet-stream", data: value };
  checkJson(value, scan);
  const text = (scan.replaces ? JSON.stringify(value, replace) : JSON.stringify(value)) as string | undefined;
  if (text === undefined) throw unencodable(scan, "the value", "its toJSON method must return a value");
  return { contentType: JSON_TYPE, data: Buffer.from(text) };
}

/** Returns the JSON form of the values that revive.ts restores. */
function replace(this: Members, name: string, value: unknown): unknown {
  if (typeof value === "bigint") return value.toString();
  if (!isObject(value)) return value;
  const bytes = types.isUint8Array(value) ? value : this[name]; // a Buffer has toJSON
  if (types.isUint8Array(bytes)) return Buffer.from(bytes).toString("base64");
  return types.isMap(value) || types.isSet(value) ? [...value] : value;
}

function unencodable({ field, path }: Scan, what: string, remedy: string): GestaError {
  return invalid([field, ...path].join("."), `cannot encode ${what} as JSON; ${remedy}`);
}

function reportLost({ field, path, report, root }: Scan, value: object, remedy: string): void {
  const problem = `the JSON of a value of type ${className(value)} lacks its data; ${remedy}`;
  report(changeAt(root?.schema, root?.value, field, path.map(String), problem));
}

/** Describes a change at a path within a value, which is itself at `field`. */
export function changeAt(schema: unknown, value: unknown, field: string, path: Path, problem: string): Change {
  return { field: [field, ...path].join("."), pattern: [field, ...hideKeys(schema, value, path)].join("."), problem };
}

/** Throws for a value that has no JSON form, and reports one whose JSON lacks its data. */
function checkJson(value: unknown, scan: Scan): void {
  switch (typeof value) {
    case "bigint":
      scan.replaces = scan.converts = true;
      break;
    case "number":
      if (!Number.isFinite(value)) throw unencodable(scan, String(value), "use null or a string");
      scan.converts ||= Math.abs(value) > Number.MAX_SAFE_INTEGER;
      break;
    case "string":
      if (!value.isWellFormed()) throw unencodable(scan, "a string with an unpaired surrogate", "do not cut a string within a character, or call toWellFormed()");
      break;
    case "function":
    case "symbol":
      throw unencodable(scan, `a ${typeof value}`, "remove it");
    case "undefined":
      if (typeof scan.path.at(-1) === "number") throw unencodable(scan, "undefined in an array", "use null");
      break;
    case "object":
      if (value !== null) checkObject(value, scan);
  }
}

function checkObject(value: object, scan: Scan): void {
  if (scan.path.length > MAX_DEPTH) throw invalid(scan.field, "is circular or nested too deeply");
  const plain = isPlain(value);
  if (!plain && isCollection(value) && (types.isUint8Array(value) || !hasToJson(value))) {
    if (!scan.typed) throw unencodable(scan, `a value of type ${className(value)}`, "no schema restores it here, so convert it to an array, an object or a string");
    scan.replaces = scan.converts = true;
    if (!types.isUint8Array(value)) checkObject([...value], scan);
    return;
  }
  if (hasToJson(value) && !ArrayBuffer.isView(value)) {
    if (types.isDate(value) && Number.isNaN(value.getTime())) throw unencodable(scan, "an invalid Date", "use a valid Date or null");
    const replacement = value.toJSON();
    scan.converts = true;
    if (replacement === undefined) return reportLost(scan, value, "its toJSON method must return a value");
    if (replacement !== value) return checkJson(replacement, scan);
    return checkOwnJson(value, scan);
  } else if (!plain) {
    const remedy = "convert it to a plain object, or give it a toJSON method";
    const hasInternalSlots = Object.prototype.toString.call(value) !== "[object Object]";
    if (hasInternalSlots) throw unencodable(scan, `a value of type ${className(value)}`, remedy);
    if (isOpaque(value)) reportLost(scan, value, remedy);
    scan.converts = true;
  }
  checkJsonMembers(value, scan);
}

/** Checks an object whose toJSON returns the object itself. It has chosen its JSON, so a loss is only reported. */
function checkOwnJson(value: object, scan: Scan): void {
  const depth = scan.path.length;
  try {
    checkJsonMembers(value, scan);
  } catch (error) {
    if (!(error instanceof GestaError) || scan.path.length > MAX_DEPTH) throw error;
    reportLost(scan, value, "make its toJSON method convert this member");
    scan.path.length = depth;
  }
}

function checkJsonMembers(value: object, scan: Scan): void {
  for (const name of Array.isArray(value) ? value.keys() : Object.keys(value)) {
    if (typeof name === "string") checkJson(name, scan);
    scan.path.push(name);
    checkJson((value as Members)[name], scan);
    scan.path.pop();
  }
}

function isCollection(value: object): value is Map<unknown, unknown> | Set<unknown> | Uint8Array {
  return types.isMap(value) || types.isSet(value) || types.isUint8Array(value);
}

/** Reports whether an instance has its data only in private fields behind getters. */
function isOpaque(value: object): boolean {
  return Object.keys(value).length === 0 && Object.values(Object.getOwnPropertyDescriptors(Object.getPrototypeOf(value))).some((member) => "get" in member);
}

function isJson(contentType: string): boolean {
  return contentType === JSON_TYPE || /^\s*((application|text)\/json|[^;]*\+json)?\s*(;|$)/i.test(contentType);
}

/** The JSON from which `decode` has produced an object, if it has long numbers. */
const sources = new WeakMap<object, string>();

/**
 * Decodes data that has no schema. Returns undefined for no data, and a copy of the bytes if they are not JSON. An
 * integer that a number would round becomes a string, like a bigint.
 */
export function decode({ contentType, data }: Payload): unknown {
  if (isJson(contentType)) {
    if (data.length === 0) return undefined;
    try {
      const text = utf8.decode(data);
      const value: unknown = JSON.parse(text);
      if (!hasLongNumber(text)) return value;
      const exact = parseUntyped(text);
      if (isObject(exact)) sources.set(exact, text);
      return exact;
    } catch {
      // The server does not check that data matches its content type, and one such event must not block a reader.
    }
  }
  return new Uint8Array(data);
}

function parseUntyped(text: string): unknown {
  return parseQuoting(text, (token) => isLargeInteger(token) && isRounded(token));
}

/** Encodes a result of `decode`. Unless it has been modified, its numbers have all their original digits. */
export function encodeAgain(value: unknown, field: string): Payload {
  const text = isObject(value) && sources.get(value);
  return text && !difference(value, parseUntyped(text), field) ? { contentType: JSON_TYPE, data: Buffer.from(text) } : encodeTyped(value, field);
}

export function isBytes(schema: Schema): boolean {
  return schema["~standard"].vendor === "gestadb";
}

/** Returns the value to encode for a schema. Missing data is an empty object, unless the schema accepts undefined. */
function normalize(schema: Schema, value: unknown, field: string): unknown {
  if (isBytes(schema)) return validate(schema, value, field);
  return value === undefined && run(schema, undefined, field).issues ? {} : value;
}

/** The input of a schema, its encoding, and what a reader decodes from that. */
export interface Encoding {
  input: unknown;
  payload: Payload;
  decoded: unknown;
}

/**
 * Encodes the input of a schema and decodes it again, or throws `invalid`. Reports where the result differs from what
 * the schema returns for the value itself.
 */
export function encodeAs(schema: Schema, value: unknown, field: string, report = refuse): Encoding {
  const message = protoOf(schema)?.roundTrip(value, field);
  if (message) return { input: message.decoded, ...message }; // there is nothing to normalize
  const input = normalize(schema, value, field);
  const scan = newScan(field, true, report);
  scan.root = { schema, value: input };
  const payload = stringify(input, scan);
  const direct = scan.converts ? parseDirectly(schema, input, field) : undefined;
  let decoded: unknown;
  try {
    decoded = decodeReceived(schema, payload, field, report);
  } catch (cause) {
    if (!direct || !(cause instanceof GestaError) || cause.code !== "invalid") throw cause;
    throw new GestaError("invalid", `${cause.message}; ${REMEDY}`, { details: cause.details, cause });
  }
  for (const path of direct ? differences(direct.value, decoded, input) : []) {
    report(changeAt(schema, input, field, path, `would be read back as another value; ${REMEDY}`));
  }
  return { input, payload, decoded };
}

/**
 * Returns the schema's output for an input that has not been encoded. An input that only its JSON makes valid, such as
 * a Date for a string, has none, and so has no other meaning to preserve.
 */
function parseDirectly(schema: Schema, input: unknown, field: string): { value: unknown } | undefined {
  try {
    const result = run(schema, input, field);
    return result.issues ? undefined : { value: resolveUnions(schema, input, result.value) };
  } catch {
    return undefined; // a transformation expects the JSON form
  }
}

/** Returns the keys that a schema silently drops, because they could pollute a prototype. */
export function unsafeKeys(schema: Schema): string[] {
  return schema["~standard"].vendor === "valibot" ? ["__proto__", "constructor", "prototype"] : ["__proto__"];
}

/** Is like `decodeAs`, for data that can still be refused. It reports an unsafe key that the schema drops. */
export function decodeReceived(schema: Schema, payload: Payload, field: string, report: Report): unknown {
  const { text, value } = read(schema, payload, field);
  const names = unsafeKeys(schema);
  const lost = names.some((name) => text.includes(name)) && droppedKey(JSON.parse(text), value, [], names);
  if (lost) {
    const holder = hideKeys(schema, value, lost.slice(0, -1));
    const problem = "is a key that the schema drops; rename it, or use a Map";
    report({ field: [field, ...lost].join("."), pattern: [field, ...holder, lost.at(-1)].join("."), problem });
  }
  return value;
}

/** Decodes data and validates it. Returns the schema's output, which shares no memory with the payload. */
export function decodeAs(schema: Schema, payload: Payload, field: string): unknown {
  return read(schema, payload, field).value;
}

function read(schema: Schema, { contentType, data }: Payload, field: string): { text: string; value: unknown } {
  if (isBytes(schema)) return { text: "", value: new Uint8Array(data) };
  const proto = protoOf(schema);
  if (proto) return { text: "", value: proto.decode(data, isJson(contentType), field) };
  if (!isJson(contentType)) throw invalid(field, `expected JSON, got the content type ${contentType}`);
  if (data.length === 0) return { text: "", value: validate(schema, normalize(schema, undefined, field), field) };
  let text: string;
  let json: unknown;
  try {
    json = JSON.parse((text = utf8.decode(data)));
  } catch (error) {
    throw invalid(field, `is not valid JSON: ${messageOf(error)}`, error);
  }
  return { text, value: outputOf(hasLongNumber(text) ? parseExact(schema, text, field) : parse(schema, json, field), field) };
}

type Result = StandardSchemaV1.Result<unknown>;

/** Validates parsed JSON, which it converts where the schema expects a type that JSON lacks. */
function parse(schema: Schema, json: unknown, field: string, numbers?: ReadonlySet<unknown>): Result {
  for (;;) {
    const result = run(schema, json, field);
    if (!result.issues) return stripped(json, result.value) > 0 ? { value: resolveUnions(schema, json, result.value) } : result;
    json = revive(json, result.issues, numbers);
    if (json === undefined) return result;
  }
}

/**
 * Is `parse` for JSON with numbers that JSON.parse may round. The schema gets them as strings. If it wants a number, it
 * gets any fraction, but only the integers that JSON.stringify could have written.
 */
function parseExact(schema: Schema, text: string, field: string): Result {
  const numbers = new Set<unknown>();
  const fractions = new Set<unknown>();
  const json = parseQuoting(text, (token) => {
    const large = isLargeInteger(token);
    if (large !== isRounded(token)) (large ? numbers : fractions).add(token);
    return large;
  });
  let result = parse(schema, json, field, numbers);
  if (fractions.size > 0) {
    // A fraction stays a number where the schema returns one, as an unknown value does.
    const restore = (part: unknown, output: unknown): unknown => {
      if (!isObject(part)) return fractions.has(part) && typeof output === "number" ? Number(part) : part;
      for (const name of Object.keys(part)) part[name] = restore(part[name], isObject(output) ? ownValue(output, name) : undefined);
      return part;
    };
    const quoted = parseQuoting(text, (token) => isLargeInteger(token) || fractions.has(token));
    const exact = parse(schema, restore(quoted, result.issues ? undefined : result.value), field, new Set([...numbers, ...fractions]));
    if (!exact.issues) result = exact;
  }
  return result.issues && numbers.size > 0 ? parse(schema, parseUntyped(text), field) : result;
}

/** Is like `validate`, but converts the parts at which the schema expects a type such as bigint. It modifies the value. */
export function validateDecoded(schema: Schema, value: unknown, field: string): unknown {
  return outputOf(parse(schema, value, field), field);
}

/** Returns the schema's output for a value, or throws `invalid` with the path of the first offending field. */
export function validate(schema: Schema, value: unknown, field: string): unknown {
  return outputOf(run(schema, value, field), field);
}

function outputOf(result: Result, field: string): unknown {
  if (!result.issues) return result.value;
  const issue = result.issues[0];
  const path = Array.from(issue?.path ?? [], (segment) => String(typeof segment === "object" ? segment.key : segment));
  throw invalid([field, ...path].join("."), issue?.message ?? "is invalid");
}

function run(schema: Schema, value: unknown, field: string): Result {
  return synchronous(schema["~standard"].validate(value), `the schema of ${field}`);
}

/** Returns the result of user code, or throws if it is a promise. */
export function synchronous<T>(result: T | PromiseLike<T>, what: string): T {
  if (typeof (result as Partial<PromiseLike<T>> | null | undefined)?.then !== "function") return result as T;
  Promise.resolve(result).catch(() => undefined); // an unhandled rejection would end the process
  throw new GestaError("internal", `${what} returned a promise, but must be synchronous`);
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

/** Checks an optional boolean, whose default is false. */
export function checkFlag(value: unknown, field: string): boolean {
  if (value !== undefined && typeof value !== "boolean") throw invalid(field, `must be true or false, got ${typeof value}`);
  return value === true;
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
