// The bank account entity: schemas and two pure functions. Amounts are in the smallest unit of the currency.

import { entity, type EntityEvent, type EventInput, reject } from "gestadb";
import { z } from "zod";

export const state = z.object({
  owner: z.string(),
  limit: z.int(), // overdraft limit
  balance: z.int(),
  // Reserved amounts, by hold ID. Snapshots from the Go example have null if there are none.
  holds: z.preprocess((holds) => holds ?? {}, z.record(z.string(), z.int())),
});
type Account = z.infer<typeof state>;

const amount = z.object({ amount: z.int() });
const holdId = z.object({ id: z.string().refine((id) => id !== "__proto__", "is reserved") });
const hold = holdId.extend(amount.shape);
const nothing = z.object({});

const commands = {
  Open: z.object({ owner: z.string(), limit: z.int().default(0) }),
  Deposit: amount,
  Withdraw: amount,
  Hold: hold,
  Capture: holdId,
  Release: holdId,
  Close: nothing,
};

const events = {
  // Version 1 is from before accounts had limits. `decide` names the version that it emits.
  Opened: { 1: z.object({ owner: z.string() }), 2: z.object({ owner: z.string(), limit: z.int() }) },
  Deposited: amount,
  Withdrawn: amount,
  Held: hold,
  Captured: holdId,
  Released: holdId,
  Closed: nothing,
};

export const accounts = entity({
  kind: "account",
  state,
  stateVersion: 1,
  initial: () => ({ owner: "", limit: 0, balance: 0, holds: {} }),
  commands,
  events,
  fold,
  decide(account, { type, data }) {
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
      return account;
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
