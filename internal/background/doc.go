// Package background supervises the workers that run on a shard's leader. It owns their restarts, backoff, logging and
// health problems.
//
// A worker is a function that a [Runner] calls. It waits for work, and performs it in steps. Each step belongs to a
// [Job], such as "firing timers", so that one job's success does not hide another's failure.
//
//	A step that  is reported                   and
//	fails        after the stall threshold     is repeated, with the worker's state intact.
//	hangs        after the stall threshold     is left running, because it may only be slow.
//	panics       at once                       restarts the whole worker, whose state may be inconsistent.
//
// A worker that is between steps is idle. It is never reported, and the runner sets no timer for it.
//
// # Rules for workers
//
//   - Do everything that can fail or block in a step. A step whose duration grows with the data calls [Job.Advance].
//   - Start goroutines with [Go], so that their panics restart the worker.
//   - Release locks and unpublish state with defer, because the worker's successor runs in the same process.
//
// A step that shares no state with others may recover its own panic with errs.Guard. That counts as a failure. A job that
// can discard its own state uses [Job.DoOrReset], so that the others continue.
//
// The runner also recovers a panic that the storage core raises in a worker's goroutine. Every later leader would repeat
// the same read, so a crash would stop the whole cluster. The log is not at risk, because only the shard's own
// goroutines write it, and their panics crash the node.
//
// The worker's context links jobs and goroutines to their runner. With any other context, they run unsupervised.
package background
