// Describes the schemas of other libraries, such as ArkType, by reducing their Standard JSON Schema to the subset.

import type { StandardJSONSchemaV1, StandardSchemaV1 } from "@standard-schema/spec";

import { isObject, type Members } from "../compare.js";
import { resolve } from "../levels.js";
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
  unionOf,
} from "./document.js";

const copied = [
  ...["type", "format", "minimum", "maximum", "exclusiveMinimum", "exclusiveMaximum"],
  ...["minLength", "maxLength", "minItems", "maxItems"],
];
const combinators = ["$ref", "anyOf", "oneOf", "allOf"];
const structural = ["properties", "required", "additionalProperties", "items", "prefixItems", "enum", "const"];
const unsupported = ["patternProperties", "if", "dependentSchemas", "$dynamicRef"];
const refinements = [
  ...["x-refined", "pattern", "multipleOf", "not", "uniqueItems", "contains", "propertyNames", "minProperties"],
  ...["maxProperties", "dependentRequired", "unevaluatedProperties", "unevaluatedItems"],
];

interface ArkType extends StandardSchemaV1 {
  /** The type of the input, without morphs and defaults. */
  in: { equals(other: unknown): boolean };
}

/** Returns the type of a whole command, event or state. It throws if the library cannot export it. */
export function describeExported(schema: StandardSchemaV1, document: Document): Keywords {
  const { vendor, jsonSchema } = schema["~standard"] as Partial<StandardJSONSchemaV1.Props>;
  const isArkType = vendor === "arktype";
  const root = jsonSchema?.input({ target: "draft-2020-12", ...(isArkType && { libraryOptions: { fallback } }) });
  const type = new Reducer(root, document).describe(root);
  // An export does not show transformations, and only ArkType reports the refinements that it omits.
  const isComplete = isArkType && (schema as ArkType).in.equals(schema);
  return isComplete || type === OPAQUE ? type : { ...type, ...REFINED };
}

/** Returns the JSON Schema of a part that ArkType cannot export. */
function fallback({ code, base, domain, proto, unit, after, before }: Members): Keywords {
  switch (code) {
    case "date":
      return (after ?? before) ? { ...DATE, ...REFINED } : { ...DATE };
    case "domain":
      return domain === "bigint" ? { ...BIGINT } : {};
    case "proto":
      return { ...instancesOf(proto) };
    case "unit":
      return unit === undefined ? { enum: [] } : {};
  }
  return { ...(base as Keywords), ...REFINED };
}

/** Converts the parts of one exported schema. It drops annotations, such as defaults, which may be random. */
class Reducer {
  constructor(
    private readonly root: unknown,
    private readonly document: Document,
  ) {}

  describe(node: unknown): Keywords {
    if (!isObject(node)) return node === false ? ABSENT : OPAQUE;
    const present = (names: readonly string[]) => names.filter((name) => node[name] !== undefined);
    const combined = present(combinators).length;
    const isIntersection = combined > 1 || (combined === 1 && present(structural).length > 0);
    if (isIntersection || present(unsupported).length > 0) return OPAQUE;
    const structure = combined === 1 ? this.#combination(node) : this.#structure(node);
    if (structure === OPAQUE || structure === ABSENT) return structure;
    const isRefined = present(refinements).length > 0 || node.additionalProperties === false;
    const constraints = Object.fromEntries(present(copied).map((name) => [name, node[name]]));
    return { ...structure, ...constraints, ...(isRefined && REFINED) };
  }

  #part(node: unknown): Keywords {
    const hasParts = isObject(node) && (node.properties ?? node.prefixItems ?? node.anyOf ?? node.oneOf);
    return hasParts ? this.#reference(node) : this.describe(node);
  }

  #reference(node: unknown): Keywords {
    return this.document.define(node, () => this.describe(node));
  }

  #combination({ $ref, anyOf, oneOf, allOf }: Members): Keywords {
    if (typeof $ref === "string") return this.#reference(resolve(this.root, $ref));
    const members = (anyOf ?? oneOf ?? allOf) as unknown[];
    return allOf && members.length > 1 ? OPAQUE : unionOf(members.map((member) => this.#part(member)));
  }

  #structure(node: Members): Keywords {
    if ("const" in node) return enumOf([node.const]);
    if (Array.isArray(node.enum)) return enumOf(node.enum);
    const types: unknown[] = [node.type ?? (node.properties ? "object" : [])].flat();
    if (types.length === 0) return OPAQUE;
    return { ...(types.includes("object") && this.#object(node)), ...(types.includes("array") && this.#array(node)) };
  }

  #object({ properties, required, additionalProperties }: Members): Keywords {
    const requiredNames = new Set(required as string[] | undefined);
    const fields = Object.entries(properties ?? {}).map(([name, node]) => ({
      name,
      type: this.#part(node),
      required: requiredNames.has(name),
    }));
    // JSON Schema allows unlisted properties by default, but that does not mean that the build writes any.
    return objectOf(fields, this.#part(additionalProperties ?? !properties));
  }

  #array({ prefixItems, items }: Members): Keywords {
    const prefix = ((prefixItems ?? []) as unknown[]).map((node) => this.#part(node));
    const end = items === false ? { maxItems: prefix.length } : { items: this.#part(items) };
    return { ...(prefix.length > 0 && { prefixItems: prefix }), ...end };
  }
}
