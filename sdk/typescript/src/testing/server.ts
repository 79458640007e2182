import { spawn } from "node:child_process";
import { rmSync } from "node:fs";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createInterface } from "node:readline";

import { Client } from "../client.js";
import { checkInteger } from "../codec.js";
import { type ErrorCode, GestaError, messageOf } from "../errors.js";
import type { ClientOptions } from "../options.js";
import { within } from "../time.js";
import { INSTALL_ADVICE, withInstalledServer } from "./installed.js";

export interface ServerOptions {
  /** The program to run. The default is `gesta`, from PATH or else from the installed server package. */
  binary?: string | undefined;
  /** Additional arguments for `gesta serve`. */
  args?: readonly string[] | undefined;
  /** Environment variables for the server. It does not inherit those whose names begin with GESTA_. */
  env?: Readonly<Record<string, string>> | undefined;
  /** Options for the server's `client`. */
  client?: Omit<ClientOptions, "address"> | undefined;
}

/** A running node with a temporary data directory. */
export interface TestServer {
  /** The gRPC address, as HOST:PORT. */
  readonly address: string;
  /** The HTTP address, as HOST:PORT. */
  readonly httpAddress: string;
  readonly dataDirectory: string;
  /** A client of this node. */
  readonly client: Client;
  /** Moves the timers' clock forward, waits until all due actions have been delivered, and returns the new time. */
  advance(ms: number): Promise<Date>;
  /** Closes the client, stops the node and removes its data. */
  stop(): Promise<void>;
  [Symbol.asyncDispose](): Promise<void>;
}

const START_TIMEOUT_MS = 60_000;
const MAX_LOG_LINES = 50;

/** Starts a real Gesta node on free ports, and resolves when it is ready. */
export async function server({ binary = "gesta", args = [], env = {}, client: clientOptions }: ServerOptions = {}): Promise<TestServer> {
  const directory = await mkdtemp(join(tmpdir(), "gesta-"));
  const dataDirectory = join(directory, "data");
  const inherited = Object.entries(process.env).filter(([name]) => !name.startsWith("GESTA_"));
  const child = spawn(binary, ["serve", ...args], {
    stdio: ["ignore", "ignore", "pipe"],
    env: { ...Object.fromEntries(inherited), GESTA_GRPC: "127.0.0.1:0", GESTA_HTTP: "127.0.0.1:0", GESTA_TIMERS_TEST_CLOCK: "true", ...env, PATH: withInstalledServer(env.PATH ?? process.env.PATH), GESTA_DATA: dataDirectory, GESTA_LOG_FORMAT: "json" },
  });
  const exited = new Promise((resolve) => child.once("close", resolve));
  const killOnExit = () => {
    child.kill("SIGKILL");
    rmSync(directory, { recursive: true, force: true, maxRetries: 3 });
  };
  process.once("exit", killOnExit);
  const kill = async () => {
    process.off("exit", killOnExit);
    child.kill("SIGKILL"); // the data is discarded, so there is nothing to shut down gracefully
    await exited;
    await rm(directory, { recursive: true, force: true });
  };

  const log: string[] = [];
  const ready = new Promise<{ grpc: string; http: string }>((resolve, reject) => {
    child.on("error", (error) => reject(new Error(`${error.message}; ${INSTALL_ADVICE}`)));
    void exited.then((status) => reject(new Error(`it exited with status ${String(status)}`)));
    createInterface({ input: child.stderr }).on("line", (line) => {
      if (line.includes('"msg":"ready"')) resolve(JSON.parse(line) as { grpc: string; http: string });
      if (log.push(line) > MAX_LOG_LINES) log.shift();
    });
  });
  try {
    const addresses = await within(ready, START_TIMEOUT_MS);
    if (!addresses) throw new Error(`it was not ready after ${START_TIMEOUT_MS} ms`);
    const client = new Client({ tls: false, ...(clientOptions?.tokenFile === undefined && { token: "" }), ...clientOptions, address: addresses.grpc });
    const stop = () => client.close().finally(kill);
    return { address: addresses.grpc, httpAddress: addresses.http, dataDirectory, client, advance: (ms) => advance(addresses.http, ms), stop, [Symbol.asyncDispose]: stop };
  } catch (cause) {
    await kill();
    throw new GestaError("unavailable", [`cannot start ${binary}: ${messageOf(cause)}`, ...log].join("\n"), { cause });
  }
}

async function advance(address: string, ms: number): Promise<Date> {
  const body = JSON.stringify({ duration_seconds: checkInteger(ms, "ms") / 1000 });
  const response = await fetch(`http://${address}/v1/timers/advance`, { method: "POST", headers: { "Content-Type": "application/json" }, body });
  const result = (await response.json()) as { now: string; code: ErrorCode; detail: string };
  if (!response.ok) throw new GestaError(result.code, result.detail);
  return new Date(result.now);
}
