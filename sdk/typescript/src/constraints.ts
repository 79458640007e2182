// The status of unique constraints.

import { toNumber } from "./codec.js";
import { GestaError } from "./errors.js";
import type { ConstraintStatus as StatusMessage } from "./gen/gesta/v1/constraints_pb.js";

/** The status of a unique constraint. It lists keys only if the caller may read the topic. */
export interface ConstraintStatus {
  name: string;
  topic: string;
  state: "building" | "valid" | "violated" | "unknown";
  /** Why the constraint cannot become valid now, and the remedy. */
  reason: string;
  checkedEntities: number;
  /** The number of entities whose value cannot be computed. `failedKeys` lists the first 20. */
  failedEntities: number;
  failedKeys: string[];
  /** The first 20 groups of keys that share a value. */
  duplicates: string[][];
  /** Conflicts with the declared types, such as a field that a build lacks. The client always sets it. */
  warnings?: string[];
}

/** @internal */
export function constraintStatusOf(status: StatusMessage | undefined): ConstraintStatus {
  if (!status) throw new GestaError("internal", "the server's response has no status");
  return {
    name: status.name,
    topic: status.topic,
    state: status.state as ConstraintStatus["state"],
    reason: status.reason,
    checkedEntities: toNumber(status.checkedEntities, "checkedEntities"),
    failedEntities: toNumber(status.failedEntities, "failedEntities"),
    failedKeys: status.failedKeys,
    duplicates: status.duplicates.map((group) => group.keys),
    warnings: status.warnings,
  };
}
