// Package chaos tests clusters of real processes under injected faults: killed, frozen and restarted processes; packet
// loss, delay and one-way or two-way partitions; full, slow, hanging and failing disks; wrong clocks; and membership
// changes. It contains only tests.
//
// After each scenario, the responses that clients received are checked against the final contents of all three nodes:
//
//   - Every acknowledged event is stored once, at the revision and offset that were returned.
//   - A rejected event is not stored. An event with an unknown outcome is stored at most once.
//   - All nodes have the same events in the same order, and recorded times never decrease.
//   - The operations on each stream, including conflicts, are linearizable.
//   - Readers that followed the log saw no gap, no duplicate and no event that later disappeared.
//   - A query of a view returns exactly the stored events.
//   - Every data directory passes gesta check.
//   - Downtime stays within the scenario's limit. The limits are generous, because tests share the CPUs,
//     but a request that waits for its full deadline exceeds them.
//
// # Environment
//
// Each node runs in its own anonymous network and mount namespaces, which disappear with the process that holds them
// even if the test crashes. TUN devices connect the namespaces to a switch in the test process. The switch can drop or
// delay packets for each pair of nodes and each direction, so the kernel needs no bridge, packet filter or traffic
// control. Clients run in the test process and have their own address on the switch.
//
// The tests require Linux, root, /dev/net/tun and the programs ip, unshare and nsenter, and are skipped otherwise.
//
// Disk and clock faults cannot be injected from outside a process. The nodes therefore run test/chaos/faulty, which is
// gesta with a page cache that is small enough to evict. In the tests of those faults, its file system and its clock are
// controlled through a socket. The released binary contains none of that code.
//
// # Limitations
//
// These tests do not drop unsynced writes, tear writes or flip bits; the simulator (test/sim) does. A run cannot be
// replayed exactly, because the seed determines the faults but not the timing. On failure, the test prints a timeline
// of the faults and the operations that failed or were slow.
package chaos
