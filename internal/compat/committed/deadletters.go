package committed

import (
	"cmp"
	"net/http"
	"net/url"
	"slices"
	"time"

	"github.com/gesta-db/gesta/api/eventwire"
	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/api/position"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/errs/wiretext"
	"github.com/gesta-db/gesta/internal/compat/committed/document"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/subscription"
)

type deadLetter struct {
	Index     uint64    `json:"index"`
	Timestamp time.Time `json:"timestamp"`
	Kind      string    `json:"kind"`
	Message   string    `json:"message"`

	Acknowledged   bool      `json:"acknowledged,omitempty"`
	AcknowledgedAt time.Time `json:"acknowledgedAt,omitzero"`

	// These are set if the dead letter is parked.
	held *gestav1.HeldStream
	key  string            // the entity's key
	at   position.Position // the position after the entity

	recorded time.Time // the time of the commit
}

// parkedLetters returns the parked commits or events of a lane, in log order.
func (r *request) parkedLetters(lane *gestav1.SubscriptionLane) (all []deadLetter, err error) {
	all = []deadLetter{}
	for _, held := range lane.GetHeld() {
		letter := deadLetter{Timestamp: held.GetSince().AsTime(), Kind: "permanent", Message: withoutStatement(held.GetReason()), held: held}
		if wiretext.IsParkedByOperator(held.GetReason()) {
			letter.Kind = "manual"
		}
		spec := event.ReadSpec{
			Scope: event.ScopeStream, Topic: []byte(held.GetTopic()), Key: []byte(held.GetKey()), From: event.Point{Kind: event.Number, Number: held.GetRevision()},
		}
		err = cmp.Or(err, r.scan(r.ctx, spec, func(e *eventwire.Recorded, at position.Position) bool {
			if letter.Index, letter.key, letter.at = e.Offset, entityKey(e), at; e.Revision == held.GetRevision() { // otherwise, it has been erased
				letter.recorded = e.RecordedTime
				all = append(all, letter)
			}
			return false
		}))
	}
	slices.SortFunc(all, byIndex)
	return all, err
}

func listDeadLetters(r *request) (any, error) {
	since, limit, err := r.page()
	if err != nil {
		return nil, err
	}
	e, lane, err := r.lane(r.id())
	if err != nil {
		return nil, err
	}
	all, err := r.parkedLetters(lane)
	all = slices.DeleteFunc(all, func(l deadLetter) bool { return l.Index <= since })
	parked := len(all)
	err = cmp.Or(err, r.scanKeyless(e, lane, since, func(l deadLetter) bool {
		all = append(all, l)
		return uint64(len(all)-parked) < limit
	}))
	slices.SortFunc(all, byIndex)
	acknowledged, failed := acknowledgments(e).load(r.ctx, r.session)
	for i := range all {
		all[i].AcknowledgedAt, all[i].Acknowledged = acknowledged[all[i].Index]
	}
	return all[:min(limit, uint64(len(all)))], cmp.Or(err, failed)
}

func byIndex(a, b deadLetter) int { return cmp.Compare(a.Index, b.Index) }

// findDeadLetter returns the syncable and the dead letter that the request's path names, and all parked dead letters.
func (r *request) findDeadLetter() (e entry, letter *deadLetter, parked []deadLetter, err error) {
	index, err := r.index()
	var lane *gestav1.SubscriptionLane
	if err == nil {
		e, lane, err = r.lane(r.id())
	}
	if err == nil {
		parked, err = r.parkedLetters(lane)
	}
	if err == nil {
		letter, err = r.deadLetterAt(e, lane, parked, index)
	}
	if err == nil && letter == nil {
		err = newProblem(http.StatusNotFound, "not_dead_lettered", "syncable %.80q has no dead letter at index %d", r.id(), index)
	}
	return e, letter, parked, err
}

// parkFailing makes a stuck syncable continue, and records what it was stuck on as a dead letter.
func parkFailing(r *request) (any, error) {
	notStuck := newProblem(http.StatusConflict, "not_stuck", "syncable %.80q is not stuck", r.id())
	status, err := r.syncableStatus(r.id())
	if err != nil {
		return nil, err
	}
	if !status.Stuck {
		return nil, notStuck
	}
	q := &gestav1.SkipEventRequest{Name: nameOf(r.id()), Lane: new(uint32), Park: true}
	_ = poll(r.ctx, func() (bool, error) {
		_, err = r.subscriptions().SkipEvent(r.ctx, q)
		return errs.CodeOf(err) != errs.Busy, nil
	})
	if errs.CodeOf(err) == errs.NotFound {
		return nil, notStuck
	}
	return reply{status: http.StatusAccepted, body: map[string]uint64{"index": status.Index}}, err
}

// replayDeadLetter delivers a dead letter again, and waits for the outcome.
func replayDeadLetter(r *request) (any, error) {
	_, letter, all, err := r.findDeadLetter()
	if err != nil {
		return nil, err
	}
	held := letter.held
	if held == nil {
		return nil, newProblem(http.StatusBadGateway, "replay_failed", "%s", letter.Message)
	}
	if err := r.checkNotSuperseded(*letter, all); err != nil {
		return nil, err
	}
	q := &gestav1.ReplaySubscriptionRequest{Name: nameOf(r.id()), Topic: held.GetTopic(), Key: held.GetKey(), Revision: held.GetRevision()}
	if _, err := r.subscriptions().ReplaySubscription(r.ctx, q); err != nil {
		return nil, err
	}
	err = poll(r.ctx, func() (bool, error) {
		_, lane, err := r.lane(r.id())
		if err != nil || lane.GetState() == subscription.Starting {
			return false, err
		}
		i := slices.IndexFunc(lane.GetHeld(), func(h *gestav1.HeldStream) bool {
			return h.GetKey() == q.GetKey() && h.GetRevision() == q.GetRevision()
		})
		if i < 0 {
			held = nil
			return true, nil
		}
		held = lane.GetHeld()[i]
		return held.GetParked(), nil
	})
	if held != nil && (err == nil || r.ctx.Err() != nil) {
		return nil, newProblem(http.StatusBadGateway, "replay_failed", "the dead letter was not delivered: %s", withoutStatement(held.GetReason()))
	}
	return nil, err
}

// checkNotSuperseded returns an error if replaying a dead letter would undo a later change of its key in a table. Later
// changes that are dead letters too have not reached the table, so a key's dead letters can be replayed in order.
func (r *request) checkNotSuperseded(letter deadLetter, all []deadLetter) error {
	e, err := r.find(r.ctx, document.KindSyncable, r.id(), "not_found")
	if err != nil {
		return err
	}
	if table := e.current().Table; table == nil || len(table.Key) == 0 && table.KeyColumn == "" {
		return nil // nothing is overwritten
	} else if table.Projection != nil {
		return r.checkCommitNotSuperseded(table, letter, all)
	}
	var later uint64
	err = r.scan(r.ctx, entitiesAfter(letter.held.GetTopic(), letter.at), func(e *eventwire.Recorded, _ position.Position) bool {
		if entityKey(e) == letter.key && !slices.ContainsFunc(all, func(l deadLetter) bool { return l.Index == e.Offset }) {
			later = e.Offset
		}
		return later == 0
	})
	if later == 0 {
		return err
	}
	return superseded(later)
}

// rebuild empties a syncable's table, if it has one, and delivers all entities again.
func rebuild(r *request) (any, error) {
	err := r.withConfigLock(r.ctx, func(c *catalog) error {
		e := c.get(document.KindSyncable, r.id())
		if !e.exists() {
			return newProblem(http.StatusNotFound, "not_found", "syncable %.80q not found", e.id)
		}
		empty := func() error { return nil }
		if table := e.current().Table; table != nil {
			if err := checkSoleUser(c, e, r.Env, "a rebuild would delete its rows too"); err != nil {
				return err
			}
			conn, err := r.connectTable(r.ctx, c, table)
			if err != nil {
				return errs.New(errs.Unavailable, "%s", errs.As(err).Message)
			}
			defer conn.close()
			if _, err := conn.ensureTable(r.ctx, table); err != nil {
				return err
			}
			empty = func() error { return conn.forEach(r.ctx, "delete from ", table.Names()) }
		}
		err := r.setPaused(nameOf(e.id), true)
		if err == nil || errs.CodeOf(err) == errs.NotFound { // an earlier attempt may have deleted the subscription
			err = empty()
		}
		if err == nil {
			err = acknowledgments(e).change(r.ctx, r.session, recordChange[time.Time]{Clear: true})
		}
		if err == nil {
			err = r.redeliver(c, e)
		}
		if err != nil {
			return errs.New(errs.Unavailable, "the rebuild did not start, and the syncable stays parked until you repeat the request: %s", errs.As(err).Message)
		}
		return nil
	})
	status := "/v1/syncable/" + url.PathEscape(r.id()) + "/status"
	return reply{status: http.StatusAccepted, location: status, body: map[string]string{"id": r.id(), "status": "rebuilding", "poll": status}}, err
}

// setPaused pauses or resumes a subscription. It retries transient errors, such as a change of the shard's leader.
func (r *request) setPaused(name string, paused bool) error {
	return retryTransient(r.ctx, func() error {
		_, err := r.subscriptions().PauseSubscription(r.ctx, &gestav1.PauseSubscriptionRequest{Name: name, Paused: paused})
		return err
	})
}

// redeliver makes a paused syncable deliver all entities again. If its subscription cannot be restarted, for example
// because the checkpoint belongs to a table that was dropped, a new one replaces it.
func (r *request) redeliver(c *catalog, e entry) error {
	name := nameOf(e.id)
	_, err := r.subscriptions().RestartSubscription(r.ctx, &gestav1.RestartSubscriptionRequest{Name: name, Emptied: true})
	if err == nil {
		return r.setPaused(name, false)
	}
	if err = r.deleteResource(r.ctx, &gestav1.DeleteResourceRequest{Kind: resourceKinds[e.kind], Name: name}); err == nil {
		_, err = r.apply(r.ctx, c, e, &gestav1.ApplyResourcesRequest{Force: true})
	}
	return err
}
