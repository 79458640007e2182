// Package redis is the transactional sink for Redis and Valkey. It maps events to keys with the plan of an upsert table
// (package sqlsink), and stores one hash or JSON string per key.
//
// Besides the keys with the configured prefix, the sink uses these:
//
//	gesta:checkpoints:PREFIX  a hash with the checkpoints of all lanes and the state of rebuilds
//	gesta:rebuild:ID:KEY      the shadow keys of the rebuild with that subscription ID
//	gesta:lock:ID             blocks the commits of that subscription until it expires
//
// Redis cannot roll back, so every write goes through one script (transaction.lua) that checks all causes of failure
// before its first write. Replication and persistence treat a script as a unit. Whatever state survives a flush, a
// restart or a failover therefore has checkpoints that match its keys, and the lanes continue from them.
//
// After such a loss, counters repeat. A commit is therefore conditional on the whole checkpoint, not only its counter.
package redis
