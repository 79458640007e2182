package ownership

import (
	"context"
	"crypto/rand"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/gesta-db/gesta/api/eventwire"
	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/api/position"
	"github.com/gesta-db/gesta/internal/background"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/retention"
	"github.com/gesta-db/gesta/internal/retention/receipt"
	"github.com/gesta-db/gesta/internal/router"
)

const (
	// maxBatchTargets is the limit of one call to Erasures.Erase.
	maxBatchTargets = 1000
	// maxHolders limits the reasons in a list of holders, which can differ for each stream.
	maxHolders = 100
	// pollInterval is how often the worker retries, and looks for requests of which it was not notified.
	pollInterval = 2 * time.Second
)

// worker executes the requests during one term.
type worker struct {
	*Service
	pending  map[string]bool // by the record's key
	position position.Position
	progress *progress // nil until the checkpoint is loaded
	job      *background.Job
}

// RunOnLeader executes the requests until ctx is done, if the shard is the one that stores them.
func (s *Service) RunOnLeader(ctx context.Context, lead router.LeaderHandle) {
	if lead.Shard != router.FirstShard {
		return
	}
	s.leader.Store(&lead)
	defer s.leader.Store(nil)
	w := &worker{Service: s, pending: map[string]bool{}}
	w.job = background.NewJob(ctx, "erasing the streams of an owner")
	for ctx.Err() == nil {
		advanced := false
		_ = w.job.Do(ctx, func() (err error) { // the next round retries
			advanced, err = w.round(ctx)
			return err
		})
		w.saveCheckpoint(ctx, lead)
		if advanced {
			continue
		}
		select {
		case <-s.wake:
		case <-time.After(pollInterval):
		case <-ctx.Done():
		}
	}
}

// round takes one step of each pending request, so that none blocks the others.
func (w *worker) round(ctx context.Context) (advanced bool, failure error) {
	if err := w.readRequests(ctx); err != nil {
		return false, err
	}
	for _, key := range slices.Sorted(maps.Keys(w.pending)) {
		err := errs.Guard(func() error { return w.step(ctx, key) })
		if err != nil {
			failure = err
			continue
		}
		advanced = true
		w.job.Advance()
	}
	return advanced, failure
}

// readRequests updates w.pending from the records that were written since the last call.
func (w *worker) readRequests(ctx context.Context) (err error) {
	if w.progress == nil {
		w.position, err = w.loadCheckpoint(ctx)
		if err != nil {
			return err
		}
		w.progress = &progress{open: map[string]uint64{}}
	}
	spec := event.ReadSpec{Scope: event.ScopeTopic, Topic: []byte(event.OwnerErasures), KeyPrefix: []byte(recordPrefix)}
	w.position, err = w.resume(ctx, router.FirstShard, w.position, spec, func(_ []byte, v *eventwire.View) error {
		w.job.Advance()
		w.progress.observe(v)
		if string(v.Type) == typePending {
			w.pending[string(v.Key)] = true
		} else {
			delete(w.pending, string(v.Key))
		}
		return nil
	})
	return err
}

// step erases a record's stored batch, reschedules an earlier one, or searches for the next one. It stores the result.
func (s *Service) step(ctx context.Context, key string) error {
	r, err := s.loadRecord(ctx, key)
	if err != nil || r.Request.Finished {
		return err
	}
	ctx = event.WithCaller(ctx, event.Caller{Subject: r.Request.Subject})
	var next *batch
	switch {
	case r.Erased < r.Stored:
		err = s.eraseBatch(ctx, r)
	case r.Request.Unscheduled > 0:
		err = s.rescheduleCopies(ctx, r)
	default:
		next, err = s.nextBatch(ctx, r)
	}
	if err != nil {
		return err
	}
	err = s.save(ctx, r, next)
	if errs.CodeOf(err) == errs.Conflict { // the next step continues from the newer record
		return nil
	}
	return err
}

// nextBatch continues the search until it has a batch, pauses, or completes a pass that has found nothing.
func (s *Service) nextBatch(ctx context.Context, r *record) (*batch, error) {
	if err := s.Meta.Refresh(ctx); err != nil { // the search needs the current migrations
		return nil, err
	}
	q := &r.Request
	for q.Next < len(q.Searches) {
		if err := s.checkReimports(ctx, &q.Searches[q.Next]); err != nil {
			return nil, err
		}
		b, err := s.collect(ctx, r.Owner, &q.Searches[q.Next])
		paused := errors.Is(err, errPaused)
		if err != nil && !paused {
			return nil, err
		}
		if !paused {
			q.Next++
		}
		if len(b.Targets) > 0 {
			q.Found = true
			return b, nil
		}
		if paused {
			return nil, nil
		}
	}
	if q.Found {
		q.Next = 0
		q.Found = false
		return nil, nil
	}
	q.Finished = true
	if q.Ended.IsZero() {
		q.Ended = s.Clock.Now().UTC()
	}
	return nil, s.recordCoverage(ctx, r)
}

// collect returns the next batch of a search, which may be empty, and errPaused if the topic has more events.
func (s *Service) collect(ctx context.Context, owner string, q *search) (*batch, error) {
	b := &batch{ID: rand.Text(), Topic: q.Topic}
	seen := map[target]bool{}
	room := s.Limits.CommitBytes / 16 // JSON escapes can multiply the size by six
	err := s.find(ctx, owner, q, func(t target) error {
		if seen[t] {
			return nil
		}
		if len(seen) == maxBatchTargets || room < 0 {
			return errPaused
		}
		seen[t] = true
		room -= t.size()
		b.Targets = append(b.Targets, t)
		return nil
	})
	return b, err
}

// expediteDeletions covers the events that were hidden before the search reached them.
func (s *Service) expediteDeletions(ctx context.Context, q *search, now bool) (d retention.Deletions, err error) {
	if q.isLookup() {
		return d, nil
	}
	d, err = s.Erasures.ExpediteTopic(ctx, q.Topic, now)
	if err != nil && errs.CodeOf(err) != errs.NotFound {
		return d, err
	}
	q.Oldest = d.Oldest
	for _, e := range d.Last {
		part := receipt.Part{Key: e.Key, Event: e.Event, End: e.End, Events: e.Events, Since: e.Since}
		q.Deletions = append(q.Deletions, part)
	}
	return d, nil
}

// rescheduleCopies covers one batch of an earlier request, whose streams a search cannot find again. The record keeps
// its delayed topics until all batches are covered.
func (s *Service) rescheduleCopies(ctx context.Context, r *record) error {
	q := &r.Request
	q.Unscheduled--
	b, err := s.loadBatch(ctx, r, q.Unscheduled)
	if err != nil {
		return err
	}
	if keys, _ := b.split(); len(keys) > 0 {
		q.Delayed = addHolders(q.Delayed, s.Erasures.RescheduleCopies(ctx, b.Topic, keys)...)
	}
	if q.Unscheduled == 0 {
		r.Holders = slices.DeleteFunc(r.Holders, retention.IsDelayedCopy)
		r.Holders = addHolders(r.Holders, q.Delayed...)
		q.Delayed = nil
	}
	return nil
}

func (s *Service) eraseBatch(ctx context.Context, r *record) error {
	b, err := s.loadBatch(ctx, r, r.Erased)
	if err != nil {
		return err
	}
	keys, events := b.split()
	r.Erased++
	r.erased = b
	b.Results = map[int]result{}
	ctx = retention.WithSearch(ctx, r.origin(b.Topic))
	if err := s.erase(ctx, r, b, keys, nil); err != nil {
		return err
	}
	return s.erase(ctx, r, b, nil, events)
}

// split returns the keys of a batch's streams, and the IDs of its individual events.
func (b *batch) split() (keys, events []string) {
	for _, t := range b.Targets {
		if t.Event == "" {
			keys = append(keys, t.Key)
		} else {
			events = append(events, t.Event)
		}
	}
	return keys, events
}

// origin describes the request for the erasures in one of its topics.
func (r *record) origin(topic string) (origin retention.Search) {
	if slices.ContainsFunc(r.Request.Searches, func(q search) bool { return q.Topic == topic && q.usesKey() }) {
		origin.NamedKey = r.Owner
	}
	if r.Request.Repeated {
		origin.Repeats = r.Request.Time
	}
	return origin
}

// erase erases either streams or events of a batch. One target can fail a call, which is then split to isolate it.
func (s *Service) erase(ctx context.Context, r *record, b *batch, keys, events []string) error {
	count := len(keys) + len(events)
	if count == 0 {
		return nil
	}
	q := &gestav1.EraseRequest{Topic: b.Topic, Keys: keys, EventIds: events, Now: r.Request.Now, Id: b.ID}
	response, err := s.Erasures.Erase(ctx, q)
	switch code := errs.CodeOf(err); {
	case err == nil:
		b.noteResults(response.GetErasures())
		return r.noteErasures(response.GetErasures())
	case code != errs.Conflict && code != errs.NotFound:
		return err
	case count > 1:
		if err := s.erase(ctx, r, b, keys[:len(keys)/2], events[:len(events)/2]); err != nil {
			return err
		}
		return s.erase(ctx, r, b, keys[len(keys)/2:], events[len(events)/2:])
	case code == errs.Conflict && len(events) == 1:
		r.Request.Refused = addHolder(r.Request.Refused, refusedEvent(b.Topic, events[0]))
	}
	return nil // otherwise the target is gone, or an earlier attempt has erased it
}

func refusedEvent(topic, id string) receipt.Holder {
	return receipt.Holder{
		Kind: receipt.HolderEvent, Name: topic + " " + id,
		Reason: "the newest event without a key cannot be erased; append another one to the topic, and repeat the request",
	}
}

// noteResults records the erasures of a batch's streams.
func (b *batch) noteResults(all []*gestav1.Erasure) {
	for _, e := range all {
		if e.GetRevision() == 0 {
			continue
		}
		erased := result{End: e.GetRevision(), Events: e.GetEvents()}
		if e.GetSince() != nil {
			erased.Since = e.GetSince().AsTime()
		}
		b.Results[slices.Index(b.Targets, target{Key: e.GetKey()})] = erased
	}
}

// noteErasures records the holders of new erasures. It fails while a search could still find their events.
func (r *record) noteErasures(all []*gestav1.Erasure) error {
	for _, e := range all {
		if e.GetState() == receipt.StateRequested {
			return errs.New(errs.Busy, "the erased events of topic %s are not hidden yet", e.GetTopic())
		}
		for _, h := range e.GetHolders() {
			r.Holders = addHolder(r.Holders, holderOf(h))
		}
	}
	return nil
}

func holderOf(h *gestav1.ErasureHolder) receipt.Holder {
	return receipt.Holder{Kind: h.GetKind(), Name: h.GetName(), Reason: h.GetReason()}
}

func addHolders(all []receipt.Holder, more ...receipt.Holder) []receipt.Holder {
	for _, h := range more {
		all = addHolder(all, h)
	}
	return all
}

// omittedReasons replaces the reasons that exceed maxHolders.
const omittedReasons = "may have data for further reasons, which are too many to list"

// addHolder adds a holder to a set. Beyond maxHolders, a place that the set has only gains omittedReasons. A delayed copy
// keeps its reason, by which it is removed later.
func addHolder(all []receipt.Holder, h receipt.Holder) []receipt.Holder {
	isExcess := len(all) >= maxHolders && !retention.IsDelayedCopy(h) && !slices.Contains(all, h)
	if isExcess && slices.ContainsFunc(all, h.IsSamePlace) {
		h = receipt.NewHolder(h.Kind, h.Name, omittedReasons)
	}
	if slices.Contains(all, h) {
		return all
	}
	return append(all, h)
}
