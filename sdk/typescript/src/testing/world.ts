import assert from "node:assert";

import type { ActionFailure } from "../actions.js";
import { checkInteger, checkMembers, encode, NO_PAYLOAD, type Payload } from "../codec.js";
import type { CommandInput, Context, EntityEvent } from "../definition.js";
import { type AnyEntity, type Entity, modelOf } from "../entity.js";
import { GestaError, invalid, messageOf, reject, Rejection, Retry } from "../errors.js";
import type { Accepted, Model } from "../model.js";
import { defaults } from "../options.js";
import { type CommandResult, encodeCommands, type TransactionCommand, type TransactionCommands, type TransactionResult } from "../transactions.js";
import { millisecondsOf } from "./actions.js";
import { checkLimit, Commit } from "./commit.js";
import { type Outcome, START_TIME_MS, Step } from "./given.js";

/**
 * Runs entities of several kinds together in memory, under a fake clock. It delivers their actions in the order in which
 * they were sent. If `decide` asks for a retry, the command stays pending, and so do later ones with the same sender and
 * target. The test fails where a server would park an action: if `decide` throws, if the target cannot decode the
 * command, or if a chain of actions exceeds 100 hops.
 */
export interface World {
  /** The current time. It starts at 2023-11-14T22:13:20Z. */
  readonly now: Date;
  /** The actions so far that were rejected or whose target was deleted, with or without `onFailure`. */
  readonly failures: ActionFailure[];
  /** Adds an entity kind. A test must add every kind that receives an action. */
  add<State, C, E, Reply>(entity: Entity<State, C, E, Reply>): Kind<State, C, E>;
  /** Moves the clock forward. It stops at each timer's time, and delivers all resulting actions there. */
  advance(ms: number): void;
  /**
   * Decides commands as one transaction, and delivers the resulting actions. It returns or throws what `Client.transact`
   * does, without a position. After an error, the world is unchanged. The default limits of a commit apply. Only the data
   * of events, actions and replies counts toward its size.
   */
  transact<const T extends readonly (AnyEntity | string)[]>(commands: TransactionCommands<T>): TransactionResult<T>;
}

/** The entities of one kind in a {@link World}. */
export interface Kind<State, C, E> {
  /** Decides a command, delivers the resulting actions until none is left, and returns the first command's outcome. */
  when(key: string, command: CommandInput<C>, context?: Partial<Pick<Context, "metadata">>): Outcome<State, C, E>;
  /** Returns the current state of an entity. */
  state(key: string): State;
  /** Returns the events of an entity since it was last deleted. */
  events(key: string): EntityEvent<E>[];
  /** Returns the pending timers of an entity, earliest first. */
  timers(key: string): PendingTimer[];
  /** Stops delivering actions to this kind, as in an outage of its handler. Timers and `when` still work. */
  pause(): void;
  /** Ends a pause, and delivers the pending actions. */
  resume(): void;
  /**
   * Delivers the timer of this name that was most recently cancelled or replaced, as if it had already fired. The command
   * is received no earlier than the timer was due, but the world's clock does not move.
   */
  deliverCancelled(key: string, name: string): void;
}

/** A timer that has not fired. `kind` and `key` identify the target of its command. */
export interface PendingTimer {
  name: string;
  at: Date;
  kind: string;
  key: string;
  command: string;
}

/** Returns a world without kinds. */
export function world(): World {
  return new Simulation();
}

const MAX_HOPS = 100;
/** A timer with at least this delay starts a new chain of actions. */
const NEW_CHAIN_DELAY_MS = 999;
const inheritedMetadata = ["actor", "correlation_id", "traceparent"];

interface Address {
  kind: string;
  key: string;
}

/** A command with its target. */
interface Envelope {
  id: string;
  to: Address;
  command: string;
  payload: Payload;
  metadata: Readonly<Record<string, string>>;
  due: number;
  /** The number of consecutive actions up to and including this one. */
  hops: number;
}

/** A stored action that sends a command. */
interface Message extends Envelope {
  from: Address;
  name: string;
  onFailure: string;
}

const pathOf = ({ kind, key }: Address) => `${kind}/${key}`;
const timerId = (owner: Address, name: string) => JSON.stringify([pathOf(owner), name]);
const describe = ({ command, from, to }: Message) => `the command ${command} from ${pathOf(from)} to ${pathOf(to)}`;

class Simulation implements World {
  #now = START_TIME_MS;
  #lastId = 0;
  readonly #models = new Map<string, Model>();
  #entities = new Map<string, Step>();
  readonly #paused = new Set<string>();
  /** The undelivered commands, oldest first. */
  #outbox: Message[] = [];
  /** The pending timers, earliest first. */
  #timers: Message[] = [];
  /** The most recently cancelled or replaced timer of each sender and name. */
  #cancelled = new Map<string, Message>();
  readonly #failures: ActionFailure[] = [];

  get now(): Date {
    return new Date(this.#now);
  }

  get failures(): ActionFailure[] {
    return [...this.#failures];
  }

  add<State, C, E, Reply>(entity: Entity<State, C, E, Reply>): Kind<State, C, E> {
    const model = modelOf(entity);
    const { kind } = model;
    if (this.#models.has(kind)) assert.fail(`the world already has the kind ${kind}`);
    this.#models.set(kind, model);
    return {
      when: (key, command, context = {}) => {
        checkMembers(command, ["type", "data"], "command");
        checkMembers(context, ["metadata"], "context");
        const { type, data } = command as { type: string; data?: unknown };
        const { metadata = {} } = context;
        const step = this.#decide({ id: this.#nextId(), to: { kind, key }, command: type, payload: model.encodeCommand(type, data), metadata, due: this.#now, hops: 0 });
        this.#settle();
        return step;
      },
      state: (key) => this.#entity({ kind, key }).replay() as State,
      events: (key) => this.#entity({ kind, key }).events.map((event) => model.readEvent(event) as EntityEvent<E>),
      timers: (key) => {
        const own = this.#timers.filter(({ from }) => from.kind === kind && from.key === key);
        return own.map(({ name, due, to, command }) => ({ name, at: new Date(due), ...to, command }));
      },
      pause: () => void this.#paused.add(kind),
      resume: () => {
        this.#paused.delete(kind);
        this.#settle();
      },
      deliverCancelled: (key, name) => {
        const id = timerId({ kind, key }, name);
        this.#outbox.push(this.#cancelled.get(id) ?? assert.fail(`${kind}/${key} has no cancelled or replaced timer ${JSON.stringify(name)}`));
        this.#cancelled.delete(id);
        this.#settle();
      },
    };
  }

  advance(ms: number): void {
    const end = this.#now + checkInteger(ms, "ms");
    do {
      this.#now = Math.min(this.#timers[0]?.due ?? end, end);
      this.#settle();
    } while (this.#now < end);
  }

  transact<const T extends readonly (AnyEntity | string)[]>(commands: TransactionCommands<T>): TransactionResult<T>;
  transact(commands: readonly TransactionCommand[]): TransactionResult {
    const encoded = encodeCommands(commands, defaults);
    if (encoded.length === 0) throw invalid("commands", "must contain at least one command");
    checkLimit("transaction_commands", encoded.length);
    const before = [new Map(this.#entities), [...this.#outbox], [...this.#timers], new Map(this.#cancelled)] as const;
    const [id, commit] = [this.#nextId(), new Commit()];
    let results;
    try {
      results = encoded.map(({ kind, key, command, payload, metadata, expectedRevision }, i) => {
        const result = this.#execute({ id: `${id}/${i}`, to: { kind, key }, command, payload, metadata, due: this.#now, hops: 0 }, expectedRevision, commit);
        if (!(result instanceof GestaError)) return result;
        throw new GestaError(result.code, result.message, { details: { ...result.details, command_index: String(i), command_kind: kind, command_key: key, command_name: command } });
      });
      commit.checkLimits();
    } catch (error) {
      [this.#entities, this.#outbox, this.#timers, this.#cancelled] = [before[0], [...before[1]], [...before[2]], before[3]];
      throw error;
    }
    this.#settle();
    return { results, position: "", repeated: false };
  }

  /** Decides a command of a transaction, and adds its decision to the transaction's commit. */
  #execute(envelope: Envelope, expected: bigint | undefined, commit: Commit): CommandResult | GestaError {
    const path = pathOf(envelope.to);
    const { gone, revision } = this.#entity(envelope.to);
    const own = commit.stream(path);
    if (gone || own.deleted) return new GestaError("gone", `entity ${path} has been deleted`);
    if (expected !== undefined && expected !== BigInt(revision)) {
      const stored = revision - own.events;
      const pending = own.events ? `, and earlier commands of the transaction would advance it to ${revision}` : "";
      return new GestaError("conflict", `entity ${path} is at revision ${stored}${pending}`, { details: { actual_revision: String(stored) } });
    }
    const step = this.#decide(envelope);
    const { decided } = step;
    if (decided instanceof Rejection) return new GestaError("rejected", decided.message, { details: { ...decided.details, rejection_code: decided.code } });
    if (!decided || decided instanceof Retry) return new GestaError("unavailable", `entity ${path} asked for a retry`);
    commit.add(path, decided);
    return { reply: step.reply, revision: step.revision, eventCount: step.revision - revision };
  }

  #nextId(): string {
    return `command-${++this.#lastId}`;
  }

  #entity(address: Address): Step {
    const model = this.#models.get(address.kind) ?? assert.fail(`cannot deliver a command to ${pathOf(address)}: add the kind ${address.kind} to the world`);
    return this.#entities.get(pathOf(address)) ?? new Step(model, [], 0);
  }

  /** Decides a command, and stores its events and actions. */
  #decide(envelope: Envelope): Step {
    const { id, to, command, payload, metadata, due } = envelope;
    const received = Math.max(this.#now, due); // a cancelled timer can be delivered before it is due
    const step = this.#entity(to).decide(command, payload, { key: to.key, id, metadata, now: new Date(received) });
    const { decided } = step;
    if (!decided || decided instanceof Rejection || decided instanceof Retry) return step;
    this.#entities.set(pathOf(to), step);
    this.#store(decided, envelope, received);
    if (decided.delete) this.#timers = this.#timers.filter(({ from }) => pathOf(from) !== pathOf(to));
    return step;
  }

  #store({ actions, events }: Accepted, cause: Envelope, received: number): void {
    const from = cause.to;
    const inherited = Object.fromEntries(Object.entries(cause.metadata).filter(([name]) => inheritedMetadata.includes(name)));
    const causationId = events.at(-1)?.stored.id || cause.id;
    for (const { name, what } of actions) {
      const replaced = name ? this.#timers.find((timer) => timer.name === name && pathOf(timer.from) === pathOf(from)) : undefined;
      if (replaced) {
        this.#cancelled.set(timerId(from, name), replaced);
        this.#timers.splice(this.#timers.indexOf(replaced), 1);
      }
      if (what.case !== "send") continue;
      const { kind, key, command, payload = NO_PAYLOAD, atUnixNanos, onFailure } = what.value;
      const due = Math.max(millisecondsOf(atUnixNanos), this.#now);
      const hops = due - received >= NEW_CHAIN_DELAY_MS ? 1 : cause.hops + 1;
      const metadata = { causation_id: causationId, ...inherited, ...what.value.metadata };
      const message = { id: this.#nextId(), from, to: { kind, key }, name, command, payload, metadata, onFailure, due, hops };
      if (hops > MAX_HOPS) assert.fail(`the server would refuse ${describe(message)}: it follows a chain of ${cause.hops} actions, which is probably an endless loop`);
      if (atUnixNanos === 0n) this.#outbox.push(message);
      else this.#timers.splice(this.#timers.findLastIndex((timer) => timer.due <= due) + 1, 0, message);
    }
  }

  /** Fires the timers that are due and delivers commands, until no further command can be delivered. */
  #settle(): void {
    do {
      while (this.#timers[0] && this.#timers[0].due <= this.#now) this.#outbox.push(...this.#timers.splice(0, 1));
    } while (this.#deliverNext());
  }

  /** Delivers the oldest command that can reach an outcome, and reports whether there was one. */
  #deliverNext(): boolean {
    const blocked = new Set<string>();
    for (const [i, message] of this.#outbox.entries()) {
      const pair = JSON.stringify([pathOf(message.from), pathOf(message.to)]);
      if (!this.#paused.has(message.to.kind) && !blocked.has(pair) && this.#deliver(message)) {
        this.#outbox.splice(i, 1); // #deliver only appends, so i is still valid
        return true;
      }
      blocked.add(pair);
    }
    return false;
  }

  /** Passes a command to its target. Returns false if the target asks for a retry. */
  #deliver(message: Message): boolean {
    if (this.#entity(message.to).gone) {
      this.#fail(message, "gone", reject("gone", "the entity has been deleted"));
      return true;
    }
    const park = (cause: unknown) => new Error(`the server would park ${describe(message)}: ${messageOf(cause)}`, { cause });
    let decided;
    try {
      ({ decided } = this.#decide(message));
    } catch (error) {
      throw park(error);
    }
    if (decided instanceof Rejection) {
      if (decided.code === "unknown_command" || (decided.code === "invalid" && decided.details.field)) throw park(decided);
      this.#fail(message, "rejected", decided);
    }
    return !(decided instanceof Retry);
  }

  /** Records the failure of a command, and sends its failure command if it has one. */
  #fail({ id, from, to, name, command, metadata, onFailure, hops }: Message, outcome: "rejected" | "gone", { code, message, details }: Rejection): void {
    const failure = { name, ...to, command, outcome, code, message, details: { ...details } };
    this.#failures.push({ actionId: id, ...failure });
    if (!onFailure) return;
    this.#outbox.push({
      id: this.#nextId(),
      from: to,
      to: from,
      name: "",
      command: onFailure,
      payload: encode({ action_id: id, ...failure }, "failure"),
      metadata: { ...metadata, causation_id: id },
      onFailure: "",
      due: this.#now,
      hops: hops + 1,
    });
  }
}
