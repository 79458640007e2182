// Package kafka writes events to topics of Kafka, each exactly once for whoever reads what is committed: the place of
// the subscription is a record of a compacted topic, and moves in the transaction that has the events.
//
// # What it promises
//
//   - A worker takes its lane's transactional id first, and leaves a mark in the partition of the cursor: the end of
//     an empty transaction. Then it reads the cursor up to the mark. So it has found all that earlier workers wrote,
//     and they write nothing more. An offset that a broker names would promise neither: somebody else's open
//     transaction ends what can be read before it, and a deposed broker names an old one.
//   - Kafka 4.4 gives a transaction no end in partitions that have no leader just then, as after a crash. Who takes the
//     id ends it there as the coordinator has decided: in the cursor's partition, and in the topics with its events,
//     which only the process that wrote them knows where events make their names. The coordinator forgets it when the
//     id is taken: should that fail half-way, or two leaders do it at once, then events can be missing, or come twice.
//     So they can where one in front of the last transaction has no end.
//   - A request without an answer ends the Producer. Nothing is repeated: who takes the id again finds out what
//     became of the transaction.
//   - A worker that was fenced and still leads its shard takes the id back once. When somebody else has written again
//     by then, it stops.
//   - Whose fault a failure is, Kafka's codes decide, never words.
//   - Topics are made before a batch, never within one.
//
// # The topic of cursors
//
// A lane's record has the key subscription/shard/lane and the cursor as its value. Its headers are the rest of the row:
// counter, paused, the id of the topic that was written to, and who wrote it. Where many streams wait, each has a
// record of its own, whose key begins with the lane's. Lanes are spread over eight partitions, since an open
// transaction holds up whoever reads its partition.
//
// # Without transactions
//
// A Sink writes what it is given and keeps no cursor. The records for a partition go in one batch, which holds whole or
// not at all, and the next waits for its answer: so an event may come twice, and none passes one before it.
package kafka
