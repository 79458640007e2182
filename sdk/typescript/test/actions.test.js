// Actions and timers: their encoding, the test kit's assertions, the world, and a real node.

import assert from "node:assert/strict";
import { test } from "node:test";

import { actionFailure, cancel, entity, reject, retryAfter, send, timer } from "gestadb";
import { given, server, world } from "gestadb/testing";
import { z } from "zod";

import { memoryLogger, timeoutMs } from "./support.js";

const hour = 3_600_000;
const now = new Date(1_700_000_000_000);
const run = (script) => ({ type: "Run", data: { script } });
const toB = (script, key = "k", options = {}) => send("b", key, run(script), options);
const after = (context, hours, name, script = name) => timer(name, new Date(context.now.getTime() + hours * hour), run(script));
const ran = (kind, key = "k") => kind.events(key).map((event) => event.data.script);

/** Returns a kind that records its commands. A script maps the context to actions or a refusal, and "delete" deletes. */
const scripted = (kind, scripts, overrides) =>
  entity({
    kind,
    state: z.object({}),
    initial: () => ({}),
    commands: { Run: z.object({ script: z.string() }), Failed: actionFailure },
    events: { Ran: z.object({ script: z.string(), now: z.coerce.date(), metadata: z.record(z.string(), z.string()) }) },
    sends: ["a", "b", "c"],
    fold: (state) => state,
    decide(_state, { type, data }, context) {
      const script = type === "Failed" ? `${data.key} ${data.code}` : data.script;
      const actions = scripts[script]?.(context) ?? [];
      if (actions instanceof Error) return actions;
      return { events: [{ type: "Ran", data: { script, now: context.now, metadata: context.metadata } }], actions, delete: script === "delete" };
    },
    ...overrides,
  });

const decide = (actions, overrides, script = "go") => given(scripted("a", { [script]: () => actions }, overrides)).when(run(script));

test("an action that cannot be encoded fails its command", () => {
  for (const [action, field] of [
    [run("x"), "actions.0"],
    [undefined, "actions.0"],
    [send("b", "k", "Run"), "actions.0.command"],
    [send("b", 1, run("x")), "actions.0.key"],
    [send("b", "k", { type: "Run", data: new Map() }), "actions.0.command.data"],
    [toB("x", "k", { onFailure: "Faild" }), "actions.0.options.onFailure"],
    [toB("x", "k", { on_failure: "Failed" }), "actions.0.options.on_failure"],
    [toB("x", "k", { metadata: { n: 1 } }), "actions.0.options.metadata.n"],
    [timer("t", now, { type: "Walk" }), "actions.0.command.type"],
    ...[hour, new Date(0), new Date(NaN), new Date("2300-01-01")].map((at) => [timer("t", at, run("x")), "actions.0.at"]),
    [cancel("\ud800"), "actions.0.name"],
  ]) {
    assert.throws(() => decide([action]), { code: "invalid", details: { field } });
  }
  assert.throws(() => scripted("a", {}, { sends: "a" }), { details: { field: "sends" } });
});

test("the kit refuses what the server refuses", () => {
  assert.throws(() => decide([cancel("t")], { sends: [] }), /sends is empty/);
  assert.throws(() => decide([], { decide: () => ({ actions: [cancel("t")] }) }), /no event/);
  assert.throws(() => decide(Array(101).fill(cancel("t"))), /101 actions/);
  assert.throws(() => decide([cancel("")]), /no name/);
  assert.throws(() => decide([cancel("é".repeat(129))]), /256 bytes/);
  assert.throws(() => decide([toB("x", "")]), /needs a kind, a key/);
  assert.throws(() => decide([send("d", "k", run("x"))]), /not in sends/);
  assert.throws(() => decide([send("b", "k", { type: "Run", data: new Uint8Array(65_537) })]), /65537 bytes/);
  assert.throws(() => decide([timer("t", now, run("x"))], {}, "delete"), /deletes the entity/);
  let calls = 0;
  assert.throws(() => given(scripted("a", { go: () => [cancel(`t${calls++}`)] })).when(run("go")), /not deterministic/);
});

test("assertions on actions", () => {
  const first = toB("x", "k", { onFailure: "Failed", metadata: { a: "b" } });
  const second = timer("t", new Date(now.getTime() + hour), run("y"), { to: { kind: "b", key: "k" } });
  const outcome = decide([first, second, cancel("u")]);
  outcome.sends("b", "k", run("x")).setsTimer("t", hour, run("y")).cancels("u").actions(first, second, cancel("u"));
  for (const mismatch of [
    () => outcome.sends("b", "k", run("y")),
    () => outcome.sends("b", "j", run("x")),
    () => outcome.setsTimer("t", 1, run("y")),
    () => outcome.cancels("t"),
    () => outcome.actions(second, first, cancel("u")),
    () => outcome.actions(toB("x"), second, cancel("u")),
    () => decide(reject("no")).actions(),
  ]) {
    assert.throws(mismatch, assert.AssertionError);
  }
});

test("actionFailure validates its data", () => {
  const scenario = given(scripted("a", {}));
  const data = { kind: "b", key: "k", command: "Run", outcome: "gone" };
  scenario.when({ type: "Failed", data }).actions();
  for (const member of ["key", "outcome", "details"]) scenario.when({ type: "Failed", data: { ...data, [member]: 1 } }).rejects("invalid", { field: `data.${member}` });
  scenario.when({ type: "Failed" }).rejects("invalid");
});

test("a world fires timers in order", () => {
  const w = world();
  const set = (c) => [after(c, 3, "x", "old"), after(c, 2, "x"), after(c, 2, "y"), after(c, -1, "", "overdue")];
  const a = w.add(scripted("a", { set, x: (c) => [after(c, 1, "z")] }));
  a.when("k", run("set"));
  assert.deepEqual(a.timers("k"), ["x", "y"].map((name) => ({ name, at: new Date(now.getTime() + 2 * hour), kind: "a", key: "k", command: "Run" })));
  a.deliverCancelled("k", "x");
  assert.deepEqual(w.now, now);
  w.advance(4 * hour);
  assert.deepEqual(a.events("k").map(({ data }) => `${data.script} ${(data.now - now) / hour}`), ["set 0", "overdue 0", "old 3", "x 2", "y 2", "z 3"]);
  assert.throws(() => a.deliverCancelled("k", "x"), /no cancelled or replaced timer/);
  a.when("k", run("set"));
  a.when("k", run("delete")).deletes();
  assert.deepEqual(a.timers("k"), []);
});

test("a world reports failures", () => {
  const w = world();
  const a = w.add(scripted("a", { go: () => [toB("no", "k", { onFailure: "Failed", metadata: { n: "1" } }), toB("x", "old", { onFailure: "Failed" }), toB("no")] }));
  w.add(scripted("b", { no: () => reject("refused", "no", { why: "test" }) })).when("old", run("delete"));
  a.when("k", run("go"), { metadata: { actor: "ann", private: "x" } });
  assert.deepEqual(ran(a), ["go", "k refused", "old gone"]);
  assert.deepEqual(w.failures.map((failure) => failure.outcome), ["rejected", "gone", "rejected"]);
  assert.deepEqual(w.failures[0].details, { why: "test" });
  assert.deepEqual(a.events("k")[1].data.metadata, { actor: "ann", n: "1", causation_id: w.failures[0].actionId });
});

test("a world keeps the order of a pair through pauses and retries", () => {
  const w = world();
  const a = w.add(scripted("a", { go: () => [toB("slow"), toB("next"), toB("other", "j")] }));
  const b = w.add(scripted("b", { slow: (c) => (c.now - now < hour ? retryAfter(1) : []) }));
  b.pause();
  a.when("k", run("go"));
  assert.deepEqual(ran(b, "j"), []);
  b.resume();
  assert.deepEqual([ran(b), ran(b, "j")], [[], ["other"]]);
  w.advance(hour);
  assert.deepEqual(ran(b), ["slow", "next"]);
});

test("a world fails where the server parks an action", () => {
  for (const [action, message] of [
    [send("b", "k", { type: "Walk" }), /would park .* no command/],
    [toB(1), /would park .*data\.script/],
    [toB("crash"), /would park .*crashed/],
    [toB("loop"), /chain of 100 actions/],
    [send("c", "k", run("x")), /add the kind c/],
  ]) {
    const w = world();
    w.add(scripted("b", { crash: () => assert.fail("crashed"), loop: () => [toB("loop")] }));
    assert.throws(() => w.add(scripted("a", { go: () => [action] })).when("k", run("go")), message);
  }
});

test("a timer starts a new chain of actions", () => {
  const w = world();
  const a = w.add(scripted("a", { tick: (c) => [after(c, 1, "tick")] }));
  a.when("k", run("tick"));
  w.advance(101 * hour);
  assert.equal(a.events("k").length, 102);
});

test("a real node delivers actions, and fires timers when its clock is advanced", async (t) => {
  const node = await server({ client: { timeoutMs, logger: memoryLogger() } });
  t.after(() => node.stop());
  const db = node.client;
  const go = (c) => [toB("no", "k", { onFailure: "Failed" }), after(c, 1, "due"), after(c, 1, "never"), cancel("never")];
  const a = scripted("a", { go, due: () => [toB("done")] });
  const serving = db.serve([a, scripted("b", { no: () => reject("refused") })], { service: "actions" });
  const scripts = async (topic) => (await db.read({ topic, key: "k" }).toArray()).map((event) => event.data.script);

  await db.execute(a, "k", run("go"));
  const start = await node.advance(0);
  assert.deepEqual(await scripts("a"), ["go", "k refused"]);
  assert.ok((await node.advance(hour)) > start);
  assert.deepEqual([await scripts("a"), await scripts("b")], [["go", "k refused", "due"], ["done"]]);
  await db.close();
  await serving;
});
