// The compiler refuses to start a kind that certainly omits the version of an event that has several.

import { type Client, type Decision, entity, reject, start } from "gestadb";
import { z } from "zod";

const empty = z.object({});
const events = { Single: empty, Numbered: { 3: empty }, Several: { 0: empty, 1: empty } };
const base = { kind: "k", state: z.number(), initial: () => 0, commands: { Do: empty }, events, fold: () => 0 };

const named = entity({
  ...base,
  decide(n) {
    if (n < 0) return reject("negative");
    if (n === 0) return {};
    return { events: [{ type: "Single" }, { type: "Numbered" }, { type: "Several", version: 0 }] };
  },
});
const silent = entity({ ...base, decide: () => ({ reply: 1 }) });
const annotated = entity({ ...base, decide: (): Decision<typeof events> => ({}) });
const omitted = entity({ ...base, decide: () => ({ events: [{ type: "Several" }] }) });
const mixed = entity({ ...base, decide: (n) => (n ? {} : { events: [{ type: "Several", version: 0 }, { type: "Several" }] }) });

// Without `start`, an omitted version does not make a kind's type incompatible.
const explicit = entity({ ...base, decide: () => ({ events: [{ type: "Several", version: 0 }] }) });
export const exchanged: [typeof explicit, typeof omitted] = [omitted, explicit];

export async function check(db: Client) {
  await start({ service: "s", kinds: [named, silent, annotated] });
  await db.serve([omitted, mixed], { service: "s" });
  // @ts-expect-error -- the version is missing
  await start({ service: "s", kinds: [named, omitted] });
  // @ts-expect-error -- the version is missing in one of two events
  await start({ service: "s", kinds: [mixed] });
}
