// Converts gRPC statuses to errors.

import type { StatusObject } from "@grpc/grpc-js";

import { type ErrorCode, GestaError } from "./errors.js";
import { decodeEntry } from "./events.js";
import { grpc } from "./grpc.js";
import { FieldReader } from "./protobuf.js";
import { unsupportedFeature } from "./wiretext.js";

const Status = grpc.status;

/** The metadata key that names the expected cluster, and the `reason` with which another cluster rejects a call. */
export const CLUSTER_HEADER = "gesta-cluster";

export const MAX_RESPONSE_BYTES = 64 << 20;

/** The failure of one attempt. */
export class Failure extends Error {
  constructor(
    readonly error: GestaError,
    /** `server` if a node reported the error, `lost` if the request may have arrived, and `refused` if it did not. */
    readonly origin: "server" | "lost" | "refused",
    /** Whether this address would refuse the call again, although another one may accept it. */
    readonly permanent = false,
  ) {
    super(error.message);
  }

  get retryable(): boolean {
    return ["busy", "no_leader", "unavailable", "unknown_outcome"].includes(this.error.code);
  }

  /** Reports whether the failure proves that no attempt was or will be written, even one that is still in flight. */
  get definitive(): boolean {
    const { code, details } = this.error;
    return this.origin === "server" && (code === "invalid" || code === "gone" || (code === "conflict" && Boolean(details.lasting)));
  }
}

export function unavailable(message: string, origin: "lost" | "refused", cause?: unknown): Failure {
  return new Failure(new GestaError("unavailable", message, { cause }), origin);
}

export function canceled(signal: AbortSignal, origin: "lost" | "refused"): Failure {
  return unavailable("the call was canceled", origin, signal.reason);
}

/** The statuses that a proxy or gRPC itself produces before the server's handler runs. */
const refusals: Partial<Record<grpc.status, ErrorCode>> = {
  [Status.UNAUTHENTICATED]: "unauthenticated",
  [Status.PERMISSION_DENIED]: "forbidden",
  [Status.UNIMPLEMENTED]: "unsupported",
};

/** Returns the failure for an error that a node has reported. */
export function serverFailure(address: string, error: GestaError): Failure {
  const feature = unsupportedFeature(error.message);
  if (feature) error.message = `node ${address} does not support ${feature}; upgrade it`;
  return new Failure(error, "server");
}

/** The messages with which gRPC reports that no server has processed a call. */
const notSent = /^(Stream refused by server|Channel closed before call started|Failed to start HTTP\/2 stream|No connection established)/;

/** gRPC reports a reset with INADEQUATE_SECURITY, and responses that it cannot use, with the statuses of refusals. */
const falseRefusals = /^(Protocol not secure enough|Too many responses received)/;

/** Classifies the status of a failed call. Unless it proves that the request was not processed, the call is lost. */
export function failureOf(address: string, status: StatusObject): Failure {
  const error = serverError(status);
  if (error) return serverFailure(address, error);
  // gRPC reports a unary call that ended without a message or an error as unimplemented, although it was handled.
  if (status.details === "No message received") return unavailable(`the call to ${address} ended without a response`, "lost");
  const { details } = status;
  const message = describe(address, status);
  if (notSent.test(details)) return unavailable(message, "refused");
  if (falseRefusals.test(details)) return unavailable(message, "lost");
  if (status.code === Status.RESOURCE_EXHAUSTED && details.includes("larger than max")) {
    const ofResponse = details.endsWith(` vs ${MAX_RESPONSE_BYTES})`);
    return new Failure(new GestaError("too_large", message), ofResponse ? "lost" : "refused");
  }
  const code = refusals[status.code];
  if (code) return new Failure(new GestaError(code, message), "refused", code === "unsupported");
  return httpFailure(Number(/^Received HTTP status code (\d+)/.exec(details)?.[1]), message);
}

/** Classifies the HTTP status of a proxy's response, which is NaN if there was none. */
function httpFailure(status: number, message: string): Failure {
  if (status === 413) return new Failure(new GestaError("too_large", `${message}; raise the proxy's limit on request bodies`), "refused");
  if (status === 429) return unavailable(message, "refused");
  const refused = status >= 300 && status < 499 && status !== 408;
  if (!refused) return unavailable(message, "lost");
  const details = { http_status: String(status) };
  return new Failure(new GestaError("unavailable", `${message}; check that the proxy forwards gRPC to Gesta`, { details }), "refused", true);
}

/** Returns the error in a status's google.rpc.ErrorInfo, if it has one from Gesta. */
function serverError({ metadata, details: message }: StatusObject): GestaError | undefined {
  const [encoded] = metadata.get("grpc-status-details-bin");
  if (!Buffer.isBuffer(encoded)) return undefined;
  try {
    for (const status = new FieldReader(encoded); status.next(); ) {
      const error = status.field === 3 ? decodeErrorInfo(status.message(), message) : undefined;
      if (error) return error;
    }
  } catch {
    // Malformed details did not come from a Gesta server.
  }
  return undefined;
}

function decodeErrorInfo(any: FieldReader, message: string): GestaError | undefined {
  let type = "";
  let info: FieldReader | undefined;
  while (any.next()) {
    if (any.field === 1) type = any.string();
    else if (any.field === 2) info = any.message();
  }
  if (!info || !type.endsWith("/google.rpc.ErrorInfo")) return undefined;
  let reason = "";
  let domain = "";
  const details: Record<string, string> = {};
  while (info.next()) {
    if (info.field === 1) reason = info.string();
    else if (info.field === 2) domain = info.string();
    else if (info.field === 3) decodeEntry(info.message(), details);
  }
  return domain === "gesta" ? new GestaError(reason as ErrorCode, message, { details }) : undefined;
}

const CHECK_NODE = "check that the node is reachable and not overloaded";

/** Advice for transport errors. The first match wins. */
const hints: [RegExp, string][] = [
  [/ECONNREFUSED/, "refused the connection; check that a server is running there, or start one with: gesta serve"],
  [/Name resolution failed|ENOTFOUND/, "cannot be resolved; check the host name"],
  [/self.signed|unable to (verify|get)/, "has a certificate signed by an untrusted authority; set tls.ca or GESTA_TLS_CA"],
  [/does not match certificate/, "has a certificate that is not valid for this host name"],
  [/certificate has expired/, "has an expired certificate"],
  [/alert (bad certificate|certificate|unknown ca)/, "requires a trusted client certificate; set tls.cert and tls.key"],
  [/wrong version number|packet length too long/, "does not use TLS; connect without TLS, or configure a certificate on the server"],
  [/unknown (method|service)/, "does not support this call; upgrade the node, or check that this is its gRPC port (7070 by default)"],
  [/ETIMEDOUT|^Connection dropped/, `is not responding, or closed the connection; ${CHECK_NODE}`],
  [/^Call cancelled/, "ended the call without a response, as it does when the timeout expires"],
  [/No connection established/, "did not respond as a gRPC server; check that this is the gRPC port (7070 by default), and whether it requires TLS"],
];

function describe(address: string, { code, details }: StatusObject): string {
  if (code === Status.DEADLINE_EXCEEDED) return `${address} did not respond in time; ${CHECK_NODE}, or raise the timeout`;
  const hint = hints.find(([pattern]) => pattern.test(details));
  return hint ? `${address} ${hint[1]}` : `${address}: ${details}`;
}
