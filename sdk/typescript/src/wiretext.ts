// Recognizes the errors that nodes of earlier releases identify only by their text.

const unknownFields = [
  ["request has unknown field 6 ", "append conditions"],
  ["filter has a field that", "reads with a query"],
] as const;

/** Returns the feature that an older node has rejected. Its message names neither the feature nor the node. */
export function unsupportedFeature(message: string): string | undefined {
  return unknownFields.find(([prefix]) => message.startsWith(prefix))?.[1];
}
