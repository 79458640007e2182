// Derives the types that a build declares from its schemas. See docs/reference/declared-types.md.

import { actionFailure } from "../actions.js";
import { isBytes, type Schema } from "../codec.js";
import { protoOf } from "../proto-codec.js";
import { isSchema } from "../shapes.js";
import { Document, enumOf, type Keywords, objectOf } from "./document.js";
import { describeExported } from "./exported.js";
import { describeInspected } from "./inspected.js";

/**
 * Returns the JSON Schema of the data that a schema writes and reads, or an empty string if the data is not JSON. It
 * never throws: a part that cannot be described is opaque.
 */
export function declaredType(schema: Schema): string {
  if (isBytes(schema) || protoOf(schema)) return "";
  const document = new Document();
  return document.encode(() => {
    if (schema["~standard"].vendor === actionFailure["~standard"].vendor) return describeActionFailure();
    return isSchema(schema) ? describeInspected(schema, document) : describeExported(schema, document);
  });
}

function describeActionFailure(): Keywords {
  const type = { type: "string" };
  return objectOf([
    ...["kind", "key", "command"].map((name) => ({ name, type, required: true })),
    ...["action_id", "name", "code", "message"].map((name) => ({ name, type, required: false })),
    { name: "outcome", type: enumOf(["rejected", "gone", "abandoned"]), required: true },
    { name: "details", type: objectOf([], type), required: false },
  ]);
}
