// Compares values by content. Test runners such as Jest create values in several realms, so this avoids instanceof.

import { types } from "node:util";

export type Members = Record<string | number, unknown>;

/** The names that lead to a part of a value. */
export type Path = readonly string[];

export function isObject(value: unknown): value is Members {
  return typeof value === "object" && value !== null;
}

export function className(value: object): string {
  return (Object.getPrototypeOf(value) as { constructor?: { name: string } } | null)?.constructor?.name ?? "Object";
}

/** Reports whether a value is an array or an object without a class. */
export function isPlain(value: Members): boolean; // a type guard would narrow a Date that fails the check to never
export function isPlain(value: unknown): value is Members;
export function isPlain(value: unknown): boolean {
  return isObject(value) && (Array.isArray(value) || Object.getPrototypeOf(value) === Object.prototype || className(value) === "Object");
}

export function hasToJson(value: object): value is { toJSON(): unknown } {
  return "toJSON" in value && typeof value.toJSON === "function";
}

/** Matches the use of a private field, also after TypeScript, Babel or esbuild has compiled it for an older target. */
const PRIVATE_FIELD = /\.#[\w$]+(?![\w$(])|_(classPrivateField|private)[GS]et/g;
const privateClasses = new WeakMap<object, boolean>();

/** Reports whether an instance has private fields that neither `toJSON` nor a getter shows. */
export function hasPrivateData(instance: object): boolean {
  const prototype = Reflect.getPrototypeOf(instance);
  if (!prototype || hasToJson(instance)) return false;
  let found = privateClasses.get(prototype);
  if (found === undefined) {
    const members: { get?: unknown }[] = Object.values(Object.getOwnPropertyDescriptors(prototype));
    const getters = members.map(({ get }) => String(get)).join();
    const shown: string[] = getters.match(/\.#[\w$]+(?![\w$.[])/g) ?? [];
    found = privateFieldsOf(prototype).some((name) => !shown.includes(name));
    privateClasses.set(prototype, found);
  }
  return found;
}

/** Searches the source of a class and its base classes, because no API lists private fields. */
export function privateFieldsOf(prototype: object | null): string[] {
  if (!prototype) return [];
  const own = String(prototype.constructor).match(PRIVATE_FIELD) ?? [];
  return [...own, ...privateFieldsOf(Reflect.getPrototypeOf(prototype))];
}

export function ownValue(value: object, name: string): unknown {
  return Object.hasOwn(value, name) ? (value as Members)[name] : undefined;
}

/** Returns the first of the `differences` between two values, below `field`, or undefined if they are equal. */
export function difference(a: unknown, b: unknown, field: string): string | undefined {
  const [path] = differences(a, b, undefined, 1);
  return path && [field, ...path].join(".");
}

/**
 * Returns the paths at which the data of two values differs. Undefined members count as absent. If both were parsed
 * from `source`, the members that it lacks are ignored, since a default may be random.
 */
export function differences(left: unknown, right: unknown, source: unknown, limit = Infinity): Path[] {
  const found: Path[] = [];
  const path: string[] = [];
  const parents: unknown[] = []; // a transformation may return a circular value
  const visit = (a: unknown, b: unknown, input?: unknown): void => {
    if (a === b || Object.is(a, b) || (typeof a === "function" && typeof b === "function")) return;
    if (found.length >= limit || parents.includes(a)) return;
    if (types.isUint8Array(a) && types.isUint8Array(b)) {
      if (Buffer.compare(a, b) !== 0) found.push([...path]);
    } else if (!isObject(a) || !isObject(b) || className(a) !== className(b)) {
      found.push([...path]);
    } else if (isMapOrSet(a)) {
      visit(listed(a), listed(b), isObject(input) ? listed(input) : undefined);
    } else if (hasToJson(a) && hasToJson(b) && (types.isDate(a) || a.toJSON() !== a)) {
      visit(a.toJSON(), b.toJSON());
    } else {
      parents.push(a);
      for (const name of keysOfBoth(a, b)) {
        if (isObject(input) && input[name] === undefined) continue;
        path.push(name);
        visit(ownValue(a, name), ownValue(b, name), isObject(input) ? input[name] : undefined);
        path.pop();
      }
      parents.pop();
    }
  };
  visit(left, right, source);
  return found;
}

function keysOfBoth(a: object, b: object): string[] {
  const added = Object.keys(b).filter((name) => !Object.prototype.propertyIsEnumerable.call(a, name));
  return Object.keys(a).concat(added);
}

/** The depth at which `identical` gives up, since the values may be circular. */
const MAX_DEPTH = 1000;

/**
 * Reports whether two values certainly have the same content. It is faster and stricter than `difference`. With
 * `ordered`, their properties must also be in the same order, and no instance may have private data.
 */
export function identical(a: unknown, b: unknown, ordered: boolean, depth = 0): boolean {
  if (Object.is(a, b)) return true;
  if (!isObject(a) || !isObject(b) || depth > MAX_DEPTH) return false;
  if (Array.isArray(a) && Array.isArray(b) && (a.constructor === Array || className(a) === "Array")) {
    return a.length === b.length && b.every((element, i) => identical(a[i], element, ordered, depth + 1));
  }
  if (Object.getPrototypeOf(a) !== Object.prototype || Object.getPrototypeOf(b) !== Object.prototype) {
    if (types.isUint8Array(a) && types.isUint8Array(b)) return Buffer.compare(a, b) === 0;
    if (className(a) !== className(b)) return false;
    if (types.isDate(a) && types.isDate(b)) return a.getTime() === b.getTime();
    if (ordered && hasPrivateData(a)) return false;
    if (isMapOrSet(a) && !identical(listed(a), listed(b), ordered, depth + 1)) return false;
    const hasClass = !["Object", "Map", "Set"].includes(className(a));
    if (hasClass && !identical(exposed(a), exposed(b), ordered, depth + 1)) return false;
  }
  const names = Object.keys(a);
  const others = Object.keys(b);
  if (names.length !== others.length) return false;
  return names.every((name, i) => {
    const present = name === others[i] || (!ordered && Object.hasOwn(b, name));
    return present && identical(a[name], b[name], ordered, depth + 1);
  });
}

/** Returns what an instance shows of its private fields: its JSON, and the results of its class's getters. */
export function exposed(instance: Members): unknown {
  const members = Object.entries(Object.getOwnPropertyDescriptors(Object.getPrototypeOf(instance)));
  try {
    const getters = members.filter(([, member]) => "get" in member).map(([name]) => instance[name]);
    return [hasToJson(instance) && instance.toJSON(), getters];
  } catch {
    return Symbol("unknown");
  }
}

/** Returns the entries of a Map or the elements of a Set as an array, and any other object as it is. */
export function listed(value: object): Members {
  return (isMapOrSet(value) ? [...value] : value) as Members;
}

export function isMapOrSet(value: object): value is Map<unknown, unknown> | Set<unknown> {
  return !isPlain(value) && (types.isMap(value) || types.isSet(value)); // the native checks are slower
}

/** Returns the path of the first key of parsed JSON that is in `names`, and that a schema's output lacks. */
export function droppedKey(json: unknown, output: unknown, path: Path, names: readonly string[]): Path | undefined {
  if (!isObject(json) || !isObject(output)) return undefined;
  const members = types.isMap(output) && !Array.isArray(json) ? (Object.fromEntries(output) as Members) : listed(output);
  for (const [name, value] of Object.entries(json)) {
    const at = [...path, name];
    const found = names.includes(name) && !Object.hasOwn(members, name) ? at : droppedKey(value, ownValue(members, name), at, names);
    if (found) return found;
  }
  return undefined;
}
