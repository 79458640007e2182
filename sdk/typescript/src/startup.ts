// Decides when a start has succeeded or failed.

import type { BuildListener } from "./build-call.js";
import { GestaError } from "./errors.js";
import type { StartBuildResponse } from "./gen/gesta/v1/builds_pb.js";
import { STARTUP_TIMEOUT_MS } from "./serve.js";

/**
 * The progress of one start. An explicit timeout limits all of it, except in a rehearsal. Otherwise, only the time
 * without a server is limited, because a large view takes long to build.
 */
export class Startup implements BuildListener {
  /** Resolves when the handler is attached and the build is ready. */
  readonly done: Promise<void>;

  #resolve!: () => void;
  #reject!: (error: unknown) => void;
  #settled = false;
  #attached: Promise<unknown> | undefined;
  #timer: NodeJS.Timeout | undefined;
  #obstacle = "no server has responded";

  /** `attach` starts the handler. It is called once, after the server has applied the build. */
  constructor(
    private readonly service: string,
    private readonly timeoutMs: number | undefined,
    private readonly attach: (timeoutMs: number) => Promise<unknown>,
  ) {
    this.done = new Promise<void>((resolve, reject) => {
      this.#resolve = resolve;
      this.#reject = reject;
    }).finally(() => {
      this.#settled = true;
      this.#stopTimer();
    });
    this.#startTimer();
  }

  responded({ waitingFor, ready, rehearsal }: StartBuildResponse): void {
    if (this.#settled) return;
    const hasTimeout = this.timeoutMs !== undefined;
    if (!hasTimeout || rehearsal) this.#stopTimer();
    this.#obstacle = ready ? "no server has accepted its handler" : `waiting for ${waitingFor || "its resources"}`;
    if (waitingFor) return; // progress can precede the apply
    this.#attached ??= this.attach(hasTimeout || rehearsal ? Infinity : STARTUP_TIMEOUT_MS).catch(this.#reject);
    if (ready) void this.#attached.then(this.#resolve);
  }

  disconnected(reason: string): void {
    this.#obstacle = reason;
    this.#startTimer();
  }

  fail(error: unknown): void {
    this.#reject(error);
  }

  #startTimer(): void {
    const limit = this.timeoutMs ?? STARTUP_TIMEOUT_MS;
    if (this.#settled || limit === Infinity) return;
    this.#timer ??= setTimeout(() => {
      const message = `the service ${this.service} did not start within ${limit} ms: ${this.#obstacle}`;
      this.fail(new GestaError("unavailable", message));
    }, limit);
  }

  #stopTimer(): void {
    clearTimeout(this.#timer);
    this.#timer = undefined;
  }
}
