// Starts real Gesta nodes for the tests. GESTA is the path of the binary; by default, it is found in PATH.

import { execFile, spawn, type ChildProcess } from "node:child_process";
import { randomInt } from "node:crypto";
import { createSocket } from "node:dgram";
import { once } from "node:events";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { createServer } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { promisify } from "node:util";

export const binary = process.env.GESTA ?? "gesta";

/** The limit of every wait, in milliseconds. Tests wait for conditions, so it matters only when they fail. */
export const timeout = 60_000;

/** Repeats check until it returns without throwing, and returns its result. */
export async function eventually<T>(check: () => T | Promise<T>): Promise<T> {
  for (const deadline = Date.now() + timeout; ; await delay(50)) {
    try {
      return await check();
    } catch (error) {
      if (Date.now() > deadline) throw error;
    }
  }
}

/** Reserves a port like the Go package internal/base/ports: below the ephemeral range, with the UDP port as a lock. */
async function reservePort(): Promise<number> {
  return eventually(async () => {
    const port = randomInt(10000, 32000);
    await once(createSocket("udp4").unref().bind(port, "127.0.0.1"), "listening");
    const server = createServer().listen(port, "127.0.0.1");
    await once(server, "listening");
    await once(server.close(), "close");
    return port;
  });
}

const running = new Set<ChildProcess>();
process.on("exit", () => running.forEach((child) => child.kill("SIGKILL")));
for (const signal of ["SIGINT", "SIGTERM"]) process.on(signal, () => process.exit(1));

const environment = Object.fromEntries(Object.entries(process.env).filter(([name]) => !name.startsWith("GESTA_")));

export interface NewEvent {
  type: string;
  [member: string]: unknown;
}

export class GestaNode {
  readonly directory = mkdtempSync(join(tmpdir(), "gesta-console-"));
  /** The process's output so far. */
  output = "";
  #process?: ChildProcess;
  #args: string[] = [];
  #banner = /$^/;

  private constructor(
    readonly http: string,
    readonly grpc: string,
    readonly peer: string,
  ) {}

  static async reserve(): Promise<GestaNode> {
    const address = async () => `127.0.0.1:${await reservePort()}`;
    return new GestaNode(await address(), await address(), await address());
  }

  get url(): string {
    return `http://${this.http}`;
  }

  /** The node's admin token. It changes at every start, and the demo has none. */
  get adminToken(): string {
    try {
      return readFileSync(join(this.directory, "data", "admin.token"), "utf8").trim();
    } catch {
      return "";
    }
  }

  /** Starts the process and waits until its output matches banner. Without arguments, it restarts a killed node. */
  async start(args = this.#args, banner = this.#banner): Promise<void> {
    [this.#args, this.#banner, this.output] = [args, banner, ""];
    const child = spawn(binary, [...args, "--http", this.http, "--grpc", this.grpc], {
      cwd: this.directory,
      env: { ...environment, TMPDIR: this.directory },
      stdio: ["ignore", "pipe", "pipe"],
    });
    this.#process = child;
    running.add(child);
    child.on("close", (code, signal) => running.delete(child) && console.error(`gesta exited unexpectedly with ${signal ?? code}:\n${this.output.slice(-8000)}`));
    await new Promise<void>((resolve, reject) => {
      const fail = (reason: string) => reject(new Error(`gesta ${args.join(" ")} ${reason}:\n${this.output}`));
      setTimeout(() => fail("did not start"), 3 * timeout).unref();
      child.on("error", reject).on("close", () => fail("exited"));
      for (const stream of [child.stdout, child.stderr]) {
        stream.setEncoding("utf8").on("data", (text: string) => banner.test((this.output += text)) && resolve());
      }
    });
  }

  async ready(): Promise<void> {
    await eventually(() => this.api("GET", "/ready"));
  }

  signal(name: NodeJS.Signals): void {
    this.#process?.kill(name);
  }

  /** Kills the process and keeps its data. */
  async kill(): Promise<void> {
    const child = this.#process;
    if (!child || !running.delete(child) || child.exitCode !== null || child.signalCode !== null) return;
    child.kill("SIGKILL");
    await once(child, "exit");
  }

  /** Kills the process and removes its data. */
  async stop(): Promise<void> {
    await this.kill();
    rmSync(this.directory, { recursive: true, force: true, maxRetries: 5 });
  }

  /** Calls the HTTP API with the admin token. It repeats retryable errors, and throws others. A string body is sent unchanged. */
  async api<T = Record<string, unknown>>(method: string, path: string, body?: object | string, headers: Record<string, string> = {}): Promise<T> {
    for (const deadline = Date.now() + timeout; ; await delay(100)) {
      const token = this.adminToken;
      const response = await fetch(this.url + path, {
        method,
        body: typeof body === "object" ? JSON.stringify(body) : body,
        headers: { "Content-Type": "application/json", ...(token && { Authorization: `Bearer ${token}` }), ...headers },
      });
      const text = await response.text();
      if (response.ok) return JSON.parse(text || "{}") as T;
      if (![429, 503, 504].includes(response.status) || Date.now() > deadline) throw new Error(`${method} ${path}: ${response.status} ${text}`);
    }
  }

  /** Appends events to a stream. A string is the JSON text of an event. */
  async append(topic: string, key: string, ...events: (NewEvent | string)[]): Promise<void> {
    const list = events.map((event) => (typeof event === "string" ? event : JSON.stringify(event)));
    const body = `{"key":${JSON.stringify(key)},"events":[${list.join(",")}]}`;
    await this.api("POST", `/v1/topics/${topic}/events`, body, { "Idempotency-Key": crypto.randomUUID() });
  }

  /** Applies resources. */
  async apply(yaml: string): Promise<void> {
    await this.api("POST", "/v1/resources", yaml, { "Content-Type": "application/yaml" });
  }

  /** Creates the token `name` with one rule, such as `actions: [read]\ntopics: ["*"]`, and returns its secret. */
  async createToken(name: string, rule: string): Promise<string> {
    const { secret } = await this.api<{ secret: string }>("POST", "/v1/tokens", { name });
    await this.apply(`kind: access\nname: ${name}\nsubjects: ["token:${name}"]\n${rule}\n`);
    return secret;
  }

  /** Runs a shell command in which `gesta` calls this node with the admin token, and returns its output. */
  async shell(command: string): Promise<string> {
    const env = { ...environment, GESTA_ADDR: this.grpc, GESTA_TOKEN: this.adminToken, BINARY: binary };
    const script = `gesta() { command "$BINARY" "$@"; }\n${command}`;
    return (await promisify(execFile)("bash", ["-c", script], { cwd: this.directory, env })).stdout;
  }
}

/** Matches the log line with which a node reports its addresses. */
const listening = /\bready\b.*\bgrpc\b/;

/** Starts a node. For enforced mode, pass "--initial-access", "enforced". Stop it in an `after` hook. */
export async function startNode(...flags: string[]): Promise<GestaNode> {
  const node = await GestaNode.reserve();
  await node.start(["serve", "--data", "data", "--peer-listen", node.peer, ...flags], listening);
  await node.ready();
  return node;
}

/** Starts a cluster of the nodes n1, n2 and n3. */
export async function startCluster(...flags: string[]): Promise<GestaNode[]> {
  const nodes = [await GestaNode.reserve(), await GestaNode.reserve(), await GestaNode.reserve()];
  const members = nodes.map((node, index) => `n${index + 1}=${node.peer}`).join(",");
  const args = (node: GestaNode, index: number) => ["serve", "--data", "data", "--node-id", `n${index + 1}`, "--peer-listen", node.peer, "--initial-members", members];
  await Promise.all(nodes.map((node, index) => node.start([...args(node, index), ...flags], listening)));
  await Promise.all(nodes.map((node) => node.ready()));
  return nodes;
}

/** Starts `gesta demo`, and waits until its data is complete. */
export async function startDemo(): Promise<GestaNode> {
  const node = await GestaNode.reserve();
  await node.start(["demo", "--keep-running"], /Console: +http:\S+\/console\//);
  return node;
}
