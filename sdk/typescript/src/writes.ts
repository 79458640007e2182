/** A precondition on a stream: none, no events, at least one event, or exactly this revision. */
export type Expect = "any" | "none" | "exists" | number;

export interface WriteResult {
  /** The position of the last event. A read `after` it continues with the next event. */
  position: string;
  /** Whether the write was a duplicate. The result is then that of the original. */
  repeated: boolean;
}
