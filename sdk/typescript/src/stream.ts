import type { ClientDuplexStream, Metadata } from "@grpc/grpc-js";

import { type Failure, unavailable } from "./status.js";

/** A streaming call. Messages are pulled on demand, so flow control stops the server when the consumer is slow. */
export class Stream {
  /** Whether the server has sent its response headers, which precede its first message. A proxy's error page does not count. */
  accepted = false;
  headers: Metadata | undefined;
  /** Resolves when the call has been accepted or has ended. */
  readonly answered: Promise<void>;

  readonly #call: ClientDuplexStream<Uint8Array, Buffer>;
  #wake: (() => void) | undefined;
  #finished = false;
  #drained = false;
  #canceled = false;
  #failure: Failure | undefined;

  constructor(call: ClientDuplexStream<Uint8Array, Buffer>) {
    this.#call = call;
    this.answered = new Promise((resolve) => {
      call.on("status", () => resolve());
      call.on("metadata", (headers: Metadata) => {
        if (!headers.get("content-type").join().startsWith("application/grpc")) return;
        this.accepted = true;
        this.headers = headers;
        resolve();
      });
    });
    call.on("readable", () => this.#wake?.());
    call.on("end", () => {
      this.#drained = true;
      this.#wake?.();
    });
    call.on("error", () => undefined); // the status event reports the same error
  }

  /** Reports whether the call has ended. Messages may remain to be received. */
  get finished(): boolean {
    return this.#finished;
  }

  /** Returns the next message, or undefined after the last one. Throws a Failure if the call has failed. */
  async receive(): Promise<Buffer | undefined> {
    for (;;) {
      const message = this.#canceled ? null : (this.#call.read() as Buffer | null);
      if (message) {
        this.accepted = true;
        return message;
      }
      if (this.#failure) throw this.#failure;
      if (this.#finished && this.#drained) return undefined;
      await new Promise<void>((resolve) => (this.#wake = resolve));
    }
  }

  /** Sends a message and then calls `written`, or drops it if the call has ended. */
  send(message: Uint8Array, written?: () => void): void {
    if (!this.#finished && !this.#call.writableEnded) this.#call.write(message, written);
  }

  /** Closes the client's side. */
  end(): void {
    this.#call.end();
  }

  /** Records the call's result. The first result counts. */
  finish(failure: Failure | undefined): void {
    if (!this.#finished) this.#failure = failure;
    this.#finished = true;
    this.#wake?.();
  }

  /** Ends the call and discards the messages that have not been received. */
  cancel(failure = unavailable("the call was canceled", "lost")): void {
    this.#canceled = true;
    this.#failure ??= failure;
    this.finish(failure);
    this.#call.cancel();
  }
}
