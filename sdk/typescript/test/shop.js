// The builds of a small application. As a program, it starts the build VERSION, and kills itself at STEP.
//
//   node shop.js VERSION [STEP]

import { fileURLToPath } from "node:url";

import { entity, start } from "gestadb";
import { z } from "zod";

import { Startup } from "../dist/startup.js";

export const saved = z.object({ name: z.string(), at: z.date() });

/** Returns the options of `start`. Each version has its own state version, and writes its number into the view. */
export function shop(version, changes = {}) {
  const items = entity({
    kind: "item",
    stateVersion: version,
    state: saved.partial(),
    initial: () => ({}),
    commands: { Save: saved },
    events: { Saved: saved },
    decide: (_, { data }) => ({ events: [{ type: "Saved", data }] }),
    fold: (_, { data }) => data,
    ...changes,
  });
  const resources = `
{kind: view, name: items, topic: item, with_state: true, history: true,
 columns: [name, at, build${version}: {value: "${version}", type: integer}]}
---
{kind: unique, name: name, topic: item, value: state.name}`;
  return { service: "shop", build: String(version), kinds: [items], resources };
}

if (process.argv[1] === fileURLToPath(import.meta.url)) {
  const [version, step] = process.argv.slice(2);
  const kill = () => process.kill(process.pid, "SIGKILL");
  if (step === "applied") Startup.prototype.responded = kill;
  const db = await start({ ...shop(Number(version)), onAttach: step === "attached" ? kill : undefined });
  if (step === "ready") kill();
  await db.close();
}
