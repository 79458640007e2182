import { types } from "node:util";

import { create, createRegistry, isMessage, type Registry } from "@bufbuild/protobuf";
import { durationFromMs } from "@bufbuild/protobuf/wkt";

import type { Action } from "./actions.js";
import { type Change, ignore, type Policy, type Report, Warnings } from "./changes.js";
import { changeAt, checkArray, checkFlag, checkInteger, checkMembers, checkString, checkStrings, decode, decodeAs, decodeReceived, encode, encodeAgain, encodeAs, encodeTyped, type Payload, type Schema, synchronous, type TypedPayload } from "./codec.js";
import { difference, identical, type Path } from "./compare.js";
import { planRestore, type Restore } from "./containers.js";
import type { CommandSchemas, Context, EntityDefinition, EventSchemas } from "./definition.js";
import { encodeAction, type StoredAction } from "./encode-action.js";
import { GestaError, invalid, messageOf, reject, Rejection, Retry } from "./errors.js";
import { encodeEvent, MAX_UINT32, type NewEvent, type RecordedEvent } from "./events.js";
import { type EntityState, EntityStateSchema } from "./gen/gesta/v1/entities_pb.js";
import type { Event } from "./gen/gesta/v1/event_pb.js";
import { type EntityKind, EntityKindSchema } from "./gen/gesta/v1/runtime_pb.js";
import { lossesOf } from "./losses.js";
import { Modifications } from "./modifications.js";
import { normalizeEvent, reportStripped } from "./normalize.js";
import { defaults } from "./options.js";
import { filesOf, PROTOBUF_TYPE, ProtoCodec, protoOf } from "./proto-codec.js";
import { hideKeys } from "./shapes.js";
import { checkpoint, sharedObjects } from "./shared.js";

/** The type of the event that deletes an entity. */
export const TOMBSTONE = "gesta.deleted";
/** Follows the type of a state that the server must not use as a snapshot. Older servers pass it on to the caller. */
export const INCOMPLETE_STATE = ":incomplete";

const LOSS_SAMPLE_INTERVAL = 257;

const definitionMembers = [
  ...["kind", "state", "initial", "commands", "events", "replies", "sends", "decide", "fold", "ignored", "stateType", "stateVersion", "oldStates"],
  ...["snapshotEvery", "idleMs", "timeoutMs", "newLife", "checkReplay", "concurrency", "queue", "entityQueue", "strict", "allowUnreadable"],
];
const eventMembers = ["type", "data", "version", "id", "time", "source", "metadata", "tags"];

/** The members of a stored event and of a snapshot that decoding needs. */
export type StoredEvent = Payload & Pick<Event, "type" | "schemaVersion">;
export type Snapshot = Payload & Pick<EntityState, "type" | "version">;

/** An event as `fold` receives it. */
export interface DecodedEvent {
  type: string;
  version: number;
  data: unknown;
}

/** An accepted command. Its events have been encoded and read back, but not folded. */
export interface Accepted {
  /** `emitted` is the data as `decide` returned it, without the defaults, which may be random. */
  events: { stored: Event; emitted: Payload; decoded: DecodedEvent }[];
  actions: StoredAction[];
  reply: TypedPayload | undefined;
  delete: boolean;
}

/** A validated entity definition. It calls the user's functions and schemas, and does no I/O. */
export class Model {
  readonly modifications = new Modifications(this);
  readonly kind: string;
  /** The description of the kind for the server. */
  readonly description: EntityKind;
  /** The Protobuf messages in the definition. */
  readonly messages: ProtoCodec[];

  readonly #commands: Map<string, Schema>;
  readonly #events = new Map<string, Map<number, Schema>>();
  readonly #replies = new Map<string, Schema>();
  /** The types in the files of `messages`, and in their imports. */
  readonly #registry: Registry;
  readonly #ignored: Map<string, readonly number[]>;
  readonly #stateType: string;
  readonly #stateVersion: number;
  readonly #strict: boolean;
  readonly #warnings = new Warnings();
  readonly #restore: Restore | undefined;
  #shared: object[] | undefined;
  #hadLosses = false;
  #snapshots = 0;
  #foldsInPlace = 0;
  #copyingFolds = 0;

  constructor(readonly definition: EntityDefinition<Schema, CommandSchemas, EventSchemas, unknown>) {
    const d = definition;
    checkMembers(d, definitionMembers, "entity");
    this.kind = checkString(d.kind, "kind");
    if (!/^[a-z0-9._-]{1,128}$/.test(d.kind)) throw invalid("kind", `must be 1 to 128 characters of [a-z0-9._-], got ${JSON.stringify(d.kind)}`);
    for (const name of ["initial", "decide", "fold"] as const) {
      if (typeof d[name] !== "function") throw invalid(name, "must be a function");
      if (Object.prototype.toString.call(d[name]) !== "[object Function]") throw invalid(name, "must be synchronous, and not a generator");
    }
    checkSchema(d.state, "state");
    this.#commands = new Map(entries(d.commands, "commands").map(([name, schema]) => [name, checkSchema(schema, `commands.${name}`)]));
    for (const [type, versions] of entries(d.events, "events")) this.#addEvent(type, versions);
    for (const [command, schema] of entries(d.replies ?? {}, "replies")) this.#addReply(command, schema);
    const schemas = [this.#commands, this.#replies, ...this.#events.values()].flatMap((group) => [...group.values()]);
    this.messages = [d.state, ...schemas].flatMap((schema) => protoOf(schema) ?? []);
    this.#registry = createRegistry(...filesOf(this.messages));
    this.#ignored = new Map(entries(d.ignored ?? {}, "ignored"));
    this.#stateType = checkString(d.stateType ?? protoOf(d.state)?.name ?? d.kind, "stateType");
    this.#stateVersion = uint32(d.stateVersion, "stateVersion");
    this.#strict = checkFlag(d.strict, "strict");
    this.description = this.#describe();
    const sample = this.initial();
    const copy = this.#readBack(this.encodeState(sample, this.reporter(defaults, "state")));
    this.#restore = protoOf(d.state) ? undefined : planRestore(sample, copy, () => this.#sharedObjects());
    this.writeState(sample, 0, ignore, ignore);
  }

  #addEvent(type: string, schemas: EventSchemas[string]): void {
    const field = `events.${type}`;
    if (type.startsWith("gesta.")) throw invalid(field, "the prefix gesta. is reserved");
    const versions = isSchema(schemas) || isDescriptor(schemas) ? [["0", schemas] as const] : entries(schemas, field);
    if (versions.length === 0 || versions.some(([version]) => !/^\d+$/.test(version))) {
      throw invalid(field, "must be a Standard Schema, or an object that maps versions to schemas");
    }
    this.#events.set(type, new Map(versions.map(([version, schema]) => [uint32(Number(version), field), checkSchema(schema, `${field}.${version}`)])));
  }

  #addReply(command: string, schema: unknown): void {
    const field = `replies.${command}`;
    if (!this.#commands.has(command)) throw invalid(field, "must be the name of a command");
    if (!isSchema(schema) || !protoOf(schema)) throw invalid(field, "must be the result of protobuf(); a JSON reply needs no schema");
    this.#replies.set(command, schema);
  }

  #describe(): EntityKind {
    const d = this.definition;
    const every = d.snapshotEvery;
    return create(EntityKindSchema, {
      name: this.kind,
      commands: [...this.#commands.keys()].sort().map((name) => ({
        name,
        type: messageName(this.#commands.get(name)),
        replyType: messageName(this.#replies.get(name)),
      })),
      events: [...this.#events].map(([name, versions]) => ({
        name,
        versions: [...versions.keys()],
        type: messageName(versions.get(Math.max(...versions.keys()))),
      })),
      ignored: [...this.#ignored].map(([name, versions]) => ({ name, versions: checkArray(versions, `ignored.${name}`).map((v) => uint32(v, `ignored.${name}`)) })),
      state: { name: this.#stateType, version: this.#stateVersion, reads: Object.keys(d.oldStates ?? {}).map((v) => uint32(Number(v), "oldStates")) },
      ...(every === "never" && { snapshots: { policy: { case: "never", value: true } } }),
      ...(every !== "never" && every !== undefined && { snapshots: { policy: { case: "every", value: checkInteger(every, "snapshotEvery", 1, MAX_UINT32) } } }),
      ...(d.idleMs !== undefined && { idle: durationFromMs(checkInteger(d.idleMs, "idleMs", 1000)) }),
      ...(d.timeoutMs !== undefined && { timeout: durationFromMs(checkInteger(d.timeoutMs, "timeoutMs", 1, 300_000)) }),
      sends: [...new Set(checkStrings(d.sends, "sends"))].sort(),
      strict: this.#strict,
      allowUnreadable: checkFlag(d.allowUnreadable, "allowUnreadable"),
      newLife: Boolean(d.newLife),
      checkReplay: Boolean(d.checkReplay),
      concurrency: uint32(d.concurrency, "concurrency"),
      queue: uint32(d.queue, "queue"),
      entityQueue: uint32(d.entityQueue, "entityQueue"),
    });
  }

  initial(): unknown {
    return synchronous(this.definition.initial(), "initial");
  }

  /** Returns a function that undoes later changes to the objects that all initial states share, if there are any. */
  checkpointShared(): (() => void) | undefined {
    const shared = this.#sharedObjects();
    return shared.length > 0 ? checkpoint(shared) : undefined;
  }

  #sharedObjects(): object[] {
    return (this.#shared ??= sharedObjects(this.initial(), this.initial()));
  }

  /** Reports whether any state has had a part that its snapshot lacks. */
  get hadLosses(): boolean {
    return this.#hadLosses;
  }

  /** Reports whether two states are certainly interchangeable. */
  sameState(a: unknown, b: unknown): boolean {
    // Searching for hidden properties is slow, so it is limited to the kinds that have had any.
    return identical(a, b, true) && !(this.#hadLosses && lossesOf(a, b, () => true, true).length > 0);
  }

  #commandSchema(type: string): Schema {
    const schema = this.#commands.get(type);
    if (!schema) throw invalid("command", `${this.kind} has no command ${JSON.stringify(type.slice(0, 80))}`);
    return schema;
  }

  /** Returns the function that handles the changes of one of the kind's values, given the options of the client. */
  reporter({ strict, logger }: Policy, subject: string): Report {
    return this.#warnings.reporter({ strict: strict || this.#strict, logger }, `${subject} of ${this.kind}`);
  }

  /** Encodes a command's data, and checks that the handler will accept it. Throws `invalid`. */
  writeCommand(type: string, data: unknown, field = "data", policy: Policy = defaults): Payload {
    return this.#writeCommand(type, data, field, this.reporter(policy, `command ${type}`));
  }

  #writeCommand(type: string, data: unknown, field: string, report: Report): Payload {
    const schema = this.#commandSchema(type);
    const proto = protoOf(schema);
    if (proto) return writeMessage(proto, data, field);
    const encoding = encodeAs(schema, data, field, report);
    reportStripped(schema, encoding, field, report);
    return encoding.payload;
  }

  /** Is like `writeCommand`, but leaves it to `decide` to reject an unknown or malformed command. */
  encodeCommand(type: string, data: unknown, field = "data", policy: Policy = defaults): Payload {
    // A malformed message has no encoding that decide could reject.
    if (protoOf(this.#commands.get(type))) return this.writeCommand(type, data, field, policy);
    if (data === undefined) return encode(data, field);
    const report = this.reporter(policy, `command ${type}`);
    const changes: Change[] = [];
    let payload: Payload;
    try {
      payload = this.#writeCommand(type, data, field, (change) => changes.push(change));
    } catch {
      payload = encodeTyped(data, field, report);
      try {
        decodeAs(this.#commandSchema(type), payload, field);
      } catch {
        return payload;
      }
      changes.push({ field, problem: "would be read back as another value; pass a value that the schema accepts" });
    }
    for (const change of changes) report(change);
    return payload;
  }

  /** Encodes an action of the entity with this key. */
  encodeAction(action: Action, key: string, field: string, policy: Policy = defaults): StoredAction {
    const encodeData = (kind: string, type: string, data: unknown, path: string): Payload => {
      if (kind === this.kind) return this.encodeCommand(type, data, path, policy);
      if (this.messages.length > 0 && isMessage(data)) return writeMessage(this.#findMessage(data.$typeName, path), data, path);
      return encode(data, path, this.reporter(policy, `command ${type} for ${kind} in an action`));
    };
    return encodeAction(action, { kind: this.kind, key, encode: encodeData }, field);
  }

  #findMessage(name: string, field: string): ProtoCodec {
    const message = this.#registry.getMessage(name);
    if (!message) throw invalid(field, `${name} is not in the .proto files of ${this.kind} or their imports; pass the result of toJson() instead`);
    return new ProtoCodec(message);
  }

  /** Encodes the reply to a command. */
  writeReply(command: string, reply: unknown, report: Report): TypedPayload {
    const proto = protoOf(this.#replies.get(command));
    if (proto) {
      if (!isMessage(reply)) throw invalid("reply", `must be a ${proto.name}; use create() of @bufbuild/protobuf`);
      return writeMessage(proto, reply, "reply");
    }
    if (this.messages.length > 0 && isMessage(reply)) throw invalid("reply", `is a ${reply.$typeName}; declare it as replies.${command}`);
    return encode(reply, "reply", report);
  }

  /** Decodes a reply. A message that `replies` lacks stays encoded. */
  readReply(reply: TypedPayload): unknown {
    const schema = reply.type && [...this.#replies.values()].find((one) => messageName(one) === reply.type);
    return schema ? decodeAs(schema, reply, "reply") : decode(reply);
  }

  /** Decides a command. Throws if `decide` does, or if it returns something that cannot be stored and read back. */
  decide(state: unknown, type: string, payload: Payload, context: Context, policy: Policy = defaults): Accepted | Rejection | Retry {
    let data: unknown;
    try {
      data = decodeReceived(this.#commandSchema(type), payload, "data", this.reporter(policy, `command ${type}`));
    } catch (error) {
      if (!(error instanceof GestaError) || error.code !== "invalid") throw error;
      return this.#commands.has(type) ? reject("invalid", error.message, error.details) : reject("unknown_command", error.message);
    }
    let result: unknown;
    try {
      result = synchronous(this.definition.decide(state as never, { type, data }, context), "decide");
    } catch (error) {
      if (!(error instanceof Rejection || error instanceof Retry)) throw error;
      result = error;
    }
    return result instanceof Rejection || result instanceof Retry ? result : this.#accept(result, type, context.key, policy);
  }

  #accept(decision: unknown, command: string, key: string, policy: Policy): Accepted {
    if (typeof decision !== "object" || decision === null || Array.isArray(decision)) {
      throw invalid("decision", "decide must return an object such as { events: [...] }, or the result of reject()");
    }
    checkMembers(decision, ["events", "actions", "reply", "delete"], "decision");
    const { events = [], actions = [], reply, delete: deletes } = decision as { events?: NewEvent[]; actions?: Action[]; reply?: unknown; delete?: boolean };
    return {
      events: checkArray(events, "events").map((event, i) => this.writeEvent(event, `events.${i}`, policy)),
      actions: checkArray(actions, "actions").map((action, i) => this.#writeAction(action, key, `actions.${i}`, policy)),
      reply: reply === undefined ? undefined : this.writeReply(command, reply, this.reporter(policy, `reply to ${command}`)),
      delete: Boolean(deletes),
    };
  }

  /** Encodes an action and checks the kind's own command names, since a typo would otherwise fail only on delivery. */
  #writeAction(action: Action, key: string, field: string, policy: Policy): StoredAction {
    const stored = this.encodeAction(action, key, field, policy);
    if (stored.what.case !== "send") return stored;
    const { kind, command, onFailure } = stored.what.value;
    const unknown = (name: string) => `${this.kind} has no command ${JSON.stringify(name.slice(0, 80))}; add it to commands`;
    if (kind === this.kind && !this.#commands.has(command)) throw invalid(`${field}.command.type`, unknown(command));
    if (onFailure && !this.#commands.has(onFailure)) throw invalid(`${field}.options.onFailure`, unknown(onFailure));
    return stored;
  }

  /** Encodes an event and reads it back, so that an event that cannot be replayed is never stored. */
  writeEvent(event: NewEvent, field: string, policy: Policy = defaults): Accepted["events"][number] {
    checkMembers(event, eventMembers, field);
    const version = event.version ?? this.#defaultVersion(event.type, field, policy);
    const schema = this.eventSchema(event.type, version, `${field}.`);
    const report = this.reporter(policy, `event ${event.type}`);
    const emitted = encodeAs(schema, event.data, `${field}.data`, report);
    const { payload, decoded } = normalizeEvent(schema, emitted, `${field}.data`, report);
    const stored = encodeEvent(event, `${field}.`, payload);
    stored.schemaVersion = version;
    return { stored, emitted: emitted.payload, decoded: { type: event.type, version, data: decoded } };
  }

  /** Returns an event's highest version. A started build must choose, or declaring a version would also emit it. */
  #defaultVersion(type: string, field: string, { started }: Policy): number {
    const versions = [...(this.#events.get(type)?.keys() ?? [])];
    if (started && versions.length > 1) {
      throw invalid(`${field}.version`, `${type} has the versions ${versions.join(", ")}; set the one to emit`);
    }
    return Math.max(0, ...versions);
  }

  eventSchema(type: string, version: number, prefix: string): Schema {
    const schema = this.#events.get(type)?.get(version);
    if (!schema) throw invalid(`${prefix}type`, `${this.kind} has no event ${type} with version ${version}; add it to events or ignored`);
    return schema;
  }

  #decodeEvent(type: string, version: number, payload: Payload): DecodedEvent {
    return { type, version, data: decodeAs(this.eventSchema(type, version, ""), payload, "data") };
  }

  /** Decodes and validates a stored event. */
  readEvent(event: StoredEvent): DecodedEvent {
    return this.#decodeEvent(event.type, event.schemaVersion, event);
  }

  #skips(type: string, version: number): boolean {
    const versions = this.#ignored.get(type);
    return versions !== undefined && !this.#events.get(type)?.has(version) && (versions.length === 0 || versions.includes(version));
  }

  parseEvent({ type, version, data, contentType = PROTOBUF_TYPE }: Pick<RecordedEvent, "type" | "version" | "data"> & { contentType?: string }): DecodedEvent | undefined {
    if (type === TOMBSTONE || this.#skips(type, version)) return undefined;
    const isProtobuf = protoOf(this.eventSchema(type, version, "")) !== undefined;
    if (isProtobuf && types.isUint8Array(data)) return this.#decodeEvent(type, version, { contentType, data });
    const { data: encoded } = encodeAgain(data, "data");
    return this.#decodeEvent(type, version, { contentType: "", data: encoded });
  }

  fold(state: unknown, event: DecodedEvent): unknown {
    const next = synchronous(this.definition.fold(state, event), "fold");
    if (next === undefined) throw new GestaError("internal", `fold returned no state for the event ${event.type}`);
    if (next === state) this.#foldsInPlace++;
    else this.#copyingFolds++;
    return next;
  }

  /** Returns the state after a stored event. A tombstone resets the state. */
  replay(state: unknown, event: StoredEvent): unknown {
    if (event.type === TOMBSTONE) return this.initial();
    if (this.#skips(event.type, event.schemaVersion)) return state;
    return this.fold(state, this.readEvent(event));
  }

  /** Encodes a state without reading it back. */
  encodeState(state: unknown, report: Report): Payload {
    return protoOf(this.definition.state)?.encode(state, "state") ?? encodeTyped(state, "state", report);
  }

  /**
   * Encodes a state as a snapshot. Throws if the snapshot would be loaded with different data, and reports hidden data.
   * `reportLoss` receives the parts that would be loaded with the same data, but may behave differently.
   */
  writeState(
    state: unknown,
    revision: number,
    report: Report = this.reporter(defaults, "state"),
    reportLoss?: Report,
  ): EntityState {
    let payload = this.encodeState(state, report);
    const loaded = this.#withContainers(this.#readBack(payload), reportLoss ?? ignore, state);
    const field = difference(state, loaded, "state");
    if (field) throw invalid(field, `changes when it is stored and loaded; ${this.#stateAdvice()}`);
    if (reportLoss && !protoOf(this.definition.state)) this.#reportLosses(state, loaded, reportLoss);
    // A schema may reorder members. Encoding its output gives the same bytes after a replay, which checkReplay requires.
    if (!identical(state, loaded, true)) payload = this.encodeState(loaded, ignore);
    return create(EntityStateSchema, { type: this.#stateType, version: this.#stateVersion, ...payload, revision: BigInt(revision) });
  }

  #reportLosses(state: unknown, loaded: unknown, report: Report): void {
    // Programs iterate over records. Other objects often differ from their schema's order without any effect.
    const isRecord = (path: Path) => hideKeys(this.definition.state, state, [...path, ""]).at(-1) === "*";
    // A fold that copies its state may still return it for an event that it ignores.
    const inPlace = this.#foldsInPlace >= Math.max(this.#copyingFolds, 1);
    for (const { path, problem } of lossesOf(state, loaded, isRecord, inPlace)) {
      this.#hadLosses = true;
      report(changeAt(this.definition.state, state, "state", path, problem));
    }
  }

  /** Counts a snapshot, and reports whether to search it for losses, which is too slow for every command. */
  sampleSnapshot(): boolean {
    this.#snapshots++;
    return this.#snapshots < LOSS_SAMPLE_INTERVAL || this.#snapshots % LOSS_SAMPLE_INTERVAL === 0;
  }

  #readBack(payload: Payload): unknown {
    try {
      return decodeAs(this.definition.state, payload, "state");
    } catch (cause) {
      if (!(cause instanceof GestaError)) throw cause;
      throw new GestaError("invalid", `${messageOf(cause)}; ${this.#stateAdvice()}`, { details: cause.details, cause });
    }
  }

  #stateAdvice(): string {
    return protoOf(this.definition.state)
      ? "build the state and its nested messages with create(), and round the value of a float field with Math.fround()"
      : "the state must survive JSON and its schema unchanged, so the schema must declare each property and its exact type";
  }

  /** Logs a loss that `writeState` or `loadState` has reported, once for each field. */
  warnOfLoss(policy: Policy, loss: Change): void {
    this.#warnings.advise(policy, `state of ${this.kind}`, loss);
  }

  /** Is like `readState`, for a state that `decide` and `fold` will receive. It has the initial state's containers. */
  loadState(snapshot: Snapshot, reportLoss = ignore): unknown {
    return this.#withContainers(this.readState(snapshot), reportLoss);
  }

  #withContainers(state: unknown, report: Report, written?: unknown): unknown {
    return this.#restore ? this.#restore(state, this.initial(), report, written) : state;
  }

  /** Decodes a snapshot of the current version, or of one in `oldStates`. */
  readState(snapshot: Snapshot): unknown {
    const { type, version } = snapshot;
    const known = type === this.#stateType || type === this.#stateType + INCOMPLETE_STATE;
    if (!known) throw invalid("state", `has the type ${JSON.stringify(type)}, expected ${JSON.stringify(this.#stateType)}`);
    if (version === this.#stateVersion) return decodeAs(this.definition.state, snapshot, "state");
    const convert = this.definition.oldStates?.[version];
    if (!convert) throw invalid("state", `has version ${version}, but stateVersion is ${this.#stateVersion} and oldStates has no entry for it`);
    return synchronous(convert(decode(snapshot)), `oldStates[${version}]`);
  }
}

function messageName(schema: Schema | undefined): string {
  return protoOf(schema)?.name ?? "";
}

function writeMessage(proto: ProtoCodec, value: unknown, field: string): TypedPayload {
  return { type: proto.name, ...proto.roundTrip(value, field).payload };
}

function isDescriptor(value: unknown): boolean {
  return (value as { kind?: unknown } | null | undefined)?.kind === "message" && !isSchema(value);
}

function isSchema(value: unknown): value is Schema {
  return typeof (value as Partial<Schema> | null | undefined)?.["~standard"]?.validate === "function";
}

function checkSchema(value: unknown, field: string): Schema {
  if (isDescriptor(value)) throw invalid(field, "is a Protobuf descriptor; pass it to protobuf() of gestadb/protobuf");
  if (!isSchema(value)) throw invalid(field, "must be a Standard Schema, such as a zod, valibot or arktype schema");
  return value;
}

function entries<T>(value: Readonly<Record<string, T>>, field: string): [string, T][] {
  if (typeof value !== "object" || (value as unknown) === null) throw invalid(field, "must be an object");
  return Object.entries(value);
}

function uint32(value: number | undefined, field: string): number {
  return checkInteger(value ?? 0, field, 0, MAX_UINT32);
}
