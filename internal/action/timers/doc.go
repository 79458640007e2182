// Package timers fires the timers that entities set. A worker runs on each shard's leader. Package action defines the
// stored form of a timer, and package outbox delivers its command once it has fired.
//
// Start with core.go, which makes all decisions and performs no I/O. worker.go drives it, fire.go builds the commits,
// retention.go keeps pending timers from being trimmed, sender.go ends those of deleted senders, and advance.go
// implements the test clock. controller.go connects the workers and the test clock to the cluster's metadata.
//
// # Guarantees
//
//   - A timer is pending while its set event is the newest of its stream. Only a commit ends that. Firing is one commit
//     that appends fired, expecting the revision of the set event, and puts the command in the outbox. A timer
//     therefore fires at most once, and never after a cancellation or replacement, regardless of what any worker
//     believes.
//   - A timer does not fire if its sender was deleted before it became due. It is cancelled when it is due or, at the
//     latest, before the tombstone is removed. The cancellation precedes the removal in the log, so every replica and
//     every backup has at least one of the two.
//   - A timer does not fire early by its leader's clock. Overdue timers fire in the order of their due times.
//   - Memory is bounded by the queue's capacity and one batch of firings, regardless of the number of timers.
//   - A shard without timers is not written to. Checkpoints stop after the latest due time has passed.
//
// # Finding due timers
//
// The tag index is the timer index: each set event has a tag for the interval in which it is due. The worker queues the
// timers of the current and the next interval, and follows the topic for new ones. Timers are ordered by due time and
// offset, and the horizon is a point in that order with this invariant:
//
//	Every pending timer up to the followed offset that precedes the horizon is in the queue or in flight.
//
// Loading an interval raises the horizon. A full queue drops its latest entries and lowers the horizon to the first of
// them, so they are loaded again later. Queued timers may have been cancelled; that is checked when they are due.
//
// A checkpoint states that no pending timer up to an offset is due before a time. That stays true forever and does not
// depend on a clock, so a late write from a former leader is harmless, and so is a clock that moves back. A new leader
// takes the time as its horizon and follows from the offset. Following finds the timers that were already due when they
// were committed, and the copies that retention has made.
//
// model_test.go explores every interleaving of a small instance of this protocol.
//
// # Clock jumps
//
// Timers use the wall clock, because recorded time never recovers from a forward jump. If a shard may have pending
// timers and the clock is more than Options.MaxClockJump past the latest time that a worker has seen or an operator has
// confirmed, the worker pauses all timers. A clock set to the wrong year therefore fires nothing.
package timers
