// Compares values by content. Test runners such as Jest create values in several realms, so this avoids instanceof.

import { types } from "node:util";

export type Members = Record<string | number, unknown>;

export function isObject(value: unknown): value is Members {
  return typeof value === "object" && value !== null;
}

export function className(value: object): string {
  return (Object.getPrototypeOf(value) as { constructor?: { name: string } } | null)?.constructor?.name ?? "Object";
}

/** Reports whether a value is an array or an object without a class. */
export function isPlain(value: unknown): value is Members {
  return isObject(value) && (Array.isArray(value) || Object.getPrototypeOf(value) === Object.prototype || className(value) === "Object");
}

export function hasToJson(value: object): value is { toJSON(): unknown } {
  return "toJSON" in value && typeof value.toJSON === "function";
}

export function ownValue(value: object, name: string): unknown {
  return Object.hasOwn(value, name) ? (value as Members)[name] : undefined;
}

/**
 * Returns the path at which two values differ, or undefined if they are equal. Undefined members count as absent. If
 * both were parsed from `input`, the members that it lacks are ignored, since a default may be random.
 */
export function difference(a: unknown, b: unknown, path: string, input?: unknown): string | undefined {
  if (a === b) return undefined;
  if (!isObject(a) || !isObject(b)) return path;
  if (types.isUint8Array(a) && types.isUint8Array(b)) return Buffer.compare(a, b) === 0 ? undefined : path;
  if (className(a) !== className(b)) return path;
  if (types.isMap(a) || types.isSet(a)) return difference(listed(a), listed(b), path, isObject(input) ? listed(input) : undefined);
  if (hasToJson(a) && hasToJson(b)) return difference(a.toJSON(), b.toJSON(), path);
  for (const name of new Set([...Object.keys(a), ...Object.keys(b)])) {
    if (isObject(input) && input[name] === undefined) continue;
    const found = difference(ownValue(a, name), ownValue(b, name), `${path}.${name}`, isObject(input) ? input[name] : undefined);
    if (found) return found;
  }
  return undefined;
}

/** Returns the entries of a Map or the elements of a Set as an array, and any other object as it is. */
export function listed(value: object): Members {
  return (types.isMap(value) || types.isSet(value) ? [...value] : value) as Members;
}

/** Returns the path of the first key of parsed JSON that is in `names`, and that a schema's output lacks. */
export function droppedKey(json: unknown, output: unknown, path: string, names: readonly string[]): string | undefined {
  if (!isObject(json) || !isObject(output)) return undefined;
  const members = types.isMap(output) && !Array.isArray(json) ? (Object.fromEntries(output) as Members) : listed(output);
  for (const [name, value] of Object.entries(json)) {
    const at = `${path}.${name}`;
    const found = names.includes(name) && !Object.hasOwn(members, name) ? at : droppedKey(value, ownValue(members, name), at, names);
    if (found) return found;
  }
  return undefined;
}
