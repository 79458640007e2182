// The handler's side of gesta.v1.Runtime, as a state machine without I/O.

import type { MessageInitShape } from "@bufbuild/protobuf";
import { durationFromMs } from "@bufbuild/protobuf/wkt";

import { type Change, ignore, type Policy } from "./changes.js";
import { NO_PAYLOAD, toNumber } from "./codec.js";
import { messageOf, Rejection, Retry, stackOf, truncate } from "./errors.js";
import type { EntityState } from "./gen/gesta/v1/entities_pb.js";
import { type Command, type DecisionSchema, type Evict, type ResultSchema, type Task, TaskBase } from "./gen/gesta/v1/runtime_pb.js";
import { type Accepted, INCOMPLETE_STATE, type Model } from "./model.js";
import type { Logger } from "./options.js";
import { Shadow } from "./shadow.js";

export type Result = MessageInitShape<typeof ResultSchema>;
type Decision = MessageInitShape<typeof DecisionSchema>;

const MAX_TEXT_BYTES = 4 << 10;
/** The limit on the optional states in one result. The server computes omitted states from the events. */
const MAX_OPTIONAL_STATE_BYTES = 4 << 20;
/** The approximate size of a session without its state. */
const SESSION_OVERHEAD = 256;
/** A snapshot that follows this many events is always searched for losses. */
const MANY_EVENTS = 50;
/** How many events a shadow records instead of starting from a snapshot that may have losses. */
const MAX_LOSSLESS_EVENTS = 1000;
/** The encoded size up to which a state is verified after every command. */
const SMALL_STATE_BYTES = 256;
/** How many bytes of events may be folded before a state, or a small state, is measured again. */
const REMEASURE_BYTES = 16 << 10;
const REMEASURE_SMALL_BYTES = 1 << 10;

/** The handler's copy of an entity. */
interface Session {
  /** The number of its attachment. Two nodes can use the same session ID for different states. */
  attachment: number;
  model: Model;
  key: string;
  id: bigint;
  revision: number;
  state: unknown;
  /** Undoes the changes that `decide` makes to the state. A session that only serves a read has none. */
  shadow: Shadow | undefined;
  policy: Policy;
  /** Whether the JSON of the state lacked data when it was last encoded. */
  incomplete: boolean;
  /** Whether a state of this session has been encoded and read back. */
  checked: boolean;
  /** The size of the state when it was last encoded or decoded. */
  stateBytes: number;
  /** The size of the events that have been folded since. */
  foldedBytes: number;
}

/** A task of which the first part has been received. Without a session, it has failed or its session is missing. */
interface OpenTask {
  first: Task;
  session?: Session | undefined;
  failure?: string;
}

/** The states that the server still wants in a task's result. */
interface WantedStates {
  /** The revision at which a snapshot is due, or Infinity. */
  at: number;
  every: boolean;
  budget: number;
}

/**
 * The idle sessions of all attachments of a handler, with least-recently-used eviction. The server resends an evicted
 * entity when it is needed.
 */
export class SessionCache {
  readonly #entries = new Map<string, { session: Session; bytes: number }>();
  #bytes = 0;
  #lastAttachment = 0;

  constructor(private readonly maxBytes: number) {}

  /** Returns the number of a new attachment. */
  attach(): number {
    return ++this.#lastAttachment;
  }

  /** Removes the sessions of an attachment. */
  detach(attachment: number): void {
    for (const { session } of this.#entries.values()) {
      if (session.attachment === attachment) this.take(attachment, session.model.kind, session.key);
    }
  }

  /** Removes and returns an entity's session. With `id`, it does so only if the session has that ID. */
  take(attachment: number, kind: string, key: string, id?: bigint): Session | undefined {
    const name = `${attachment}/${kind}/${key}`;
    const entry = this.#entries.get(name);
    if (!entry || (id !== undefined && entry.session.id !== id)) return undefined;
    this.#entries.delete(name);
    this.#bytes -= entry.bytes;
    return entry.session;
  }

  put(session: Session): void {
    const { attachment, model, key } = session;
    this.take(attachment, model.kind, key);
    const stateBytes = session.stateBytes + session.foldedBytes;
    const bytes = SESSION_OVERHEAD + key.length + stateBytes + (session.shadow?.size(stateBytes) ?? 0);
    this.#entries.set(`${attachment}/${model.kind}/${key}`, { session, bytes });
    this.#bytes += bytes;
    if (this.#bytes <= this.maxBytes) return;
    for (const { session: oldest } of this.#entries.values()) {
      if (this.#bytes <= this.maxBytes || oldest === session) break;
      this.take(oldest.attachment, oldest.model.kind, oldest.key);
    }
  }
}

/** Executes the tasks of one attachment. A session leaves the cache while a task uses it, and returns only on success. */
export class Worker {
  readonly #cache: SessionCache;
  readonly #attachment: number;
  readonly #open = new Map<bigint, OpenTask>();
  readonly #policy: Policy;

  /** `cache` is shared with other attachments, or is the size in bytes of a private one. */
  constructor(
    private readonly models: ReadonlyMap<string, Model>,
    cache: SessionCache | number,
    private readonly logger: Logger,
    rules: Omit<Policy, "logger"> = { strict: false },
  ) {
    this.#policy = { ...rules, logger };
    this.#cache = typeof cache === "number" ? new SessionCache(cache) : cache;
    this.#attachment = this.#cache.attach();
  }

  /** Drops the cached sessions. */
  close(): void {
    this.#cache.detach(this.#attachment);
  }

  evict({ kind, key, session }: Evict): void {
    this.#cache.take(this.#attachment, kind, key, session);
    for (const [id, { first }] of this.#open) {
      if (first.session === session && first.kind === kind && first.key === key) this.#open.delete(id);
    }
  }

  /** Processes a task or one part of it. Returns the result after the last part. */
  process(part: Task): Result | undefined {
    const continued = this.#open.get(part.id);
    const task = continued ?? { first: part };
    if (part.more) this.#open.set(part.id, task);
    else this.#open.delete(part.id);
    if (continued && isAbandoned(task.first, part)) return { taskId: part.id };
    try {
      if (!continued) task.session = this.#begin(part);
      if (task.session) replay(task.session, part);
      if (task.session && !part.more) return this.#finish(task.session, task.first, part);
    } catch (error) {
      // The state may be half changed, so the session is dropped and none of the task's commands is accepted.
      this.logger.error(`failed to load or update ${task.first.kind}/${task.first.key}: ${stackOf(error)}`);
      task.session = undefined;
      task.failure = truncate(messageOf(error), MAX_TEXT_BYTES);
    }
    if (part.more) return undefined;
    return task.failure === undefined ? { taskId: part.id, missing: true } : { taskId: part.id, failure: { message: task.failure } };
  }

  #begin({ kind, key, session: id, base, revision, carried, wantState }: Task): Session | undefined {
    const model = this.models.get(kind);
    if (!model) throw new Error(`this handler does not serve the entity kind ${kind}`);
    if (base !== TaskBase.COLD) {
      const cached = this.#cache.take(this.#attachment, kind, key, id);
      return cached && cached.revision <= revision ? cached : undefined;
    }
    if (id !== 0n) this.#cache.take(this.#attachment, kind, key);
    const warn = model.warnOfLoss.bind(model, this.#policy);
    const state = carried ? model.loadState(carried, warn) : model.initial();
    return {
      attachment: this.#attachment,
      model,
      key,
      id,
      state,
      shadow: id === 0n && wantState ? undefined : new Shadow(model, carried),
      policy: this.#policy,
      revision: toNumber(carried?.revision ?? 0, "revision"),
      incomplete: false,
      checked: false,
      stateBytes: carried?.data.length ?? 0,
      foldedBytes: 0,
    };
  }

  #finish(session: Session, first: Task, last: Task): Result {
    if (BigInt(session.revision) !== first.revision) {
      throw new Error(`the task is for revision ${first.revision}, but its snapshot and events end at revision ${session.revision}`);
    }
    const state = first.wantState || last.wantState ? snapshot(session) : undefined;
    const wanted = { at: Number(first.stateAt || last.stateAt) || Infinity, every: first.everyState || last.everyState, budget: MAX_OPTIONAL_STATE_BYTES };
    const decisions: Decision[] = [];
    let deleted = false;
    for (const command of last.commands) {
      // After a deletion, only the server knows how to answer.
      const decision: Decision = deleted ? retry(new Retry(1, "the previous command deleted the entity")) : this.#decide(session, command, wanted);
      deleted ||= decision.outcome?.case === "acceptance" && Boolean(decision.outcome.value.delete);
      decisions.push(decision);
    }
    const kept = session.id !== 0n && !deleted;
    // An exhausted session counts as evicted. Without `kept`, the server would treat the handler as stateless.
    if (kept && !session.shadow?.exhausted) {
      measure(session, REMEASURE_BYTES);
      this.#cache.put(session);
    }
    return { taskId: first.id, decisions, kept, revision: kept ? BigInt(session.revision) : 0n, ...(state && { state }) };
  }

  #decide(session: Session, command: Command, wanted: WantedStates): Decision {
    if (session.shadow?.exhausted) return retry(new Retry(1, "the previous command modified the state in decide"));
    const { model, key, revision } = session;
    const context = { kind: model.kind, key, id: command.id, revision, metadata: command.metadata, now: new Date(Number(command.receivedUnixNanos / 1_000_000n)) };
    const restoreShared = model.checkpointShared();
    let outcome;
    try {
      outcome = model.decide(session.state, command.name, command.payload ?? NO_PAYLOAD, context, this.#policy);
    } catch (error) {
      restore(session, restoreShared);
      this.logger.error(`failed to decide ${command.name} for ${model.kind}/${key}: ${stackOf(error)}`);
      return { outcome: { case: "failure", value: { message: truncate(messageOf(error), MAX_TEXT_BYTES) } } };
    }
    if (outcome instanceof Retry || outcome instanceof Rejection || isGuard(command, outcome)) restore(session, restoreShared);
    if (outcome instanceof Retry) return retry(outcome);
    if (outcome instanceof Rejection) {
      return { outcome: { case: "rejection", value: { code: outcome.code, message: truncate(outcome.message, MAX_TEXT_BYTES), details: outcome.details } } };
    }
    if (this.#policy.started) restoreShared?.();
    return apply(session, outcome, command.returnState, wanted);
  }
}

/** Undoes the changes that `decide` has made to the state. */
function restore(session: Session, restoreShared: (() => void) | undefined): void {
  restoreShared?.();
  if (session.shadow) session.state = session.shadow.restore(session.state);
}

/** Undoes the changes of accepted commands. Only `start` does so, because an older program may depend on them. */
function verify(session: Session): void {
  if (session.policy.started && session.shadow) session.state = session.shadow.verify(session.state, session.policy);
}

/** Follows an accepted command. It verifies the state if that is cheap or has been necessary before. */
function verifyAccepted(session: Session): void {
  if (!session.policy.started) return;
  const isSmall = session.stateBytes <= SMALL_STATE_BYTES;
  if (isSmall || session.model.modifications.found) verify(session);
  if (isSmall) measure(session, REMEASURE_SMALL_BYTES);
}

/**
 * Reports whether a command has no events and may be part of a transaction, whose command IDs end in their index. If the
 * transaction is aborted, the server discards only the sessions that have events in it.
 */
function isGuard({ id }: Command, { events }: Accepted): boolean {
  return events.length === 0 && /\/\d+$/.test(id);
}

function retry({ delayMs, message }: Retry): Decision {
  const after = durationFromMs(Math.min(Math.max(Math.ceil(delayMs), 1), 60_000));
  return { outcome: { case: "retry", value: { after, message: truncate(message, MAX_TEXT_BYTES) } } };
}

function replay(session: Session, { events }: Task): void {
  for (const { event, revision } of events) {
    if (!event || revision <= session.revision) continue; // already included in the snapshot
    try {
      session.state = session.model.replay(session.state, event);
      session.shadow?.record(event);
    } catch (cause) {
      throw new Error(`cannot fold ${event.type} at revision ${revision}: ${messageOf(cause)}`, { cause });
    }
    session.revision = toNumber(revision, "revision");
    session.foldedBytes += event.data.length;
  }
}

/** Folds the events of an accepted command, and attaches the states that the server wants. */
function apply(session: Session, accepted: Accepted, returnState: boolean, wanted: WantedStates): Decision {
  const { events, reply } = accepted;
  const states: EntityState[] = [];
  if (session.shadow) session.shadow.unverified = true;
  for (const { stored, decoded } of events) {
    session.state = session.model.fold(session.state, decoded);
    session.shadow?.record(stored);
    session.revision++;
    session.foldedBytes += stored.data.length;
    if (wanted.every && wanted.budget > 0) {
      const state = snapshot(session);
      if (!session.incomplete) states.push(state);
      wanted.budget -= session.stateBytes;
    }
  }
  verifyAccepted(session);
  if (accepted.delete) session.revision++; // the tombstone
  const complete = events.length > 0 && states.length === events.length;
  const due = session.revision >= wanted.at;
  if (due) wanted.at = Infinity;
  const state = complete || due || returnState ? snapshot(session) : undefined;
  // Checking each session once reveals a state that cannot be stored at the first command, not at the first snapshot.
  if (events.length > 0 && !session.checked) snapshot(session);
  const value = {
    events: events.map(({ stored }) => stored),
    actions: accepted.actions,
    delete: accepted.delete,
    earlierStates: complete ? states.slice(0, -1) : [],
    ...(reply && { reply }),
    ...(state && (returnState || !session.incomplete) && { state }),
  };
  return { outcome: { case: "acceptance", value } };
}

function snapshot(session: Session): EntityState {
  verify(session);
  const { model } = session;
  const changes: Change[] = [];
  const losses: Change[] = [];
  const infrequent = !model.hadLosses && (session.shadow?.length ?? 0) >= MANY_EVENTS;
  const sampled = model.sampleSnapshot();
  const reportLoss = infrequent || sampled ? (loss: Change) => losses.push(loss) : undefined;
  const state = model.writeState(session.state, session.revision, (change) => changes.push(change), reportLoss);
  for (const change of changes) model.reporter(session.policy, "state")(change);
  session.incomplete = changes.length > 0;
  if (session.incomplete) state.type += INCOMPLETE_STATE;
  const stored = !session.incomplete && model.definition.snapshotEvery !== "never";
  if (stored) for (const loss of losses) model.warnOfLoss(session.policy, loss);
  // A rejection brings back the shadow's snapshot with its losses, so a lossy one is used only to limit the folding.
  const replacesShadow = !model.hadLosses || (session.shadow?.length ?? 0) >= MAX_LOSSLESS_EVENTS;
  const verified = session.policy.started ? session.shadow : undefined;
  if (stored && replacesShadow) session.shadow &&= new Shadow(model, state, verified);
  session.checked = true;
  session.stateBytes = state.data.length;
  session.foldedBytes = 0;
  return state;
}

/** Updates the size estimate of a state if many events have been folded since it was last encoded. */
function measure(session: Session, minBytes: number): void {
  if (session.foldedBytes < minBytes + 2 * session.stateBytes) return;
  session.stateBytes = session.model.encodeState(session.state, ignore).data.length;
  session.foldedBytes = 0;
}

/** Reports whether a part ends its task early and requests nothing, as after the timeout of a read. */
function isAbandoned(first: Task, part: Task): boolean {
  const wantsState = first.wantState || part.wantState;
  return !part.more && first.session === 0n && !wantsState && part.commands.length === 0;
}
