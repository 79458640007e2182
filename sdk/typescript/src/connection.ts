import dns from "node:dns";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { createConnection } from "node:net";

import type { DescMethod } from "@bufbuild/protobuf";

import { Batcher } from "./batch.js";
import { messageOf } from "./errors.js";
import { Entities } from "./gen/gesta/v1/entities_pb.js";
import { Node } from "./gen/gesta/v1/node_pb.js";
import { grpc } from "./grpc.js";
import { hostOf, isLoopback, type TlsOptions } from "./options.js";
import { canceled, type Failure, failureOf, unavailable } from "./status.js";
import { Stream } from "./stream.js";
import { onAbort, within } from "./time.js";
import { asciiText } from "./tokens.js";

const { READY, IDLE, TRANSIENT_FAILURE, SHUTDOWN } = grpc.connectivityState;

/** How long one attempt waits for a connection. The connection attempt continues, and later calls can use it. */
const CONNECT_WAIT_MS = 2000;
/** How long a connection attempt lasts before it is started again. */
const CONNECT_TIMEOUT_MS = 20_000;
/** A node that has calls in progress and has been silent for this long is probed. */
const PROBE_INTERVAL_MS = 1000;
const PROBE_TIMEOUT_MS = 2000;

const channelOptions: grpc.ChannelOptions = {
  "grpc.enable_retries": 0,
  "grpc.enable_channelz": 0,
  "grpc.service_config_disable_resolution": 1,
  "grpc.use_local_subchannel_pool": 1, // a new channel must make a new connection
  "grpc.keepalive_time_ms": 10_000, // the server allows one ping every 5 s
  "grpc.keepalive_timeout_ms": 5000,
  "grpc.keepalive_permit_without_calls": 1,
  "grpc.max_receive_message_length": 64 << 20,
  "grpc.primary_user_agent": "gestadb-typescript",
  "grpc-node.flow_control_window": 4 << 20,
};

// Requests are encoded once, before the first attempt, so gRPC passes bytes through.
const serialize = (data: Uint8Array) => Buffer.from(data.buffer, data.byteOffset, data.length);
const deserialize = (data: Buffer) => data;
const pathOf = (method: DescMethod) => `/${method.parent.typeName}/${method.name}`;

/** The headers of a call. */
export type Headers = Readonly<Record<string, string>>;

/** Ends a call in progress with a failure. */
type Interrupt = (failure: Failure) => void;

/**
 * The connection to one node. A gRPC channel is used for only one TCP connection and then replaced, so that every
 * reconnect resolves the host name and reads the certificate files again, and only the client's backoff applies.
 */
export class Connection {
  /** Whether a connection has ever been established. */
  everReady = false;

  readonly #tls: TlsOptions | undefined;
  readonly #canFailOver: () => boolean;
  readonly #calls = new Set<Interrupt>();
  readonly #batchers = new Map<DescMethod, { batcher: Batcher; client: grpc.Client; headers: Headers }>();
  #traced = false; // instrumentation of gRPC adds a trace context to calls
  #client: grpc.Client | undefined;
  #connecting: Promise<void> | undefined;
  #watchdog: NodeJS.Timeout | undefined;
  #responded = false; // since the watchdog's last tick
  #probing = false;
  #closed = false;

  constructor(
    readonly address: string,
    tls: TlsOptions | undefined,
    canFailOver: () => boolean,
  ) {
    this.#tls = tls;
    this.#canFailOver = canFailOver;
  }

  /** Reports whether a call can be sent immediately. */
  get ready(): boolean {
    return this.#client?.getChannel().getConnectivityState(false) === READY;
  }

  /** Waits until the connection is ready, and throws a Failure if it is not ready in time. */
  async connect(timeoutMs: number, ...signals: (AbortSignal | undefined)[]): Promise<void> {
    if (this.ready) return;
    this.#connecting ??= this.#dial().finally(() => (this.#connecting = undefined));
    await within(this.#connecting, Math.min(timeoutMs, CONNECT_WAIT_MS), ...signals);
    this.#readyClient();
  }

  async #dial(): Promise<void> {
    if (this.#closed) return;
    this.#client?.close(); // calls in progress continue
    this.#client = undefined;
    const client = new grpc.Client(`dns:${this.address}`, credentials(this.#tls), {
      ...channelOptions,
      "grpc.enable_http_proxy": isLoopback(this.address) ? 0 : 1,
    });
    this.#client = client;
    const channel = client.getChannel();
    let state = channel.getConnectivityState(true);
    const timer = setTimeout(() => client.close(), CONNECT_TIMEOUT_MS).unref();
    while (state !== READY && state !== TRANSIENT_FAILURE && state !== SHUTDOWN) {
      await new Promise((resolve) => channel.watchConnectivityState(state, Infinity, resolve));
      state = channel.getConnectivityState(false);
      if (state === IDLE) channel.getConnectivityState(true);
    }
    clearTimeout(timer);
    if (state === READY) {
      this.everReady = true;
      return;
    }
    // gRPC reveals why a connection failed only as the error of a call.
    const status = state === TRANSIENT_FAILURE ? await probe(client) : undefined;
    client.close();
    if (status) throw unavailable(failureOf(this.address, status).message, "refused", new Error(status.details));
  }

  #readyClient(): grpc.Client {
    if (!this.#client || !this.ready) throw unavailable(`${this.address} did not accept a connection in time`, "refused");
    return this.#client;
  }

  /**
   * Makes a call on a ready connection. Rejects with a Failure. The responses of a streaming call are concatenated, which
   * Protobuf parses as one merged message.
   */
  call(method: DescMethod, request: Uint8Array, headers: Headers, timeoutMs: number, signal?: AbortSignal): Promise<Buffer> {
    return new Promise((resolve, reject) => {
      const metadata = metadataOf(headers);
      const options = { deadline: Math.ceil(Date.now() + timeoutMs) };
      const finish = (error: grpc.StatusObject | null, response?: Buffer) => {
        done();
        if (error) return reject(this.#failure(error));
        this.#responded = true;
        resolve(response ?? Buffer.alloc(0));
      };
      const client = this.#readyClient();
      const call =
        method.methodKind === "unary"
          ? client.makeUnaryRequest(pathOf(method), serialize, deserialize, request, metadata, options, finish)
          : concatenate(client.makeServerStreamRequest(pathOf(method), serialize, deserialize, request, metadata, options), finish);
      const done = this.#track(signal, (failure) => {
        reject(failure);
        call.cancel();
      });
    });
  }

  /**
   * Returns the batcher for calls with these headers on a ready connection. The one that it replaces still completes its
   * calls. Returns undefined if calls are traced, because a stream has only one trace context. Throws a Failure.
   */
  batcher(method: DescMethod, headers: Headers): Batcher | undefined {
    if (this.#traced) return undefined;
    const client = this.#readyClient();
    const current = this.#batchers.get(method);
    if (current?.client === client && current.headers === headers && current.batcher.open) return current.batcher;
    const metadata = metadataOf(headers);
    if (method === Entities.method.executeStream) metadata.set("gesta-stream", "drop-on-cancel"); // queued commands end with their stream
    const batcher = new Batcher(this.address, this.#open(method, metadata));
    this.#batchers.set(method, { batcher, client, headers });
    this.#traced = metadata.get("traceparent").length > 0;
    return this.#traced ? undefined : batcher;
  }

  /** Starts a streaming call, without a deadline, on a ready connection. */
  stream(method: DescMethod, first: Uint8Array, headers: Headers, signal: AbortSignal): Stream {
    const stream = this.#open(method, metadataOf(headers), signal);
    stream.send(first);
    if (method.methodKind === "server_streaming") stream.end();
    return stream;
  }

  #open(method: DescMethod, metadata: grpc.Metadata, signal?: AbortSignal): Stream {
    const call = this.#readyClient().makeBidiStreamRequest(pathOf(method), serialize, deserialize, metadata);
    const stream = new Stream(call);
    const done = this.#track(signal, (failure) => stream.cancel(failure));
    call.on("readable", () => (this.#responded = true));
    call.on("status", (status: grpc.StatusObject) => {
      done();
      stream.finish(status.code === grpc.status.OK ? undefined : this.#failure(status));
    });
    return stream;
  }

  #failure(status: grpc.StatusObject): Failure {
    const failure = failureOf(this.address, status);
    this.#responded ||= failure.origin === "server";
    return failure;
  }

  /** Registers a call in progress, and returns the function to call when it has ended. */
  #track(signal: AbortSignal | undefined, interrupt: Interrupt): () => void {
    this.#calls.add(interrupt);
    this.#watchdog ??= setInterval(() => void this.#check(), PROBE_INTERVAL_MS).unref();
    const detach = signal && onAbort(signal, () => interrupt(canceled(signal, "lost")));
    return () => {
      this.#calls.delete(interrupt);
      detach?.();
    };
  }

  /** Detects a frozen or partitioned node sooner than keepalive pings do, so that its calls can move to another. */
  async #check(): Promise<void> {
    const client = this.#client;
    const silent = !this.#responded;
    this.#responded = false;
    if (this.#calls.size === 0) {
      clearInterval(this.#watchdog);
      this.#watchdog = undefined;
    } else if (client && silent && !this.#probing && this.ready && this.#canFailOver()) {
      this.#probing = true;
      const status = await probe(client);
      this.#probing = false;
      if (status?.code === grpc.status.DEADLINE_EXCEEDED && !(this.#responded as boolean) && client === this.#client) {
        this.#disconnect(`${this.address} stopped responding`);
      }
    }
  }

  #disconnect(reason: string): void {
    for (const interrupt of this.#calls) interrupt(unavailable(reason, "lost"));
    this.#client?.close();
    this.#client = undefined;
  }

  /** Fails the calls in progress and all later calls. */
  close(): void {
    this.#closed = true;
    clearInterval(this.#watchdog);
    this.#disconnect(`the connection to ${this.address} was closed`);
  }
}

/**
 * Reports whether an address accepts TCP connections. gRPC cannot cancel a connection attempt, so an advertised address
 * that drops packets would otherwise keep the process from exiting for minutes after the client has been closed.
 */
export async function reachable(address: string, timeoutMs: number, signal: AbortSignal): Promise<boolean> {
  const port = Number(address.slice(address.lastIndexOf(":") + 1));
  const sockets = (await dns.promises.lookup(hostOf(address) ?? "", { all: true })).map((ip) => createConnection(port, ip.address));
  try {
    return (await within(Promise.any(sockets.map((socket) => once(socket, "connect"))), timeoutMs, signal)) !== undefined;
  } catch {
    return false;
  } finally {
    for (const socket of sockets) socket.on("error", () => undefined).destroy();
  }
}

function metadataOf(headers: Headers): grpc.Metadata {
  const metadata = new grpc.Metadata();
  for (const [name, value] of Object.entries(headers)) metadata.set(name, value);
  return metadata;
}

/** Passes the concatenated responses of a call, or its error, to `finish`. */
function concatenate(call: grpc.ClientReadableStream<Buffer>, finish: (error: grpc.StatusObject | null, response?: Buffer) => void): grpc.ClientReadableStream<Buffer> {
  const frames: Buffer[] = [];
  call.once("error", (error: grpc.ServiceError) => finish(error));
  call.on("data", (frame: Buffer) => frames.push(frame));
  const ended = new Promise((resolve) => call.once("end", resolve));
  call.once("status", ({ code }: grpc.StatusObject) => {
    if (code === grpc.status.OK) void ended.then(() => finish(null, Buffer.concat(frames)));
  });
  return call;
}

/** Makes a trivial call, and returns its status if it fails. */
function probe(client: grpc.Client): Promise<grpc.StatusObject | undefined> {
  return new Promise((resolve) => {
    const options = { deadline: Date.now() + PROBE_TIMEOUT_MS };
    client.makeUnaryRequest(pathOf(Node.method.status), serialize, deserialize, new Uint8Array(), options, (error) => resolve(error ?? undefined));
  });
}

function credentials(tls: TlsOptions | undefined): grpc.ChannelCredentials {
  if (!tls) return grpc.credentials.createInsecure();
  const load = (pem: string | Uint8Array | undefined) => (pem === undefined ? null : typeof pem === "string" ? Buffer.from(asciiText(readFileSync(pem))) : Buffer.from(pem));
  try {
    return grpc.credentials.createSsl(load(tls.ca), load(tls.key), load(tls.cert));
  } catch (cause) {
    // The files may be in the middle of a rotation, so this is retried like any other failure to connect.
    throw unavailable(`cannot load the TLS certificates: ${messageOf(cause)}`, "refused", cause);
  }
}
