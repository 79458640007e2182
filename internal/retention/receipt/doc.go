// Package receipt computes the receipt of a deletion or erasure: its state, the places that may still have the data
// (holders), and warnings. A receipt is a pure function of facts. This package reads no log, clock or other node, and
// takes no context. Package retention collects the facts and calls [Of], or [OfRequest] for the response to a request.
//
// # The rule
//
// A receipt omits a place only if a recorded fact shows that it is clean. A newly found doubt gets an existing holder, or
// a line under "Copies that a receipt omits" in docs/reference/erasure-and-retention.md. It gets no search, and no new
// field in event.Erasure.
//
// Do not make holders coarser, because a program may wait until a receipt has none.
//
// # Adding a kind of holder
//
//  1. Declare the kind in holder.go.
//  2. Add its facts to [Cluster], and write a function that returns its holders, as nodes.go and backups.go do. Call that
//     function in [Of]: before the state is set if the place must keep a receipt from becoming erased, otherwise after.
//  3. Collect the facts in collectCluster in ../facts.go. If another feature has them, add a callback to
//     retention.ErasureOptions, implement it in ../holders, and connect it in internal/node/retention.go.
//  4. Add rows to the table in receipt_test.go. A test fails until the table has the kind.
//  5. Decide in addDeletions in ../ownership/receipt.go whether an owner's receipt repeats it for earlier deletions.
//  6. Describe it at ErasureHolder in api/gesta/v1/erasures.proto, and under "Receipts" in the reference.
//
// A place that reads the log and applies tombstones needs no new function: report it as a [Reader].
//
// An owner's receipt combines the receipts of several erasures with the gaps of a search; see package ownership.
package receipt
