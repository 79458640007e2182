// Package http implements the webhook sink. It posts events to a URL, either as CloudEvents or as a body that an
// expression builds. Delivery is at least once. Start with Sink.Deliver in sink.go.
//
// # Guarantees
//
//   - Only a 2xx response is a success. Redirects are not followed, because a client would repeat the POST without
//     its body.
//   - A single event or a whole commit has the same Idempotency-Key on every attempt, and a new one after the
//     subscription is restarted. The key derives from event identities, not offsets, so it is stable if the log is
//     moved.
//   - Each attempt is signed with its own timestamp.
//   - The status code classifies a failure. If it is ambiguous, the worker compares with another stream's event.
//   - Unresponsive connections are closed, and all connections have a limited lifetime, so DNS changes take effect.
//
// # Request bodies
//
//	one event     application/cloudevents+json
//	batch, commit application/cloudevents-batch+json: an array
//	with state    application/json: {"event": …, "state": …} or an array of these; state is null after a deletion
//	custom body   application/json: the result of the expression, or an array of results
//
// A CloudEvent has the attributes gestarestart and gestarevision. A receiver that tracks the highest pair can discard
// late and duplicate events. gestarepeated is true for an event that was delivered before a rewind, and gestalate for
// one that was parked individually. gestacommitend marks the end of a commit. A single event with a custom body carries
// these values in the headers Gesta-Restart, Gesta-Revision, Gesta-Repeated, Gesta-Late and Gesta-Commit-End.
package http
