// Describes zod and valibot schemas by inspection. Their own JSON Schema is optional, fails for dates, bigints and Maps,
// and omits refinements. Of the application's functions, only the getters of lazy schemas are called.

import type { Members } from "../compare.js";
import { definitionOf, innerOf, type Inspectable, isSchema, typeOf } from "../shapes.js";
import { withChecks } from "./checks.js";
import {
  ABSENT,
  BIGINT,
  DATE,
  type Document,
  enumOf,
  instancesOf,
  type Keywords,
  objectOf,
  OPAQUE,
  REFINED,
  tupleOf,
  unionOf,
} from "./document.js";

const NULL: Keywords = { type: "null" };
const STRING: Keywords = { type: "string" };

const scalars = new Map<string, Keywords>([
  ["string", STRING],
  ["template_literal", { ...STRING, ...REFINED }],
  ["number", { type: "number" }],
  ["boolean", { type: "boolean" }],
  ["null", NULL],
  ["bigint", BIGINT],
  ["date", DATE],
  ...["undefined", "void", "never", "nan"].map((name) => [name, ABSENT] as const),
]);

/** The wrappers with which a property may be missing. */
const optionals = new Set(["optional", "exact_optional", "nullish", "default", "prefault", "catch"]);

/** What zod 4 has derived from a schema's definition. */
interface Internals {
  optin?: string;
  values?: Set<unknown>;
  bag?: { Class?: unknown };
}

function internalsOf(schema: unknown): Internals | undefined {
  return (schema as { _zod?: Internals })._zod;
}

/** Returns the type of a whole command, event or state. */
export function describeInspected(schema: Inspectable, document: Document): Keywords {
  const type = describe(schema, document);
  // JSON Schema cannot express that there may be no data.
  if (type === ABSENT) return { ...objectOf([]), ...REFINED };
  return type !== OPAQUE && isOptional(schema) ? { ...type, ...REFINED } : type;
}

function describe(schema: unknown, document: Document): Keywords {
  if (!isSchema(schema)) return OPAQUE;
  return withChecks(scalars.get(typeOf(schema)) ?? describeStructure(schema, document), schema);
}

/** Returns the type of a nested schema. One that may be large or recursive becomes a definition. */
function describePart(schema: unknown, document: Document): Keywords {
  const { innerType, wrapped } = definitionOf(schema);
  const isSmall = scalars.has(typeOf(schema)) || isSchema(innerType ?? wrapped);
  return isSmall ? describe(schema, document) : document.define(schema, () => describe(schema, document));
}

function describeStructure(schema: Inspectable, document: Document): Keywords {
  const d = definitionOf(schema);
  const part = (nested: unknown) => describePart(nested, document);
  const inner = d.innerType ?? d.wrapped;
  switch (typeOf(schema)) {
    case "literal":
    case "enum":
    case "nativeenum":
    case "picklist":
      return enumOf(valuesOf(schema));
    case "custom":
    case "instance":
      return instancesOf(d.class ?? internalsOf(schema)?.bag?.Class);
    case "object":
    case "strict_object":
    case "loose_object":
    case "object_with_rest":
      return describeObject(schema, document);
    case "record":
      return describeRecord(d, document);
    case "array":
    case "set":
      return { type: "array", items: part(d.element ?? d.item ?? d.valueType ?? d.value ?? d.type) };
    case "map":
      return { type: "array", items: tupleOf([part(d.keyType ?? d.key), part(d.valueType ?? d.value)], 2) };
    case "tuple":
    case "strict_tuple":
    case "loose_tuple":
    case "tuple_with_rest":
      return describeTuple(d, document);
    case "union":
    case "discriminatedunion":
    case "variant": {
      const union = unionOf((d.options as unknown[]).map(part));
      const isExclusive = d.inclusive === false && !d.discriminator;
      return isExclusive ? { ...union, ...REFINED } : union;
    }
    case "intersection":
    case "intersect":
      return intersectionOf(((d.options ?? [d.left, d.right]) as unknown[]).map((side) => describe(side, document)));
    case "lazy":
      return dependsOnInput(d) ? OPAQUE : document.define(d.getter, () => part(innerOf(schema, undefined)));
    case "nullable":
    case "nullish":
      return unionOf([part(inner), NULL]);
    case "non_nullable":
    case "non_nullish":
      return { ...part(inner), ...REFINED };
    case "readonly":
    case "nonoptional":
    case "non_optional":
    case "undefinedable":
      return part(inner);
    case "branded":
      return part(d.type);
    case "effects":
      return (d.effect as Members).type === "refinement" ? { ...part(d.schema), ...REFINED } : OPAQUE;
  }
  return optionals.has(typeOf(schema)) ? part(inner) : OPAQUE;
}

function dependsOnInput({ getter }: Members): boolean {
  return typeof getter === "function" && getter.length > 0;
}

function valuesOf(schema: Inspectable): unknown[] {
  const d = definitionOf(schema);
  const values = d.values ?? d.entries ?? d.options ?? ["literal" in d ? d.literal : d.value];
  if (Array.isArray(values)) return values;
  // A numeric enum of TypeScript also maps its values to their names.
  const members = values as Record<string, string | number>;
  return Object.values(members).filter((value) => typeof members[value] !== "number");
}

function describeObject(schema: Inspectable, document: Document): Keywords {
  const d = definitionOf(schema);
  const fields = Object.entries((schema.shape ?? d.shape ?? d.entries) as Members).map(([name, member]) => ({
    name,
    type: describePart(member, document),
    required: !isOptional(member),
  }));
  const rest = d.catchall ?? d.rest;
  if (rest && typeOf(rest) !== "never") return objectOf(fields, describePart(rest, document));
  if (d.type === "loose_object" || d.unknownKeys === "passthrough") return objectOf(fields, OPAQUE);
  // An object that refuses unknown properties cannot read the optional fields of a later build.
  const refusesOthers = d.unknownKeys ? d.unknownKeys === "strict" : d.type === "strict_object" || rest !== undefined;
  return { ...objectOf(fields), ...(refusesOthers && REFINED) };
}

function describeRecord(d: Members, document: Document): Keywords {
  if (d.mode === "loose") return objectOf([], OPAQUE);
  const key = d.keyType ?? d.key;
  const value = d.valueType ?? d.value;
  const keys = describe(key, document);
  const type = describePart(value, document);
  if (!Array.isArray(keys.enum)) return { ...objectOf([], type), ...(keys !== STRING && REFINED) };
  const isExhaustive = internalsOf(key)?.values !== undefined && !d.partial;
  const required = isExhaustive && !isOptional(value);
  const fields = keys.enum.map((name) => ({ name: String(name), type, required }));
  return { ...objectOf(fields), ...REFINED }; // it refuses other keys
}

function describeTuple(d: Members, document: Document): Keywords {
  const items = d.items as unknown[];
  const prefix = items.map((item) => describePart(item, document));
  const minItems = d.typeName === "ZodTuple" ? items.length : items.findLastIndex((item) => !isOptional(item)) + 1;
  if (d.rest) return tupleOf(prefix, minItems, describePart(d.rest, document));
  return tupleOf(prefix, minItems, d.type === "loose_tuple" ? OPAQUE : ABSENT);
}

/** Merges closed objects that have no field in common. Any other intersection is opaque. */
function intersectionOf(sides: readonly Keywords[]): Keywords {
  if (sides.some((side) => side.additionalProperties !== false)) return OPAQUE;
  const fields = sides.flatMap((side) => Object.entries(side.properties as Members));
  const properties = Object.fromEntries(fields);
  if (Object.keys(properties).length < fields.length) return OPAQUE;
  const merged = sides.reduce((all, side) => ({ ...all, ...side }));
  return { ...merged, properties, required: sides.flatMap((side) => side.required) };
}

/** Reports whether a property with this schema may be missing. */
function isOptional(schema: unknown, seen = new Set<unknown>()): boolean {
  const d = definitionOf(schema);
  if (!isSchema(schema) || seen.has(d.getter ?? schema)) return false;
  seen.add(d.getter ?? schema);
  const type = typeOf(schema);
  if (optionals.has(type) || d.fallback !== undefined) return true;
  if (schema["~standard"].vendor === "valibot") return false; // it considers only the outermost schema
  switch (type) {
    case "any":
    case "unknown":
    case "undefined":
    case "void":
      return d.typeName !== undefined || internalsOf(schema)?.optin !== undefined;
    case "union":
      return (d.options as unknown[]).some((option) => isOptional(option, seen));
    case "nullable":
    case "readonly":
    case "lazy":
      return isOptional(innerOf(schema, undefined), seen);
    case "branded":
      return isOptional(d.type, seen);
    case "effects":
      // z.custom and z.instanceof of zod 3 are refinements of any.
      return typeOf(d.schema) !== "any" && isOptional(d.schema, seen);
    case "pipe":
    case "pipeline":
      return isOptional(typeOf(d.in) === "transform" ? d.out : d.in, seen);
  }
  return false;
}
