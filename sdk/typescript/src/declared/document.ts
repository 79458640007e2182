// Assembles a JSON Schema of limited size, in the subset that docs/reference/declared-types.md describes.

export type Keywords = Readonly<Record<string, unknown>>;

export const OPAQUE: Keywords = {};
/** A type without a JSON form, such as undefined. Unions and objects omit it, and elsewhere it is opaque. */
export const ABSENT: Keywords = {};
export const REFINED: Keywords = { "x-refined": true };

// The JSON forms of the values that revive.ts restores.
export const DATE: Keywords = { type: "string", format: "date-time" };
export const BIGINT: Keywords = { type: "string", format: "int64" };
const BYTES: Keywords = { type: "string", format: "byte" };

const MAX_BYTES = 64 << 10;
/** The most that a definition takes while it is opaque. */
const ENTRY_BYTES = '"99999":{},'.length;
/** A lazy schema may return a new schema at each level, without end. */
const MAX_DEPTH = 64;

export interface Field {
  name: string;
  type: Keywords;
  required: boolean;
}

/** Returns the type of an object. `others` is the type of the unlisted properties, if it keeps them. */
export function objectOf(fields: readonly Field[], others: Keywords = ABSENT): Keywords {
  const present = fields.filter(({ type }) => type !== ABSENT);
  return {
    type: "object",
    properties: Object.fromEntries(present.map(({ name, type }) => [name, type])),
    required: present.filter(({ required }) => required).map(({ name }) => name),
    additionalProperties: others === ABSENT ? false : others,
  };
}

export function tupleOf(prefixItems: readonly Keywords[], minItems: number, rest: Keywords = ABSENT): Keywords {
  const end = rest === ABSENT ? { maxItems: prefixItems.length } : { items: rest };
  return { type: "array", prefixItems, minItems, ...end };
}

export function unionOf(members: readonly Keywords[]): Keywords {
  const present = members.filter((member) => member !== ABSENT);
  return present.length > 1 ? { anyOf: present } : (present[0] ?? ABSENT);
}

export function enumOf(values: readonly unknown[]): Keywords {
  const present = values.filter((value) => value !== undefined);
  if (present.length === 0) return ABSENT;
  return present.every(isScalar) ? { enum: present } : OPAQUE;
}

function isScalar(value: unknown): boolean {
  return value === null || typeof value === "string" || typeof value === "boolean" || Number.isFinite(value);
}

/** Returns the type of a class's instances. */
export function instancesOf(constructor: unknown): Keywords {
  if (constructor === Date) return DATE;
  return constructor === Uint8Array || constructor === Buffer ? BYTES : OPAQUE;
}

/** Describes each definition once, breadth first, so that the deepest parts of an oversized type become opaque. */
export class Document {
  readonly #indexes = new Map<unknown, number>();
  readonly #definitions: { key: unknown; describe: () => Keywords; depth: number }[] = [];
  #depth = 0;

  /** Returns a reference to the definition that `key` identifies. If `describe` later throws, that is opaque. */
  define(key: unknown, describe: () => Keywords): Keywords {
    if (!this.#indexes.has(key)) {
      this.#indexes.set(key, this.#definitions.length);
      this.#definitions.push({ key, describe, depth: this.#depth + 1 });
    }
    return { $ref: `#/$defs/${String(this.#indexes.get(key))}` };
  }

  /** Returns the text of the schema whose root `describeRoot` returns. */
  encode(describeRoot: () => Keywords): string {
    const $defs: Record<number, Keywords> = {};
    const schema = { ...this.define(describeRoot, describeRoot), $defs };
    let free = MAX_BYTES - JSON.stringify(schema).length;
    for (const [index, { describe, depth }] of this.#definitions.entries()) {
      const known = this.#definitions.length;
      this.#depth = depth;
      const { type, bytes } = measure(describe);
      const fits = depth <= MAX_DEPTH && bytes + this.#definitions.length * ENTRY_BYTES <= free;
      $defs[index] = fits ? type : OPAQUE;
      if (fits) free -= bytes;
      else this.#discardFrom(known);
    }
    return JSON.stringify($defs[0] === OPAQUE ? OPAQUE : schema);
  }

  #discardFrom(index: number): void {
    for (const { key } of this.#definitions.splice(index)) this.#indexes.delete(key);
  }
}

function measure(describe: () => Keywords): { type: Keywords; bytes: number } {
  try {
    const type = describe();
    return { type, bytes: Buffer.byteLength(JSON.stringify(type)) };
  } catch {
    return { type: OPAQUE, bytes: Infinity }; // a lazy schema has failed, or the library cannot export the type
  }
}
