// The consumers that a started client runs in the background.

import { create, toBinary } from "@bufbuild/protobuf";

import type { Cluster } from "./cluster.js";
import { checkMembers } from "./codec.js";
import { GestaError, messageOf } from "./errors.js";
import { SettleRequestSchema } from "./gen/gesta/v1/consumers_pb.js";
import { Subscriptions } from "./gen/gesta/v1/subscriptions_pb.js";
import type { Jobs } from "./jobs.js";
import { MAX_RECONNECT_DELAY_MS, OUTAGE_RESET_MS, unary } from "./retry.js";
import { checkHandler, type Delivery, type DeliveryHandler, type SubscribeOptions, subscriber } from "./subscribe.js";
import { backoff, sleep } from "./time.js";

/** The options of `consume`. It has no signal, because it runs until the client is closed. */
export type ConsumeOptions = Omit<SubscribeOptions, "signal">;

/** A {@link DeliveryHandler} whose type states that the delivery has its idempotency key. */
export type ConsumeHandler = (delivery: Delivery & { idempotencyKey: string }, context: { signal: AbortSignal }) => unknown;

/**
 * Checks a subscription, and starts a job that consumes it.
 * @internal
 */
export async function consume(cluster: Cluster, jobs: Jobs, name: string, handle: ConsumeHandler, options: ConsumeOptions): Promise<void> {
  checkHandler(handle);
  checkMembers(options, ["concurrency", "raw"], "options");
  const subscribe = subscriber(cluster, name, handle as DeliveryHandler, options, true);
  // Without verdicts, Settle only checks the subscription and the caller's permission to consume it.
  const request = toBinary(SettleRequestSchema, create(SettleRequestSchema, { name }));
  await unary(cluster, Subscriptions.method.settle, request, () => undefined, {});
  if (jobs.draining) throw new GestaError("unavailable", "the client is closed");

  void jobs.run(undefined, async (stop) => {
    let last = { message: "", failures: 0, at: -Infinity };
    while (!stop.aborted) {
      try {
        await subscribe(stop);
      } catch (error) {
        const message = messageOf(error);
        const repeated = message === last.message && performance.now() - last.at <= OUTAGE_RESET_MS;
        if (!repeated) cluster.settings.logger.error(`the consumer of ${name} failed; retrying: ${message}`);
        last = { message, failures: repeated ? last.failures + 1 : 1, at: performance.now() };
        await sleep(backoff(last.failures, MAX_RECONNECT_DELAY_MS), stop);
      }
    }
  });
}
