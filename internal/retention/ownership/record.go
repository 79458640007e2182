package ownership

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"slices"
	"time"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/api/position"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/event/logscan"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/retention/receipt"
	"github.com/gesta-db/gesta/internal/router"
)

// The types of the events in event.OwnerErasures.
const (
	typePending    = "owner.pending"
	typeFinished   = "owner.finished"
	typeBatch      = "owner.batch"
	typeCheckpoint = "owner.checkpoint"
)

// recordPrefix starts the key of each record.
const recordPrefix = event.OwnerRecordPrefix

// record is the state of all erasures of one owner. A new request restarts the search, and keeps the batches.
type record struct {
	Ownership string `json:"ownership"`
	Owner     string `json:"owner"`
	// Series is a random name for the record's batches.
	Series string `json:"series"`
	// IDs has the idempotency keys of the newest requests.
	IDs []string `json:"ids,omitempty"`
	// Topics has the topics of all requests.
	Topics []string `json:"topics"`
	// Stored and Erased count the batches. They differ by more than one only after a restore.
	Stored int `json:"stored"`
	Erased int `json:"erased"`
	// Holders has the copies that only the response to an erasure could name.
	Holders []receipt.Holder `json:"holders,omitempty"`
	// Copies has the places that no tombstone reaches, as the end of each search found them.
	Copies []receipt.Holder `json:"copies,omitempty"`
	// Stalled names the subscriptions that were not delivering when a search ended.
	Stalled []string `json:"stalled,omitempty"`
	// Former has the deletions that earlier requests have covered, in topics that the newest one does not search.
	Former  []search `json:"former,omitempty"`
	Request request  `json:"request"`

	revision uint64 // 0 if the record has not been stored
	erased   *batch // the batch that has just been erased, which save stores again with its results
}

// retainDeletions updates r.Former before a request with the given searches replaces r.Request.
func (r *record) retainDeletions(next []search) {
	earlier := slices.Concat(r.Former, r.Request.Searches)
	r.Former = nil
	for _, q := range earlier {
		repeats := func(other search) bool { return other.Topic == q.Topic && !other.isLookup() }
		if len(q.Deletions) > 0 && !slices.ContainsFunc(next, repeats) {
			topic := resource.OwnedTopic{Topic: q.Topic}
			r.Former = append(r.Former, search{OwnedTopic: topic, Deletions: q.Deletions, Oldest: q.Oldest})
		}
	}
}

// request is an owner's newest request, with its progress. Backups decode it with event.ParseOwnerRequest.
type request struct {
	Time time.Time `json:"time"`
	// Subject is the requester, in whose name the streams are erased. It is empty without an audit resource.
	Subject  string   `json:"subject,omitempty"`
	Now      bool     `json:"now,omitempty"`
	Searches []search `json:"searches"`
	// Unscheduled counts the first batches, from earlier requests, whose copies have yet to get this one's deadline.
	// Delayed has the topics that have missed it so far.
	Unscheduled int              `json:"unscheduled,omitempty"`
	Delayed     []receipt.Holder `json:"delayed,omitempty"`
	// Next is the index of the search at which the current pass continues. Found is set if that pass has found anything.
	Next     int  `json:"next"`
	Found    bool `json:"found,omitempty"`
	Finished bool `json:"finished,omitempty"`
	// Refused has the events that could not be erased.
	Refused []receipt.Holder `json:"refused,omitempty"`
	// Copies has the places with data that could not be attributed. A corrected request replaces them.
	Copies []receipt.Holder `json:"copies,omitempty"`
	// Ended is when the search finished. If Repeated is set, a restore has repeated the request, and Time and Ended
	// are those of the original.
	Ended    time.Time `json:"ended,omitzero"`
	Repeated bool      `json:"repeated,omitempty"`
	// Warnings are added to the receipt.
	Warnings []string `json:"warnings,omitempty"`
}

// search is the progress of a request in one topic.
type search struct {
	resource.OwnedTopic
	Positions map[uint32]position.Position `json:"positions,omitempty"`
	// Unchecked describes the first event whose owners could not be determined.
	Unchecked string `json:"unchecked,omitempty"`
	// Deletions is the result of retention.Erasures.ExpediteTopic.
	Deletions []receipt.Part `json:"deletions,omitempty"`
	// Oldest is part of that result. It is unknown in the records of release 0.5.
	Oldest receipt.Oldest `json:"oldest,omitzero"`
	// Reimport has the sources that may ingest the owner's events again.
	Reimport []string `json:"reimport,omitempty"`
	// Attribution is set when the search starts, and Coverage when it ends. The records of release 0.5 lack both.
	Attribution *attribution `json:"attribution,omitempty"`
	Coverage    *coverage    `json:"coverage,omitempty"`
}

// target is a stream or, if Event is set, one of its events.
type target struct {
	Key   string `json:"key,omitempty"`
	Event string `json:"event,omitempty"`
}

// size returns the share of a batch's limit that a target and its result take.
func (t target) size() int { return len(t.Key) + len(t.Event) + 8 }

// batch holds targets that are erased together.
type batch struct {
	ID      string   `json:"id"`
	Topic   string   `json:"topic"`
	Targets []target `json:"targets"`
	// Results has the erasure of each stream, by its index in Targets. Release 0.5 does not store it.
	Results map[int]result `json:"results,omitempty"`
}

// result has the fields of an event.Erasure that a later deletion of its stream replaces.
type result struct {
	End    uint64    `json:"end"`
	Events uint64    `json:"events"`
	Since  time.Time `json:"since,omitzero"`
}

func recordKey(ownership, owner string) string { return recordPrefix + ownership + "/" + owner }

func (r *record) batchKey(n int) string { return fmt.Sprintf("batch/%s/%d", r.Series, n) }

// loadRecord returns an empty record if the key has none.
func (s *Service) loadRecord(ctx context.Context, key string) (r *record, err error) {
	r = &record{}
	r.revision, err = s.load(ctx, key, r)
	return r, err
}

func (s *Service) loadBatch(ctx context.Context, r *record, n int) (*batch, error) {
	b := &batch{}
	revision, err := s.load(ctx, r.batchKey(n), b)
	if err == nil && revision == 0 {
		err = errs.New(errs.Corrupt, "the internal stream %s/%s is missing", event.OwnerErasures, r.batchKey(n))
	}
	return b, err
}

// load decodes the newest event of a stream, and returns its revision, or 0 if there is none.
func (s *Service) load(ctx context.Context, key string, into any) (revision uint64, err error) {
	spec := event.ReadSpec{
		Scope: event.ScopeStream, Topic: []byte(event.OwnerErasures), Key: []byte(key),
		From: event.Point{Kind: event.End}, Backwards: true, Limit: 1,
	}
	_, err = s.read(ctx, router.FirstShard, spec, func(_ []byte, v *eventwire.View) error {
		revision = v.Revision
		_, _, data := eventwire.ViewPayload(v.Event)
		if err := json.Unmarshal(data, into); err != nil {
			return errs.New(errs.Corrupt, "cannot decode the internal stream %s/%s: %w", event.OwnerErasures, key, err)
		}
		return nil
	})
	return revision, err
}

// save stores a record, with a new batch unless that is nil. It returns a conflict if the record has changed since it
// was loaded.
func (s *Service) save(ctx context.Context, r *record, b *batch) error {
	if b != nil {
		r.Stored++
	}
	eventType := typePending
	if r.Request.Finished {
		eventType = typeFinished
	}
	expect := event.Expect{Kind: event.None}
	if r.revision > 0 {
		expect = event.Expect{Kind: event.Exact, Revision: r.revision}
	}
	commit := newCommit(recordKey(r.Ownership, r.Owner), eventType, expect, r)
	if b != nil {
		commit.With(newCommit(r.batchKey(r.Stored-1), typeBatch, event.Expect{}, b))
	}
	if r.erased != nil {
		commit.With(newCommit(r.batchKey(r.Erased-1), typeBatch, event.Expect{}, r.erased))
	}
	leader := s.leader.Load()
	if leader == nil {
		return errNoLeader()
	}
	_, err := leader.Append(ctx, commit)
	return err
}

func newCommit(key, eventType string, expect event.Expect, value any) *event.Commit {
	data, _ := json.Marshal(value) // cannot fail for strings, numbers and the current time
	e := &event.Event{ID: rand.Text(), Type: eventType, ContentType: "application/json", Data: data}
	return event.NewSystem(event.OwnerErasures, key, expect, e, nil)
}

// visitor receives an encoded event and its view, which it must not retain.
type visitor func(recorded []byte, v *eventwire.View) error

// read visits the events of a linearizable read. It returns the end of the last event.Batch that was visited completely,
// also with an error.
func (s *Service) read(ctx context.Context, shard uint32, spec event.ReadSpec, visit visitor) (position.Position, error) {
	reached := spec.From.Position
	log, err := s.Router.Shard(shard)
	if err != nil {
		return reached, err
	}
	for b, err := range logscan.Batches(ctx, log.Read, spec) {
		if err := cmp.Or(err, ctx.Err()); err != nil { // previews and samples have a time budget
			return reached, err
		}
		for e, err := range logscan.EventsOf(b) {
			if err != nil {
				return reached, err
			}
			if err := visit(e.Encoded, &e.View); err != nil {
				return reached, err
			}
		}
		reached = b.Position
	}
	return reached, ctx.Err()
}

// resume is like read, and starts at a position. It starts at the oldest event if the position is zero, or if retention
// or a restore has invalidated it.
func (s *Service) resume(
	ctx context.Context, shard uint32, from position.Position, spec event.ReadSpec, visit visitor,
) (position.Position, error) {
	spec.ReportEnd = true
	if from.Offset > 0 {
		spec.From = event.Point{Kind: event.AtPosition, Position: from}
		reached, err := s.read(ctx, shard, spec, visit)
		if code := errs.CodeOf(err); code != errs.Trimmed && code != errs.Invalid {
			return reached, err
		}
	}
	spec.From = event.Point{Kind: event.Start}
	return s.read(ctx, shard, spec, visit)
}
