// If decide modifies the state and accepts the command, start undoes the change and warns.

import assert from "node:assert/strict";
import { test } from "node:test";

import { create } from "@bufbuild/protobuf";
import { entity } from "gestadb";
import { z } from "zod";

import { decode } from "../dist/codec.js";
import { TaskBase, TaskSchema } from "../dist/gen/gesta/v1/runtime_pb.js";
import { Worker } from "../dist/worker.js";

const added = { type: "Added", data: {} };

// decide modifies the state from the revision `from`, and `wrongInputs` decisions see a change.
for (const options of [
  { from: 0 },
  { from: 0, shared: { n: 0, padding: "" } },
  { from: 0, events: [] },
  { from: 50 },
  { from: 0, padding: 1000 },
  { from: 50, padding: 1000, wrongInputs: 4 },
  { from: 50, padding: 1000, everyState: true },
  { from: 1000, warnings: 0 },
  { from: 1000, started: false, warnings: 0 },
  { from: 0, started: false, wrongInputs: 59, warnings: 0 },
]) {
  test(`an accepted decide modifies the state: ${JSON.stringify(options)}`, () => {
    const { from, shared, everyState, events = [added, added], padding = 0, started = true } = options;
    let wrongInputs = 0;
    let warnings = 0;
    const { model } = entity({
      kind: "count",
      state: z.object({ n: z.number(), padding: z.string() }),
      initial: () => shared ?? { padding: "", n: 0 },
      commands: { Add: z.unknown() },
      events: { Added: z.object({}) },
      decide(state, _, { revision }) {
        if (state.n !== revision) wrongInputs++;
        if (revision >= from) state.n++;
        return { events };
      },
      fold: ({ n }) => ({ padding: "x".repeat(padding), n: n + 1 }),
    });
    const logger = { warn: () => warnings++, error: assert.fail };
    const worker = new Worker(new Map([["count", model]]), Infinity, logger, { strict: true, started });
    const commands = Array.from({ length: 60 }, (_, i) => ({ name: "Add", returnState: i % 10 === 9 }));
    const task = create(TaskSchema, { kind: "count", session: 1n, base: TaskBase.COLD, commands, everyState });
    const accepted = worker.process(task).decisions.map(({ outcome }) => outcome.value);
    const states = accepted.flatMap(({ earlierStates, state }) => earlierStates.concat(state ?? []));
    assert.equal(states.length, everyState ? 120 : 6);
    if (started) for (const state of states) assert.equal(decode(state).n, Number(state.revision));
    assert.equal(wrongInputs, options.wrongInputs ?? 0);
    assert.equal(warnings, options.warnings ?? 1);
  });
}
