// Package apply implements the Resources service. It validates resources against the state of the cluster and stores
// them in the meta group. Start with Server.applyOnce in apply.go, which lists the checks in order.
//
// Nothing is written if any check fails. All problems are reported together, with their files and lines. A dry run uses
// the same code as an apply.
//
// The starting point of a new subscription is resolved to a position in each shard before the call returns. Events that
// are appended afterwards are therefore delivered, no matter when its workers start.
package apply
