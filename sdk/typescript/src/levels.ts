// Describes one level of the JSON that a schema reads. zod and valibot schemas are inspected, because their JSON Schema
// is optional, and shows neither Maps nor preprocessing. Other schemas need Standard JSON Schema.

import { isObject, type Members, ownValue } from "./compare.js";
import { definitionOf, innerOf, type Inspectable, isSchema, shapeOf, sourceOf, typeOf } from "./shapes.js";

/** The schemas of a value's parts, merged over the members of its unions. */
export interface Level {
  /** Whether a schema may read any field. */
  opaque: boolean;
  objects: { members: Members; others: unknown[] }[];
  items: unknown[];
}

/** A part of a JSON Schema, with the document in which its references are resolved. */
class JsonSchema {
  constructor(
    readonly node: unknown,
    readonly root: unknown,
  ) {}
}

const ANY = Symbol("any");
/** A lazy schema may return a new union each time, so that the alternatives multiply at each level. */
const MAX_ALTERNATIVES = 1024;
const scalars = new Set([
  ...["string", "number", "bigint", "boolean", "date", "null", "undefined", "void", "never", "nan"],
  ...["literal", "template_literal", "enum", "nativeenum", "picklist"],
]);

export function levelOf(schemas: readonly unknown[]): Level {
  const level: Level = { opaque: false, objects: [], items: [] };
  const pending = [...schemas];
  const seen = new Set<unknown>();
  for (const schema of pending) {
    const identity = schema instanceof JsonSchema ? schema.node : schema;
    if (seen.has(identity)) continue;
    seen.add(identity);
    if (schema === ANY || seen.size > MAX_ALTERNATIVES) return { ...level, opaque: true };
    try {
      pending.push(...add(level, schema));
    } catch {
      level.opaque = true; // the schema has no JSON Schema, or a lazy one has failed
    }
  }
  return level;
}

/** Adds what a schema reads to a level, and returns the other schemas that read the same value. */
function add(level: Level, schema: unknown): unknown[] {
  if (schema instanceof JsonSchema) return addJsonSchema(level, schema);
  if (isSchema(schema)) return addInspected(level, schema);
  if (Array.isArray(schema)) {
    level.items.push(...listOf(schema)); // the entry of a Map
    return [];
  }
  const { jsonSchema } = (schema as { "~standard": { jsonSchema?: { input(options: { target: string }): unknown } } })["~standard"];
  const root = jsonSchema?.input({ target: "draft-2020-12" });
  return [new JsonSchema(root, root)];
}

function listOf(value: unknown): unknown[] {
  return [value ?? []].flat();
}

function addInspected(level: Level, schema: Inspectable): unknown[] {
  const d = definitionOf(schema);
  if (typeof d.getter === "function" && d.getter.length > 0) return [ANY]; // it depends on the input
  const inner = sourceOf(schema) ?? innerOf(schema, undefined);
  if (inner) return [inner];
  const type = typeOf(schema);
  switch (type) {
    case "object":
    case "strict_object":
    case "loose_object":
    case "object_with_rest": {
      const rest = type === "loose_object" || d.unknownKeys === "passthrough" ? ANY : (d.catchall ?? d.rest);
      level.objects.push({ members: shapeOf(schema) ?? (d.shape as Members), others: typeOf(rest) === "never" ? [] : listOf(rest) });
      return [];
    }
    case "record":
      level.objects.push({ members: {}, others: [d.valueType ?? d.value] });
      return [];
    case "array":
    case "set":
      level.items.push(d.element ?? d.item ?? d.valueType ?? d.value ?? d.type);
      return [];
    case "map":
      level.items.push([d.keyType ?? d.key, d.valueType ?? d.value]);
      return [];
    case "tuple":
    case "strict_tuple":
    case "tuple_with_rest":
      level.items.push(...listOf(d.items), ...listOf(d.rest));
      return [];
    case "union":
    case "discriminatedunion":
    case "variant":
    case "intersect":
      return listOf(d.options);
    case "intersection":
      return [d.left, d.right];
    case "branded":
      return [d.type];
    case "effects":
      return [(d.effect as Members).type === "refinement" ? d.schema : ANY];
  }
  return scalars.has(type) ? [] : [ANY];
}

function addJsonSchema(level: Level, { node, root }: JsonSchema): unknown[] {
  if (!isObject(node)) return node === false ? [] : [ANY];
  const parts = (...values: unknown[]) => values.flatMap(listOf).flatMap((part) => (part === false ? [] : [new JsonSchema(part, root)]));
  const alternatives = parts(node.anyOf, node.oneOf, node.allOf, node.then, node.else);
  if (typeof node.$ref === "string") alternatives.push(new JsonSchema(resolve(root, node.$ref), root));
  const types = listOf(node.type);
  const others = parts(node.additionalProperties, node.unevaluatedProperties, Object.values(node.patternProperties ?? {}));
  const items = parts(node.prefixItems, node.items);
  level.items.push(...items);
  // JSON Schema allows unlisted properties by default, but that does not mean that the handler reads them.
  if (node.properties || others.length > 0 || node.additionalProperties === false) {
    const members = Object.entries(node.properties ?? {}).map(([name, part]) => [name, new JsonSchema(part, root)] as const);
    level.objects.push({ members: Object.fromEntries(members), others });
  } else if (alternatives.length === 0 && items.length === 0) {
    const untyped = types.length === 0 && !("const" in node) && !node.enum;
    if (untyped || types.includes("object")) return [ANY];
    if (types.includes("array")) level.items.push(ANY);
  }
  return alternatives;
}

/** Returns the target of a reference within a document, or undefined if there is none. */
export function resolve(root: unknown, reference: string): unknown {
  const [start, ...steps] = decodeURIComponent(reference).split("/");
  let node = start === "#" ? root : undefined;
  for (const step of steps) node = isObject(node) ? ownValue(node, step.replaceAll("~1", "/").replaceAll("~0", "~")) : undefined;
  return node;
}
