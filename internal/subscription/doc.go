// Package subscription carries events out of the log: every fact to the tables, services and people that need it.
//
// A subscription has a worker in each shard that it reads, beside the shard's leader and for one term. Its core is
// stepped: time, what was read, what receivers said and what became of writes are its arguments, so that the
// simulator plays it. A thin runtime reads from the log, calls the receivers, and writes the cursor.
//
// # What it promises
//
//   - Every event that a subscription wants has its effect: exactly once where the receiver keeps the cursor (Ledger), at least once
//     elsewhere (Sink).
//   - The events of a stream arrive in order; streams go out in parallel.
//   - An event that a receiver refuses holds back its own stream alone, and only when another stream's event has passed meanwhile.
//   - Events that are removed while they wait here do not go out; the event that says so does, whatever a subscription wants, and also where
//     the stream is parked.
//   - The cursor never passes an event that is out, waiting or held back: it is the lower edge of what is unfinished.
package subscription
