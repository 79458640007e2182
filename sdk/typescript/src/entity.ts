import type { Encoded, Schema } from "./codec.js";
import type { CommandSchemas, Decision, EntityDefinition, EntityEvent, EventSchemas, Output, StartError } from "./definition.js";
import { invalid, type Rejection, type Retry } from "./errors.js";
import type { RecordedEvent } from "./events.js";
import { Model } from "./model.js";

/** The reply of a decision, as the caller receives it. */
type ReplyOf<D> = D extends Rejection | Retry ? never : "reply" extends keyof D ? Encoded<D["reply"]> : undefined;

/** The same for a kind with `replies`, whose Protobuf messages arrive unchanged. */
type DeclaredReplyOf<D> = D extends Rejection | Retry ? never : "reply" extends keyof D ? Received<D["reply"]> : undefined;
type Received<T> = T extends { $typeName: string } ? T : Encoded<T>;

/** An entity kind. Create one with {@link entity}. */
export interface Entity<State = unknown, C = unknown, E = unknown, Reply = unknown> {
  readonly kind: string;
  /** Carries the types for inference. It has no value at run time. */
  readonly "~types"?: { state: State; commands: C; events: E; reply: Reply };
  /**
   * Validates an event from a read or a subscription, and returns it as `fold` would receive it. Returns undefined for
   * an ignored event or a tombstone. Throws `invalid` for an unknown type or version, or data that does not fit.
   */
  readonly parseEvent: (event: Pick<RecordedEvent, "type" | "version" | "data">) => EntityEvent<E> | undefined;
  /** @internal */
  readonly model: Model;
}

/** An entity kind of any type. */
export type AnyEntity = Pick<Entity, "kind" | "~types">;

/**
 * Carries the reasons why `start` does not accept a kind, for the compiler. It has no value at run time. The reasons are
 * optional keys beside a common one, so that kinds with different reasons remain assignable to each other. `none`
 * keeps the type of an array from being reduced to that of its acceptable kinds.
 */
export interface Startable<Reason extends string = never> {
  readonly "~startError"?: { [K in "common" | ([Reason] extends [never] ? "none" : Reason)]?: K extends Reason ? true : never };
}

/** Defines an entity kind. Throws `invalid` for a mistake in the definition. */
export function entity<S extends Schema, C extends CommandSchemas, E extends EventSchemas, D extends Decision<E> | Rejection | Retry, R = unknown>(
  definition: EntityDefinition<S, C, E, D> & { replies?: R },
): Entity<Output<S>, C, E, unknown extends R ? ReplyOf<D> : DeclaredReplyOf<D>> & Startable<StartError<E, D>> {
  const model = new Model(definition as unknown as Model["definition"]);
  return { kind: model.kind, model, parseEvent: (event) => model.parseEvent(event) as EntityEvent<E> | undefined };
}

/**
 * Returns the model of an entity that any copy of this package has defined.
 * @internal
 */
export function modelOf(entity: AnyEntity): Model {
  const model = (entity as Partial<Entity> | undefined)?.model;
  if (!model) throw invalid("entity", "must be the result of entity()");
  return model;
}
