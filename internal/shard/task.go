package shard

import (
	"slices"
	"time"

	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/index"
)

// task is an append (an event.Call) on its way through the core, with the results of the resolver's lookups.
type task struct {
	call *event.Call
	// generation is the index generation at the time of the lookups. While it is unchanged, everything that was in
	// memory then still is.
	generation uint64
	// heads holds the head of each of the call's streams and guards, as found by the lookups. deletes marks those that are
	// tombstones.
	heads   []index.Head
	deletes []bool
	// ends holds the end of each of them, as found during validation.
	ends []streamEnd
	// ids holds the hashes of the event IDs of all streams in order, followed by the hashes of the command ID in the
	// scope of each stream, or by the hash of the transaction ID.
	ids     []uint64
	command bool // the commit has a command ID
	// sealedOnly is set if the lookups found none of ids in an active table. Validation checks those tables again.
	sealedOnly bool
	// bases describes the ExpectedID of each stream and guard.
	bases []baseEvent
	// schemas is the result of schema validation, which must use at least version minSchemas.
	schemas    event.SchemaCheck
	minSchemas uint64
	// searches has an element for each of the commit's conditions.
	searches []search
	// audit is the policy at the time of submission, and callerBytes the size of the callers that it selects.
	audit       *event.AuditPolicy
	callerBytes int
	// claimants lists the entities whose unique values the commit sets, as found at the applied offset claimsAsOf.
	// claimEvents is the number of those whose values change.
	claimants   []claimant
	claimsAsOf  uint64
	claimEvents int
	// claimsResolved is set while those results are usable. Unlike the other lookups, they survive a new generation.
	claimsResolved bool
	// unmarked lists the topics that must be marked as used before the task is accepted.
	unmarked []string
	// lookupErr is the error of a repeated lookup. It fails only this task.
	lookupErr error
	// checked lists the offsets whose IDs were compared in full, and found those that matched.
	checked []uint64
	found   []idMatch
	// prior is the earlier outcome of the command ID. priorSame is set if it had the same content.
	prior     *event.Outcome
	priorTime int64
	priorSame bool
	// priorDigest is the digest of that earlier command.
	priorDigest [32]byte

	// These arrays back the slices above and the outcome, so that an append to one stream needs no allocation for them.
	head1    [1]index.Head
	delete1  [1]bool
	base1    [1]baseEvent
	end1     [1]streamEnd
	id1      [2]uint64
	outcome1 [1]event.StreamOutcome
}

// baseEvent is the event on which a commit depends in one stream; see event.Append.ExpectedID.
type baseEvent struct {
	id      uint64 // hash of its ID
	sealed  bool   // the stream's sealed head has that ID
	changed bool   // the stream's head has another ID at validation
}

// streamEnd is a stream's newest event as validation sees it: either a proposed event, or the applied event at an
// offset.
type streamEnd struct {
	pendingHead
	offset uint64 // 0 if the head is proposed or the stream is empty
	// floor is, for an empty stream, the revision after which it starts. It is not 0 if whole streams of the topic were
	// deleted, so that revisions are never reused.
	floor uint64
}

// idMatch is a stored event that has the same ID as one of a call's events.
type idMatch struct {
	event            int // index among the events of all the call's streams
	offset, revision uint64
	time             int64
	same             bool // the content matches too
	expected         bool // it directly follows the call's exact expected revision
}

// finish delivers the append's outcome or error to its caller.
func (t *task) finish() { t.call.Done(t.call) }

// baseRevision returns the revision after which the events of the call's i-th stream are numbered.
func (t *task) baseRevision(i int) uint64 {
	if first := t.call.Commit.Streams[i].FirstRevision; first > 0 {
		return first - 1
	}
	return max(t.ends[i].revision, t.ends[i].floor)
}

// readBarrier is a request that completes once every previously acknowledged write is applied.
type readBarrier struct {
	deadline time.Time
	err      error
	done     func(error)
}

// finish delivers the barrier's result to its caller.
func (q *readBarrier) finish() { q.done(q.err) }

// streamKey appends a stream's map key to dst. The separator is safe because a topic never contains a zero byte.
func streamKey(dst []byte, topic, key []byte) []byte {
	dst = append(dst, topic...)
	dst = append(dst, 0)
	return append(dst, key...)
}

// hashIDs computes the hashes of a task's event IDs and command IDs, and stores them in the task.
func hashIDs(t *task) {
	c := t.call.Commit
	events := 0
	for i := range c.Streams {
		events += len(c.Streams[i].Events)
	}
	t.ids = slices.Grow(t.id1[:0], events)
	for i := range c.Streams {
		s := &c.Streams[i]
		for j := range s.Events {
			t.ids = append(t.ids, index.IDHash(s.Topic, s.Key, s.Events[j].ID))
		}
	}
	t.bases = slices.Grow(t.base1[:0], c.NumChecked())[:c.NumChecked()]
	for i := range t.bases {
		if s := c.Checked(i); len(s.ExpectedID) > 0 {
			t.bases[i].id = index.IDHash(s.Topic, s.Key, s.ExpectedID)
		}
	}
	if c.Transaction != nil {
		t.ids = append(t.ids, transactionHash(c.CommandID))
		return
	}
	for i := range c.Streams {
		for j := range c.Streams[i].Decisions {
			if b := &c.Streams[i].Decisions[j]; len(b.CommandID) > 0 {
				t.ids = append(t.ids, index.CommandHash(c.Streams[i].Topic, c.Streams[i].Key, b.CommandID))
			}
		}
	}
	if t.command = len(c.CommandID) > 0; t.command {
		for i := range c.Streams { // The original attempt may have listed another stream first.
			t.ids = append(t.ids, index.CommandHash(c.Streams[i].Topic, c.Streams[i].Key, c.CommandID))
		}
	}
}
