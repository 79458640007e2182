// Restores the values that JSON has no type for. The stored JSON has no markers, and a Standard Schema cannot be
// inspected, but its issues name the type that it expected at each path.

import { types } from "node:util";

import { isObject, isPlain } from "./compare.js";

/** The members of an issue that zod, valibot and arktype add to the standard's. */
interface Issue {
  path?: readonly unknown[] | undefined;
  expected?: unknown;
  /** The issues of a union's members in zod, and in valibot. */
  errors?: unknown;
  issues?: unknown;
}

type Convert = (value: unknown) => unknown;

const timestamp = /^((?:\d{4}|[+-]\d{6})-\d\d-\d\d)T\d\d:\d\d:\d\d(?:\.\d+)?(?:Z|[+-]\d\d:\d\d)$/;

function toDate(value: unknown): unknown {
  const day = typeof value === "string" && timestamp.exec(value)?.[1];
  // The constructor accepts February 30.
  return day && (new Date(`${day}T00:00:00Z`).toJSON() as string | null)?.startsWith(day) ? new Date(value) : value;
}

function toMap(value: unknown): unknown {
  if (!isPlain(value)) return value;
  if (!Array.isArray(value)) return new Map(Object.entries(value));
  return value.every((entry) => Array.isArray(entry) && entry.length === 2) ? new Map(value as [unknown, unknown][]) : value;
}

function fromBase64(value: unknown, wrap: (bytes: Buffer) => Uint8Array): unknown {
  const bytes = typeof value === "string" && Buffer.from(value, "base64");
  return bytes && bytes.toString("base64") === value ? wrap(bytes) : value;
}

/** Maps expected types to functions that convert their JSON form, and return any other value as it is. */
const converters: Readonly<Record<string, Convert>> = {
  date: toDate,
  bigint: (value) => (Number.isSafeInteger(value) || (typeof value === "string" && /^-?\d+$/.test(value)) ? BigInt(value as string) : value),
  set: (value) => (Array.isArray(value) ? new Set(value) : value),
  map: toMap,
  uint8array: (value) => fromBase64(value, (bytes) => new Uint8Array(bytes)),
  buffer: (value) => fromBase64(value, (bytes) => bytes),
};

/**
 * Converts the parts of parsed JSON at which a schema expected another type. It modifies the value, and returns undefined
 * if there is nothing to convert. `numbers` are the strings that stand for a JSON number, and may become one again.
 */
export function revive(value: unknown, issues: readonly Issue[], numbers?: ReadonlySet<unknown>): unknown {
  let changes = 0;
  const toNumber: Convert = (part) => (numbers?.has(part) ? Number(part) : part);
  const done = new Set<string>();
  const visited = new Map<unknown, string>(); // the members of a recursive zod union share their nested issues

  const apply = (part: unknown, path: readonly unknown[], convert: Convert): unknown => {
    // An issue does not identify the element of a Set. Its path has null there, or nothing.
    if (types.isSet(part)) return new Set([...part].map((element) => apply(element, path[0] === null ? path.slice(1) : path, convert)));
    const name = path[0] as string;
    if (path.length === 0) {
      const converted = convert(part);
      if (converted !== part) changes++;
      return converted;
    }
    if (types.isMap(part)) {
      if (part.has(name)) part.set(name, apply(part.get(name), path.slice(1), convert));
    } else if (isObject(part) && Object.hasOwn(part, name)) {
      part[name] = apply(part[name], path.slice(1), convert);
    }
    return part;
  };

  const visit = (issue: Issue, prefix: readonly unknown[]): void => {
    const path = [...prefix, ...Array.from(issue.path ?? [], (segment) => (isObject(segment) ? segment.key : segment))];
    const type = typeof issue.expected === "string" && /^(?:an? )?(\w+)$/.exec(issue.expected)?.[1]?.toLowerCase();
    const convert = type === "number" ? toNumber : type && Object.hasOwn(converters, type) && converters[type];
    const id = JSON.stringify([type, path.map(String)]);
    if (convert && !done.has(id)) value = apply(value, path, convert);
    done.add(id);
    const nested = issue.errors ?? issue.issues;
    if (!Array.isArray(nested) || visited.get(nested) === id) return;
    visited.set(nested, id);
    for (const inner of nested.flat() as Issue[]) visit(inner, path);
  };

  for (const issue of issues) visit(issue, []);
  return changes > 0 ? value : undefined;
}
