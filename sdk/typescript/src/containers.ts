// A schema returns ordinary Maps, Sets, arrays and objects. Where the initial state has another container, such as a
// sorted Map or an object without a prototype, a loaded state's content is moved into that of a new initial state.

import { types } from "node:util";

import { className, difference, hasToJson, isMapOrSet, isObject, isPlain, type Members, ownValue } from "./compare.js";
import { invalid } from "./errors.js";
import { hiddenProperties, lostPart } from "./losses.js";

/** Returns a loaded value with the containers of an initial one. It modifies both. */
export type Restore = (loaded: unknown, initial: unknown) => unknown;

/**
 * Compares an initial value with its loaded copy, and returns undefined if that has the same containers. The objects in
 * `shared` belong to all initial states, and are never modified.
 */
export function planRestore(sample: unknown, copy: unknown, shared: () => readonly object[]): Restore | undefined {
  if (!isObject(sample) || !isObject(copy) || ArrayBuffer.isView(sample)) return undefined;
  const hasFields = !Array.isArray(sample) && !hasToJson(sample);
  const fields = (hasFields ? Object.keys(sample) : []).flatMap((name) => {
    const restore = planRestore(sample[name], ownValue(copy, name), shared);
    return restore ? [{ name, restore }] : [];
  });
  const replaces = needsContainer(sample, copy);
  if (!replaces && fields.length === 0) return undefined;
  const reusable = Object.isExtensible(sample) && !shared().includes(sample);
  return (loaded, initial) => {
    if (!isObject(loaded) || !isObject(initial)) return loaded;
    for (const { name, restore } of fields) {
      if (Object.hasOwn(loaded, name)) Reflect.set(loaded, name, restore(loaded[name], initial[name]));
    }
    if (!replaces || className(loaded) !== baseClassOf(initial)) return loaded;
    let restored: Members;
    try {
      const container = reusable && !sharesTarget(initial, sample) ? initial : emptyLike(initial);
      restored = container ? refill(container, loaded) : loaded;
    } catch {
      return loaded; // the container is read-only, and writing a snapshot reports its loss
    }
    checkSize(restored, loaded);
    return restored;
  };
}

/** Reports whether two values are proxies of one object. No API returns the target of a proxy. */
function sharesTarget(a: object, b: object): boolean {
  if (!types.isProxy(a)) return false;
  const mark = Symbol();
  Reflect.deleteProperty(a, mark); // a read-only proxy throws before it is marked
  Object.defineProperty(a, mark, { configurable: true });
  const shared = Object.hasOwn(b, mark);
  Reflect.deleteProperty(a, mark);
  return shared;
}

function emptyLike(object: object): Members | undefined {
  return baseClassOf(object) === "Object" ? (Object.create(Reflect.getPrototypeOf(object)) as Members) : undefined;
}

/** Throws if a collection has dropped or merged elements. */
function checkSize(restored: object, loaded: object): void {
  if (sizeOf(restored) >= sizeOf(loaded)) return;
  const problem = `has an initial ${className(restored)} that keeps ${sizeOf(restored)} of ${sizeOf(loaded)} elements`;
  throw invalid("state", `${problem}; increase stateVersion if it has changed, or restore it in the schema`);
}

function sizeOf(collection: object): number {
  if (Array.isArray(collection)) return collection.length;
  return isMapOrSet(collection) ? collection.size : 0;
}

function baseClassOf(object: object): string | undefined {
  if (types.isMap(object)) return "Map";
  if (types.isSet(object)) return "Set";
  if (Array.isArray(object)) return "Array";
  return isPlain(object) ? "Object" : undefined;
}

function needsContainer(sample: Members, copy: Members): boolean {
  if (className(copy) !== baseClassOf(sample)) return false; // the schema chooses the class
  if (className(copy) !== className(sample)) return true;
  // Hidden data may be a cache that the program rebuilds when it is missing. Its initial value would be stale.
  const hidesData = hiddenProperties(sample).some(([, { value }]) => value !== undefined && typeof value !== "function");
  return !hidesData && lostPart(sample, copy) !== undefined;
}

/** Replaces the content of a container by that of a loaded one with the same base class. */
function refill(container: Members, loaded: Members): Members {
  if (types.isMap(container) && types.isMap(loaded)) {
    container.clear();
    for (const [key, value] of loaded) container.set(key, value);
  } else if (types.isSet(container) && types.isSet(loaded)) {
    container.clear();
    for (const element of loaded) container.add(element);
  } else if (Array.isArray(container) && Array.isArray(loaded)) {
    container.length = 0;
    for (const element of loaded) container.push(element);
  } else {
    refillObject(container, loaded);
  }
  // A subclass defines its own order and keys. Any other container must not contradict the snapshot, as a getter can.
  const fits = className(container) !== className(loaded) || difference(container, loaded, "") === undefined;
  return fits ? container : loaded;
}

function refillObject(container: Members, loaded: Members): void {
  const accessors = new Map(hiddenProperties(container).filter(([, property]) => "get" in property));
  for (const name of Object.keys(container)) Reflect.deleteProperty(container, name);
  for (const [name, value] of Object.entries(loaded)) {
    const property = accessors.get(name) ?? { value, writable: true, enumerable: true, configurable: true };
    Object.defineProperty(container, name, property);
  }
}
