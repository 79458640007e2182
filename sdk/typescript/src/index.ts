export type { Action, ActionCommand, ActionFailure, ActionFailureInput, SendOptions, TimerOptions } from "./actions.js";
export { actionFailure, cancel, send, timer } from "./actions.js";
export type {
  AppendOptions,
  AppendResult,
  CommitOptions,
  CommitResult,
  Cursor,
  DeleteOptions,
  DeleteResult,
  ExecuteOptions,
  ExecuteResult,
  Guard,
  Head,
  SetCursorOptions,
  StateOptions,
  StateResult,
  StreamAppend,
  StreamResult,
  TransactOptions,
} from "./client.js";
export { Client } from "./client.js";
export type { Encoded, Schema } from "./codec.js";
export { bytes } from "./codec.js";
export type { AppendCondition, EventQuery, QueryItem } from "./conditions.js";
export type { ConstraintStatus } from "./constraints.js";
export type { ConsumeHandler, ConsumeOptions } from "./consume.js";
export type {
  Command,
  CommandInput,
  CommandSchemas,
  Context,
  Decision,
  EntityDefinition,
  EntityEvent,
  EventInput,
  EventSchemas,
  StartError,
} from "./definition.js";
export type { AnyEntity, Entity, Startable } from "./entity.js";
export { entity } from "./entity.js";
export type { EraseOptions, Erasure, ErasureHolder } from "./erasures.js";
export type { Details, ErrorCode } from "./errors.js";
export { GestaError, Park, park, reject, Rejection, Retry, retryAfter } from "./errors.js";
export type { Caller, Envelope, NewEvent, RecordedEvent } from "./events.js";
export type { CallOptions, ClientOptions, Logger, TlsOptions, TokenSource } from "./options.js";
export type { EraseOwnerOptions, OwnerErasure, OwnerErasureTopic } from "./owners.js";
export type { Column, Params, QueryOptions, QueryResult, Row, WatchOptions } from "./query.js";
export type { Batch, Reader, ReadOptions, Scope } from "./read.js";
export type { ApplyOptions, Effect } from "./resources.js";
export type { ServeOptions, Serving, StartServingOptions } from "./serve.js";
export type { StartedClient, StartOptions } from "./start.js";
export { start } from "./start.js";
export type { Delivery, DeliveryHandler, SubscribeOptions } from "./subscribe.js";
export type { Table, TableColumn } from "./tables.js";
export type { CommandResult, TransactionCommand, TransactionCommands, TransactionResult } from "./transactions.js";
export type { Expect, WriteResult } from "./writes.js";
