// Package ownership erases all streams of one owner, such as a data subject, as a resource of kind ownership describes them.
// It only finds the streams; package retention erases them.
//
// service.go stores a request, and worker.go executes it on the leader of the first shard. match.go decides who owns an
// event, and search.go reads the candidates. preview.go and receipt.go report the outcome. attribution.go finds
// the streams without an owner, coverage.go the events that could not be searched, and warnings.go describes both.
//
// # Guarantees
//
// The state erased covers every stream with a matching event up to the receipt's positions. An erasure is resumable but
// not atomic. Deleted streams cannot be matched, so it ends by setting a deadline for all deletions in the searched topics.
// The gaps of a search and the result of each erasure are stored, so later deletions neither change nor reopen a receipt.
//
// # Storage
//
// The system topic @ownererasures has one stream for each owner, whose newest event is a record in JSON, and one for each
// batch. Both are kept forever. They contain keys and the IDs of events without a key, but no event data.
// One further stream holds the position from which a new leader reads the records; see checkpoint.go.
//
// # Crash safety
//
// The worker finds a batch, stores it in one commit with the position of the search, erases it, and records that. The
// batch is stored first because erasure destroys the evidence. Erasing it again has no effect, because the batch's ID is
// the idempotency key. Every commit expects the record's revision, so a former leader cannot overwrite newer progress.
package ownership
