// The kind "account" of the conformance scripts. It is the bank example with more commands: DepositEach, Crash, Annotate, and those for actions.

import { actionFailure, cancel, entity, type EntityEvent, type EventInput, reject, send, timer } from "gestadb";
import { z } from "zod";

const state = z.object({
  owner: z.string(),
  limit: z.int(), // overdraft limit
  balance: z.int(),
  holds: z.record(z.string(), z.int()), // reserved amounts, by hold ID
});
type Account = z.infer<typeof state>;

const amount = z.object({ amount: z.int() });
const holdId = z.object({ id: z.string().refine((id) => id !== "__proto__", "is reserved") });
const hold = holdId.extend(amount.shape);
const named = z.object({ name: z.string() });
const nothing = z.object({});

const commands = {
  Open: z.object({ owner: z.string(), limit: z.int().default(0) }),
  Deposit: amount,
  Withdraw: amount,
  Hold: hold,
  Capture: holdId,
  Release: holdId,
  Close: nothing,
  DepositEach: z.object({ amounts: z.array(z.int()) }),
  Crash: z.object({ in: z.string() }),
  Annotate: z.object({ "note.text": z.string(), labels: z.record(z.string(), z.string()), limits: z.record(z.string(), amount), lines: z.array(amount) }),
  Transfer: amount.extend({ to: z.string() }),
  TransferFailed: actionFailure,
  Schedule: amount.extend({ name: z.string(), after_ms: z.int(), to: z.string().optional() }),
  Unschedule: z.object({ names: z.array(z.string()) }),
};

const events = {
  // Version 1 is from before accounts had limits. New events get the highest version.
  Opened: { 1: z.object({ owner: z.string() }), 2: z.object({ owner: z.string(), limit: z.int() }) },
  Deposited: amount,
  Withdrawn: amount,
  Held: hold,
  Captured: holdId,
  Released: holdId,
  Closed: nothing,
  Crashed: nothing,
  TransferReturned: z.object({ to: z.string(), code: z.string() }),
  Scheduled: named,
  Unscheduled: named,
};

export const accounts = entity({
  kind: "account",
  state,
  stateVersion: 1,
  initial: () => ({ owner: "", limit: 0, balance: 0, holds: {} }),
  commands,
  events,
  sends: ["account"],
  fold,
  decide(account, { type, data }, { key, now }) {
    if (type === "DepositEach") return { events: data.amounts.map((amount) => ({ type: "Deposited" as const, data: { amount } })) };
    if (type === "Annotate") return { reply: data["note.text"] };
    if (type === "Crash") {
      if (data.in === "decide") throw new Error("crashed in decide");
      return { events: [{ type: "Deposited", data: { amount: 1 } }, { type: "Crashed" }] };
    }
    if (type === "TransferFailed") return { events: [{ type: "TransferReturned", data: { to: data.key, code: data.code } }] };
    if (type === "Schedule") {
      const { name, amount } = data;
      const to = data.to ? { kind: "account", key: data.to } : undefined;
      const deposit = timer(name, new Date(now.getTime() + data.after_ms), { type: "Deposit", data: { amount } }, { to });
      return { events: [{ type: "Scheduled", data: { name } }], actions: [deposit] };
    }
    if (type === "Unschedule") return { events: data.names.map((name) => ({ type: "Unscheduled" as const, data: { name } })), actions: data.names.map(cancel) };
    if (type === "Open") {
      if (account.owner) return reject("already_open", `account is already open for ${account.owner}`);
      if (!data.owner || data.limit < 0) return reject("invalid_owner", "an owner and a non-negative limit are required");
      return accept(account, { type: "Opened", version: 2, data });
    }
    if (!account.owner) return reject("not_open", "account is not open");
    switch (type) {
      case "Deposit":
        return checkPositive(data.amount) ?? accept(account, { type: "Deposited", version: 0, data });
      case "Withdraw":
        return checkCovered(account, data.amount) ?? accept(account, { type: "Withdrawn", version: 0, data });
      case "Transfer": {
        const { to, amount } = data;
        const deposit = send("account", to, { type: "Deposit", data: { amount } }, { onFailure: "TransferFailed", metadata: { from: key } });
        return checkCovered(account, amount) ?? { events: [{ type: "Withdrawn", data: { amount } }], actions: [deposit] };
      }
      case "Hold":
        return checkCovered(account, data.amount) ?? checkUnused(account, data.id) ?? accept(account, { type: "Held", version: 0, data });
      case "Capture":
        return checkHeld(account, data.id) ?? accept(account, { type: "Captured", version: 0, data });
      case "Release":
        return checkHeld(account, data.id) ?? accept(account, { type: "Released", version: 0, data });
      case "Close":
        return checkEmpty(account) ?? { events: [{ type: "Closed" }], delete: true };
    }
  },
});

function fold(account: Account, event: EntityEvent<typeof events>): Account {
  switch (event.type) {
    case "Opened":
      return { ...account, owner: event.data.owner, limit: event.version === 1 ? 0 : event.data.limit };
    case "Deposited":
      return { ...account, balance: account.balance + event.data.amount };
    case "Withdrawn":
      return { ...account, balance: account.balance - event.data.amount };
    case "Held":
      return { ...account, holds: { ...account.holds, [event.data.id]: event.data.amount } };
    case "Captured":
      return { ...release(account, event.data.id), balance: account.balance - (account.holds[event.data.id] ?? 0) };
    case "Released":
      return release(account, event.data.id);
    case "Closed":
    case "TransferReturned":
    case "Scheduled":
    case "Unscheduled":
      return account;
    case "Crashed":
      throw new Error("crashed in fold");
  }
}

/** Emits an event and replies with the resulting balance. */
function accept(account: Account, event: EntityEvent<typeof events> & EventInput<typeof events>) {
  const after = fold(account, event);
  return { events: [event], reply: { balance: after.balance, available: available(after) } };
}

function release(account: Account, id: string): Account {
  return { ...account, holds: Object.fromEntries(Object.entries(account.holds).filter(([held]) => held !== id)) };
}

function available({ balance, limit, holds }: Account): number {
  return Object.values(holds).reduce((sum, held) => sum - held, balance + limit);
}

// Each check returns a rejection, or undefined if the rule is met.

function checkPositive(amount: number) {
  return amount > 0 ? undefined : reject("invalid_amount", `amount must be positive, got ${amount}`);
}

function checkCovered(account: Account, amount: number) {
  const limit = available(account);
  if (amount <= 0 || amount <= limit) return checkPositive(amount);
  return reject("insufficient_funds", `requested ${amount}, but only ${limit} is available`, { available: limit });
}

function checkUnused({ holds }: Account, id: string) {
  return id && !Object.hasOwn(holds, id) ? undefined : reject("hold_exists", `hold ID "${id}" is empty or already in use`);
}

function checkHeld({ holds }: Account, id: string) {
  return Object.hasOwn(holds, id) ? undefined : reject("unknown_hold", `hold "${id}" not found`);
}

function checkEmpty({ balance, holds }: Account) {
  const count = Object.keys(holds).length;
  return balance === 0 && count === 0 ? undefined : reject("not_empty", `account still has a balance of ${balance} and ${count} holds`);
}
