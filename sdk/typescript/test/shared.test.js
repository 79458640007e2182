import assert from "node:assert/strict";
import { test } from "node:test";

import { create } from "@bufbuild/protobuf";
import { entity, reject, retryAfter } from "gestadb";
import { z } from "zod";

import { TaskBase, TaskSchema } from "../dist/gen/gesta/v1/runtime_pb.js";
import { Worker } from "../dist/worker.js";

const fresh = () => ({ items: [1], seen: new Set([1]), byName: new Map([["a", [1]]]), at: new Date(0) });
const items = z.array(z.number());
const state = z.object({ items, seen: z.set(z.number()), byName: z.map(z.string(), items), at: z.date() });

function modify(s) {
  s.items.push(2);
  s.seen.add(2);
  s.byName.get("a").pop();
  s.byName.clear();
  s.at.setTime(2);
  s.extra = 2;
  delete s.items;
}

test("a shared initial state keeps its content and its identity after a command without effect", () => {
  const shared = fresh();
  for (const initial of [() => shared, () => ({ ...shared })]) {
    for (const end of [() => reject("no"), () => retryAfter(1), () => assert.fail()]) {
      const received = [];
      const decide = (s) => {
        received.push([globalThis.structuredClone(s), s.items === shared.items]);
        modify(s);
        return end();
      };
      const types = { state, commands: { Put: z.unknown() }, events: { Put: z.unknown() } };
      const { model } = entity({ kind: "box", ...types, initial, decide, fold: (s) => s });
      const worker = new Worker(new Map([["box", model]]), Infinity, { error: () => undefined });
      const task = { id: 1n, kind: "box", session: 1n, base: TaskBase.COLD, commands: Array(2).fill({ name: "Put" }) };
      for (const key of ["a", "b"]) worker.process(create(TaskSchema, { ...task, key }));
      assert.deepEqual(received, Array(4).fill([fresh(), true]));
    }
  }
});
