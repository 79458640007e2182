// Package runner runs the lanes of a node's subscriptions, and executes operator commands on them.
//
// [Subscriptions] keeps one worker for each lane of the shards that the node leads. A worker reads the log, calls the
// sink and writes the checkpoint as its lane.Core requests. It knows the log and the sinks only through interfaces.
//
// Start with subscriptions.go for starting and stopping lanes, and with worker.go for the loop of one lane. Package
// subscription defines the terms and the guarantees.
package runner
