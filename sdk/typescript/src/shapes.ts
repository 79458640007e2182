// Inspects zod and valibot schemas, which the Standard Schema interface does not allow. Other schemas are opaque.

import type { StandardSchemaV1 } from "@standard-schema/spec";

import { isObject, type Members, ownValue, type Path } from "./compare.js";

export type Inspectable = StandardSchemaV1 & Members;

/** A lazy schema may return a new union each time, so that the alternatives multiply at each level. */
const MAX_ALTERNATIVES = 256;

export function isSchema(value: unknown): value is Inspectable {
  return isObject(value) && ["zod", "valibot"].includes((value as Partial<StandardSchemaV1>)["~standard"]?.vendor ?? "");
}

export function transforms({ pipe }: Inspectable): boolean {
  return Array.isArray(pipe) && pipe.some((step: Members) => step.kind === "transformation");
}

/** Returns the properties that an object schema declares, or undefined for any other schema. */
export function shapeOf(schema: Inspectable): Members | undefined {
  const shape = schema.shape ?? schema.entries;
  return isObject(shape) && !transforms(schema) ? shape : undefined;
}

export function definitionOf(schema: unknown): Members {
  return isSchema(schema) ? ((schema._def ?? schema.def ?? schema) as Members) : {};
}

/** Returns the name of a schema's type in lower case, such as "object". */
export function typeOf(schema: unknown): string {
  const { typeName, type } = definitionOf(schema);
  return typeof typeName === "string" ? typeName.replace("Zod", "").toLowerCase() : String(type);
}

/** Returns the schema whose output a transformation receives, or undefined if the schema is not a transformation. */
export function sourceOf(schema: unknown): Inspectable | undefined {
  if (!isSchema(schema)) return undefined;
  const d = definitionOf(schema);
  const isZod3Transform = isObject(d.effect) && d.effect.type === "transform";
  const source = transforms(schema) ? (schema.pipe as unknown[])[0] : isZod3Transform ? d.schema : d.in;
  return isSchema(source) ? source : undefined;
}

/** Returns the schema inside one that is optional, nullable or lazy, or that has a default. */
export function innerOf(schema: unknown, value: unknown): unknown {
  const d = definitionOf(schema);
  return typeof d.getter === "function" ? (d.getter as (input: unknown) => unknown)(value) : (d.innerType ?? d.wrapped);
}

/** Applies `innerOf` until it reaches a transformation or a schema that wraps none. */
export function unwrap(schema: unknown, value: unknown): unknown {
  const inner = !sourceOf(schema) && innerOf(schema, value);
  return inner ? unwrap(inner, value) : schema;
}

/** Returns the default that a schema parses in place of a missing value. That of zod 4's `default` is not parsed. */
export function parsedDefaultOf(schema: unknown): unknown {
  const d = definitionOf(schema);
  const value = d.type === "default" ? undefined : (d.defaultValue ?? d.default);
  return typeof value === "function" ? (value as () => unknown)() : value;
}

/** Returns the schema of a member of a value's JSON form. That of a Map's entry is the array of two schemas. */
export function memberOf(schema: unknown, name: string): unknown {
  if (Array.isArray(schema)) return ownValue(schema, name);
  if (!isSchema(schema) || sourceOf(schema)) return undefined;
  const d = definitionOf(schema);
  if (d.type === "map" || d.typeName === "ZodMap") return [d.keyType ?? d.key, d.valueType ?? d.value];
  const declared = shapeOf(schema) ?? (isObject(d.items) ? d.items : {});
  return ownValue(declared, name) ?? d.element ?? d.item ?? d.valueType ?? d.value ?? d.rest ?? d.type;
}

/** Returns a path within a value, with `*` for the keys of records. */
export function hideKeys(schema: unknown, value: unknown, path: Path): Path {
  return generalize(schema, value, path, hasKeys);
}

function hasKeys(owners: readonly unknown[]): boolean {
  return owners.map(definitionOf).some((d) => isSchema(d.keyType ?? d.key));
}

/** Reports whether a member shares its schema with its siblings, unlike a property or the element of a tuple. */
export function isElement(owners: readonly unknown[], name: string): boolean {
  const inTuple = owners.some((owner) => Array.isArray(owner) || Array.isArray(definitionOf(owner).items));
  return hasKeys(owners) || (/^\d+$/.test(name) && !inTuple);
}

/** Returns a path within a value, with `*` for each name that `select` chooses, given the schemas of its holder. */
export function generalize(schema: unknown, value: unknown, path: Path, select: typeof isElement): Path {
  let schemas = [schema];
  return path.map((name) => {
    const owners = [...new Set(schemas.flatMap((one) => alternatives(one, value)))].slice(0, MAX_ALTERNATIVES);
    schemas = owners.map((owner) => memberOf(owner, name));
    value = isObject(value) ? ownValue(value, name) : undefined;
    return select(owners, name) ? "*" : name;
  });
}

/** Returns the schemas that may parse a value, looking through wrappers, transformations and unions. */
function alternatives(schema: unknown, value: unknown): unknown[] {
  const inner = sourceOf(schema) ?? innerOf(schema, value);
  if (inner) return alternatives(inner, value);
  const { options } = definitionOf(schema);
  return Array.isArray(options) ? options.flatMap((option) => alternatives(option, value)) : [schema];
}
