// Package consumer implements consumer groups, in which clients fetch and acknowledge the events of a subscription.
//
// A lane offers its events through a [Sink], and a [Consumer] takes them from the lanes of all nodes. Each attempt ends
// exactly once, by a verdict, a timeout, a disconnect or a cancellation. The package stores nothing and has no access
// to the log: after a crash, the lanes redeliver from their checkpoints.
package consumer
