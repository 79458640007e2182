// Package readside delivers Chief of State entity events to an application's read handlers.
//
// A read side is an ordinary subscription with strict ordering, one lane per tag, and a sink that calls HandleReadSide.
// Its checkpoints, pause state and parked events are stored like those of any other subscription. Start reading at
// [New] for configuration and [Open] for delivery.
//
// # Guarantees
//
//   - Each node applies the deployment's read side definitions at startup. A read side whose definition is removed is
//     disabled, and resumes from its checkpoint if the definition is restored.
//   - A handler receives each event at least once, in order per entity, with the resulting state as it was stored.
//   - The failure policy applies only to handler responses. An unreachable handler is retried under every policy.
//   - ReadSideManagerService, which Chief of State's CLI uses, manages the same subscriptions as `gesta subscriptions`.
package readside
