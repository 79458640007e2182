// Undoes changes to the objects that `initial` shares between states, which a replay would only return again. They are
// restored in place and not copied, because a program may compare them by identity, as in `state === EMPTY`.

import { types } from "node:util";

import { isObject } from "./compare.js";

/** Returns the objects that are part of both values. */
export function sharedObjects(a: unknown, b: unknown): object[] {
  const others = reachable([b]);
  return [...reachable([a])].filter((object) => others.has(object));
}

/** Records the content of objects at any depth, and returns the function that restores it. */
export function checkpoint(objects: readonly object[]): () => void {
  const steps = [...reachable(objects)].flatMap(record);
  return () => {
    for (const step of steps) step();
  };
}

function reachable(roots: readonly unknown[]): Set<object> {
  const found = new Set<object>(roots.filter(isObject));
  for (const object of found) {
    for (const part of partsOf(object)) if (isObject(part)) found.add(part);
  }
  return found;
}

function partsOf(object: object): unknown[] {
  if (types.isMap(object) || types.isSet(object)) return [...object.keys(), ...object.values()];
  return types.isUint8Array(object) ? [] : Object.values(object);
}

function record(object: object): (() => void)[] {
  if (types.isDate(object)) return [object.setTime.bind(object, object.getTime())];
  if (types.isUint8Array(object)) return [object.set.bind(object, Uint8Array.from(object))];
  if (types.isMap(object) || types.isSet(object)) {
    const entries = [...object.entries()];
    const restoreEntries = () => {
      const current = [...object.entries()].flat();
      const same = object.size === entries.length && entries.flat().every((part, i) => Object.is(part, current[i]));
      if (same) return; // the methods of a read-only collection throw
      object.clear();
      for (const [key, value] of entries) {
        if (types.isMap(object)) object.set(key, value);
        else object.add(value);
      }
    };
    return [restoreEntries, recordProperties(object)];
  }
  return [recordProperties(object)];
}

function recordProperties(object: object): () => void {
  const members = Object.entries(Object.getOwnPropertyDescriptors(object));
  return () => {
    // Deleting all properties restores their order. Reflect does not throw for a frozen object.
    if (Object.isExtensible(object)) for (const name of Object.keys(object)) Reflect.deleteProperty(object, name);
    for (const [name, member] of members) Reflect.defineProperty(object, name, member);
  };
}
