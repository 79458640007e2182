// Unit tests for the account. They need no server.

import assert from "node:assert/strict";
import { test } from "node:test";

import { given } from "gestadb/testing";

import { accounts, state } from "./account.ts";

const opened = { type: "Opened", data: { owner: "Ann", limit: 100 } } as const;

test("a withdrawal may use the overdraft limit", () => {
  given(accounts, opened)
    .when({ type: "Withdraw", data: { amount: 100 } })
    .emits({ type: "Withdrawn", data: { amount: 100 } })
    .replies({ balance: -100, available: 0 });
});

test("a hold reduces the available amount until it is released", () => {
  given(accounts, opened, { type: "Held", data: { id: "hotel", amount: 60 } })
    .when({ type: "Withdraw", data: { amount: 41 } })
    .rejects("insufficient_funds", { available: "40" })
    .when({ type: "Release", data: { id: "hotel" } })
    .replies({ balance: 0, available: 100 });
});

test("accounts that were opened before limits existed have none", () => {
  given(accounts, { type: "Opened", version: 1, data: { owner: "Ann" } }).state({ owner: "Ann", limit: 0, balance: 0, holds: {} });
});

test("a snapshot from the Go example can be loaded", () => {
  assert.deepEqual(state.parse({ owner: "Ann", limit: 0, balance: 0, holds: null }).holds, {});
});

test("closing an empty account deletes it", () => {
  given(accounts, opened).when({ type: "Close" }).emits({ type: "Closed" }).deletes();
});
