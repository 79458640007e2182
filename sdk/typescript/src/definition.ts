// The types with which an application defines an entity kind. model.ts validates and runs a definition.

import type { StandardSchemaV1 } from "@standard-schema/spec";

import type { Action } from "./actions.js";
import type { Schema } from "./codec.js";
import type { Envelope } from "./events.js";

type Input<S> = S extends Schema ? StandardSchemaV1.InferInput<S> : never;
export type Output<S> = S extends Schema ? StandardSchemaV1.InferOutput<S> : never;

/** Maps command names to the schemas of their data. */
export type CommandSchemas = Record<string, Schema>;
/** Maps event types to the schema of version 0, or to a schema for each version. */
export type EventSchemas = Record<string, Schema | Record<number, Schema>>;

type Versions<S> = S extends Schema ? { 0: S } : S;

/** The highest number of a union. Above 100, it is the union of the remaining numbers. */
type Highest<N, Counter extends unknown[] = []> = [Exclude<N, Counter["length"]>] extends [never]
  ? N
  : Counter["length"] extends 100
    ? N
    : Highest<Exclude<N, Counter["length"]>, [...Counter, 0]>;

/** The member `data`, which is optional if the schema accepts no value or an empty object. */
type Data<T> = undefined extends T ? { data?: T } : Record<string, never> extends T ? { data?: T } : { data: T };

/** A command as a caller sends it. */
export type CommandInput<C> = { [K in keyof C & string]: { type: K } & Data<Input<C[K]>> }[keyof C & string];

/** A command as `decide` receives it, after validation. */
export type Command<C> = { [K in keyof C & string]: { type: K; data: Output<C[K]> } }[keyof C & string];

/** Any number. The literal member keeps the compiler from widening `version: 1` in `decide` to a number. */
type VersionLiteral = 0 | (number & {});

type VersionInput<S> = { version?: VersionLiteral } & {
  [V in keyof S]: (V extends Highest<keyof S> ? { version?: V } : { version: V }) & Data<Input<S[V]>>;
}[keyof S];

/** An event as `decide` emits it. If its type has several versions, `start` requires `version`; `serve` uses the highest. */
export type EventInput<E> = { [K in keyof E & string]: { type: K } & VersionInput<Versions<E[K]>> & Envelope }[keyof E & string];

type IsUnion<T, All = T> = T extends unknown ? ([All] extends [T] ? false : true) : never;

/** The types of the events that certainly lack `version`, among those that have several. */
type Unversioned<E, Event> = Event extends { type: infer K extends keyof E & string; version?: undefined }
  ? true extends IsUnion<keyof Versions<E[K]>>
    ? K
    : never
  : never;

/** The message with which the compiler refuses to `start` a kind whose decisions are of the type D, or never. */
export type StartError<E, D> = D extends { events?: readonly (infer Event)[] | undefined }
  ? `decide must set the version of the event ${Unversioned<E, Event>}`
  : never;

type VersionOutput<K, S> = { [V in keyof S]: { type: K; version: V; data: Output<S[V]> } }[keyof S];

/** An event as `fold` receives it: encoded, decoded and validated. */
export type EntityEvent<E> = { [K in keyof E & string]: VersionOutput<K, Versions<E[K]>> }[keyof E & string];

/** The effects of an accepted command. They are committed atomically. */
export interface Decision<E = EventSchemas> {
  events?: readonly EventInput<E>[] | undefined;
  /** Commands and timers, which are performed after the commit. They need at least one event, or `delete`. */
  actions?: readonly Action[] | undefined;
  /** The value to return to the caller. */
  reply?: unknown;
  /** Deletes the entity after the events. */
  delete?: boolean | undefined;
}

/** Describes the command that is being decided. */
export interface Context {
  readonly kind: string;
  readonly key: string;
  /** The command's ID. */
  readonly id: string;
  /** The revision of the state on which the command is decided. */
  readonly revision: number;
  readonly metadata: Readonly<Record<string, string>>;
  /** When the server received the command. Use it instead of the clock. */
  readonly now: Date;
}

export interface EntityDefinition<S extends Schema, C extends CommandSchemas, E extends EventSchemas, D> {
  /** The name of the kind and of its topic: 1 to 128 characters of [a-z0-9._-]. */
  kind: string;
  /** The schema of the state. A state must survive JSON and this schema unchanged. */
  state: S;
  /** Returns a new state for an entity without events. */
  initial: () => NoInfer<Output<S>>;
  commands: C;
  events: E;
  /** Maps command names to the `protobuf` schemas of their replies. Other replies are JSON. */
  replies?: { readonly [K in keyof NoInfer<C>]?: Schema };
  /**
   * Refuses a value that would not be read back as it is, and a command with a field that no attached build declares,
   * instead of warning. So do `start` and a strict client.
   */
  strict?: boolean;
  /** Lets this build attach although it cannot read some stored events, as after a rollback. Only their entities fail. */
  allowUnreadable?: boolean;
  /** The kinds that its actions may address. A kind that sets timers for itself must list its own name. */
  sends?: readonly string[];
  /** Decides a command. It must be synchronous and pure, and must not modify the state. */
  decide: (state: Readonly<Output<S>>, command: Command<C>, context: Context) => D;
  /** Returns the state after an event. It must be synchronous and pure, but may modify the state and return it. */
  fold: (state: Output<S>, event: EntityEvent<E>) => NoInfer<Output<S>>;
  /** Maps event types to the versions that are not folded. An empty list ignores all versions that `events` lacks. */
  ignored?: Readonly<Record<string, readonly number[]>>;
  /** The type name that is stored with snapshots. The default is the name of the Protobuf message, or the kind. */
  stateType?: string;
  /** Increase it when the state's type or `fold` changes. Older snapshots are then ignored, unless `oldStates` converts them. */
  stateVersion?: number;
  /** Maps older state versions to functions that convert their decoded data to the current state. */
  oldStates?: Readonly<Record<number, (data: unknown) => NoInfer<Output<S>>>>;
  /** The number of events between snapshots, or "never". The default is 100. */
  snapshotEvery?: number | "never";
  /** How long an entity stays in memory without commands. The default is 2 minutes. */
  idleMs?: number;
  /** The time limit of a decision. The default is 10 seconds. */
  timeoutMs?: number;
  /** Allows a deleted entity to be recreated. */
  newLife?: boolean;
  /** Makes the server verify each loaded snapshot against the state that is folded from the events. */
  checkReplay?: boolean;
  /** The limit on entities in progress on each node. The default is 1,024. */
  concurrency?: number;
  /** The limit on waiting commands on each node. The default is 65,536. */
  queue?: number;
  /** The limit on waiting commands for one entity. The default is 4,096. */
  entityQueue?: number;
}
