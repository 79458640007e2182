// The client's side of Builds.StartBuild. The call starts a build, and then stays open to keep the build's tables.

import { create, fromBinary, toBinary } from "@bufbuild/protobuf";

import type { Cluster } from "./cluster.js";
import { GestaError, messageOf } from "./errors.js";
import {
  type BuildDeclaration,
  Builds,
  StartBuildRequestSchema,
  type StartBuildResponse,
  StartBuildResponseSchema,
} from "./gen/gesta/v1/builds_pb.js";
import { asFailure, Reconnector } from "./retry.js";
import { RESTART_DELAY_MS } from "./serve.js";
import type { Failure } from "./status.js";
import type { Stream } from "./stream.js";
import { sleep } from "./time.js";

/** Receives the progress of a start, until the build is ready. */
export interface BuildListener {
  responded(response: StartBuildResponse): void;
  /** The call has ended, and will be repeated unless the server has refused it. */
  disconnected(reason: string): void;
}

export class BuildCall {
  readonly #name: string;
  readonly #reconnector: Reconnector;
  #ready = false;

  constructor(
    private readonly cluster: Cluster,
    private readonly declaration: BuildDeclaration,
    private readonly listener: BuildListener,
  ) {
    this.#name = `the service ${declaration.service}`;
    this.#reconnector = new Reconnector(cluster, this.#name, cluster.closed);
  }

  /** Repeats the call until the client is closed. It fails only if the server refuses a build that is not yet ready. */
  async run(): Promise<void> {
    const { closed, settings } = this.cluster;
    while (!closed.aborted) {
      try {
        const failure = await this.#attempt();
        await this.#recover(failure);
      } catch (error) {
        if (!this.#ready) throw error;
        const retry = `retrying in ${RESTART_DELAY_MS / 1000} s`;
        settings.logger.error(`${this.#name} cannot keep its tables; ${retry}: ${messageOf(error)}`);
        await sleep(RESTART_DELAY_MS, closed);
      }
    }
  }

  async #attempt(): Promise<Failure | undefined> {
    const { cluster, declaration } = this;
    const request = create(StartBuildRequestSchema, { declaration });
    // An interrupted start is repeated in full, because it must still wait for its constraints.
    if (this.#ready) request.resumed = cluster.buildTables ?? "";
    const encoded = toBinary(StartBuildRequestSchema, request);
    let stream: Stream | undefined;
    try {
      stream = await this.#reconnector.open(Builds.method.startBuild, encoded, cluster.closed);
      for (let frame; (frame = await stream.receive()); ) this.#received(fromBinary(StartBuildResponseSchema, frame));
      return undefined;
    } catch (error) {
      return asFailure(error);
    } finally {
      stream?.cancel();
    }
  }

  #received(response: StartBuildResponse): void {
    const { cluster } = this;
    this.#reconnector.responded();
    cluster.buildTables = response.tables || (cluster.buildTables ?? "");
    const progress = response.waitingFor ? [`${this.#name} is waiting for ${response.waitingFor}`] : [];
    cluster.warnings.report({ warnings: [...response.warnings, ...progress], warningCodes: [] });
    if (this.#ready) return;
    this.#ready = response.ready;
    this.listener.responded(response);
  }

  /** Waits before the next attempt, or throws if the failure is permanent. */
  async #recover(failure: Failure | undefined): Promise<void> {
    if (this.cluster.closed.aborted) return;
    if (failure?.error.code === "unsupported" && failure.origin !== "server") {
      throw new GestaError("unsupported", `start requires release 0.6 or later on every node: ${failure.message}`);
    }
    if (!this.#ready) this.listener.disconnected(failure?.message ?? "the server ended the call");
    await this.#reconnector.recover(failure, { anyCluster: true });
  }
}
