// A union in zod or valibot takes its first member that accepts a value, and that member strips the properties which it
// does not declare. A value of a later member can thus silently become one of an earlier member. This file corrects that.

import { types } from "node:util";

import { className, difference, isObject, isPlain, listed, type Members, ownValue } from "./compare.js";
import { revive } from "./revive.js";
import { type Inspectable, isSchema, shapeOf, transforms } from "./shapes.js";

/** Returns the number of properties of a schema's input, at any depth, that its output lacks. */
export function stripped(input: unknown, output: unknown): number {
  if (!isObject(input) || !isObject(output) || input === output || ArrayBuffer.isView(input)) return 0;
  const [all, kept] = [listed(input), listed(output)];
  let count = 0;
  for (const name of Object.keys(all)) count += Object.hasOwn(kept, name) ? stripped(all[name], kept[name]) : Number(all[name] !== undefined);
  return count;
}

/**
 * Returns a schema's output, in which each value of a union is parsed by the member that fits it best. It does not
 * look inside transformations, or schemas of other libraries.
 */
export function resolveUnions(schema: unknown, input: unknown, output: unknown, memo: Memo = new Map()): unknown {
  if (!isObject(input) || !isObject(output) || !isSchema(schema) || transforms(schema)) return output;
  const d = (schema._def ?? schema) as Members;
  if (Array.isArray(d.options)) return remember(memo, schema, input, () => choose(membersOf(schema), input, output, memo));
  // A lazy schema may return a new union each time.
  const wrapped = typeof d.getter === "function" ? remember(memo, d.getter, input, d.getter as (input: unknown) => unknown) : (d.innerType ?? d.wrapped);
  if (wrapped) return resolveUnions(wrapped, input, output, memo);

  const element = d.element ?? d.item ?? d.valueType ?? d.value ?? d.rest ?? d.type;
  if (types.isMap(input) && types.isMap(output)) return new Map([...output].map(([key, value]) => [key, resolveUnions(element, input.get(key), value, memo)]));
  if (types.isSet(input) && types.isSet(output) && input.size === output.size) {
    const elements = [...input];
    return new Set([...output].map((value, i) => resolveUnions(element, elements[i], value, memo)));
  }
  if (!isPlain(output)) return output;
  const declared = shapeOf(schema) ?? (isObject(d.items) ? d.items : {});
  const members = Object.entries(output).map(([name, value]) => [name, resolveUnions(ownValue(declared, name) ?? element, input[name], value, memo)] as const);
  if (members.every(([name, value]) => value === output[name])) return output;
  return Array.isArray(output) ? members.map(([, value]) => value) : Object.fromEntries(members);
}

/** Results by input and schema. Each member of a recursive union visits the same inputs, which would take exponential time. */
type Memo = Map<object, Map<unknown, unknown>>;

function remember(memo: Memo, key: unknown, input: object, compute: (input: unknown) => unknown): unknown {
  const results = memo.get(input) ?? new Map<unknown, unknown>();
  memo.set(input, results);
  if (!results.has(key)) results.set(key, compute(input));
  return results.get(key);
}

/** Returns the members of a union, with those of the unions among them. */
function membersOf(schema: Inspectable): Inspectable[] {
  const { options } = (schema._def ?? schema) as Members;
  return Array.isArray(options) && !transforms(schema) ? options.filter(isSchema).flatMap(membersOf) : [schema];
}

/**
 * Returns the output of the member that restores the input's class. Among object schemas, it is the one that strips the
 * least, of those that declare all that the first one keeps.
 */
function choose(members: readonly Inspectable[], input: Members, output: unknown, memo: Memo): unknown {
  let best: { value: unknown; declared: string[] | undefined } | undefined;
  for (const member of members) {
    const shape = shapeOf(member);
    const isWider = shape && best?.declared?.every((name) => Object.hasOwn(shape, name));
    if (best && isPlain(input) && !isWider) continue;
    let revived: unknown = input;
    let result = member["~standard"].validate(input);
    // The union accepted the JSON as an earlier member, so nothing has restored this member's dates and bigints yet.
    while (isWider && !("then" in result) && result.issues && (revived = revive(copy(revived), result.issues)) !== undefined) {
      result = member["~standard"].validate(revived);
    }
    if ("then" in result || result.issues) continue;
    const value = resolveUnions(member, unchangedParts(input, revived), result.value, memo);
    if (!isPlain(input) && isObject(value) && className(value) === className(input)) return value;
    if (!best) best = { value, declared: shape && Object.keys(shape).filter((name) => name in input) };
    else if (isWider && stripped(revived, value) < stripped(input, best.value)) best.value = value;
  }
  return best ? best.value : output;
}

/** Copies the parts of a value that `revive` may modify. */
function copy(value: unknown): unknown {
  if (!isObject(value) || types.isDate(value) || ArrayBuffer.isView(value)) return value;
  if (Array.isArray(value)) return value.map(copy);
  if (types.isSet(value)) return new Set([...value].map(copy));
  if (types.isMap(value)) return new Map([...value].map(([key, member]) => [key, copy(member)]));
  return Object.fromEntries(Object.entries(value).map(([name, member]) => [name, copy(member)]));
}

/** Replaces the parts of a revived copy that are unchanged by the originals, whose results the memo may have. */
function unchangedParts(original: unknown, revived: unknown): unknown {
  if (!difference(original, revived, "data")) return original;
  if (!isObject(original) || !isObject(revived) || !(isPlain(revived) || types.isSet(revived) || types.isMap(revived))) return revived;
  const before = types.isMap(revived) && isPlain(original) && !Array.isArray(original) ? Object.entries(original) : listed(original);
  const members = Object.entries(listed(revived)).map(([name, value]) => [name, unchangedParts(ownValue(before, name), value)] as const);
  if (isPlain(revived) && !Array.isArray(revived)) return Object.fromEntries(members);
  const values = members.map(([, value]) => value);
  return types.isMap(revived) ? new Map(values as [unknown, unknown][]) : types.isSet(revived) ? new Set(values) : values;
}
