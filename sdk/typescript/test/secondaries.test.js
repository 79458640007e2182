// A handler attaches to the further nodes to which its server invites it.

import assert from "node:assert/strict";
import { once } from "node:events";
import { test } from "node:test";

import { entity, GestaError } from "gestadb";
import { z } from "zod";

import { Runtime, TaskBase } from "../dist/gen/gesta/v1/runtime_pb.js";
import { connect, eventually, fakeServer, memoryLogger, statusOf } from "./support.js";

const counter = entity({
  kind: "counter",
  state: z.number(),
  initial: () => 0,
  commands: { Add: z.number() },
  events: { Added: z.number() },
  decide: (sum, { data }) => ({ events: [{ type: "Added", data }], reply: sum + data }),
  fold: (sum, { data }) => sum + data,
});

/** Starts a node that records its attachments. It refuses any ticket other than its ID. */
async function fakeNode(t, nodeId) {
  const node = { streams: [], refusals: 0 };
  const receive = (stream, { hello, ticket, drain, goodbye }) => {
    if (ticket.length > 0 && Buffer.from(ticket).toString() !== nodeId) {
      node.refusals++;
      stream.emit("error", statusOf(new GestaError("invalid", "wrong ticket")));
    } else if (hello) {
      node.streams.push(Object.assign(stream, { hello, ticket }));
      stream.write({ welcome: { nodeId } });
    } else if (drain) {
      stream.write({ drain });
    } else if (goodbye) {
      stream.saidGoodbye = true;
      stream.end();
    }
  };
  const attach = (_, stream) => void stream.on("data", (frame) => receive(stream, frame));
  const { address } = await fakeServer(t, [Runtime.method.attach, attach]);
  return Object.assign(node, { invitation: { nodeId, address, ticket: Buffer.from(nodeId) } });
}

/** Serves on node a, which invites the handler to node b twice. */
async function attachToTwo(t, options) {
  const [a, b] = [await fakeNode(t, "a"), await fakeNode(t, "b")];
  const logger = memoryLogger();
  const attached = [];
  const db = connect(t, { address: a.invitation.address, token: "secret", logger });
  const serving = await db.startServing(counter, { service: "app", onAttach: (id) => attached.push(id), ...options });
  a.streams[0].write({ invitations: [b.invitation, b.invitation] });
  await eventually(() => b.streams.length > 0);
  return { a, b, primary: a.streams[0], secondary: b.streams[0], serving, logger, attached };
}

/** Sends a command for session 1, and returns the new sum. */
async function add(stream, revision, n) {
  const commands = [{ name: "Add", payload: { data: Buffer.from(String(n)) } }];
  const base = revision === 0n ? TaskBase.COLD : TaskBase.HOT;
  stream.write({ tasks: [{ id: 1n, kind: "counter", key: "k", session: 1n, base, revision, commands }] });
  const [{ results }] = await once(stream, "data");
  return results[0].missing ? "missing" : Number(Buffer.from(results[0].decisions[0].outcome.value.reply.data));
}

test("each attachment has its own sessions, and a stop drains them all", async (t) => {
  const { b, primary, secondary, serving, logger, attached } = await attachToTwo(t);
  assert.ok(primary.hello.acceptsInvitations);
  assert.deepEqual(secondary.hello, primary.hello);
  assert.equal(Buffer.from(secondary.ticket).toString(), "b");
  assert.deepEqual(secondary.metadata.get("authorization"), ["Bearer secret"]);
  assert.deepEqual([await add(primary, 0n, 10), await add(secondary, 0n, 20), await add(primary, 1n, 1)], [10, 20, 11]);
  primary.write({ evicts: [{ kind: "counter", key: "k", session: 1n }] });
  assert.deepEqual([await add(primary, 2n, 1), await add(secondary, 1n, 1)], ["missing", 21]);
  await serving.stop();
  assert.deepEqual([primary.saidGoodbye, secondary.saidGoodbye], [true, true]);
  assert.deepEqual([b.streams.length, attached, logger.lines], [1, ["a"], []]);
});

test("the attachments share the limit of the cache", async (t) => {
  const { primary, secondary } = await attachToTwo(t, { cacheBytes: 400 });
  await add(primary, 0n, 10);
  await add(secondary, 0n, 20);
  assert.deepEqual([await add(primary, 1n, 1), await add(secondary, 1n, 1)], ["missing", 21]);
});

test("a secondary that fails affects nothing else, and can be invited again", async (t) => {
  const { b, primary, secondary, logger } = await attachToTwo(t);
  const inviteUntil = (invitation, done) =>
    eventually(() => {
      primary.write({ invitations: [{ nodeId: "c", address: "" }, invitation] });
      return done();
    });
  await add(primary, 0n, 10);
  await add(secondary, 0n, 20);
  secondary.emit("error", statusOf(new GestaError("forbidden", "no access")));
  await inviteUntil({ ...b.invitation, ticket: Buffer.from("other") }, () => b.refusals > 0);
  await inviteUntil(b.invitation, () => b.streams.length > 1);
  assert.deepEqual([await add(primary, 1n, 1), await add(b.streams[1], 1n, 1), logger.lines], [11, "missing", []]);
});

test("the end of a primary drains its secondaries, and the next one starts without any", async (t) => {
  const { a, b, primary, secondary } = await attachToTwo(t);
  await add(secondary, 0n, 20);
  primary.end();
  await eventually(() => a.streams.length > 1);
  a.streams[1].write({ invitations: [b.invitation] });
  await eventually(() => secondary.saidGoodbye && b.streams.length > 1);
});
