// Finds what a snapshot loses of a state although their data is equal: prototypes, hidden properties, order and identity.

import { types } from "node:util";

import {
  className,
  difference,
  exposed,
  hasPrivateData,
  hasToJson,
  isMapOrSet,
  isObject,
  isPlain,
  listed,
  type Members,
  ownValue,
  type Path,
  privateFieldsOf,
} from "./compare.js";

/** An object that can behave differently after a snapshot. */
export interface Loss {
  path: Path;
  /** The cause and the remedy. */
  problem: string;
}

const MAX_LOSSES = 32;
const REMEDY = "use plain data, or restore it with a transformation in the schema";
const REORDERED = "has its properties in the schema's order after a snapshot; create them in that order, or use a Map";
const DUPLICATED = "is an object that the state refers to twice, but a snapshot loads two objects; store its key or a copy";
/** Matches an assignment to a private field, or an addition to a collection in one. */
const PRIVATE_WRITE = /(\+\+|--)this\.#|\.#[\w$]+\s*(\+\+|--|[-+*/]?=(?!=)|\.(push|set|add)\()/;
/** The methods that loading a collection calls, or whose effects it reproduces. */
const LOADING_METHODS = ["constructor", "set", "add", "delete", "clear"];

/**
 * Compares an encodable state with its loaded copy. `isOrdered` selects the objects whose order of keys counts. A second
 * reference to an object counts only if `fold` works `inPlace`.
 */
export function lossesOf(state: unknown, loaded: unknown, isOrdered: (path: Path) => boolean, inPlace: boolean): Loss[] {
  const copies = new Map<object, object>();
  const compared = new Set<unknown>();
  const losses: Loss[] = [];
  const path: string[] = [];
  const visit = (a: Members, b: unknown): void => {
    if (a === b || !isObject(b) || hasToJson(a) || ArrayBuffer.isView(a) || losses.length >= MAX_LOSSES) return;
    const earlier = copies.get(a);
    if (earlier) {
      if (earlier !== b) losses.push({ path: [...path], problem: DUPLICATED });
      return;
    }
    if (inPlace && !Object.isFrozen(a)) copies.set(a, b);
    const lost = lostPart(a, b, compared);
    if (lost) losses.push({ path: [...path], problem: `loses ${lost} in a snapshot; ${REMEDY}` });
    else if (isReordered(a, b) && isOrdered(path)) losses.push({ path: [...path], problem: REORDERED });
    const members = listed(a);
    const others = listed(b);
    for (const name of Array.isArray(members) ? members.keys() : Object.keys(members)) {
      const member = members[name];
      if (!isObject(member)) continue;
      path.push(String(name));
      visit(member, others[name]);
      path.pop();
    }
  };
  try {
    if (isObject(state)) visit(state, loaded);
  } catch {
    losses.push({ path, problem: `cannot be compared with its snapshot; ${REMEDY}` }); // a getter has thrown
  }
  return losses;
}

/**
 * Describes what an object has and its loaded copy lacks, apart from its members. `compared` collects hidden objects,
 * such as the parent of many elements, so that each is compared once.
 */
export function lostPart(object: Members, loaded: Members, compared = new Set<unknown>()): string | undefined {
  if (types.isProxy(object) !== types.isProxy(loaded)) return "whether it is a proxy";
  if (!haveLikePrototypes(object, loaded)) return "its prototype";
  if (!isPlain(object) && losesPrivateFields(object, loaded)) return "its private fields";
  const lost = hiddenProperties(object).some(([name, property]) => {
    const other = Object.getOwnPropertyDescriptor(loaded, name);
    if ("get" in property) return !other || !("get" in other);
    if (typeof property.value === "function") return String(property.value) !== String(other?.value);
    if (compared.has(property.value)) return !other;
    if (isObject(property.value)) compared.add(property.value);
    return difference(property.value, other?.value, "") !== undefined;
  });
  return lost ? "a getter or a property that JSON omits" : undefined;
}

function losesPrivateFields(instance: Members, loaded: Members): boolean {
  // Those of a collection are normally settings, such as a comparator, which the initial state or the schema supplies.
  if (hasPrivateData(instance) && (!isMapOrSet(instance) || writesPrivateFields(instance))) return true;
  const gettersDiffer = () => difference(exposed(instance), exposed(loaded), "") !== undefined;
  return privateFieldsOf(Reflect.getPrototypeOf(instance)).length > 0 && gettersDiffer();
}

/** Reports whether a collection has a method whose changes to private fields are not repeated when it is loaded. */
function writesPrivateFields(collection: object): boolean {
  const prototype = Reflect.getPrototypeOf(collection);
  if (!prototype) return false;
  const members = Object.entries<PropertyDescriptor>(Object.getOwnPropertyDescriptors(prototype));
  const methods = members.filter(([name, { value }]) => typeof value === "function" && !LOADING_METHODS.includes(name));
  return methods.some(([, { value }]) => PRIVATE_WRITE.test(String(value))) || writesPrivateFields(prototype);
}

/** Returns the own properties that JSON omits, or stores only the current result of. */
export function hiddenProperties(object: object): [string | symbol, PropertyDescriptor][] {
  const hidden: [string | symbol, PropertyDescriptor][] = [];
  if (Array.isArray(object)) return hidden;
  const storesProperties = !isMapOrSet(object);
  for (const name of Reflect.ownKeys(object)) {
    const property = Object.getOwnPropertyDescriptor(object, name) ?? {};
    const stored = storesProperties && typeof name === "string" && property.enumerable && "value" in property;
    if (!stored) hidden.push([name, property]);
  }
  return hidden;
}

/** Compares prototypes by name and depth, because they may come from two realms or from two calls of `initial`. */
function haveLikePrototypes(a: object, b: object): boolean {
  const left = Reflect.getPrototypeOf(a);
  const right = Reflect.getPrototypeOf(b);
  if (left === right) return true;
  return left !== null && right !== null && className(a) === className(b) && haveLikePrototypes(left, right);
}

function isReordered(a: object, b: object): boolean {
  if (Array.isArray(a)) return false;
  const others = Object.keys(b).filter((name) => ownValue(b, name) !== undefined);
  return Object.keys(a)
    .filter((name) => ownValue(a, name) !== undefined)
    .some((name, i) => name !== others[i]);
}
