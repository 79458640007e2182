// Package http posts events to a URL: CloudEvents, or a body that the declaration's expression makes.
//
// # What it promises
//
//   - Only an answer of 2xx is success. No redirect is followed, since a client would repeat the POST without its body.
//   - A single event has the same Idempotency-Key at each try, and another one after a restart of the subscription. So it has when the log was
//     moved: the key is made of what names the event, not of where it lies.
//   - Each try is signed with its own time.
//   - Whose fault a failure is, the status decides. Where that could be both, the worker asks another stream's event.
//   - A connection that has gone silent is closed, and none is kept for long, so that a name that points elsewhere is noticed.
//
// # What is posted
//
//	one event             application/cloudevents+json
//	batches               application/cloudevents-batch+json, a list
//	with state            application/json: {"event": …, "state": …}, or a list of them; state is null after a deletion
//	with a body           application/json: what the expression gives, or a list of it
//
// A CloudEvent has gestarestart beside gestarevision: who keeps the newest pair is safe from events that come late or again. gestarepeated
// and gestalate are true for what went out before, and for what was parked alone. Single events with a body of their own have these as
// headers: Gesta-Restart, Gesta-Revision, Gesta-Repeated, Gesta-Late.
package http
