// Compares the JSON of a value with its schema's output. An event is stored with the defaults and normalized values of
// that output, so that a later build with another schema reads the same event. A replay applies the schema again, so a
// part of the output is stored only if that leaves it unchanged. Otherwise, the part's input is stored.

import { types } from "node:util";

import type { Report } from "./changes.js";
import { changeAt, decodeAs, encodeTyped, type Encoding, type Payload, type Schema, unsafeKeys } from "./codec.js";
import { difference, identical, isObject, isPlain, listed, type Members, ownValue, type Path } from "./compare.js";
import { GestaError } from "./errors.js";
import { definitionOf, generalize, innerOf, isElement, isSchema, memberOf, parsedDefaultOf, shapeOf, sourceOf, unwrap } from "./shapes.js";

const STRIPPED = "is sent or stored although the schema strips it; remove it, or declare it in the schema";
const UNSTORED_DEFAULT = "has a default that cannot be stored, so a later build may read another value; pass a value";
const UNSTABLE = "is read as another value each time; compute it in decide, and not in a transformation";

/** A value that a declared property does not accept, or that changes the output. */
const PROBE = [{ "gesta.probe": true }];

/** Returns the encoding of an event with its defaults and normalized values, and reports the stripped properties. */
export function normalizeEvent(schema: Schema, encoding: Encoding, field: string, report: Report): Encoding {
  if (identical(encoding.input, encoding.decoded, false)) return encoding;
  const json = jsonOf(encoding);
  const prepared = normalizeSources(schema, json);
  const reread = prepared === json ? undefined : attempt(schema, prepared);
  const draft = reread?.ok ? new Draft(schema, prepared, reread.output) : new Draft(schema, json, encoding.decoded);
  const whole = draft.encodeOutput();
  if (whole) return whole;
  const problems = draft.normalize();
  for (const path of draft.stripped()) report(changeAt(schema, json, field, path, STRIPPED));
  for (const { path, problem } of problems) report(changeAt(schema, json, field, path, problem));
  const payload = encodeTyped(draft.json, field);
  if (Buffer.compare(payload.data, encoding.payload.data) === 0) return encoding;
  return { input: draft.json, payload, decoded: decodeAs(schema, payload, field) };
}

/** Reports the properties of an encoded value that its schema strips. */
export function reportStripped(schema: Schema, encoding: Encoding, field: string, report: Report): void {
  if (identical(encoding.input, encoding.decoded, false)) return;
  const json = jsonOf(encoding);
  const draft = new Draft(schema, json, encoding.decoded);
  for (const path of draft.stripped()) report(changeAt(schema, json, field, path, STRIPPED));
}

function jsonOf({ payload }: Pick<Encoding, "payload">): unknown {
  return payload.data.length === 0 ? undefined : JSON.parse(Buffer.from(payload.data).toString());
}

/** Encodes a value and reads it back. A transformation may throw anything when it receives its own output. */
function attempt(schema: Schema, value: unknown): { ok: true; payload: Payload; output: unknown } | { ok: false; field: string } {
  try {
    const payload = encodeTyped(value, "$");
    return { ok: true, payload, output: decodeAs(schema, payload, "$") };
  } catch (error) {
    return { ok: false, field: (error instanceof GestaError && error.details.field) || "$" };
  }
}

/**
 * Normalizes the values that transformations receive, since a schema's output does not show their defaults. It returns
 * `json` itself if there is nothing to change, and does not modify it.
 */
function normalizeSources(schema: unknown, json: unknown): unknown {
  const source = sourceOf(schema);
  if (source) {
    const prepared = normalizeSources(source, json);
    const read = attempt(source, prepared);
    if (!read.ok || identical(prepared, read.output, false)) return prepared;
    const draft = new Draft(source, jsonOf({ payload: encodeTyped(prepared, "$") }), read.output);
    draft.normalize();
    return draft.json;
  }
  const inner = innerOf(schema, json);
  if (inner) {
    const value = json === undefined ? parsedDefaultOf(schema) : json;
    if (value === undefined || value === null || (value !== json && !isJson(value))) return json;
    return normalizeSources(inner, value === json ? json : structuredClone(value));
  }
  if (!isPlain(json) || !isObject(schema)) return json;
  const { options } = definitionOf(schema);
  if (Array.isArray(options)) {
    const accepting = options.filter(isSchema).filter((option) => attempt(option, json).ok);
    return accepting.length === 1 ? normalizeSources(accepting[0], json) : json;
  }
  let result = json;
  for (const name of Object.keys((isSchema(schema) && shapeOf(schema)) || json)) {
    const member = normalizeSources(memberOf(schema, name), ownValue(json, name));
    if (member === ownValue(json, name)) continue;
    if (result === json) result = (Array.isArray(json) ? json.slice() : { ...json }) as Members;
    result[name] = member;
  }
  return result;
}

function isJson(value: unknown): boolean {
  if (isPlain(value)) return Object.values(value).every(isJson);
  return value === null || typeof value === "string" || typeof value === "boolean" || Number.isFinite(value);
}

/** Reports whether a value contains an instance of an application's class, whose JSON may mask or omit its data. */
function hasInstance(value: unknown, seen = new Set<unknown>()): boolean {
  if (!isObject(value) || types.isDate(value) || types.isUint8Array(value) || seen.has(value)) return false;
  seen.add(value);
  const members = listed(value);
  return !isPlain(members) || Object.values(members).some((member) => hasInstance(member, seen));
}

/** A member of the JSON that differs from the schema's output. */
interface Part {
  holder: Members;
  name: string;
  path: Path;
  input: unknown;
  output: unknown;
  /** Whether an object schema is known to have parsed the holder, with no transformation that could rename members. */
  direct: boolean;
}

/** The JSON of a value, which `normalize` modifies, and the output that its schema has returned for it. */
class Draft {
  readonly #root: Members;
  /** The members that the output adds or replaces. */
  readonly #changed: Part[] = [];
  /** The properties that the output lacks. */
  readonly #missing: Part[] = [];
  readonly #ignored = new Map<string, boolean>();

  constructor(
    private readonly schema: Schema,
    json: unknown,
    private readonly output: unknown,
  ) {
    this.#root = { json };
    this.#compare(schema, { holder: this.#root, name: "json", path: [], input: json, output, direct: true });
  }

  get json(): unknown {
    return this.#root.json;
  }

  #compare(wrapped: unknown, part: Part): void {
    const { input, output, path } = part;
    let members = isObject(output) ? listed(output) : undefined;
    if (!isObject(input) || !isPlain(members) || lengthOf(input) !== lengthOf(members)) {
      if (!represents(input, output) && (input === undefined || !hasInstance(output))) this.#changed.push(part);
      for (const property of propertiesOf(part)) this.#missing.push(property);
      return;
    }
    const schema = unwrap(wrapped, input);
    const direct = isSchema(schema) && shapeOf(schema) !== undefined;
    if (!direct) members = alignKeys(schema, input, members);
    for (const name of Object.keys({ ...input, ...members })) {
      const before = ownValue(input, name);
      const after = ownValue(members, name);
      if (before === after) continue;
      const member = { holder: input, name, path: [...path, name], input: before, output: after, direct };
      if (Object.hasOwn(members, name)) this.#compare(memberOf(schema, name), member);
      else if (!unsafeKeys(this.schema).includes(name)) this.#missing.push(member); // encodeAs reports those
    }
  }

  /** Returns the encoding of the whole output in the usual case: nothing is stripped, and it is read back unchanged. */
  encodeOutput(): Encoding | undefined {
    if (this.#missing.length > 0 || !this.#changed.every((part) => part.direct)) return undefined;
    write(this.#changed, "output");
    const read = attempt(this.schema, this.json);
    if (!read.ok || !identical(this.output, read.output, false)) return undefined;
    return { input: this.json, payload: read.payload, decoded: read.output };
  }

  /** Writes as much of the output into the JSON as is read back unchanged, and returns the remaining problems. */
  normalize(): { path: Path; problem: string }[] {
    const groups = new Map<string, Part[]>();
    for (const part of this.#changed) {
      const pattern = this.#patternOf(part);
      const group = groups.get(pattern) ?? [];
      group.push(part);
      groups.set(pattern, group);
    }
    if (groups.size === 0) return [];
    write(this.#changed, "output");
    const kept = new Set(groups.values());
    const reverted: Part[][] = [];
    for (let field = this.#mismatch(); field !== undefined; field = this.#mismatch()) {
      const suspect = nearest(kept, field);
      if (!suspect) return [{ path: field.split(".").slice(1), problem: UNSTABLE }];
      write(suspect, "input");
      kept.delete(suspect);
      reverted.push(suspect);
    }
    // A mismatch does not always identify its cause, so only the last group is known to be one.
    for (const group of reverted.slice(0, -1)) {
      write(group, "output");
      if (this.#mismatch() !== undefined) write(group, "input");
    }
    const added = this.#changed.filter((part) => part.input === undefined);
    const derived = added.filter((part) => !part.direct && this.#ignores(part));
    write(derived, "input");
    const unstored = added.filter(({ direct, holder, name }) => direct && ownValue(holder, name) === undefined);
    return unstored.map(({ path }) => ({ path, problem: UNSTORED_DEFAULT }));
  }

  /** Returns the paths of the properties that the schema does not read. */
  stripped(parts = this.#missing): Path[] {
    return parts.flatMap((part) => (part.direct || this.#ignores(part) ? [part.path] : this.stripped(propertiesOf(part))));
  }

  /** Returns the path at which the JSON is not read back as the output, if there is one. */
  #mismatch(): string | undefined {
    const read = attempt(this.schema, this.json);
    return read.ok ? difference(this.output, read.output, "$") : read.field;
  }

  /** Reports whether a property has no effect on the output. */
  #ignores(part: Part): boolean {
    const { holder, name } = part;
    const pattern = this.#patternOf(part);
    let ignored = this.#ignored.get(pattern);
    if (ignored === undefined) {
      const value = ownValue(holder, name);
      ignored = [PROBE, undefined].every((probe) => {
        holder[name] = probe;
        return this.#mismatch() === undefined;
      });
      holder[name] = value;
      this.#ignored.set(pattern, ignored);
    }
    return ignored;
  }

  /** Returns the path that a part shares with those in other elements, so that they take one attempt together. */
  #patternOf({ path }: Part): string {
    return generalize(this.schema, this.json, path, isElement).join(".");
  }
}

/**
 * Handles a record whose schema changes its keys. It renames the keys of `json`, unless a replay would change them again
 * or two would become one, and returns the output under the keys of `json`. Any other output is returned as it is.
 */
function alignKeys(schema: unknown, json: Members, output: Members): Members {
  const definition = definitionOf(schema);
  const keySchema = definition.keyType ?? definition.key;
  if (!isSchema(keySchema) || Object.keys(json).every((name) => Object.hasOwn(output, name))) return output;
  const parse = (name: string): string => {
    const read = attempt(keySchema, name);
    return read.ok ? String(read.output) : name;
  };
  const entries = Object.entries(json).map(([name, value]) => ({ name, key: parse(name), value }));
  const names = new Map(entries.map(({ name, key }) => [key, name]));
  if (names.size < entries.length || entries.some(({ key }) => key === "__proto__" || parse(key) !== key)) {
    return Object.fromEntries(Object.entries(output).map(([key, value]) => [names.get(key) ?? key, value]));
  }
  for (const { name, key, value } of entries) {
    Reflect.deleteProperty(json, name); // also an unchanged key, to keep the order
    json[key] = value;
  }
  return output;
}

/** Reports whether a scalar of the JSON already stands for an output. A schema receives a large integer as a string. */
function represents(json: unknown, output: unknown): boolean {
  if (typeof json === "number" && Math.abs(json) > Number.MAX_SAFE_INTEGER && output === String(json)) return true;
  if (types.isDate(output)) return json === output.toJSON();
  return json === (typeof output === "bigint" ? String(output) : output);
}

function lengthOf(value: object): number | undefined {
  return Array.isArray(value) ? value.length : undefined;
}

function write(parts: readonly Part[], side: "input" | "output"): void {
  for (const part of parts) part.holder[part.name] = part[side];
}

/** Returns the properties of a part's input, or those of its elements. */
function propertiesOf({ input: holder, path }: Part): Part[] {
  if (!isObject(holder)) return [];
  return Object.entries(holder).flatMap(([name, input]) => {
    const part = { holder, name, path: [...path, name], input, output: undefined, direct: false };
    return Array.isArray(holder) ? propertiesOf(part) : [part];
  });
}

/** Returns the group whose path is closest to a field. It prefers replaced values to defaults, which may be random. */
function nearest(groups: Iterable<Part[]>, field: string): Part[] | undefined {
  const names = field.split(".").slice(1);
  let best: { group: Part[]; score: number } | undefined;
  for (const group of groups) {
    for (const { path, input } of group) {
      const fork = path.findIndex((name, i) => name !== names[i]);
      const score = 2 * (fork < 0 ? path.length : fork) + Number(input !== undefined);
      if (!best || score > best.score) best = { group, score };
    }
  }
  return best?.group;
}
