import { BlockList, isIP } from "node:net";

import { checkFlag, checkMembers, checkString, checkStrings } from "./codec.js";
import { invalid, messageOf } from "./errors.js";

/** Receives reconnects, warnings, and failures of user code. `console` and most logging libraries fit. */
export interface Logger {
  warn(message: string): void;
  error(message: string): void;
}

/** TLS settings. Each is the path of a PEM file, which is read again for every new connection, or the PEM bytes. */
export interface TlsOptions {
  /** The certificate authorities to trust. The default is GESTA_TLS_CA, or else those of Node.js. */
  ca?: string | Uint8Array | undefined;
  /** The client certificate, for mutual TLS. */
  cert?: string | Uint8Array | undefined;
  /** The private key of the client certificate. */
  key?: string | Uint8Array | undefined;
}

/** Returns the current bearer token. It is called once a minute, and after the server has rejected a token. */
export type TokenSource = () => string | Promise<string>;

export interface ClientOptions {
  /** One or more nodes of a cluster, as HOST:PORT. The default is GESTA_ADDR, or else 127.0.0.1:7070. */
  address?: string | readonly string[] | undefined;
  /** A bearer token, or a function that returns one. The default is GESTA_TOKEN. An empty token is not sent. */
  token?: string | TokenSource | undefined;
  /** A file that contains the token and is read again like a token function. The default is GESTA_TOKEN_FILE. */
  tokenFile?: string | undefined;
  /** Enables TLS. By default, it is enabled if GESTA_TLS_CA is set. */
  tls?: boolean | TlsOptions | undefined;
  /** The deadline of each call, including its retries. The default is 10,000. Infinity disables it. */
  timeoutMs?: number | undefined;
  /** The default writes to standard error. */
  logger?: Logger | undefined;
  /** Refuses a value that would not be read back as it is, instead of warning once. It applies to served entities too. */
  strict?: boolean | undefined;
}

/** Options that every call accepts. */
export interface CallOptions {
  /** Cancels the call. Canceling a write does not undo it. */
  signal?: AbortSignal | undefined;
  /** Overrides the client's `timeoutMs`. */
  timeoutMs?: number | undefined;
}

/** Validated client options, with their defaults. */
export interface Settings {
  addresses: string[];
  token: string | TokenSource | undefined;
  tokenFile: string | undefined;
  tls: TlsOptions | undefined;
  timeoutMs: number;
  logger: Logger;
  strict: boolean;
  /** Whether `gesta entities rehearse` has started this process, which must then not reach a real cluster. */
  rehearsal: boolean;
}

export const defaults: Pick<Settings, "timeoutMs" | "logger" | "strict"> = {
  strict: false,
  timeoutMs: 10_000,
  logger: {
    warn: (message) => console.warn(`gestadb: ${message}`),
    error: (message) => console.error(`gestadb: ${message}`),
  },
};

/** The options of a client that `start` also accepts. */
export const connectionOptions = ["address", "token", "tokenFile", "tls", "timeoutMs", "logger"] as const;

export function resolveOptions(options: ClientOptions): Settings {
  checkMembers(options, [...connectionOptions, "strict"], "options");
  let { token, tokenFile } = options;
  if (token !== undefined && tokenFile !== undefined) throw invalid("token", "cannot be combined with tokenFile");
  if (token === undefined && tokenFile === undefined) {
    token = environment("GESTA_TOKEN");
    tokenFile = token ? undefined : environment("GESTA_TOKEN_FILE");
  }
  const tls = resolveTls(options.tls);
  const address = options.address ?? environment("GESTA_ADDR") ?? "127.0.0.1:7070";
  const addresses = (typeof address === "string" ? address.split(",") : checkStrings(address, "address")).map((a) => a.trim());
  if (addresses.length === 0) throw invalid("address", "must not be empty");
  const rehearsal = Boolean(process.env.GESTA_REHEARSAL);
  for (const a of addresses) {
    if (rehearsal && a !== environment("GESTA_ADDR")) {
      throw invalid("address", `refusing to connect to ${a} during a rehearsal (GESTA_REHEARSAL is set); use the address in GESTA_ADDR`);
    }
    if (hostOf(a) === undefined) throw invalid("address", `expected HOST:PORT, got ${JSON.stringify(a)}`);
    if ((token || tokenFile) && !tls && !isLoopback(a)) throw invalid("tls", `refusing to send a token in plain text to ${a}; use TLS`);
  }
  return {
    addresses: [...new Set(addresses)],
    token: token === undefined || typeof token === "function" ? token : checkString(token, "token"),
    tokenFile,
    tls,
    timeoutMs: checkTimeout(options.timeoutMs ?? defaults.timeoutMs),
    logger: options.logger ? guarded(options.logger) : defaults.logger,
    strict: checkFlag(options.strict, "strict"),
    rehearsal,
  };
}

/** Returns a logger that falls back to the console if `logger` fails, so that logging cannot interrupt a consumer. */
function guarded(logger: Record<keyof Logger, (message: string) => unknown>): Logger {
  const method = (level: keyof Logger) => (message: string) => {
    new Promise((resolve) => resolve(logger[level](message))).catch((error: unknown) => defaults.logger[level](`${message} (the logger failed: ${messageOf(error)})`));
  };
  return { warn: method("warn"), error: method("error") };
}

function environment(name: string): string | undefined {
  return process.env[name]?.trim() || undefined;
}

function resolveTls(tls: ClientOptions["tls"]): TlsOptions | undefined {
  const ca = environment("GESTA_TLS_CA");
  if (tls === false || (tls === undefined && ca === undefined)) return undefined;
  if (tls === true || tls === undefined) return { ca };
  checkMembers(tls, ["ca", "cert", "key"], "tls");
  if ((tls.cert === undefined) !== (tls.key === undefined)) throw invalid("tls", "cert and key must be set together");
  return { ...tls, ca: tls.ca ?? ca };
}

/** Checks a timeout. One that is too long for a timer becomes Infinity. */
export function checkTimeout(ms: number, field = "timeoutMs"): number {
  if (typeof ms !== "number" || !(ms > 0)) throw invalid(field, `must be a positive number, got ${String(ms)}`);
  return ms < 2 ** 31 - 1 ? ms : Infinity;
}

/** Returns the host of an address, or undefined if the address is not HOST:PORT. */
export function hostOf(address: string): string | undefined {
  const match = /^(?:\[([\da-f:.]+)\]|([\w.-]+)):(\d{1,5})$/i.exec(address);
  const port = Number(match?.[3]);
  return port > 0 && port < 65536 ? (match?.[1] ?? match?.[2]) : undefined;
}

const loopback = new BlockList();
loopback.addSubnet("127.0.0.0", 8);
loopback.addAddress("::1", "ipv6");

export function isLoopback(address: string): boolean {
  const host = hostOf(address) ?? "";
  return host === "localhost" || (isIP(host) !== 0 && loopback.check(host, isIP(host) === 6 ? "ipv6" : "ipv4"));
}
