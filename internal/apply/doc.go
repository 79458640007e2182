// Package apply implements the Resources service. It validates resources against the state of the cluster and stores
// them in the meta group. Each resource kind has a checker (checker.go). Start with newPipeline in pipeline.go, which
// lists their checks in order.
//
// Nothing is written if any check fails. All problems are reported together, with their files and lines. A dry run uses
// the same code as an apply.
//
// The starting point of a new subscription is resolved to a position in each shard before the call returns. Events that
// are appended afterwards are therefore delivered, no matter when its workers start.
//
// The package also implements the Builds service, which completes a build's resources from its types and applies both in
// one change. buildPlan.prepare in buildplan.go lists its steps.
//
// # Terms
//
//   - A resource is a named piece of configuration, such as a topic, schema, source, subscription or access rule. A
//     declaration is a resource as parsed from the request's files.
//   - The resource version numbers the changes to all resources.
//   - An effect is what an apply does to one resource: it creates it, changes it or leaves it unchanged. A problem
//     fails the apply, while a note is a message for the operator that does not.
//   - A change joins a declaration with its effect and its notes, and a plan holds the changes of one apply (plan.go).
//   - The readers of a topic are its views, subscriptions, derived topics, ownerships, entities and timers (readers.go).
//     The checks of retention, compaction, migrations and deletion all use that list.
//   - A scope is a group of topics that share a starting position in a subscription or derived topic.
//   - To try a resource is to check on each node that its sink or upstream system is usable (connectivity.go). A trial
//     tests a subscription's expressions on recent events (trial.go).
//   - A schema view (event.SchemaView) defines how stored events are migrated to their newest version on read.
package apply
