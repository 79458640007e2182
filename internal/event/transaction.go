package event

import (
	"encoding/binary"
	"math"
	"slices"

	"github.com/gesta-db/gesta/api/wire"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/limits"
)

// TransactionScope replaces the topic in the lookup of a transaction's ID. The scope of the ID is the shard,
// because the streams that a transaction writes depend on its decisions.
const TransactionScope = "@transactions"

// MaxTransactionCommands limits the commands of a transaction, and so the entities that it keeps from other work.
const MaxTransactionCommands = 32

// Result is the result of one command of a transaction.
type Result = wire.CommandResult

// Transaction is the part of a commit that describes a transaction's commands. The commit's streams are those of the
// entities with new events, followed by their actions. The other entities are its guards.
type Transaction struct {
	// Results has one element for each command.
	Results []Result
	// Streams holds the index of each command's entity, for Commit.Checked.
	Streams []int
}

// resultOverhead is an upper bound for the size of a stored Result beyond its reply.
const resultOverhead = 32

// MeasureTransaction sets Bytes for the commit of a transaction, and validates the commit against the limits. The
// error is errs.TooLarge or errs.Invalid.
func (c *Commit) MeasureTransaction(lim *limits.Limits) error {
	events := 0
	c.Bytes = 0
	for i := range c.Streams {
		s := &c.Streams[i]
		if _, second, found := new(dupFinder).duplicateEvents(s.Events); found {
			return errs.New(errs.Invalid, "the commands for %s/%s produced two events with the ID %.80q; IDs must be unique", s.Topic, s.Key, s.Events[second].ID).With("field", "commands")
		}
		events += len(s.Events)
		for j := range s.Events {
			c.Bytes += len(s.Events[j].Bytes)
		}
		if s.State != nil {
			c.Bytes += len(s.State.Data) + s.EarlierStatesBytes()
		}
	}
	for _, r := range c.Transaction.Results {
		if c.Bytes += resultOverhead; r.Reply != nil {
			c.Bytes += len(r.Reply.ContentType) + len(r.Reply.Type) + len(r.Reply.Data)
		}
	}
	switch {
	case c.NumChecked() > lim.CommitStreams:
		return overLimit("commit_streams", c.NumChecked(), lim.CommitStreams, "streams of entities, actions and timers").forField("transaction")
	case events > lim.CommitEvents:
		return overLimit("commit_events", events, lim.CommitEvents, "events and actions").forField("transaction")
	case c.Bytes > lim.CommitBytes:
		return overLimit("commit_bytes", c.Bytes, lim.CommitBytes, "bytes of events, actions and replies").forField("transaction")
	}
	return nil
}

// TransactionRecord records a transaction's ID and results. It lets the shard answer a duplicate even if some of the
// events have been removed.
type TransactionRecord struct {
	ID     []byte
	Digest [32]byte
	// LastOffset is the offset of the last event that is not an action.
	LastOffset uint64
	Results    []Result
}

// DropReplies removes the replies, any of which may repeat data from a removed event.
func (t *TransactionRecord) DropReplies() {
	for i := range t.Results {
		t.Results[i].Reply = nil
	}
}

// AppendTransaction appends the payload to dst.
func AppendTransaction(dst []byte, t *TransactionRecord) []byte {
	dst = append(append(dst, recordFormat), t.Digest[:]...)
	dst = append(binary.AppendUvarint(dst, uint64(len(t.ID))), t.ID...)
	return appendResults(binary.AppendUvarint(dst, t.LastOffset), t.Results)
}

// DecodeTransaction decodes the output of AppendTransaction. ID and the data of the replies alias b. The error is
// errs.Corrupt, or errs.Unsupported for a newer format.
func DecodeTransaction(b []byte) (t TransactionRecord, err error) {
	r := payloadReader{b: b, kind: KindTransaction}
	r.format()
	copy(t.Digest[:], r.take(len(t.Digest)))
	t.ID, t.LastOffset, t.Results = r.bytes(), r.uvarint(math.MaxUint64), r.results()
	return t, r.end()
}

// EncodeResults returns the Outcome.Reply of a transaction. It shares no memory with results.
func EncodeResults(results []Result) *Payload {
	return &Payload{Data: appendResults(make([]byte, 0, len(results)*resultOverhead), results)}
}

// DecodeResults is the inverse of EncodeResults. The error is errs.Corrupt.
func DecodeResults(p *Payload) ([]Result, error) {
	r := payloadReader{kind: KindTransaction}
	if p != nil {
		r.b = p.Data
	}
	results := r.results()
	return results, r.end()
}

// appendResults appends the results as they are stored in a transaction record.
func appendResults(dst []byte, results []Result) []byte {
	dst = binary.AppendUvarint(dst, uint64(len(results)))
	for _, r := range results {
		dst = binary.AppendUvarint(binary.AppendUvarint(dst, r.Revision), uint64(r.Events))
		if r.Reply == nil {
			dst = append(dst, 0)
		} else {
			dst = appendPayload(append(dst, 1), r.Reply)
		}
	}
	return dst
}

// results reads the output of appendResults.
func (r *payloadReader) results() []Result {
	results := make([]Result, r.uvarint(MaxTransactionCommands))
	for i := range results {
		results[i] = Result{Revision: r.uvarint(math.MaxUint64), Events: int(r.uvarint(math.MaxInt32))}
		if r.uvarint(1) == 1 {
			reply := r.payload()
			results[i].Reply = &reply
		}
	}
	return results
}

// Record returns the record of a transaction's commit, and the results for its caller. The record omits the replies of
// the guards: erasure finds an entity's data through its events, and the commit has none of theirs.
//
// lastOffset precedes the commit's first event, and base returns the revision that precedes the events of a stream. That
// is above the expected revision for a new stream in a topic from which whole streams were deleted.
func (c *Commit) Record(lastOffset uint64, base func(stream int) uint64) (TransactionRecord, []Result) {
	t := TransactionRecord{ID: c.CommandID, Digest: *c.Request, LastOffset: lastOffset, Results: slices.Clone(c.Transaction.Results)}
	for i := range c.Streams {
		if s := &c.Streams[i]; !s.HoldsActions() {
			t.LastOffset += uint64(len(s.Events))
		}
	}
	results := slices.Clone(t.Results)
	for i, stream := range c.Transaction.Streams {
		if r := &t.Results[i]; stream >= len(c.Streams) {
			r.Reply = nil
		} else if r.Revision > 0 {
			r.Revision += base(stream) - c.Streams[stream].Expect.Revision
			results[i] = *r
		}
	}
	return t, results
}
