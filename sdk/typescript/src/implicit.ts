// A client sets two request fields by itself, so that a call reaches a build that fits it: `strict`, if this process
// serves the command with all of its fields, and `stateVersion`, if a definition will decode the state or the client is
// started. Older nodes reject both, and the call is then repeated without them.

import { type DescMessage, fromBinary, toBinary } from "@bufbuild/protobuf";

import type { Payload } from "./codec.js";
import { covers, type Fields } from "./fields.js";
import { ExecuteRequestSchema, StateRequestSchema, TransactRequestSchema } from "./gen/gesta/v1/entities_pb.js";

/** How long a client omits the fields after a node has rejected them. */
const OLDER_NODE_INTERVAL_MS = 10_000;

/** A service that this process serves. It lasts through reconnects. */
export interface LocalBuild {
  /** By kind and command. */
  fields: Map<string, Map<string, Fields>>;
  /** Whether the handler's latest node ignored its fields, so that no strict command would reach it. */
  onOlderNode: boolean;
}

interface Request {
  strict?: boolean;
  stateVersion?: number;
  commands?: Request[];
}

const requests: DescMessage[] = [ExecuteRequestSchema, StateRequestSchema, TransactRequestSchema];
/** The services of all clients, each with its client's addresses. */
const builds = new Map<LocalBuild, string>();

/** Sets the fields for a client with the given addresses. */
export class ImplicitFields {
  readonly #addresses: string;
  #pausedUntil = 0;
  #transactionVersionsPausedUntil = 0;
  /** The state version of each kind in the client's build. Without `start`, it is undefined. */
  buildVersions: Map<string, number> | undefined;

  constructor(addresses: readonly string[]) {
    this.#addresses = [...addresses].sort().join();
  }

  get enabled(): boolean {
    return this.#pausedUntil === 0 || performance.now() >= this.#pausedUntil;
  }

  get sendsTransactionVersions(): boolean {
    return performance.now() >= this.#transactionVersionsPausedUntil;
  }

  /** Records that this process serves a build until `serve` has ended. */
  async serving(build: LocalBuild, serve: () => Promise<void>): Promise<void> {
    builds.set(build, this.#addresses);
    try {
      await serve();
    } finally {
      builds.delete(build);
    }
  }

  isStrict({ kind, command, payload }: { kind: string; command: string; payload: Payload }): boolean {
    for (const [build, addresses] of builds) {
      const fields = build.fields.get(kind)?.get(command);
      if (fields && addresses === this.#addresses && !build.onOlderNode && covers(fields, payload)) return this.enabled;
    }
    return false;
  }

  /** Returns a rejected request without the newest of the fields, or undefined if it has none. */
  remove(schema: DescMessage, encoded: Uint8Array): Uint8Array | undefined {
    if (!requests.includes(schema)) return undefined;
    const message = fromBinary(schema, encoded);
    const request = message as Request;
    if (request.commands?.some((command) => Object.hasOwn(command, "stateVersion"))) {
      // Release 0.6 rejects only this field. It accepts strict, which must stay, or a build could drop a field.
      for (const command of request.commands) delete command.stateVersion;
      this.#transactionVersionsPausedUntil = performance.now() + OLDER_NODE_INTERVAL_MS;
      return toBinary(schema, message);
    }
    const parts = (request.commands ?? [request]).filter((part) => part.strict || Object.hasOwn(part, "stateVersion"));
    if (parts.length === 0) return undefined;
    for (const part of parts) {
      part.strict = false;
      delete part.stateVersion;
    }
    this.#pausedUntil = performance.now() + OLDER_NODE_INTERVAL_MS;
    return toBinary(schema, message);
  }
}
