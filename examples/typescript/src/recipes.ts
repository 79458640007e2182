// The TypeScript code of the application guides in docs/guides.

import { createHmac } from "node:crypto";

import { actionFailure, cancel, type Client, entity, reject, send, timer } from "gestadb";
import { z } from "zod";

const add = z.object({ amount: z.int() });

export const wallets = entity({
  kind: "wallet",
  strict: true,
  stateVersion: 1,
  state: z.object({ balance: z.int() }),
  initial: () => ({ balance: 0 }),
  commands: { Add: add, Charge: z.object({ order: z.string(), amount: z.int() }) },
  events: { Added: add },
  sends: ["order"],
  decide({ balance }, { type, data }) {
    const amount = type === "Charge" ? -data.amount : data.amount;
    if (balance + amount < 0) return reject("insufficient_funds", `the balance is ${balance}`);
    const actions = type === "Charge" ? [send("order", data.order, { type: "Charged" })] : [];
    return { events: [{ type: "Added", data: { amount } }], actions };
  },
  fold: ({ balance }, event) => ({ balance: balance + event.data.amount }),
});

/** Moves money between two wallets atomically. */
export async function transfer(db: Client, from: string, to: string, amount: number, requestId: string) {
  const debit = { entity: wallets, key: from, command: { type: "Add", data: { amount: -amount } } } as const;
  const credit = { entity: wallets, key: to, command: { type: "Add", data: { amount } } } as const;
  await db.transact([debit, credit], { id: requestId });
}

/** Adds money. Returns the balance in the view "wallets", once the subscription "statements" has the write. */
export async function topUp(db: Client, key: string, amount: number) {
  const write = await db.execute(wallets, key, { type: "Add", data: { amount } });
  await db.waitForSubscription("statements", write);
  return db.query("select balance from wallets where key = ?", [key]);
}

const place = z.object({ wallet: z.string(), amount: z.int() });

export const orders = entity({
  kind: "order",
  strict: true,
  stateVersion: 1,
  state: place.extend({ status: z.string() }),
  initial: () => ({ wallet: "", amount: 0, status: "" }),
  commands: { Place: place, Charged: z.object({}), ChargeFailed: actionFailure, Expire: z.object({}) },
  events: { Placed: place, Ended: z.object({ status: z.string() }) },
  sends: ["wallet", "order"],
  decide({ wallet, amount, status }, { type, data }, { key, now }) {
    const ended = (status: string) => [{ type: "Ended" as const, data: { status } }];
    if (type === "Place" && !status) {
      const charge = { type: "Charge", data: { order: key, amount: data.amount } };
      const deadline = timer("deadline", new Date(now.getTime() + 15 * 60_000), { type: "Expire" });
      const actions = [send("wallet", data.wallet, charge, { onFailure: "ChargeFailed" }), deadline];
      return { events: [{ type: "Placed", data }], actions };
    }
    if (type !== "Place" && status === "paying") {
      return { events: ended(type === "Charged" ? "paid" : "failed"), actions: [cancel("deadline")] };
    }
    if (type === "Charged") { // too late
      return { events: ended("refunded"), actions: [send("wallet", wallet, { type: "Add", data: { amount } })] };
    }
    return {}; // the command no longer matters
  },
  fold: (order, event) => ({ ...order, status: "paying", ...event.data }),
});

const claim = z.object({ taken: z.boolean() });

export const addresses = entity({
  kind: "address",
  strict: true,
  stateVersion: 1,
  state: claim,
  initial: () => ({ taken: false }),
  commands: { Claim: claim },
  events: { Claimed: claim },
  decide({ taken }, { data }) {
    if (taken && data.taken) return reject("taken", "the address belongs to another member");
    return { events: [{ type: "Claimed", data }] };
  },
  fold: (_address, event) => event.data,
});

export const members = entity({
  kind: "member",
  strict: true,
  stateVersion: 1,
  state: z.object({ email: z.string() }),
  initial: () => ({ email: "" }),
  commands: { SetEmail: z.object({ old: z.string(), new: z.string() }) },
  decide({ email }, { data }) {
    // A member must not release the address of another.
    if (data.old !== email) return reject("changed", "the member has another address");
    return { events: [{ type: "EmailSet", data: { email: data.new } }] };
  },
  events: { EmailSet: { 0: z.object({ address: z.string() }), 1: z.object({ email: z.string() }) } },
  fold: (_member, event) => ({ email: event.version === 0 ? event.data.address : event.data.email }),
});

const secret = "example"; // an application reads it from its configuration
const addressKey = (email: string) => createHmac("sha256", secret).update(email.toLowerCase()).digest("hex");

/** Assigns a member an address that no other member has. Either address may be empty. */
export async function changeEmail(db: Client, member: string, from: string, to: string, requestId?: string) {
  const claim = (email: string, taken: boolean) =>
    email ? [{ entity: addresses, key: addressKey(email), command: { type: "Claim", data: { taken } } } as const] : [];
  const set = { entity: members, key: member, command: { type: "SetEmail", data: { old: from, new: to } } } as const;
  await db.transact([set, ...claim(from, false), ...claim(to, true)], { id: requestId });
}

/** Releases a member's address, and erases the member. */
export async function forget(db: Client, member: string) {
  const { state } = await db.state(members, member);
  if (state.email) await changeEmail(db, member, state.email, "");
  return db.erase(members, member);
}
