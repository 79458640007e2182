// Lists the fields that a handler reads from a command's data.

import { types } from "node:util";

import { decode, type Schema, type TypedPayload } from "./codec.js";
import { isObject } from "./compare.js";
import { levelOf } from "./levels.js";
import { type ProtoCodec, protoOf } from "./proto-codec.js";

// A schema that exceeds a limit, such as a recursive one, is declared to the greatest depth that fits.
const MAX_DEPTH = 16;
const MAX_PATHS = 4096;
const MAX_PATH_BYTES = 1024;
const MAX_TOTAL_BYTES = 32 << 10;

/** Is declared for a nested object without fields, because a path that ends at the object would accept any. */
const NO_FIELD = "_gesta_none";

/** The JSON that a schema reads. Undefined in place of a shape accepts any value. */
interface Shape {
  members: Map<string, Shape | undefined>;
  /** Whether the other members of an object are dropped. */
  closed: boolean;
  others: Shape | undefined;
  items: Shape | undefined;
}

export interface Fields {
  paths: string[];
  shape: Shape | undefined;
  /** For Protobuf, whose fields the server reads from the descriptor. */
  proto?: ProtoCodec;
}

/** Returns the fields of a command or an event, or undefined if they cannot be listed. */
export function commandFields(schema: Schema): Fields | undefined {
  const proto = protoOf(schema);
  if (proto) return { paths: [], shape: undefined, proto };
  if (levelOf([schema]).opaque) return undefined;
  let fields: Fields | undefined;
  let previousCount = 0;
  for (let depth = 1; depth <= MAX_DEPTH; depth++) {
    const visited = { count: 0 };
    const shape = buildShape([schema], depth, visited);
    const paths = listPaths(shape, "").sort();
    const short = paths.every((path) => Buffer.byteLength(path) <= MAX_PATH_BYTES) && Buffer.byteLength(paths.join("")) <= MAX_TOTAL_BYTES;
    if (!short || Math.max(visited.count, paths.length) > MAX_PATHS) break;
    fields = { paths, shape };
    if (visited.count === previousCount) break; // the schema has no deeper level
    previousCount = visited.count;
  }
  return fields;
}

function buildShape(schemas: readonly unknown[], depth: number, visited: { count: number }): Shape | undefined {
  if (schemas.length === 0) return undefined;
  visited.count++;
  if (depth === 0 || visited.count > MAX_PATHS) return undefined;
  const { opaque, objects, items } = levelOf(schemas);
  const names = new Set(objects.flatMap(({ members }) => Object.keys(members)));
  if (opaque || names.has("")) return undefined; // a path cannot have an empty name
  const below = (parts: readonly unknown[]) => buildShape(parts, depth - 1, visited);
  const readers = (name: string) => objects.flatMap(({ members, others }) => (Object.hasOwn(members, name) ? [members[name]] : others));
  const others = objects.flatMap((object) => object.others);
  const shape: Shape = {
    members: new Map([...names].map((name) => [name, below(readers(name))])),
    closed: objects.length > 0 && others.length === 0,
    others: below(others),
    items: below(items),
  };
  return shape.closed || names.size > 0 || shape.others || shape.items ? shape : undefined;
}

/** Returns the paths of a value. In `path`, a period precedes each name. */
function listPaths(shape: Shape | undefined, path: string): string[] {
  if (!shape) return [path.replace(/^\./, "") || "*"];
  const { members, closed, others, items } = shape;
  const paths = [...members].flatMap(([name, member]) => listPaths(member, `${path}.${name.replace(/[\\.[\]*]/g, "\\$&")}`));
  if (closed && members.size === 0 && path) paths.push(...listPaths(undefined, `${path}.${NO_FIELD}`));
  if (!closed && (members.size > 0 || others)) paths.push(...listPaths(others, `${path}.*`));
  if (items) paths.push(...listPaths(items, `${path}[]`));
  return paths;
}

/** Reports whether the handler is known to read every field of a payload. */
export function covers({ shape, proto }: Fields, payload: TypedPayload): boolean {
  if (proto) return payload.type === proto.name && proto.covers(payload.data);
  const value = decode(payload);
  return !types.isUint8Array(value) && shapeCovers(shape, value);
}

function shapeCovers(shape: Shape | undefined, value: unknown): boolean {
  if (!shape || !isObject(value)) return true;
  const { members, closed, others, items } = shape;
  if (Array.isArray(value)) return value.every((item) => shapeCovers(items, item));
  return Object.keys(value).every((name) => (members.has(name) ? shapeCovers(members.get(name), value[name]) : !closed && shapeCovers(others, value[name])));
}
