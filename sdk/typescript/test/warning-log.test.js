// Each of the server's warnings is logged once.

import assert from "node:assert/strict";
import { test } from "node:test";

import { Statements } from "../dist/adapter.js";
import { Entities } from "../dist/gen/gesta/v1/entities_pb.js";
import { Erasures } from "../dist/gen/gesta/v1/erasures_pb.js";
import { Owners } from "../dist/gen/gesta/v1/owners_pb.js";
import { Queries } from "../dist/gen/gesta/v1/queries_pb.js";
import { WarningLog } from "../dist/warning-log.js";
import { connect, fakeServer, memoryLogger } from "./support.js";

test("queries, live queries, adapters, states and receipts log a warning once, whatever its counts", async (t) => {
  let round;
  const warned = (about) => ({ warnings: [`${about} has ${round} problems`], warningCodes: ["code"] });
  const query = ({ sql }, stream) => {
    stream.write({ complete: true, typed: true, ...warned(sql) });
    stream.end();
  };
  const { address } = await fakeServer(
    t,
    [Queries.method.query, query],
    [Entities.method.state, () => warned("past")],
    [Erasures.method.erase, () => ({ erasures: [warned("backup")] })],
    [Owners.method.eraseOwner, ({ owner }) => ({ erasure: { owner, ...warned("search") } })],
  );
  const logger = memoryLogger();
  const db = connect(t, { address, logger });
  for (round of [2, 30]) {
    assert.equal((await db.query("view1")).warnings.length, 1);
    const live = db.watch("view2");
    await live.next();
    await live.return();
    await new Statements(db, {}).run("view3", [], "text");
    assert.deepEqual((await db.state("t", "k", { at: "-1h" })).warningCodes, ["code"]);
    const { warnings, warningCodes } = await db.erase("t", "k");
    assert.deepEqual({ warnings, warningCodes }, warned("backup"));
    for (const owner of ["ann", "bob"]) assert.deepEqual((await db.eraseOwner("person", owner)).warningCodes, ["code"]);
  }
  const expected = ["view1", "view2", "view3", "past", "backup", "search", "search"];
  assert.deepEqual(logger.lines, expected.map((about) => `${about} has 2 problems (code)`));
});

test("a full log forgets old warnings instead of suppressing new ones", () => {
  const logger = memoryLogger();
  const warnings = [...Array.from({ length: 1500 }, (_, i) => `view${i}`), "view0"];
  new WarningLog(logger).report({ warnings, warningCodes: [] });
  assert.deepEqual(logger.lines, warnings);
});
