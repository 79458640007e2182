// A schema returns ordinary Maps, Sets, arrays and objects. Where the initial state has another container, such as a
// sorted Map or an object without a prototype, a loaded state's content is moved into that of a new initial state.

import { types } from "node:util";

import type { Report } from "./changes.js";
import { className, difference, hasToJson, isMapOrSet, isObject, isPlain, type Members, ownValue } from "./compare.js";
import { hiddenProperties, lostPart } from "./losses.js";

/**
 * Returns a loaded value with the containers of an initial one, and modifies both. It reports the collections that stay
 * ordinary ones. `written` is the value from which the snapshot was made, if that is known.
 */
export type Restore = (loaded: unknown, initial: unknown, report: Report, written?: unknown) => unknown;

const REMEDY = "restore it with a transformation in the schema";

/**
 * Compares an initial value with its loaded copy, and returns undefined if that has the same containers. The objects in
 * `shared` belong to all initial states, and are never modified.
 */
export function planRestore(
  sample: unknown,
  copy: unknown,
  shared: () => readonly object[],
  field = "state",
): Restore | undefined {
  if (!isObject(sample) || !isObject(copy) || ArrayBuffer.isView(sample)) return undefined;
  const hasFields = !Array.isArray(sample) && !hasToJson(sample);
  const fields = (hasFields ? Object.keys(sample) : []).flatMap((name) => {
    const restore = planRestore(sample[name], ownValue(copy, name), shared, `${field}.${name}`);
    return restore ? [{ name, restore }] : [];
  });
  const replaces = needsContainer(sample, copy);
  if (!replaces && fields.length === 0) return undefined;
  const reusable = Object.isExtensible(sample) && !shared().includes(sample);
  return (loaded, initial, report, written) => {
    if (!isObject(loaded) || !isObject(initial)) return loaded;
    for (const { name, restore } of fields) {
      const member = isObject(written) ? written[name] : undefined;
      if (Object.hasOwn(loaded, name)) Reflect.set(loaded, name, restore(loaded[name], initial[name], report, member));
    }
    if (!replaces || className(loaded) !== baseClassOf(initial)) return loaded;
    const subclass = className(initial);
    if (subclass !== className(loaded) && isObject(written) && className(written) === className(loaded)) {
      report({ field, problem: `is an ordinary ${className(loaded)}, but may be loaded as a ${subclass}; ${REMEDY}` });
      return loaded;
    }
    let restored: Members;
    try {
      const container = reusable ? initial : emptyLike(initial);
      restored = container ? refill(container, loaded) : loaded;
    } catch {
      return loaded; // the container is read-only, and writing a snapshot reports its loss
    }
    if (sizeOf(restored) >= sizeOf(loaded)) return restored;
    const cause = `its initial ${subclass} keeps ${sizeOf(restored)} of ${sizeOf(loaded)} elements`;
    report({ field, problem: `is loaded as an ordinary ${className(loaded)}, because ${cause}; ${REMEDY}` });
    return loaded;
  };
}

function emptyLike(object: object): Members | undefined {
  return baseClassOf(object) === "Object" ? (Object.create(Reflect.getPrototypeOf(object)) as Members) : undefined;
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
  if (types.isProxy(sample)) return false;
  if (className(copy) !== className(sample)) return true;
  // Like a proxy, an inherited or hidden value may depend on the state, and a program restores it only if it is missing.
  const prototype = Reflect.getPrototypeOf(sample);
  const inherits = prototype !== null && !Object.hasOwn(prototype, "constructor");
  const hidesValues = hiddenProperties(sample).some(([, { value }]) => value !== undefined);
  return !inherits && !hidesValues && lostPart(sample, copy) !== undefined;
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
