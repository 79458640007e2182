import { execFile, spawn } from "node:child_process";
import { once } from "node:events";
import { createInterface } from "node:readline";
import { setTimeout as sleep } from "node:timers/promises";
import { promisify } from "node:util";

import { create, fromBinary, toBinary } from "@bufbuild/protobuf";
import { BinaryWriter } from "@bufbuild/protobuf/wire";
import * as grpc from "@grpc/grpc-js";
import { Client, GestaError } from "gestadb";

import { Entities } from "../dist/gen/gesta/v1/entities_pb.js";
import { Log } from "../dist/gen/gesta/v1/log_pb.js";

/** Long enough for a loaded machine. No test waits for it to expire. */
export const timeoutMs = 60_000;

// The tests must not use the developer's own cluster, credentials or proxy.
for (const name of Object.keys(process.env)) if (/^(GESTA_|(grpc|https?)_proxy$)/i.test(name)) delete process.env[name];

export function memoryLogger() {
  const lines = [];
  return { lines, warn: (line) => lines.push(line), error: (line) => lines.push(line) };
}

/** Returns a client that is closed when the test ends. */
export function connect(t, options) {
  const db = new Client({ timeoutMs, logger: memoryLogger(), ...options });
  t.after(() => db.close());
  return db;
}

/** Calls a function until it returns a truthy value. */
export async function eventually(check) {
  for (const deadline = Date.now() + timeoutMs; !(await check()); await sleep(20)) {
    if (Date.now() > deadline) throw new Error(`timed out waiting for ${check}`);
  }
}

const batchMethods = new Map([
  [Log.method.append, Log.method.appendStream],
  [Entities.method.execute, Entities.method.executeStream],
]);

/** Returns the route that passes each call in the batches of a method to the function of its unary route. */
function batchRoute([method, handle]) {
  const answer = async ({ callId, request }, stream) => {
    const value = await handle(request, stream);
    const outcome = value instanceof GestaError ? { case: "error", value: { code: value.code, message: value.message, details: value.details } } : { case: "response", value };
    stream.write({ replies: [{ callId, outcome }] });
  };
  return [batchMethods.get(method), (_, stream) => void stream.on("data", ({ calls }) => calls.forEach((call) => answer(call, stream)))];
}

/**
 * Starts a gRPC server until the test ends. Each route is a method and a function of the request and the call. For a
 * unary method, it returns the response or a GestaError. For a streaming one, it writes to the call. The routes
 * of Append and Execute also serve batched calls, unless their streaming methods have routes.
 */
export async function fakeServer(t, ...routes) {
  const server = new grpc.Server();
  const batched = routes.filter(([method]) => batchMethods.has(method)).map(batchRoute);
  for (const [method, handle] of new Map([...batched, ...routes])) {
    const unary = method.methodKind === "unary";
    server.register(
      `/${method.parent.typeName}/${method.name}`,
      async (call, respond) => {
        const response = await handle(call.request, call);
        if (response instanceof GestaError && !unary) call.emit("error", statusOf(response));
        else if (response instanceof GestaError) respond(statusOf(response));
        else if (unary) respond(null, response);
      },
      (message) => Buffer.from(toBinary(method.output, create(method.output, message))),
      (data) => fromBinary(method.input, data),
      unary ? "unary" : method.methodKind === "server_streaming" ? "serverStream" : "bidi",
    );
  }
  const port = await promisify(server.bindAsync.bind(server))("127.0.0.1:0", grpc.ServerCredentials.createInsecure());
  t.after(() => server.forceShutdown());
  return { port, address: `127.0.0.1:${port}` };
}

/** Encodes an error as the server does: a google.rpc.Status with an ErrorInfo. */
export function statusOf({ code, message, details }) {
  const info = new BinaryWriter().tag(1, 2).string(code).tag(2, 2).string("gesta");
  for (const [name, value] of Object.entries(details)) info.tag(3, 2).fork().tag(1, 2).string(name).tag(2, 2).string(value).join();
  const any = new BinaryWriter().tag(1, 2).string("type.googleapis.com/google.rpc.ErrorInfo").tag(2, 2).bytes(info.finish()).finish();
  const metadata = new grpc.Metadata();
  metadata.set("grpc-status-details-bin", Buffer.from(new BinaryWriter().tag(3, 2).bytes(any).finish()));
  return { code: grpc.status.UNAVAILABLE, details: message, metadata };
}

/** Runs a program to its end, and returns its output. */
export async function run(program, args, { env, cwd } = {}) {
  return (await promisify(execFile)(program, args, { env: { ...process.env, ...env }, cwd })).stdout;
}

/** Starts a Node.js program, which is killed when the test ends. */
export function start(t, args, { env, cwd } = {}) {
  const child = spawn(process.execPath, args, { env: { ...process.env, ...env }, cwd, stdio: ["ignore", "pipe", "inherit"] });
  const exited = once(child, "close");
  const lines = [];
  createInterface({ input: child.stdout }).on("line", (line) => lines.push(line));
  const stop = async (signal) => {
    child.kill(signal);
    return (await exited)[0];
  };
  t.after(() => stop("SIGKILL"));
  return { lines, stop };
}
