// Converts the checks of zod and valibot schemas to bounds and formats. Any other check makes its type refined.

import type { Members } from "../compare.js";
import { definitionOf, type Inspectable } from "../shapes.js";
import { BIGINT, type Keywords, OPAQUE, REFINED } from "./document.js";

/** These checks accept only some strings of their format, so they are also refinements. */
const stringFormats = new Map([
  ["datetime", "date-time"],
  ["iso_timestamp", "date-time"],
  ["date", "date"],
  ["iso_date", "date"],
  ["duration", "duration"],
  ["uuid", "uuid"],
  ["email", "email"],
  ["url", "uri"],
]);

const numberFormats = new Map<unknown, Keywords>([
  ["safeint", { type: "integer" }],
  ["int32", { type: "integer", minimum: -(2 ** 31), maximum: 2 ** 31 - 1 }],
  ["uint32", { type: "integer", minimum: 0, maximum: 2 ** 32 - 1 }],
  ["float64", {}],
  ["int64", { minimum: -(2 ** 63), maximum: 2 ** 63 }],
  ["uint64", { format: "uint64", minimum: 0, maximum: 2 ** 64 }],
]);

/** The steps that neither reject nor change any JSON. */
const annotations = new Set(["brand", "flavor", "readonly", "describe", "meta", "finite"]);
/** The transformations of valibot that keep a value's type. */
const normalizations = new Set(["trim", "trim_start", "trim_end", "to_lower_case", "to_upper_case", "normalize"]);

/** Returns a type with the checks of its schema. */
export function withChecks(type: Keywords, schema: Inspectable): Keywords {
  const checks = checksOf(schema).filter((check) => check.kind !== "metadata" && !annotations.has(nameOf(check)));
  if (type === OPAQUE || checks.some(changesType)) return OPAQUE;
  return checks.reduce<Keywords>((narrowed, check) => narrow(narrowed, keywordsOf(check, type)), type);
}

function checksOf(schema: Inspectable): Members[] {
  if (Array.isArray(schema.pipe)) {
    const [first, ...steps] = schema.pipe as [Inspectable, ...Members[]];
    return [...checksOf(first), ...steps];
  }
  const d = definitionOf(schema);
  const listed = (d.checks ?? []) as (Members & { _zod?: { def: Members } })[];
  const own = d.check && d.type !== "custom" ? [d] : []; // z.int() is both a schema and a check
  const zod3Sizes = { min: d.minLength, max: d.maxLength, length: d.exactLength, size: d.minSize ?? d.maxSize };
  const sizes = Object.entries(zod3Sizes).flatMap(([kind, limit]) => (limit ? [{ ...limit, kind }] : []));
  return [...own, ...listed.map((check) => check._zod?.def ?? check), ...sizes];
}

/** Returns the name of a check of zod 4, valibot or zod 3. */
function nameOf({ check, type, kind }: Members): string {
  return String(check ?? type ?? kind);
}

function changesType(step: Members): boolean {
  return step.kind === "schema" || (step.kind === "transformation" && !normalizations.has(nameOf(step)));
}

function keywordsOf(check: Members, type: Keywords): Keywords {
  const name = nameOf(check);
  const limit = check.requirement ?? check.value ?? check.minimum ?? check.maximum ?? check.length;
  if (type.type === "number" || type === BIGINT) return numberKeywords(name, limit, check);
  if (type.type === "array") return lengthKeywords(name, limit, "Items") ?? REFINED;
  if (type.type !== "string" || type.format) return REFINED;
  const format = check.local ? undefined : stringFormats.get(typeof check.format === "string" ? check.format : name);
  return lengthKeywords(name, limit, "Length") ?? { ...(format && { format }), ...REFINED };
}

function numberKeywords(name: string, limit: unknown, { inclusive, format }: Members): Keywords {
  switch (name) {
    case "int":
    case "integer":
    case "safe_integer":
      return { type: "integer" };
    case "min":
    case "greater_than":
      return bound(inclusive ? "minimum" : "exclusiveMinimum", limit);
    case "max":
    case "less_than":
      return bound(inclusive ? "maximum" : "exclusiveMaximum", limit);
    case "min_value":
      return bound("minimum", limit);
    case "max_value":
      return bound("maximum", limit);
    case "gt_value":
      return bound("exclusiveMinimum", limit);
    case "lt_value":
      return bound("exclusiveMaximum", limit);
  }
  return numberFormats.get(format) ?? REFINED;
}

function lengthKeywords(name: string, limit: unknown, unit: "Length" | "Items"): Keywords | undefined {
  switch (name) {
    case "min":
    case "min_length":
      return bound(`min${unit}`, limit);
    case "max":
    case "max_length":
      return bound(`max${unit}`, limit);
    case "length":
    case "length_equals":
      return { ...bound(`min${unit}`, limit), ...bound(`max${unit}`, limit) };
    case "non_empty":
      return bound(`min${unit}`, 1);
  }
  return undefined;
}

function bound(keyword: string, limit: unknown): Keywords {
  const exact = typeof limit === "bigint" ? Number.isSafeInteger(Number(limit)) : Number.isFinite(limit);
  return exact ? { [keyword]: Number(limit) } : REFINED;
}

/** Adds keywords to a type. Of two bounds, the tighter one remains. */
function narrow(type: Keywords, keywords: Keywords): Keywords {
  const narrowed = { ...type, ...keywords };
  for (const [name, value] of Object.entries(keywords)) {
    const earlier = type[name];
    if (typeof earlier !== "number" || typeof value !== "number") continue;
    narrowed[name] = /min/i.test(name) ? Math.max(earlier, value) : Math.min(earlier, value);
  }
  return narrowed;
}
