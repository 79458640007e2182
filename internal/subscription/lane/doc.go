// Package lane is the state machine of one lane of a subscription. It decides what to deliver, attributes failures to
// the event or the sink, and computes the checkpoint.
//
// [Core] and [Assembler] have no clock and perform no I/O. Their inputs are the time, log reads, sink responses and the
// results of checkpoint writes, so they can be tested in simulation. Package runner performs the actions that they
// request. Package subscription defines the terms and the guarantees.
package lane
