// Package verify compares the target of a mirror with its source databases while both are in use, and serves the
// VerifySubscription call. It reads rows through the interfaces of package tabledef and is independent of any engine.
//
// A comparison has two steps, which alternate until a table is complete.
//
// A scan (scan.go) reads both sides at once and finds candidates: rows whose hashes do not cancel out. The hashes cover
// canonical values (canonical.go), and sums of them are independent of the order in which an engine returns rows. If
// the unmatched rows exceed the memory limit, the scan keeps only a range of the key hashes. It also accumulates a
// checksum for each chunk of the key hash space, and the next scan skips the rows of every chunk that was equal. Each
// scan assigns rows to chunks differently, so a few scans suffice even for a large table that is being written.
//
// A candidate may be a change that was still in flight. A recheck (recheck.go) therefore repeats these steps: read the
// candidates from the source, wait until the mirror has caught up (catchup.go), and read them from the target and again
// from the source. A row is equal as soon as the target holds a value that the source had during the round. It differs
// if neither side changes for several consecutive rounds. Any other row is reported as unverified.
//
// compare.go runs these steps for all tables and repeats them after a schema change. server.go runs comparisons in the
// background and routes each poll to the node that has the run.
package verify
