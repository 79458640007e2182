// Interprets the subset of JSON Schema that builds declare, independently of the SDK.

import * as fc from "fast-check";

export const dates = fc.date({ min: new Date(0), max: new Date("2100-01-01"), noInvalidDate: true });

const formats = {
  "date-time": { pattern: /^\d{4}-\d\d-\d\dT[\d:.]+Z$/, values: dates.map((date) => date.toJSON()) },
  int64: { pattern: /^-?\d+$/, values: fc.bigInt().map(String) },
};

/** Parses a schema that is not recursive, and replaces its references with their definitions. */
export function expand(text) {
  const { $defs, ...root } = JSON.parse(text);
  const inline = (_, node) => {
    if (typeof node?.$ref !== "string") return node;
    const { $ref, ...rest } = node;
    return inline("", { ...$defs[$ref.split("/").at(-1)], ...rest });
  };
  return JSON.parse(JSON.stringify(root, inline));
}

const between = (n, min = -Infinity, max = Infinity) => n >= min && n <= max;

/** Reports whether a JSON value is valid. Unlike in JSON Schema, an opaque type accepts nothing. */
export function isValid(s, value) {
  if (s.anyOf) return s.anyOf.some((member) => isValid(member, value));
  if (s.enum) return s.enum.includes(value);
  if (Array.isArray(s.type)) return s.type.some((type) => isValid({ ...s, type }, value));
  if (value === null) return s.type === "null";
  if (Array.isArray(value)) {
    if (s.type !== "array" || !between(value.length, s.minItems, s.maxItems)) return false;
    return value.every((item, i) => isValid(s.prefixItems?.[i] ?? s.items, item));
  }
  if (s.type === "integer" ? !Number.isInteger(value) : s.type !== typeof value) return false;
  switch (typeof value) {
    case "string":
      return between(value.length, s.minLength, s.maxLength) && (!s.format || formats[s.format].pattern.test(value));
    case "number":
      return between(value, s.minimum, s.maximum) && !(value <= s.exclusiveMinimum) && !(value >= s.exclusiveMaximum);
    case "object":
      if (!s.required.every((name) => name in value)) return false;
      return Object.keys(value).every((name) => isValid(s.properties[name] ?? s.additionalProperties, value[name]));
  }
  return true;
}

/** Returns the generator of a schema's valid JSON. */
export function validJson(s) {
  if (s.anyOf) return fc.oneof(...s.anyOf.map(validJson));
  if (s.enum) return fc.constantFrom(...s.enum);
  if (Array.isArray(s.type)) return fc.oneof(...s.type.map((type) => validJson({ ...s, type })));
  switch (s.type) {
    case "null":
      return fc.constant(null);
    case "boolean":
      return fc.boolean();
    case "string":
      return formats[s.format]?.values ?? fc.string({ minLength: s.minLength, maxLength: s.maxLength });
    case "integer":
    case "number":
      return fc.constantFrom(...Array.from({ length: 41 }, (_, i) => i / 2 - 10).filter((n) => isValid(s, n)));
    case "array": {
      const prefix = (s.prefixItems ?? []).map(validJson);
      const lengths = fc.integer({ min: s.minItems ?? 0, max: s.maxItems ?? 4 });
      return lengths.chain((length) => fc.tuple(...Array.from({ length }, (_, i) => prefix[i] ?? validJson(s.items))));
    }
    case "object": {
      if (s.additionalProperties) return fc.dictionary(fc.constantFrom("x", "y"), validJson(s.additionalProperties));
      const fields = Object.entries(s.properties).map(([name, type]) => [name, validJson(type)]);
      return fc.record(Object.fromEntries(fields), { requiredKeys: s.required });
    }
  }
  throw new Error(`unexpected type ${JSON.stringify(s)}`);
}
