/// <reference lib="esnext.disposable" preserve="true" />

import { randomUUID } from "node:crypto";

import { create, type DescMessage, type DescMethod, fromBinary, type MessageInitShape, type MessageShape, toBinary } from "@bufbuild/protobuf";

import { MAX_BATCH_BYTES } from "./batch.js";
import { untyped } from "./changes.js";
import { Cluster } from "./cluster.js";
import { checkArray, checkInteger, checkMembers, checkMetadata, checkString, decode, encode, toNumber, type TypedPayload } from "./codec.js";
import { type AppendCondition, encodeConditions, type EventQuery } from "./conditions.js";
import { type ConstraintStatus, constraintStatusOf } from "./constraints.js";
import { decide } from "./decide.js";
import type { CommandInput } from "./definition.js";
import { type AnyEntity, type Entity, modelOf } from "./entity.js";
import { type EraseOptions, type Erasure, erasureOf } from "./erasures.js";
import { GestaError, invalid, messageOf } from "./errors.js";
import { encodeEvent, type NewEvent, type RecordedEvent } from "./events.js";
import { Constraints } from "./gen/gesta/v1/constraints_pb.js";
import { type Cursor as CursorMessage, Cursors } from "./gen/gesta/v1/cursors_pb.js";
import { Entities, type EntityState } from "./gen/gesta/v1/entities_pb.js";
import { type Erasure as ErasureMessage, Erasures } from "./gen/gesta/v1/erasures_pb.js";
import { type ExpectationSchema, Log, StreamState } from "./gen/gesta/v1/log_pb.js";
import { Owners } from "./gen/gesta/v1/owners_pb.js";
import { Queries, type QueryRequest, type QueryResponse } from "./gen/gesta/v1/queries_pb.js";
import { Resources } from "./gen/gesta/v1/resources_pb.js";
import { Subscriptions } from "./gen/gesta/v1/subscriptions_pb.js";
import { Jobs } from "./jobs.js";
import { QuerySender } from "./lookups.js";
import { decodeMessage, encodeMessage } from "./messages.js";
import { type CallOptions, type ClientOptions, resolveOptions } from "./options.js";
import { type EraseOwnerOptions, type OwnerErasure, ownerErasureOf } from "./owners.js";
import { encodeQuery, type Params, Query, type QueryChannel, type QueryOptions, type QueryResult, type Row, watch, type WatchOptions } from "./query.js";
import { type Reader, reader, type ReadOptions, type Scope, startingPoint } from "./read.js";
import { type ApplyOptions, type Effect, retryApply } from "./resources.js";
import { interruption, unary, type Write } from "./retry.js";
import { type Run, serve, type ServeOptions, type Serving, startServing, type StartServingOptions } from "./serve.js";
import { serviceOf, serviceOptions } from "./service.js";
import { checkHandler, type DeliveryHandler, type SubscribeOptions, subscriber } from "./subscribe.js";
import { type Table, tableOf } from "./tables.js";
import { dateOf } from "./time.js";
import { encodeCommand, encodeCommands, type TransactionCommand, type TransactionCommands, type TransactionResult } from "./transactions.js";
import { waitForState, waitForWrite, writtenTo } from "./waits.js";
import type { Expect, WriteResult } from "./writes.js";

/** The part of a commit for one stream. */
export interface StreamAppend {
  topic: string;
  key: string;
  events: readonly NewEvent[];
  expect?: Expect | undefined;
}

/** A precondition on a stream that a commit does not write. The stream must be on the commit's shard. */
export interface Guard {
  topic: string;
  key: string;
  expect: Exclude<Expect, "any">;
}

export interface CommitOptions extends CallOptions {
  /** Fails with `conflict` unless these streams meet their preconditions, and with `gone` if one is deleted. */
  guards?: readonly Guard[] | undefined;
  /** Fails with `conflict` if a topic has an event that matches a query. There can be up to 8 conditions. */
  condition?: AppendCondition | readonly AppendCondition[] | undefined;
  /** An idempotency key for the whole commit, scoped to its first stream. Missing event IDs are derived from it. */
  id?: string | undefined;
  /** Fails with `not_found` instead of creating a topic. */
  noCreate?: boolean | undefined;
  /** Allows appending to a deleted stream. */
  newLife?: boolean | undefined;
}

export interface AppendOptions extends CommitOptions {
  /** Fails with `conflict` unless the stream meets this precondition. */
  expect?: Expect | undefined;
}

/** The range that a commit wrote to one stream. */
export interface StreamResult {
  /** The revision of the last event, which is the `expect` of the next append. */
  revision: number;
  firstRevision: number;
  /** The shard offset of the last event. */
  offset: number;
  firstOffset: number;
}

export interface CommitResult extends WriteResult {
  /** One entry for each stream, in order. */
  streams: StreamResult[];
  /** Whether another producer's record precedes the events in a Kafka-backed topic, despite the precondition. */
  overtaken: boolean;
}

export type AppendResult = StreamResult & Omit<CommitResult, "streams">;

/** The last event of a stream. A stream without events has revision 0. */
export interface Head {
  revision: number;
  offset: number;
  position: string;
  recorded: Date | undefined;
}

/** A named position that the server stores. */
export interface Cursor {
  name: string;
  position: string;
  updated: Date | undefined;
}

export interface SetCursorOptions extends CallOptions {
  /** Fails with `conflict` unless the cursor is at this position. An empty string requires that it does not exist. */
  expect?: string | undefined;
}

export interface DeleteOptions extends CallOptions {
  /** The idempotency key within the entity. The default is random, and deduplicates only the client's own retries. */
  id?: string | undefined;
  /** Fails with `conflict` unless the entity meets this precondition. */
  expect?: Exclude<Expect, "exists"> | undefined;
  /** Passed to the handler and stored with the events. */
  metadata?: Readonly<Record<string, string>> | undefined;
}

export interface ExecuteOptions extends DeleteOptions {
  /** Includes the state after the command in the result. */
  returnState?: boolean | undefined;
}

export interface TransactOptions extends CallOptions {
  /** The idempotency key within the shard. The default is random, and deduplicates only the client's own retries. */
  id?: string | undefined;
}

export interface DeleteResult extends WriteResult {
  /** The entity's revision after the write. */
  revision: number;
}

export interface ExecuteResult<Reply = unknown, State = unknown> extends DeleteResult {
  reply: Reply;
  /** The state after the command, if `returnState` is set. */
  state: State | undefined;
  /** The number of events that the command produced. */
  eventCount: number;
  /** Whether another producer's record precedes the event in a Kafka-backed topic. */
  overtaken: boolean;
}

export interface StateOptions extends CallOptions {
  /** A past point: a revision, a time, or "-2h", "id:ID" or "pos:POSITION". The default is the current state. */
  at?: number | Date | string | undefined;
  /** Ignores snapshots and folds all events. */
  fromEvents?: boolean | undefined;
}

export interface StateResult<State = unknown> {
  state: State;
  revision: number;
  position: string;
  /** Why a past state may differ from the one that the entity had at the requested time. Absent if there is no warning. */
  warnings?: string[];
  /** A stable code for each warning, such as `past_not_covered`. */
  warningCodes?: string[];
}

/** The limit on an encoded request. It exceeds the server's own limits, whose errors are more specific. */
const MAX_REQUEST_BYTES = 32 << 20;

// A RecordedEvent can be appended again, so its additional members are allowed.
const eventMembers = ["type", "data", "id", "version", "contentType", "time", "source", "metadata", "tags", "topic", "key", "revision", "offset", "recorded", "caller"];
const callOptions = ["signal", "timeoutMs"];
const watchOptions = ["signal", "row", "after", "stale", "typed"];
const commitOptions = [...callOptions, "id", "noCreate", "newLife", "guards", "condition"];
const appendOptions = [...commitOptions, "expect"];
const deleteOptions = [...callOptions, "id", "expect", "metadata"];
const executeOptions = [...deleteOptions, "returnState"];

/**
 * A connection to a Gesta cluster. It connects on first use, retries safely and fails over between nodes. Share one
 * client within a process. Every call fails with a {@link GestaError}.
 */
export class Client {
  readonly #cluster: Cluster;
  readonly #queries: QuerySender;
  readonly #consumers = new Jobs();
  readonly #handlers = new Jobs();
  #closed: Promise<void> | undefined;

  constructor(options: ClientOptions = {}) {
    this.#cluster = new Cluster(resolveOptions(options));
    this.#queries = new QuerySender(this.#cluster);
  }

  /** Appends events to a stream, and resolves when they are durable. */
  async append(topic: string, key: string, events: readonly NewEvent[], options: AppendOptions = {}): Promise<AppendResult> {
    checkMembers(options, appendOptions, "options");
    const { streams, position, repeated, overtaken } = await this.#commit([{ topic, key, events, expect: options.expect }], options, () => "");
    const { revision, firstRevision, offset, firstOffset } = streams[0] as StreamResult;
    return writtenTo([{ topic, key }], { revision, firstRevision, offset, firstOffset, position, repeated, overtaken });
  }

  /** Atomically appends events to several streams of one shard. */
  async commit(streams: readonly StreamAppend[], options: CommitOptions = {}): Promise<CommitResult> {
    checkMembers(options, commitOptions, "options");
    checkArray(streams, "streams").forEach((stream, i) => checkMembers(stream, ["topic", "key", "events", "expect"], `streams.${i}`));
    const written = streams.map(({ topic, key }) => ({ topic, key }));
    return writtenTo(written, await this.#commit(streams, options, (i) => `streams.${i}.`));
  }

  /**
   * Passes the events that match a query to `decision`, and commits its result unless more have been written since. After
   * a conflict, it reads and decides again, until the timeout. If `decision` returns no streams, the result is undefined.
   */
  async decide(
    topic: string,
    query: EventQuery,
    decision: (events: RecordedEvent[]) => readonly StreamAppend[] | Promise<readonly StreamAppend[]>,
    options: CallOptions = {},
  ): Promise<CommitResult | undefined> {
    checkMembers(options, callOptions, "options");
    return decide(this.#cluster, topic, query, decision, options, (streams, attempt) => this.commit(streams, attempt));
  }

  async #commit(streams: readonly StreamAppend[], options: CommitOptions, prefix: (stream: number) => string): Promise<CommitResult> {
    const commandId = checkString(options.id ?? "", "id");
    const ids: string[] = commandId ? [commandId] : [];
    const request = {
      commandId,
      noCreate: Boolean(options.noCreate),
      newLife: Boolean(options.newLife),
      guards: checkArray(options.guards ?? [], "guards").map((guard, i) => {
        checkMembers(guard, ["topic", "key", "expect"], `guards.${i}`);
        const { topic, key, expect } = guard;
        return { topic: checkString(topic, `guards.${i}.topic`), key: checkString(key, `guards.${i}.key`), expectation: expectation(expect, `guards.${i}.expect`) };
      }),
      conditions: encodeConditions(options.condition),
      streams: streams.map(({ topic, key, events, expect = "any" }, s) => ({
        topic: checkString(topic, `${prefix(s)}topic`),
        key: checkString(key, `${prefix(s)}key`),
        ...(expect !== "any" && { expectation: expectation(expect, `${prefix(s)}expect`) }),
        events: checkArray(events, `${prefix(s)}events`).map((event, i) => {
          const field = `${prefix(s)}events.${i}`;
          checkMembers(event, eventMembers, field);
          const report = untyped.reporter(this.#cluster.settings, `event ${event.type}`);
          const message = encodeEvent(event, `${field}.`, encode(event.data, `${field}.data`, report));
          // With a command ID, the server derives the event IDs, so that a repeated call is the same commit.
          if (!commandId) ids.push((message.id ||= randomUUID()));
          return message;
        }),
      })),
    };
    // Only in a unary call does the server continue a long search for a condition.
    const batch = request.conditions.length === 0 ? Log.method.appendStream : undefined;
    const response = await this.#write(Log.method.append, request, options, { ids, batch });
    return {
      streams: response.streams.map((s) => ({
        revision: toNumber(s.lastRevision, "revision"),
        firstRevision: toNumber(s.firstRevision, "revision"),
        offset: toNumber(s.lastOffset, "offset"),
        firstOffset: toNumber(s.firstOffset, "offset"),
      })),
      position: response.position,
      repeated: response.repeated,
      overtaken: response.overtaken,
    };
  }

  /** Returns the latest revision of a stream. It is linearizable. */
  async head(topic: string, key: string, options: CallOptions = {}): Promise<Head> {
    checkMembers(options, callOptions, "options");
    const stream = { topic: checkString(topic, "topic"), key: checkString(key, "key") };
    const { revision, offset, position, recordedTime } = await this.#call(Log.method.head, { stream }, options);
    return { revision: toNumber(revision, "revision"), offset: toNumber(offset, "offset"), position, recorded: recordedTime && dateOf(recordedTime) };
  }

  /** Reads a stream, a topic or a shard. After a lost connection, the read resumes without gaps or duplicates. */
  read(scope: Scope, options: ReadOptions = {}): Reader {
    return reader(this.#cluster, scope, options);
  }

  /** Runs a read-only SQL statement over views and the table `events`. By default, it sees every earlier write. */
  async query<R = Row>(sql: string, params: Params = [], options: QueryOptions<R> = {}): Promise<QueryResult<R>> {
    checkMembers(options, [...watchOptions, "at", "timeoutMs"], "options");
    const query = new Query(sql, params, options);
    const response = await this.#query(query.request, options);
    this.#cluster.warnings.report(response);
    return query.result(response);
  }

  #query(request: QueryRequest, options: CallOptions): Promise<QueryResponse> {
    return this.#queries.send(request.sql, checkSize(encodeQuery(this.#cluster, request)), options);
  }

  /**
   * Yields the result of a query, and then a new result whenever it changes. Reconnects without limit, and yields the
   * current result each time. Leaving the loop cancels it.
   */
  watch<R = Row>(sql: string, params: Params = [], options: WatchOptions<R> = {}): AsyncIterableIterator<QueryResult<R>> {
    checkMembers(options, watchOptions, "options");
    return watch(this.#cluster, new Query(sql, params, options), options.signal);
  }

  /**
   * Returns the means for an ORM's adapter to run statements.
   * @internal
   */
  queryChannel(): QueryChannel {
    return {
      settings: this.#cluster.settings,
      warnings: this.#cluster.warnings,
      send: (request, options) => this.#query(request, options),
    };
  }

  /** Returns the tables that the caller may query, sorted by name. */
  async tables(options: CallOptions = {}): Promise<Table[]> {
    checkMembers(options, callOptions, "options");
    const request = { tables: this.#cluster.buildTables ?? "" };
    return (await this.#call(Queries.method.listTables, request, options)).tables.map(tableOf);
  }

  /** Returns a cursor. Fails with `not_found` if it does not exist. */
  async cursor(name: string, options: CallOptions = {}): Promise<Cursor> {
    checkMembers(options, callOptions, "options");
    return cursorOf((await this.#call(Cursors.method.getCursor, { name: checkString(name, "name") }, options)).cursor);
  }

  /** Durably creates or moves a cursor. It has no ID, so it is not retried after an unknown outcome. */
  async setCursor(name: string, position: string, options: SetCursorOptions = {}): Promise<Cursor> {
    checkMembers(options, [...callOptions, "expect"], "options");
    const request = {
      name: checkString(name, "name"),
      position: checkString(position, "position"),
      ...(options.expect !== undefined && { expectedPosition: checkString(options.expect, "expect") }),
    };
    return cursorOf((await this.#call(Cursors.method.setCursor, request, options, { ids: [] })).cursor);
  }

  /**
   * Joins the consumer group of a subscription and calls `handle` for each event, at least once. If the callback throws,
   * the event is redelivered. Reconnects without limit, and resolves when the signal is aborted or the client is closed.
   */
  async subscribe(name: string, handle: DeliveryHandler, options: SubscribeOptions = {}): Promise<void> {
    checkHandler(handle);
    return this.#run(this.#consumers, options.signal, (stop) => subscriber(this.#cluster, name, handle, options)(stop));
  }

  /** Validates a command and sends it to an entity. Resolves when the outcome is durable. */
  execute<State, C, E, Reply>(entity: Entity<State, C, E, Reply>, key: string, command: NoInfer<CommandInput<C>>, options?: ExecuteOptions): Promise<ExecuteResult<Reply, State>>;
  /** Sends a command to an entity whose definition this program does not have. */
  execute(kind: string, key: string, command: { type: string; data?: unknown }, options?: ExecuteOptions): Promise<ExecuteResult>;
  async execute(entity: AnyEntity | string, key: string, command: { type: string; data?: unknown }, options: ExecuteOptions = {}): Promise<ExecuteResult> {
    checkMembers(options, executeOptions, "options");
    checkMembers(command, ["type", "data"], "command");
    const name = checkString(command.type, "command.type");
    const payload = encodeCommand(entity, command, "data", this.#cluster.settings);
    // Adding members after a spread is very slow in Node.js 20.
    const request = Object.assign(entityWrite(entity, key, options), { command: name, payload, returnState: Boolean(options.returnState), asJson: typeof entity === "string", strict: false });
    request.strict = this.#cluster.implicit.isStrict(request);
    Object.assign(request, this.#commandVersion(entity, request.returnState));
    // On a stream, a command that waits for its state can block the others.
    const batch = request.returnState ? undefined : Entities.method.executeStream;
    const write = { ids: [request.id], batch, kind: request.kind, entities: [`${request.kind}/${key}`], returnsState: request.returnState };
    const response = await this.#write(Entities.method.execute, request, options, write);
    return writtenTo([{ topic: request.kind, key }], {
      reply: response.reply && replyOf(entity, response.reply),
      state: response.state && stateOf(entity, response.state),
      revision: toNumber(response.revision, "revision"),
      position: response.position,
      repeated: response.repeated,
      eventCount: response.events,
      overtaken: response.overtaken,
    });
  }

  /**
   * Executes up to 32 commands for entities on one shard, and stores their results together or not at all. If commands
   * fail, it fails with the error of the first, whose `commandIndex` identifies it.
   */
  transact<const T extends readonly (AnyEntity | string)[]>(commands: TransactionCommands<T>, options?: TransactOptions): Promise<TransactionResult<T>>;
  async transact(commands: readonly TransactionCommand[], options: TransactOptions = {}): Promise<TransactionResult> {
    checkMembers(options, [...callOptions, "id"], "options");
    const id = checkString(options.id ?? "", "id") || randomUUID();
    const encoded = encodeCommands(commands, this.#cluster.settings).map((one) => Object.assign(one, { strict: this.#cluster.implicit.isStrict(one) }));
    const entities = commands.map(({ entity }) => entity);
    if (this.#cluster.implicit.sendsTransactionVersions) {
      encoded.forEach((one, i) => Object.assign(one, this.#commandVersion(entities[i] ?? one.kind, false)));
    }
    const request = { id, commands: encoded, asJson: entities.some((entity) => typeof entity === "string") };
    const kinds = [...new Set(encoded.map(({ kind }) => kind))].sort().join();
    // Transactions are not ordered with single commands, so they have their own queues.
    const write = { ids: [id], kind: kinds, entities: encoded.map(({ kind, key }) => `${kinds} ${kind}/${key}`) };
    const { results, position, repeated } = await this.#call(Entities.method.transact, request, options, write);
    const streams = request.commands.map(({ kind, key }) => ({ topic: kind, key }));
    const written = streams.filter((_, i) => results[i]?.events);
    return writtenTo(written.length > 0 ? written : streams, {
      results: results.map(({ reply, revision, events }, i) => ({
        reply: reply && replyOf(entities[i] ?? "", reply),
        revision: toNumber(revision, "revision"),
        eventCount: events,
      })),
      position,
      repeated,
    });
  }

  /** Returns an entity's current or past state. Fails with `not_found` if it has no events, or `gone` if it is deleted. */
  state<State, C, E, Reply>(entity: Entity<State, C, E, Reply>, key: string, options?: StateOptions): Promise<StateResult<State>>;
  /** Returns the state of an entity whose definition this program does not have. */
  state(kind: string, key: string, options?: StateOptions): Promise<StateResult>;
  async state(entity: AnyEntity | string, key: string, options: StateOptions = {}): Promise<StateResult> {
    checkMembers(options, [...callOptions, "at", "fromEvents"], "options");
    const { at } = options;
    const request = {
      kind: kindOf(entity),
      key: checkString(key, "key"),
      fromEvents: Boolean(options.fromEvents),
      asJson: typeof entity === "string",
      ...this.#preferredVersion(entity),
      ...(typeof at === "number" && { moment: { case: "revision" as const, value: BigInt(checkInteger(at, "at")) } }),
      ...(typeof at !== "number" && at !== undefined && { moment: { case: "at" as const, value: startingPoint(at, "at") } }),
    };
    const { state, revision, position, warnings, warningCodes } = await this.#call(Entities.method.state, request, options);
    this.#cluster.warnings.report({ warnings, warningCodes });
    const result = { state: state && stateOf(entity, state), revision: toNumber(revision, "revision"), position };
    return warnings.length > 0 ? { ...result, warnings, warningCodes } : result;
  }

  /** Returns the request field that asks for a state in the version of a definition. */
  #preferredVersion(entity: AnyEntity | string): { stateVersion?: number } {
    if (typeof entity === "string" || !this.#cluster.implicit.enabled) return {};
    return { stateVersion: modelOf(entity).definition.stateVersion ?? 0 };
  }

  /** Returns that field for a command. A started client always sends it, with its build's version for a kind's name. */
  #commandVersion(entity: AnyEntity | string, returnsState: boolean): { stateVersion?: number } | undefined {
    const { buildVersions, enabled } = this.#cluster.implicit;
    if (typeof entity !== "string") return buildVersions || returnsState ? this.#preferredVersion(entity) : undefined;
    const stateVersion = buildVersions?.get(entity);
    return enabled && stateVersion !== undefined ? { stateVersion } : undefined;
  }

  /** Deletes an entity by appending a tombstone. Its events remain, and later commands fail with `gone`. */
  async deleteEntity(entity: AnyEntity | string, key: string, options: DeleteOptions = {}): Promise<DeleteResult> {
    checkMembers(options, deleteOptions, "options");
    const request = entityWrite(entity, key, options);
    const { revision, position, repeated } = await this.#call(Entities.method.delete, request, options, { ids: [request.id] });
    return writtenTo([{ topic: request.kind, key }], { revision: toNumber(revision, "revision"), position, repeated });
  }

  /**
   * Returns an entity's state as soon as it satisfies the predicate. The latest state is tested now and after each new
   * event, so a state that does not last may be missed. The entity need not exist yet. Fails with `gone` if it is
   * deleted, and with `unavailable` after the timeout.
   */
  waitForState<State, C, E, Reply>(entity: Entity<State, C, E, Reply>, key: string, predicate: (state: State) => unknown, options?: CallOptions): Promise<StateResult<State>>;
  /** Waits for the state of an entity whose definition this program does not have. */
  waitForState(kind: string, key: string, predicate: (state: unknown) => unknown, options?: CallOptions): Promise<StateResult>;
  async waitForState(entity: AnyEntity | string, key: string, predicate: (state: unknown) => unknown, options: CallOptions = {}): Promise<StateResult> {
    checkMembers(options, callOptions, "options");
    return waitForState(this.#cluster, { topic: kindOf(entity), key }, predicate, options, (limits) => this.state(entity as string, key, limits));
  }

  /**
   * Waits until a subscription has delivered a write, given as its result. With a position instead, it waits for all
   * events up to it, and without either, for all events so far. Fails with `rejected` if an awaited event is parked, and
   * with `unavailable` after the timeout.
   */
  async waitForSubscription(name: string, write: WriteResult | string = "", options: CallOptions = {}): Promise<void> {
    checkMembers(options, callOptions, "options");
    await waitForWrite(write, (awaited) => this.#call(Subscriptions.method.waitForSubscription, { name: checkString(name, "name"), ...awaited }, options));
  }

  /**
   * Atomically creates or updates the resources in YAML text, and deletes none. Every replica of an application can call
   * it at startup: unchanged resources are left alone, and by default it waits at least a minute for the cluster.
   */
  async apply(resources: string, options: ApplyOptions = {}): Promise<Effect[]> {
    checkMembers(options, [...callOptions, "dryRun"], "options");
    const request = { files: [{ text: Buffer.from(checkString(resources, "resources")) }], dryRun: Boolean(options.dryRun) };
    const { effects } = await retryApply(this.#cluster, options, (limits) => this.#call(Resources.method.applyResources, request, limits, { ids: [] }));
    return effects.map(({ kind, name, action, notes }) => ({ kind, name, action: action as Effect["action"], notes }));
  }

  /** Returns the status of a unique constraint. Fails with `not_found` if there is none. */
  async constraint(name: string, options: CallOptions = {}): Promise<ConstraintStatus> {
    checkMembers(options, callOptions, "options");
    if (checkString(name, "name") === "") throw invalid("name", "must not be empty");
    const { constraints } = await this.#call(Constraints.method.listConstraints, { name }, options);
    return constraintStatusOf(constraints[0]);
  }

  /** Permanently erases the events of a stream or entity, and returns the receipt. */
  async erase(topic: AnyEntity | string, key: string, options: EraseOptions = {}): Promise<Erasure> {
    checkMembers(options, [...callOptions, "now", "id"], "options");
    const id = checkString(options.id ?? "", "id") || randomUUID();
    const request = { topic: kindOf(topic), keys: [checkString(key, "key")], now: Boolean(options.now), id };
    const { erasures } = await this.#call(Erasures.method.erase, request, options, { ids: [id] });
    return erasureOf(erasures[0] as ErasureMessage, this.#cluster.warnings);
  }

  /** Returns the current receipt of an erased stream, with all remaining copies. Fails with `not_found` if there is none. */
  async erasure(topic: AnyEntity | string, key: string, options: CallOptions = {}): Promise<Erasure> {
    checkMembers(options, callOptions, "options");
    // The receipt of a whole stream is listed before those of its single events.
    const request = { topic: kindOf(topic), keys: [checkString(key, "key")], limit: 1 };
    const [receipt] = (await this.#call(Erasures.method.listErasures, request, options)).erasures;
    if (!receipt || receipt.eventId) throw new GestaError("not_found", `stream ${request.topic}/${key} has not been erased`, { details: { topic: request.topic, key } });
    return erasureOf(receipt, this.#cluster.warnings);
  }

  /**
   * Permanently erases every stream that an ownership resource assigns to an owner, and returns the receipt. The cluster
   * completes the request in the background.
   */
  async eraseOwner(ownership: string, owner: string, options: EraseOwnerOptions = {}): Promise<OwnerErasure> {
    checkMembers(options, [...callOptions, "now", "dryRun", "id"], "options");
    const id = checkString(options.id ?? "", "id") || randomUUID();
    const names = { ownership: checkString(ownership, "ownership"), owner: checkString(owner, "owner") };
    const request = { ...names, now: Boolean(options.now), dryRun: Boolean(options.dryRun), id };
    const { erasure } = await this.#call(Owners.method.eraseOwner, request, options, { ids: [id] });
    return ownerErasureOf(erasure, this.#cluster.warnings);
  }

  /** Returns the current receipt of an erased owner. Fails with `not_found` if there is none. */
  async ownerErasure(ownership: string, owner: string, options: CallOptions = {}): Promise<OwnerErasure> {
    checkMembers(options, callOptions, "options");
    const request = { ownership: checkString(ownership, "ownership"), owner: checkString(owner, "owner") };
    const { erasure } = await this.#call(Owners.method.getOwnerErasure, request, options);
    return ownerErasureOf(erasure, this.#cluster.warnings);
  }

  /**
   * Decides the commands of one or more entity kinds. Reconnects without limit, and resolves when the signal is aborted
   * or the client is closed. Fails if a server refuses the handler, for example because another service serves the kind.
   */
  async serve(entities: AnyEntity | readonly AnyEntity[], options: ServeOptions): Promise<void> {
    if (typeof options !== "object") throw invalid("options", 'must be an object such as { service: "orders" }');
    checkMembers(options, serviceOptions, "options");
    const service = serviceOf([entities].flat(), options, this.#cluster.settings);
    const onAttach = (nodeId: string) => options.onAttach?.(nodeId);
    return this.#run(this.#handlers, options.signal, (stop) => serve(this.#cluster, service, stop, onAttach));
  }

  /**
   * Like `serve`, but serves in the background, and resolves once a server has accepted the handler. Await it during
   * startup, so that a build that the server refuses fails to start. Later failures are logged and retried.
   */
  async startServing(entities: AnyEntity | readonly AnyEntity[], options: StartServingOptions): Promise<Serving> {
    if (typeof options !== "object") throw invalid("options", 'must be an object such as { service: "orders" }');
    checkMembers(options, [...serviceOptions, "timeoutMs"], "options");
    const service = serviceOf([entities].flat(), options, this.#cluster.settings);
    return startServing(this.#cluster, service, options, (signal, job) => this.#run(this.#handlers, signal, job));
  }

  /**
   * Returns the means for `start` to call the cluster and to run a handler and consumers.
   * @internal
   */
  buildChannel(): { cluster: Cluster; run: Run; consumers: Jobs } {
    const run: Run = (signal, job) => this.#run(this.#handlers, signal, job);
    return { cluster: this.#cluster, run, consumers: this.#consumers };
  }

  /**
   * Stops the handlers and consumers, waits up to 10 seconds for their work in progress, and closes the connections.
   * Other calls in progress then fail. A client from `start` stops the consumers first, and waits for each group.
   */
  close(): Promise<void> {
    return (this.#closed ??= this.#close());
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  async #close(): Promise<void> {
    // A consumer may still send commands to a handler. Programs without `start` may depend on a single timeout.
    const started = this.#cluster.buildTables !== undefined;
    const consumers = this.#consumers.drain();
    if (started && !this.#consumers.idle) await consumers;
    const handlers = this.#handlers.drain();
    const idle = this.#consumers.idle && this.#handlers.idle; // such a client closes synchronously
    if (!idle) await Promise.all([consumers, handlers]);
    this.#cluster.close();
  }

  /** Runs a handler or a consumer, which `close` stops and waits for. */
  async #run(jobs: Jobs, signal: AbortSignal | undefined, run: (stop: AbortSignal) => Promise<void>): Promise<void> {
    const closed = interruption(this.#cluster, undefined);
    if (closed) throw closed;
    return jobs.run(signal, run);
  }

  async #call<I extends DescMessage, O extends DescMessage>(
    method: DescMethod & { input: I; output: O },
    request: NoInfer<MessageInitShape<I>>,
    options: CallOptions,
    write?: Write,
  ): Promise<MessageShape<O>> {
    const encoded = checkSize(toBinary<I>(method.input, create<I>(method.input, request)));
    const decode = (bytes: Uint8Array) => fromBinary<O>(method.output, bytes);
    return await unary(this.#cluster, method, encoded, decode, options, write);
  }

  /** Is like `#call`, for an append or a command. Unless it is large, it is sent over the streaming method `write.batch`. */
  #write<I extends DescMessage, O extends DescMessage>(
    method: DescMethod & { input: I; output: O },
    request: NoInfer<MessageInitShape<I>>,
    options: CallOptions,
    write: Write,
  ): Promise<MessageShape<O>> {
    const encoded = checkSize(encodeMessage<I>(method.input, request));
    if (encoded.length > MAX_BATCH_BYTES) write.batch = undefined;
    return unary(this.#cluster, method, encoded, (bytes) => decodeMessage<O>(method.output, bytes), options, write);
  }
}

function checkSize(request: Uint8Array): Uint8Array {
  if (request.length <= MAX_REQUEST_BYTES) return request;
  const details = { limit: String(MAX_REQUEST_BYTES) };
  throw new GestaError("too_large", `a request of ${request.length} bytes exceeds the client's limit of ${MAX_REQUEST_BYTES}; split it`, { details });
}

function expectation(expect: Exclude<Expect, "any">, field: string): MessageInitShape<typeof ExpectationSchema> {
  if (expect === "none") return { rule: { case: "state", value: StreamState.NONE } };
  if (expect === "exists") return { rule: { case: "state", value: StreamState.EXISTS } };
  if (typeof expect !== "number") throw invalid(field, `must be "any", "none", "exists" or a revision as a number, got ${String(expect)}`);
  return { rule: { case: "revision", value: BigInt(checkInteger(expect, field)) } };
}

function kindOf(entity: AnyEntity | string): string {
  return typeof entity === "string" ? checkString(entity, "kind") : modelOf(entity).kind;
}

/** Returns the fields that a command and a deletion share. */
function entityWrite(entity: AnyEntity | string, key: string, { id, expect = "any", metadata }: DeleteOptions) {
  return {
    kind: kindOf(entity),
    key: checkString(key, "key"),
    id: checkString(id ?? "", "id") || randomUUID(),
    metadata: checkMetadata(metadata, "metadata"),
    ...(expect !== "any" && { expectedRevision: BigInt(expect === "none" ? 0 : checkInteger(expect, "expect")) }),
  };
}

function replyOf(entity: AnyEntity | string, reply: TypedPayload): unknown {
  try {
    return typeof entity === "string" || !reply.type ? decode(reply) : modelOf(entity).readReply(reply);
  } catch (cause) {
    throw new GestaError("internal", `the call succeeded, but the handler's reply does not fit this definition: ${messageOf(cause)}`, { cause });
  }
}

function stateOf(entity: AnyEntity | string, state: EntityState): unknown {
  try {
    return typeof entity === "string" ? decode(state) : modelOf(entity).readState(state);
  } catch (cause) {
    // The code invalid would tell the caller of a command that nothing was written.
    throw new GestaError("internal", `the call succeeded, but the handler's state does not fit this definition: ${messageOf(cause)}`, { cause });
  }
}

function cursorOf(cursor: CursorMessage | undefined): Cursor {
  return { name: cursor?.name ?? "", position: cursor?.position ?? "", updated: cursor?.updated && dateOf(cursor.updated) };
}
