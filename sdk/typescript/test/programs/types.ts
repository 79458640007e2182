// Assertions about inferred types. This file is compiled but not run.

import { bytes, Client, entity, reject } from "gestadb";
import { given } from "gestadb/testing";
import * as v from "valibot";
import { z } from "zod";

type Equal<A, B> = (<T>() => T extends A ? 1 : 2) extends <T>() => T extends B ? 1 : 2 ? true : false;
declare function expectType<Want>(): <Got>(value: Got, ...mismatch: Equal<Want, Got> extends true ? [] : [never]) => void;

const day = z.iso.date().transform((text) => new Date(text));

const loans = entity({
  kind: "loan",
  state: v.object({ count: v.number() }),
  initial: () => ({ count: 0 }),
  commands: { Lend: z.object({ until: day }), Return: z.object({}), Scan: bytes },
  events: { Lent: { 1: z.object({ days: z.number() }), 2: z.object({ until: day }) }, Returned: z.object({}) },
  decide(loan, command, context) {
    expectType<Date>()(context.now);
    if (command.type === "Return") return loan.count ? { events: [{ type: "Returned" }] } : reject("not_lent");
    if (command.type === "Scan") return { reply: command.data.length };
    expectType<Date>()(command.data.until);
    return { events: [{ type: "Lent", data: { until: "2030-01-01" } }], reply: { due: command.data.until } };
  },
  fold(loan, event) {
    if (event.type === "Lent" && event.version === 1) expectType<number>()(event.data.days);
    if (event.type === "Lent" && event.version === 2) expectType<Date>()(event.data.until);
    return loan;
  },
});

const db = new Client();
const { reply, revision } = await db.execute(loans, "a", { type: "Lend", data: { until: "2030-01-01" } });
expectType<{ due: string } | number | undefined>()(reply);
expectType<number>()(revision);
expectType<{ count: number }>()((await db.state(loans, "a")).state);
await db.execute(loans, "a", { type: "Return" });
await db.serve([loans], { service: "library" });

// @ts-expect-error: the command is unknown
await db.execute(loans, "a", { type: "Steal" });
// @ts-expect-error: the data is missing
await db.execute(loans, "a", { type: "Lend" });
// @ts-expect-error: a caller sends the schema's input type
await db.execute(loans, "a", { type: "Lend", data: { until: new Date() } });
// @ts-expect-error: an event without a version has the highest
given(loans, { type: "Lent", data: { days: 1 } });
given(loans, { type: "Lent", version: 1, data: { days: 1 } });

const base = { kind: "k", state: z.number(), initial: () => 0, commands: { Do: z.object({}) }, events: { Done: z.object({ n: z.number() }) } };
// @ts-expect-error: the event is unknown
entity({ ...base, decide: () => ({ events: [{ type: "Undone", data: { n: 1 } }] }), fold: (n) => n });
// @ts-expect-error: the event's data does not fit
entity({ ...base, decide: () => ({ events: [{ type: "Done", data: { n: "1" } }] }), fold: (n) => n });
// @ts-expect-error: decide must be synchronous
entity({ ...base, decide: async () => ({}), fold: (n) => n });
// @ts-expect-error: fold must return a state
entity({ ...base, decide: () => ({}), fold: () => "0" });
