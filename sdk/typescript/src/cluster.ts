import { fromBinary } from "@bufbuild/protobuf";

import { Connection, type Headers, reachable } from "./connection.js";
import { EntityQueues } from "./entity-queues.js";
import { Cluster as ClusterService, type ClusterStatusResponse, ClusterStatusResponseSchema } from "./gen/gesta/v1/cluster_pb.js";
import { Node, StatusResponseSchema } from "./gen/gesta/v1/node_pb.js";
import { ImplicitFields } from "./implicit.js";
import { hostOf, isLoopback, type Settings } from "./options.js";
import { CLUSTER_HEADER } from "./status.js";
import { Tokens } from "./tokens.js";
import { WarningLog } from "./warning-log.js";

/** How often the cluster's status is fetched while the client is in use, since leadership can move without a failure. */
const DISCOVERY_INTERVAL_MS = 2000;
/** The minimum interval between fetches, which applies after a failure. It is a fraction of an election. */
const DISCOVERY_RETRY_MS = 100;
const DISCOVERY_TIMEOUT_MS = 2000;
/** How long a client that only another cluster answers keeps looking for its own. It exceeds an election. */
const CLUSTER_SWITCH_MS = 3000;
const MAX_NODES = 64;
const EMPTY = new Uint8Array();

/**
 * The client's view of the cluster: its nodes, its leader and its identity. Discovery is only an optimization, because
 * every node forwards requests. The seeds are never dropped, and a discovered address is used only after it has
 * answered as the expected node.
 */
export class Cluster {
  readonly tokens: Tokens;
  readonly settings: Settings;
  readonly implicit: ImplicitFields;
  readonly warnings: WarningLog;
  readonly queues = new EntityQueues();
  /** Names the tables of the build that the client has started, and may be empty. Without `start`, it is undefined. */
  buildTables: string | undefined;

  readonly #closing = new AbortController();
  readonly #seeds: Connection[];
  readonly #discovered = new Map<string, { connection: Connection; verified: boolean }>();
  #current: Connection;
  #id: string | undefined;
  #headers: { token?: string | undefined; id?: string | undefined; headers: Headers } = { headers: {} };
  #rejectedSince: number | undefined; // the first rejection by another cluster since the last success
  #refreshedAt = -Infinity;
  #refreshing = false;
  #stale = false;

  constructor(settings: Settings) {
    this.settings = settings;
    this.implicit = new ImplicitFields(settings.addresses);
    this.warnings = new WarningLog(settings.logger);
    this.tokens = new Tokens(settings);
    this.#seeds = settings.addresses.map((address) => this.#connection(address));
    this.#current = this.#seeds[0] as Connection;
  }

  #connection(address: string): Connection {
    return new Connection(address, this.settings.tls, () => this.size > 1);
  }

  /** Aborted when the client is closed. */
  get closed(): AbortSignal {
    return this.#closing.signal;
  }

  /** The node for the next attempt. */
  get current(): Connection {
    return this.#current;
  }

  /** The number of nodes that calls may use. */
  get size(): number {
    return this.#usable().length;
  }

  /** Reports whether any node has ever accepted a connection. */
  get everConnected(): boolean {
    return this.#seeds.some((seed) => seed.everReady);
  }

  #usable(): Connection[] {
    return [...this.#seeds, ...[...this.#discovered.values()].filter((d) => d.verified).map((d) => d.connection)];
  }

  /** Returns the headers of a call. It returns the same object until they change. */
  headers(): Headers {
    const token = this.tokens.current;
    const id = this.#id;
    if (token !== this.#headers.token || id !== this.#headers.id) {
      this.#headers = { token, id, headers: { ...(token && { authorization: `Bearer ${token}` }), ...(id && { [CLUSTER_HEADER]: id }) } };
    }
    return this.#headers.headers;
  }

  /** Records a response, and refreshes the view in the background if that is due. */
  succeeded(node: Connection): void {
    this.#rejectedSince = undefined;
    this.discover(node);
  }

  /** Moves calls from a node to the next one. */
  failed(node: Connection): void {
    this.#stale = true;
    if (node !== this.#current) return;
    const nodes = this.#usable();
    this.#current = nodes[(nodes.indexOf(node) + 1) % nodes.length] ?? node;
  }

  /**
   * Records that a node of another cluster rejected a call. After a forced recovery, two clusters can assign the same
   * offsets to different events, so the client does not switch silently. Returns true when it gives up on its cluster.
   */
  rejectedByOtherCluster(): boolean {
    this.#rejectedSince ??= performance.now();
    if (performance.now() - this.#rejectedSince < CLUSTER_SWITCH_MS) return false;
    this.#id = undefined;
    this.#refreshedAt = -Infinity;
    for (const discovered of this.#discovered.values()) discovered.verified = false;
    if (!this.#seeds.includes(this.#current)) this.failed(this.#current);
    return true;
  }

  /** Refreshes the view through a connected node, in the background, if that is due. */
  discover(node: Connection): void {
    if (this.settings.rehearsal) return;
    const interval = this.#stale ? DISCOVERY_RETRY_MS : DISCOVERY_INTERVAL_MS;
    if (this.#refreshing || performance.now() - this.#refreshedAt < interval) return;
    this.#refreshing = true;
    this.#stale = false;
    this.#refresh(node)
      .catch(() => undefined) // calls work without discovery, and report their own errors
      .finally(() => {
        this.#refreshing = false;
        this.#refreshedAt = performance.now();
      });
  }

  async #refresh(node: Connection): Promise<void> {
    const response = await node.call(ClusterService.method.status, EMPTY, this.headers(), DISCOVERY_TIMEOUT_MS);
    const status = fromBinary(ClusterStatusResponseSchema, response);
    this.#id ??= status.clusterId;
    // For a single node, the configured address is more reliable than the advertised one.
    if (status.nodes.length < 2 || this.closed.aborted) return;
    for (const [address, { connection }] of this.#discovered) {
      if (status.nodes.some((member) => member.grpcAddress === address)) continue;
      this.failed(connection);
      this.#discovered.delete(address);
      connection.close();
    }
    const leader = mainLeader(status);
    const members = status.nodes.filter((member) => member.state !== "silent");
    await Promise.allSettled(
      members.map(async ({ nodeId, grpcAddress }) => {
        const connection = await this.#verify(grpcAddress, nodeId);
        if (connection && nodeId === leader) this.#current = connection;
      }),
    );
  }

  /** Returns the connection to a member if its advertised address leads to that member from here. */
  async #verify(address: string, nodeId: string): Promise<Connection | undefined> {
    const seed = this.#seeds.find((s) => s.address === address);
    if (!seed && !this.#discovered.has(address) && this.#discovered.size < MAX_NODES && this.mayDial(address)) {
      this.#discovered.set(address, { connection: this.#connection(address), verified: false });
    }
    const discovered = this.#discovered.get(address);
    const connection = seed ?? discovered?.connection;
    if (!connection || (connection.ready && (seed ?? discovered?.verified))) return connection;
    if (!connection.ready && !(await reachable(address, DISCOVERY_TIMEOUT_MS, this.closed))) return undefined;
    await connection.connect(DISCOVERY_TIMEOUT_MS, this.closed);
    const status = fromBinary(StatusResponseSchema, await connection.call(Node.method.status, EMPTY, this.headers(), DISCOVERY_TIMEOUT_MS));
    const verified = status.clusterId === this.#id && status.nodeId === nodeId;
    if (discovered) discovered.verified = verified;
    return verified ? connection : undefined;
  }

  /** Reports whether the client may connect to an address that a node advertises. */
  mayDial(address: string): boolean {
    const host = hostOf(address);
    if (host === undefined || host === "0.0.0.0" || host === "::") return false;
    return !this.tokens.configured || this.settings.tls !== undefined || isLoopback(address);
  }

  close(): void {
    this.#closing.abort();
    for (const seed of this.#seeds) seed.close();
    for (const { connection } of this.#discovered.values()) connection.close();
  }
}

/** Returns the ID of the node that leads the most shards. For each shard, the replica with the highest term counts. */
function mainLeader(status: ClusterStatusResponse): string | undefined {
  const shards = new Map<number, { term: bigint; leader: string }>();
  for (const replica of status.nodes.flatMap((node) => node.replicas)) {
    const known = shards.get(replica.shard);
    const newer = !known || replica.term > known.term || (replica.term === known.term && !known.leader);
    if (replica.shard > 0 && newer) shards.set(replica.shard, replica);
  }
  const counts = new Map<string, number>();
  for (const [, { leader }] of [...shards].sort(([a], [b]) => a - b)) {
    if (leader) counts.set(leader, (counts.get(leader) ?? 0) + 1);
  }
  return [...counts].sort(([, a], [, b]) => b - a)[0]?.[0];
}
