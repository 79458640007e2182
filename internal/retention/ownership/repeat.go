package ownership

import (
	"context"
	"crypto/rand"
	"fmt"
	"maps"
	"slices"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/api/position"
	"github.com/gesta-db/gesta/internal/datadir"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/health"
	"github.com/gesta-db/gesta/internal/retention/receipt"
	"github.com/gesta-db/gesta/internal/router"
)

// differenceWarning is added to the receipt of a request for which datadir.UndoneOwner.OwnershipDiffers is set.
const differenceWarning = "a restore has repeated the request with its original topics and expressions, " +
	"but the restored ownership is missing or differs; check the ownership, and repeat the request if it finds more"

// repetition is the work for one owner after a restore.
type repetition struct {
	key string
	// requests is sorted by time. searches has the searches of all of them, in the same order.
	requests []datadir.UndoneOwner
	searches []*repeatedSearch
}

// Repeat executes the work that a restore has left, and the requests that are unfinished in the restored log. It passes
// the erasure records to reapply. A search that fails leaves a receipt with must_repeat, and is not an error.
//
// This node must be the only voter, and RunOnLeader must not be running. After a crash, call Repeat again.
func (s *Service) Repeat(ctx context.Context, work datadir.Undone, reapply func([]datadir.Repetition) error) error {
	// Records from searches wait until the new batches are stored, because they destroy the evidence for the receipts.
	// The others come first, because they may erase events whose owners cannot be determined.
	var found, others []datadir.Repetition
	for _, e := range work.Erasures {
		if e.Cause == event.CauseOwner {
			found = append(found, e)
		} else {
			others = append(others, e)
		}
	}
	if err := reapply(others); err != nil {
		return err
	}
	repeater, err := s.newRepeater(ctx)
	if err != nil {
		return err
	}
	all, err := repeater.repeatSearches(ctx, work.Owners)
	if err != nil {
		return err
	}
	if err := reapply(found); err != nil {
		return err
	}
	erased := func(r *record) bool { return r.Erased == r.Stored }
	finished := func(r *record) bool { return r.Request.Finished }
	for _, done := range []func(*record) bool{erased, finished} { // surveyOnce requires this order
		for _, one := range all {
			if err := repeater.stepUntil(ctx, one.key, done); err != nil {
				return err
			}
		}
	}
	return nil
}

// newRepeater returns a service for Repeat, once this node leads the first shard.
func (s *Service) newRepeater(ctx context.Context) (*Service, error) {
	options := s.Options
	options.Erasures = newSurveyOnce(s.Erasures)
	repeater := New(options)
	s.Router.RegisterWorker("restore", health.ErasureStalled, func(term context.Context, lead router.LeaderHandle) {
		if lead.Shard != router.FirstShard {
			return
		}
		repeater.leader.Store(&lead)
		select {
		case repeater.wake <- struct{}{}:
		default:
		}
		<-term.Done()
	})
	select {
	case <-repeater.wake:
		return repeater, nil
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

// repeatSearches runs the searches of the missing and unfinished requests, and stores their results.
func (s *Service) repeatSearches(ctx context.Context, undone []datadir.UndoneOwner) (all []*repetition, err error) {
	err = retryBriefly(ctx, func() error {
		all, err = s.openRequests(ctx, undone)
		return err
	})
	if err != nil || len(all) == 0 {
		return nil, err
	}
	for _, shared := range groupSearches(all) {
		s.runShared(ctx, shared)
	}
	if ctx.Err() != nil { // the searches were interrupted, and have not failed
		return nil, ctx.Err()
	}
	for _, one := range all {
		if err := retryBriefly(ctx, func() error { return s.storeRepetition(ctx, one) }); err != nil {
			return nil, err
		}
	}
	return all, nil
}

// openRequests returns the undone requests that the log has not finished, and the log's own unfinished ones.
func (s *Service) openRequests(ctx context.Context, undone []datadir.UndoneOwner) (all []*repetition, err error) {
	logged := map[string]*event.OwnerRequest{}
	_, err = s.readRecords(ctx, position.Position{}, func(r *eventwire.Recorded) (err error) {
		logged[r.Key], err = event.ParseOwnerRequest(r)
		return err
	})
	if err != nil {
		return nil, err
	}
	open := map[string][]datadir.UndoneOwner{}
	for _, q := range undone {
		key := recordKey(q.Ownership, q.Owner)
		if newest := logged[key]; newest == nil || newest.Ended.IsZero() || newest.Requested.Before(q.Requested) {
			open[key] = append(open[key], q)
		}
	}
	for key, newest := range logged {
		same := func(q datadir.UndoneOwner) bool { return q.Requested.Equal(newest.Requested) }
		if newest.Ended.IsZero() && !slices.ContainsFunc(open[key], same) {
			open[key] = append(open[key], datadir.UndoneOwner{OwnerRequest: *newest})
		}
	}
	for _, key := range slices.Sorted(maps.Keys(open)) {
		slices.SortStableFunc(open[key], func(a, b datadir.UndoneOwner) int { return a.Requested.Compare(b.Requested) })
		all = append(all, &repetition{key: key, requests: open[key], searches: searchesOf(open[key])})
	}
	return all, nil
}

// readRecords visits the events of all records after a position, and returns the position that it has reached.
func (s *Service) readRecords(
	ctx context.Context, from position.Position, visit func(*eventwire.Recorded) error,
) (position.Position, error) {
	spec := event.ReadSpec{Scope: event.ScopeTopic, Topic: []byte(event.OwnerErasures), KeyPrefix: []byte(recordPrefix)}
	return s.resume(ctx, router.FirstShard, from, spec, func(recorded []byte, _ *eventwire.View) error {
		var r eventwire.Recorded
		if err := eventwire.DecodeRecorded(recorded, &r); err != nil {
			return err
		}
		return visit(&r)
	})
}

// storeRepetition stores an owner's newest request as fully searched, with the batches of all requests.
func (s *Service) storeRepetition(ctx context.Context, one *repetition) error {
	r, err := s.loadRecord(ctx, one.key)
	if err != nil {
		return err
	}
	newest := one.requests[len(one.requests)-1]
	if r.revision == 0 {
		r = &record{Ownership: newest.Ownership, Owner: newest.Owner, Series: rand.Text()}
	}
	var searches []search
	for _, q := range one.searches {
		superseded := func(earlier search) bool { return earlier.Topic == q.Topic }
		searches = append(slices.DeleteFunc(searches, superseded), q.search)
	}
	r.retainDeletions(searches)
	s.recordReimports(r, searches)
	r.Request = request{Time: newest.Requested, Ended: newest.Ended, Subject: newest.Subject, Now: true, Repeated: true}
	r.Request.Searches = searches
	if newest.OwnershipDiffers {
		r.Request.Warnings = []string{differenceWarning}
	}
	var batches []*batch
	for _, q := range one.searches {
		if !slices.Contains(r.Topics, q.Topic) {
			r.Topics = append(r.Topics, q.Topic)
		}
		batches = append(batches, s.batchesOf(q)...)
	}
	r.Request.Next = len(r.Request.Searches)
	if len(batches) == 0 {
		return s.save(ctx, r, nil)
	}
	for _, b := range batches {
		if err := s.save(ctx, r, b); err != nil {
			return err
		}
		r, err = s.loadRecord(ctx, one.key)
		if err != nil {
			return err
		}
	}
	return nil
}

// stepUntil advances a record until it is done. It skips a step that fails, and records the gap.
func (s *Service) stepUntil(ctx context.Context, key string, done func(*record) bool) error {
	for {
		r, err := s.loadRecord(ctx, key)
		if err != nil || done(r) {
			return err
		}
		failure := retryBriefly(ctx, func() error { return s.step(ctx, key) })
		if ctx.Err() != nil {
			return ctx.Err()
		}
		if failure == nil {
			continue
		}
		r.Request.Refused = addHolder(r.Request.Refused, receipt.Holder{
			Kind: receipt.HolderTopic, Name: "*",
			Reason: fmt.Sprintf("the erasure failed after a restore: %v; repeat the request", failure),
		})
		if r.Erased < r.Stored {
			r.Erased++
		} else {
			r.Request.Finished = true
		}
		if err := s.save(ctx, r, nil); err != nil {
			return err
		}
	}
}
