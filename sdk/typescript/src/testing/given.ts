import assert from "node:assert";
import { inspect } from "node:util";

import { type Action, type ActionCommand, cancel, send, timer } from "../actions.js";
import { ignore } from "../changes.js";
import { checkMembers, decode, type Payload } from "../codec.js";
import { difference } from "../compare.js";
import type { CommandInput, Context, EventInput } from "../definition.js";
import { type Entity, modelOf } from "../entity.js";
import { GestaError, reject, Rejection, Retry } from "../errors.js";
import type { NewEvent } from "../events.js";
import type { Event } from "../gen/gesta/v1/event_pb.js";
import type { Accepted, Model } from "../model.js";
import { protoOf } from "../proto-codec.js";
import { describeAction, refusal } from "./actions.js";

/** @internal The default time of a command. */
export const START_TIME_MS = 1_700_000_000_000;

/** An entity with a history. It is immutable, so several tests can share one. */
export interface Scenario<State, C, E> {
  /** Decides a command. `context` overrides what `decide` receives by default. */
  when(command: CommandInput<C>, context?: Partial<Pick<Context, "key" | "id" | "metadata" | "now">>): Outcome<State, C, E>;
  /** Asserts the entity's state. */
  state(expected: State): this;
}

/** The outcome of a command. Each assertion throws an AssertionError on a mismatch, and `when` sends the next command. */
export interface Outcome<State, C, E> extends Scenario<State, C, E> {
  /** Asserts that the command was accepted with exactly these events. Envelope members are compared only if given. */
  emits(...events: EventInput<E>[]): this;
  /** Asserts that the command was accepted with this reply, or with none if it is undefined. */
  replies(reply: unknown): this;
  /** Asserts that the command was rejected with this code and at least these details. Malformed data has the code "invalid". */
  rejects(code: string, details?: Parameters<typeof reject>[2]): this;
  /** Asserts that `decide` asked for a retry. */
  retries(): this;
  /** Asserts that the command deleted the entity. */
  deletes(): this;
  /** Asserts that an action sends this command immediately. Its options are not compared. */
  sends(kind: string, key: string, command: ActionCommand): this;
  /** Asserts that an action sets this timer, which is due `afterMs` after `context.now`. Its options are not compared. */
  setsTimer(name: string, afterMs: number, command: ActionCommand): this;
  /** Asserts that an action cancels the timer of this name. */
  cancels(name: string): this;
  /** Asserts that the command was accepted with exactly these actions in this order, which may be none. */
  actions(...actions: Action[]): this;
}

/**
 * Starts a given/when/then test, which needs no server. Each command is decided on a replayed state, again on the same
 * state, and on a state that is restored from a snapshot. The test fails if the decisions or the resulting states
 * differ, if `decide` modifies the state, or if the server would refuse the decision's actions.
 */
export function given<State, C, E, Reply>(entity: Entity<State, C, E, Reply>, ...history: NoInfer<EventInput<E>>[]): Scenario<State, C, E> {
  const model = modelOf(entity);
  const events = (history as unknown[] as NewEvent[]).map((event, i) => model.writeEvent(event, `history.${i}`).stored);
  return new Step(model, events, 0);
}

/** @internal */
export type Decided = Accepted | Rejection | Retry;

/** @internal The implementation of Scenario and Outcome. */
export class Step {
  constructor(
    private readonly model: Model,
    /** The events since the last deletion. */
    readonly events: readonly Event[],
    /** The revision of the last tombstone, or 0. */
    private readonly deletedAt: number,
    readonly decided?: Decided,
    /** The name, key and time of the command that was decided. */
    private readonly context = { type: "", key: "", now: 0 },
  ) {}

  /** Whether the entity has been deleted and cannot be recreated. */
  get gone(): boolean {
    return this.deletedAt > 0 && !this.model.definition.newLife;
  }

  get revision(): number {
    return this.deletedAt + this.events.length;
  }

  /** The reply of the accepted command, as its caller receives it. */
  get reply(): unknown {
    const { reply } = this.#accepted();
    return reply && this.model.readReply(reply);
  }

  when(command: { type: string; data?: unknown }, overrides: Partial<Context> = {}): Step {
    checkMembers(command, ["type", "data"], "command");
    return this.decide(command.type, this.model.encodeCommand(command.type, command.data), overrides);
  }

  /** Decides an encoded command. */
  decide(type: string, payload: Payload, { key = "key", id = "command", metadata = {}, now = new Date(START_TIME_MS) }: Partial<Context>): Step {
    const { model, revision } = this;
    if (this.gone) assert.fail("the entity is deleted; the server returns gone unless the kind sets newLife");
    const context = { type, key, now: new Date(now).getTime() };
    const decide = (state: unknown) => model.decide(state, type, payload, { kind: model.kind, key, id, revision, metadata: { ...metadata }, now: new Date(now) });

    const state = this.replay();
    const snapshot = model.writeState(state, revision);
    const decided = decide(state);
    assertSame(state, model.loadState(snapshot), "decide modified the state");
    assertSame(describe(model, decide(state)), describe(model, decided), "decide is not deterministic");
    const restored = model.loadState(snapshot);
    assertSame(describe(model, decide(restored)), describe(model, decided), "the decision differs on a state that is restored from a snapshot");
    if (decided instanceof Rejection || decided instanceof Retry) return new Step(model, this.events, this.deletedAt, decided, context);
    const refused = refusal(decided, model.description.sends);
    if (refused) assert.fail(`the server would refuse the decision for ${type} of ${model.kind}/${key}: ${refused}`);

    const stored = decided.events.map((event) => event.stored);
    const ids = stored.map((event) => event.id).filter(Boolean);
    if (new Set(ids).size < ids.length) assert.fail("the decision has duplicate event IDs, which the server rejects");
    const next = new Step(model, [...this.events, ...stored], this.deletedAt, decided, context);
    const folded = stored.reduce((s, event) => model.replay(s, event), restored);
    assertSame(folded, next.replay(), "the state after a snapshot differs from the replayed state");
    return decided.delete ? new Step(model, [], revision + stored.length + 1, decided, context) : next;
  }

  /** Returns the state after the history, and checks that it is deterministic and can be stored. */
  replay(): unknown {
    const { model } = this;
    const replay = () => this.events.reduce((state, event) => model.replay(state, event), model.initial());
    // Comparing with a snapshot also detects an initial state that is shared between entities and modified by fold.
    const first = model.loadState(model.writeState(replay(), 0));
    const second = replay();
    assertSame(second, first, "initial or fold is not deterministic");
    return second;
  }

  state(expected: unknown): this {
    assertSame(this.replay(), expected, "unexpected state");
    return this;
  }

  emits(...events: NewEvent[]): this {
    const decided = this.#accepted().events;
    const actual = decided.map(({ stored }, i) => describeEvent(this.model, stored, events[i] ?? {}));
    const expected = events.map((event, i) => {
      const { stored, emitted } = this.model.writeEvent(event, `events.${i}`);
      const other = decided[i];
      // The same data may have received another random default.
      const same = other && difference(decode(emitted), decode(other.emitted), "$") === undefined;
      return describeEvent(this.model, same ? { ...stored, data: other.stored.data } : stored, event);
    });
    assertSame(actual, expected, "unexpected events");
    return this;
  }

  replies(reply: unknown): this {
    const { model } = this;
    const expected = reply === undefined ? undefined : model.readReply(model.writeReply(this.context.type, reply, ignore));
    assertSame(this.reply, expected, "unexpected reply");
    return this;
  }

  rejects(code: string, details?: Parameters<typeof reject>[2]): this {
    const { decided } = this;
    if (!(decided instanceof Rejection) || decided.code !== code) this.#fail(`the rejection ${code}`);
    assertSame(decided.details, { ...decided.details, ...reject(code, "", details).details }, "unexpected details");
    return this;
  }

  retries(): this {
    if (!(this.decided instanceof Retry)) this.#fail("a retry");
    return this;
  }

  deletes(): this {
    if (!this.#accepted().delete) this.#fail("a deletion");
    return this;
  }

  sends(kind: string, key: string, command: ActionCommand): this {
    return this.#hasAction(send(kind, key, command), ["metadata", "onFailure"]);
  }

  setsTimer(name: string, afterMs: number, command: ActionCommand): this {
    return this.#hasAction(timer(name, new Date(this.context.now + afterMs), command), ["to", "metadata", "onFailure"]);
  }

  cancels(name: string): this {
    return this.#hasAction(cancel(name), []);
  }

  actions(...actions: Action[]): this {
    const actual = this.#accepted().actions.map((action) => describeAction(action));
    assertSame(actual, actions.map((action) => this.#describeExpected(action, [])), "unexpected actions");
    return this;
  }

  #hasAction(action: Action, omitted: readonly string[]): this {
    const { actions } = this.#accepted();
    const expected = this.#describeExpected(action, omitted);
    if (actions.every((actual) => difference(describeAction(actual, omitted), expected, "$") !== undefined)) this.#fail(`the action ${show(expected)}`);
    return this;
  }

  #describeExpected(action: Action, omitted: readonly string[]): object {
    return describeAction(this.model.encodeAction(action, this.context.key, "action"), omitted);
  }

  #accepted(): Accepted {
    const { decided } = this;
    if (!decided || decided instanceof Rejection || decided instanceof Retry) this.#fail("the command to be accepted");
    return decided;
  }

  #fail(expected: string): never {
    if (!this.decided) throw new GestaError("invalid", "call when() before asserting an outcome");
    assert.fail(`expected ${expected}, got ${show(describe(this.model, this.decided))}`);
  }
}

const show = (value: unknown) => inspect(value, { depth: null });

function describe(model: Model, decided: Decided): object {
  if (decided instanceof Rejection) return { rejection: decided.code, message: decided.message, details: decided.details };
  if (decided instanceof Retry) return { retryAfterMs: decided.delayMs, message: decided.message };
  const actions = decided.actions.length > 0 && { actions: decided.actions.map((action) => describeAction(action)) };
  const events = decided.events.map(({ stored, emitted }) => describeEvent(model, { ...stored, ...emitted }));
  return { events, ...actions, reply: decided.reply && model.readReply(decided.reply), delete: decided.delete };
}

/** Describes an event as it is stored. With `only`, it omits the envelope members that `only` lacks. */
function describeEvent(model: Model, event: Event, only?: object): object {
  const { id, source, metadata, tags, time } = event;
  const envelope = Object.entries({ id, source, metadata, tags, time: time && `${time.seconds}s ${time.nanos}ns` });
  const shown = envelope.filter(([name, value]) => (only ? name in only : Object.keys(value ?? "").length > 0));
  const data = protoOf(model.eventSchema(event.type, event.schemaVersion, "")) ? model.readEvent(event).data : decode(event);
  return { type: event.type, version: event.schemaVersion, data, ...Object.fromEntries(shown) };
}

function assertSame(actual: unknown, expected: unknown, problem: string): void {
  const path = difference(actual, expected, "$");
  if (path === undefined) return;
  const message = `${problem} (at ${path})\nactual: ${show(actual)}\nexpected: ${show(expected)}`;
  throw new assert.AssertionError({ message, actual, expected, operator: "deepStrictEqual" });
}
