// Attaches a handler to the further nodes that its server names, so that entities can run on their shard's leader.

import type { Cluster } from "./cluster.js";
import { Connection, reachable } from "./connection.js";
import { HandlerFrameSchema, type Invitation, Runtime } from "./gen/gesta/v1/runtime_pb.js";
import { FieldWriter } from "./protobuf.js";
import type { Stream } from "./stream.js";
import { within } from "./time.js";

const CONNECT_TIMEOUT_MS = 2000;

/** Opens a secondary attachment in the background. */
export type Accept = (invitation: Invitation) => void;

/** The secondary attachments of a handler. Failures are ignored, because the server repeats its invitations. */
export class Secondaries {
  readonly #running = new Set<Promise<void>>();

  /** `hello` is the first frame of the primary attachment. `serve` runs an attachment, and drains it on `stop`. */
  constructor(
    private readonly cluster: Cluster,
    private readonly hello: Uint8Array,
    private readonly serve: (stream: Stream, stop: AbortSignal) => Promise<void>,
  ) {}

  /** Returns the function that accepts the invitations of one primary attachment, which aborts `stop` when it ends. */
  acceptUntil(stop: AbortSignal): Accept {
    const nodes = new Set<string>();
    return ({ nodeId, address, ticket }) => {
      if (stop.aborted || nodes.has(nodeId) || !this.cluster.mayDial(address)) return;
      nodes.add(nodeId);
      const running = this.#attach(address, ticket, stop)
        .catch(() => undefined)
        .finally(() => {
          nodes.delete(nodeId);
          this.#running.delete(running);
        });
      this.#running.add(running);
    };
  }

  /** Waits until all attachments have ended. */
  async ended(): Promise<void> {
    await Promise.all(this.#running);
  }

  async #attach(address: string, ticket: Uint8Array, stop: AbortSignal): Promise<void> {
    const { cluster } = this;
    const suffix = new FieldWriter();
    suffix.bytes(HandlerFrameSchema.field.ticket.number, ticket);
    const first = Buffer.concat([this.hello, suffix.copy()]);
    // Resolving a host name cannot be canceled, and must not delay a stop.
    const listening = await within(reachable(address, CONNECT_TIMEOUT_MS, stop), Infinity, stop);
    if (!listening) return;
    const connection = new Connection(address, cluster.settings.tls, () => true);
    try {
      await connection.connect(CONNECT_TIMEOUT_MS, stop);
      if (stop.aborted) return;
      await this.serve(connection.stream(Runtime.method.attach, first, cluster.headers(), cluster.closed), stop);
    } finally {
      connection.close();
    }
  }
}
