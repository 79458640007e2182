// Package whole simulates clusters of complete nodes in one process, in virtual time, with faults chosen by a seed.
//
// Package sim steps the deterministic cores of the replica, shard and meta group in one goroutine. Here each node runs
// the production code, from its listeners to its disk, with all its goroutines. Only the network, clocks and disks are
// simulated. The nodes run in a testing/synctest bubble, where time advances only when all goroutines are blocked, so a
// simulated minute takes a second or two. Start with [Run] in simulation.go; faults.go injects the faults.
//
// The network behaves like TCP. Data is delayed, sometimes by a lot, links are cut in one or both directions, and
// connections break, but a stream never loses bytes in the middle. One machine or all lose power, and with it their
// unsynced data. Processes are killed, sometimes after a failed sync and shortly before a power failure, or restarted
// gracefully. Clocks are skewed and jump. Nodes join, drain and are removed, leadership is transferred, and shards and
// partitioned topics are added.
//
// Meanwhile, clients append through any node, with and without conditions, to several streams at once, with event and
// command IDs, and retry when they get no response. Other clients read and follow. The invariants are:
//
//   - An append gets a response by its deadline, or shortly after.
//   - No acknowledged event is lost. Every event is at the position that its client was given, and every ID occurs
//     once.
//   - A response that nothing was written stays true, unless it refers only to its own attempt (see package gateway).
//   - Conditional appends, heads and reads are linearizable per stream.
//   - All readers of a shard, on any node and at any time, see the same bytes at the same offset, without gaps.
//   - At the end, all nodes return the same logs, their indexes agree with the logs, and no disk is corrupt.
//   - After the faults stop, every node becomes ready and accepts appends within seconds.
//
// With [Config.Bank], the clients instead transfer money between entities on two shards, with a deduplication window of
// 100 events. Every withdrawal must end as exactly one deposit or refund, in order, so that the sum is conserved.
//
// With [Config.Ledger], the clients transfer money among ten accounts in transactions, mixed with single commands, and
// handlers sometimes outlast a lease. A transaction must be stored completely or not at all, readers must never see
// half of one, guards must prevent write skew, and each account's history must be linearizable.
//
// # Reproducing a failure
//
// A seed determines the faults and their timing, the clients' operations, network delays and lost disk writes. It does
// not determine goroutine scheduling, so a failed seed may need several runs to fail again. Only one goroutine runs at
// a time, which keeps the runs of a seed similar. The trace of a failed run is saved to a file. It shows the virtual
// time in seconds, each fault, the nodes' logs, and every client operation with the result of each attempt.
//
//	go test ./test/sim/whole -run TestWhole -seed N -seeds 1
//
// # Not covered
//
// Clients call the gateway directly, so only the peer transport is exercised, not the gRPC and HTTP servers. Disks are
// never corrupt or full.
package whole
