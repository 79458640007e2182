// The entry point of an application.

import { create } from "@bufbuild/protobuf";

import { BuildCall } from "./build-call.js";
import { Client } from "./client.js";
import { checkArray, checkFlag, checkMembers, checkString } from "./codec.js";
import { consume, type ConsumeHandler, type ConsumeOptions } from "./consume.js";
import type { AnyEntity } from "./entity.js";
import { type BuildDeclaration, BuildDeclarationSchema } from "./gen/gesta/v1/builds_pb.js";
import { checkTimeout, type ClientOptions, connectionOptions } from "./options.js";
import { interruption } from "./retry.js";
import { type ServeOptions, startServing } from "./serve.js";
import { type Service, serviceOf, serviceOptions } from "./service.js";
import { Startup } from "./startup.js";
import { onAbort, sleep } from "./time.js";

export interface StartOptions extends Omit<ClientOptions, "strict">, ServeOptions {
  /** The entity kinds of this build. The array may be empty. */
  kinds: readonly (AnyEntity & { "~startError"?: Record<string, undefined> })[];
  /** The views, constraints and other resources of this build, as YAML text. */
  resources?: string | undefined;
  /** False for a process that only calls and queries, such as a web tier. */
  serve?: boolean | undefined;
  /** Limits the whole start. By default, it waits a minute for a server, and without limit for views. */
  startTimeoutMs?: number | undefined;
  /** Cancels the start. It has no effect afterwards. */
  signal?: AbortSignal | undefined;
}

const startOptions = [...connectionOptions, ...serviceOptions, "kinds", "resources", "serve", "startTimeoutMs"];
const stopSignals = ["SIGINT", "SIGTERM"] as const;

/**
 * The client that {@link start} returns. It is strict, and its queries are typed and read its own build's views. It
 * keeps the process running until it is closed.
 */
export class StartedClient extends Client {
  /**
   * Runs `subscribe` in the background until the client is closed. It fails at once unless the subscription is a consumer
   * group. Afterwards, it retries every error with backoff, and logs each once. `close` lets the callbacks in progress
   * finish, without aborting their signals.
   */
  consume(name: string, handle: ConsumeHandler, options: ConsumeOptions = {}): Promise<void> {
    const { cluster, consumers } = this.buildChannel();
    return consume(cluster, consumers, name, handle, options);
  }

  /** Resolves when the process receives SIGINT or SIGTERM, or the client is closed. Call `close` afterwards. */
  async wait(): Promise<void> {
    const signaled = new AbortController();
    const stop = () => signaled.abort();
    for (const name of stopSignals) process.on(name, stop);
    await sleep(Infinity, signaled.signal, this.buildChannel().cluster.closed);
    for (const name of stopSignals) process.off(name, stop);
  }
}

/**
 * Starts this build of an application, and returns its client. The server checks the types of the kinds together with
 * the resources, and applies them. A refusal changes nothing, and names the edit to make. The process then serves the
 * kinds in the background, and waits for its views and constraints. In a rehearsal, it never resolves.
 */
export async function start(options: StartOptions): Promise<StartedClient> {
  checkMembers(options, startOptions, "options");
  const connection = Object.fromEntries(connectionOptions.map((name) => [name, options[name]]));
  const client = new StartedClient({ ...connection, strict: true });
  try {
    await startBuild(client, options);
    return client;
  } catch (error) {
    await client.close();
    throw error;
  }
}

async function startBuild(client: Client, options: StartOptions): Promise<void> {
  const { service: name, kinds, startTimeoutMs, onAttach, signal } = options;
  const { cluster, run } = client.buildChannel();
  const limit = startTimeoutMs === undefined ? undefined : checkTimeout(startTimeoutMs, "startTimeoutMs");
  const service = serviceOf(checkArray(kinds, "kinds"), options, cluster.settings, true);
  const declaration = declarationOf(service, options);
  cluster.implicit.buildVersions = new Map(declaration.kinds.map((kind) => [kind.name, kind.state?.version ?? 0]));
  const canceled = interruption(cluster, signal);
  if (canceled) throw canceled;

  const hasHandler = declaration.serves && kinds.length > 0;
  const startup = new Startup(name, limit, async (timeoutMs) => {
    if (hasHandler) await startServing(cluster, service, { service: name, onAttach, timeoutMs }, run);
  });
  new BuildCall(cluster, declaration, startup).run().catch((error: unknown) => startup.fail(error));
  const detach = onAbort(signal, () => startup.fail(interruption(cluster, signal)));
  await startup.done.finally(detach);
}

function declarationOf({ hello }: Service, { resources = "", serve = true }: StartOptions): BuildDeclaration {
  const { service, build, kinds, descriptors } = hello;
  const text = Buffer.from(checkString(resources, "resources"));
  const files = text.length > 0 ? [{ text }] : [];
  const serves = checkFlag(serve, "serve");
  return create(BuildDeclarationSchema, { service, build, kinds, descriptors, files, serves });
}
