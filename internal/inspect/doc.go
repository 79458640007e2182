// Package inspect checks a data directory offline and reports all problems that it finds. It implements "gesta check";
// start with [Check].
//
// It reads every byte of every log, verifies the checksums of each entry, checks the log's invariants (offsets and
// revisions have no gaps, and terms and recorded times never decrease), and compares the index with the log. It
// modifies nothing, does not use the network, and continues after corruption to find any more.
package inspect
