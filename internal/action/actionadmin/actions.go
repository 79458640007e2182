package actionadmin

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"strings"
	"time"

	"google.golang.org/protobuf/types/known/timestamppb"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/action/outbox"
	"github.com/gesta-db/gesta/internal/action/timers"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/redact/sensitive"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/event/action"
	"github.com/gesta-db/gesta/internal/event/logscan"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/router"
	"github.com/gesta-db/gesta/internal/subscription"
)

// ListActions returns the undelivered actions of the selected senders.
func (s *Server) ListActions(ctx context.Context, q *gestav1.ListActionsRequest) (*gestav1.ListActionsResponse, error) {
	from, err := s.selectSenders(ctx, q.GetKind(), q.GetKey())
	if err != nil {
		return nil, err
	}
	list := &gestav1.ListActionsResponse{}
	found, truncated, err := s.oldestActions(ctx, from, int(q.GetLimit()), s.readableKinds(ctx))
	list.Actions, list.Truncated = fitPayloads(found)
	list.Truncated = list.Truncated || truncated
	return list, err
}

// maxInspected is the number of undelivered actions that inDelivery examines.
const maxInspected = 10_000

// inDelivery describes an action that is being delivered or retried. It returns "" if there is none, or if all
// undelivered actions wait for an operator.
func (s *Server) inDelivery(ctx context.Context) (string, error) {
	all := selection{shards: s.o.Router.Shards(), includes: func(string) bool { return true }}
	found, _, err := s.oldestActions(ctx, all, maxInspected, func(string) bool { return false })
	for _, a := range found {
		r, _ := s.o.Meta.Resource(resource.KindSubscription, action.SubscriptionName(a.GetCommand().GetKind()))
		if !r.Paused && (a.GetState() == statePending || a.GetState() == stateRetrying) {
			return fmt.Sprintf("action %s from kind %s to kind %s is not delivered yet (%s)", a.GetId(), a.GetKind(), a.GetCommand().GetKind(),
				cmp.Or(a.GetReason(), "its handler may be slow or missing")), nil
		}
	}
	return "", err
}

// The states of an undelivered action.
const (
	statePending  = "pending"
	stateRetrying = "retrying"
	stateParked   = "parked"
	stateBlocked  = "blocked"
)

// oldestActions returns the oldest undelivered actions of the selected senders, and reports whether there are more. It
// includes a handler's error message only if the target's kind is readable.
func (s *Server) oldestActions(ctx context.Context, from selection, limit int, readable func(kind string) bool) (list []*gestav1.PendingAction, truncated bool, err error) {
	oldest := firstN[*outbox.Entry]{limit: limit, compare: func(a, b *outbox.Entry) int {
		return cmp.Or(cmp.Compare(a.Sequence.Recorded, b.Sequence.Recorded), cmp.Compare(a.Offset, b.Offset))
	}}
	if err := s.eachUndelivered(ctx, from, limit+1, oldest.add); err != nil {
		return nil, false, err
	}
	entries, truncated := oldest.result()
	lanes := map[string][]*gestav1.SubscriptionLane{}
	for _, e := range entries {
		if _, known := lanes[e.To.Kind]; !known {
			status, err := s.o.Subscriptions.ListSubscriptions(ctx, &gestav1.ListSubscriptionsRequest{Name: action.SubscriptionName(e.To.Kind)})
			if err != nil {
				return nil, false, err
			}
			lanes[e.To.Kind] = status.GetLanes()
		}
		m := &gestav1.PendingAction{
			Id: e.ID, Kind: e.From.Kind, Key: e.From.Key, Created: timestamppb.New(time.Unix(0, e.Sequence.Recorded)), Command: commandMessage(&e.Action),
		}
		setState(m, e, lanes[e.To.Kind], readable(e.To.Kind))
		list = append(list, m)
	}
	return list, truncated, nil
}

// setState sets an action's state and reason from the status of its subscription. The handler's message may quote the
// target's data, and is included only if detailed is set.
func setState(m *gestav1.PendingAction, e *outbox.Entry, lanes []*gestav1.SubscriptionLane, detailed bool) {
	m.State = statePending
	for _, lane := range lanes {
		if lane.GetShard() != e.Shard {
			continue
		}
		if lane.GetState() == subscription.Paused {
			m.Reason = "subscription " + lane.GetSubscription() + " is paused"
		}
		for _, h := range lane.GetHeld() {
			switch {
			case h.GetKey() != e.Stream:
			case h.GetRevision() < e.Sequence.Revision:
				m.State = stateBlocked
			case h.GetRevision() == e.Sequence.Revision:
				if m.State = stateRetrying; h.GetParked() {
					m.State = stateParked
				}
				m.Attempts, m.Reason = h.GetTries(), sensitive.Resolve(h.GetReason(), func(sensitive.Subject) bool { return detailed })
			}
		}
	}
}

// AbandonAction records the outcome abandoned for an action, and lets the actions behind it continue.
func (s *Server) AbandonAction(ctx context.Context, q *gestav1.AbandonActionRequest) (*gestav1.AbandonActionResponse, error) {
	from, err := s.locateEntity(ctx, q.GetKind(), q.GetKey())
	if err != nil {
		return nil, err
	}
	var found, first *outbox.Entry // first is the oldest undelivered action of the stream being read
	err = s.eachUndelivered(ctx, from, math.MaxInt, func(e *outbox.Entry) {
		if found == nil && (first == nil || first.Stream != e.Stream) {
			first = e
		}
		if found == nil && e.ID == q.GetId() {
			found = e
		}
	})
	if err != nil {
		return nil, err
	}
	notFound := errs.New(errs.NotFound, "%s/%s has no undelivered action %.80q; it may already have an outcome, see gesta actions list", q.GetKind(), q.GetKey(), q.GetId())
	if found == nil {
		return nil, notFound
	}
	if found != first { // a receipt covers all earlier actions of its pair
		return nil, errs.New(errs.Conflict, "cannot abandon action %s: the earlier action %s to the same target has no outcome yet; replay or abandon it first", found.ID, first.ID)
	}
	if abandoned, err := s.o.Outbox.Abandon(ctx, found); err != nil || !abandoned {
		return nil, cmp.Or(err, error(notFound))
	}
	if err := s.unblock(ctx, pairOf(found)); err != nil {
		return nil, errs.New(errs.Conflict, "action %s was abandoned, but %w", found.ID, err)
	}
	return &gestav1.AbandonActionResponse{}, nil
}

// pair identifies the stream of actions from one sender to one target.
type pair struct {
	shard        uint32
	kind, stream string // kind is the target's
}

// pairOf returns the pair of an action. The result does not alias it.
func pairOf(e *outbox.Entry) pair { return pair{e.Shard, strings.Clone(e.To.Kind), e.Stream} }

// unblock resumes the delivery of a pair whose first action has been abandoned.
func (s *Server) unblock(ctx context.Context, p pair) error {
	name := action.SubscriptionName(p.kind)
	_, err := s.o.Subscriptions.ReplaySubscription(ctx, &gestav1.ReplaySubscriptionRequest{Name: name, Topic: event.Outbox, Key: p.stream})
	if err != nil && errs.CodeOf(err) != errs.NotFound && s.mayBeParked(ctx, p) {
		return fmt.Errorf("later actions to the same target stay blocked until you run gesta subscriptions replay %s (%v)", name, err)
	}
	return nil
}

// mayBeParked reports whether a pair may be parked.
func (s *Server) mayBeParked(ctx context.Context, p pair) bool {
	log, err := s.o.Router.Shard(p.shard)
	if err != nil {
		return true
	}
	checkpoints, err := s.o.Subscriptions.ActionCheckpoints(ctx, p.shard, log)
	h, held := checkpoints[p.kind].Holds[subscription.HoldKey{Topic: event.Outbox, Key: p.stream}]
	return err != nil || held && h.Parked()
}

// ReplayTo retries the parked actions to a kind, so that they get their outcome after its topic has been deleted.
func (s *Server) ReplayTo(ctx context.Context, kind string) error {
	name := action.SubscriptionName(kind)
	if _, exists := s.o.Meta.Resource(resource.KindSubscription, name); !exists {
		return nil
	}
	_, err := s.o.Subscriptions.ReplaySubscription(ctx, &gestav1.ReplaySubscriptionRequest{Name: name})
	return err
}

// countReceiptsTimeout is how long a count looks for receipts in the shards of the targets.
const countReceiptsTimeout = 2 * time.Second

// CountPending returns the number of pending timers and undelivered actions of an entity or, if the key is empty, of its
// kind. It depends only on the senders' shards: an action beyond the checkpoint counts as undelivered if its receipt
// cannot be read in time. After an error, it returns those that it has counted so far.
func (s *Server) CountPending(ctx context.Context, sender action.Entity) (n uint64, err error) {
	from, err := s.locate(ctx, sender)
	if err == nil {
		err = s.eachTimer(ctx, from, timerFilter{before: math.MaxInt64}, func(*router.Shard, *timers.Timer) bool {
			n++
			return true
		})
	}
	if err == nil {
		limited, cancel := context.WithTimeout(ctx, countReceiptsTimeout)
		defer cancel()
		err = s.scanOutboxes(ctx, from, outboxScan{limit: math.MaxInt, visit: func(*outbox.Entry) { n++ }, done: func(_ context.Context, e *outbox.Entry) (bool, error) {
			done, err := s.o.Outbox.Done(limited, e)
			return done && err == nil, nil
		}})
	}
	return n, err
}

// eachUndelivered calls visit for the actions of the selected senders that have no outcome. It visits the actions of
// each stream in order and, if one entity is selected, each stream in turn. It may omit an action after it has visited
// limit older ones.
func (s *Server) eachUndelivered(ctx context.Context, from selection, limit int, visit func(*outbox.Entry)) error {
	return s.scanOutboxes(ctx, from, outboxScan{done: s.o.Outbox.Done, limit: limit, visit: visit})
}

// scanOutboxes runs a scan in each shard of the selected senders.
func (s *Server) scanOutboxes(ctx context.Context, from selection, scan outboxScan) error {
	for _, number := range from.shards {
		log, err := s.o.Router.Shard(number)
		if err != nil {
			return err
		}
		scan.log, scan.shard, scan.includes = log, number, from.includes
		if scan.checkpoints, err = s.o.Subscriptions.ActionCheckpoints(ctx, number, log); err != nil {
			return err
		}
		if err := scan.run(ctx, from.sender); err != nil {
			return err
		}
	}
	return nil
}

// outboxScan finds the undelivered actions of one shard. An action is undelivered if the checkpoint of its subscription
// does not cover it and it has no receipt. Neither test suffices alone: checkpoints lag, and receipts are trimmed.
type outboxScan struct {
	done        func(context.Context, *outbox.Entry) (bool, error) // reports whether an action has a receipt
	log         *router.Shard
	shard       uint32
	checkpoints map[string]subscription.Checkpoint // by target kind
	includes    func(senderKind string) bool
	limit       int
	visit       func(*outbox.Entry)
}

// run visits the undelivered actions of a sender or, if its key is empty, of all senders.
func (o *outboxScan) run(ctx context.Context, sender action.Entity) error {
	if len(o.checkpoints) == 0 {
		return nil
	}
	_, end, err := o.log.Head(ctx, []byte(event.Outbox), nil)
	if err != nil {
		return err
	}
	after := func(offset uint64) event.Point {
		p := event.Point{Kind: event.AtPosition, Position: end}
		p.Position.Offset = min(offset, end.Offset)
		return p
	}
	held, oldest := map[string]event.Point{}, end.Offset
	for _, c := range o.checkpoints {
		oldest = min(oldest, c.Position.Offset)
		for at, h := range c.Holds {
			held[at.Key] = event.Point{Kind: event.Number, Number: h.Revision}
		}
	}
	readStream := func(key []byte) error {
		from, mayBeParked := held[string(key)]
		if !mayBeParked {
			from = after(oldest)
		}
		return o.read(ctx, event.ReadSpec{Scope: event.ScopeStream, Key: key, From: from}, func(e *outbox.Entry) bool {
			return mayBeParked || e.Offset > o.checkpoints[e.To.Kind].Position.Offset
		})
	}
	if sender.Key != "" {
		return eachStream(o.log, event.Outbox, sender, readStream)
	}
	for key := range held {
		if err := readStream([]byte(key)); err != nil {
			return err
		}
	}
	for kind, c := range o.checkpoints {
		err := o.read(ctx, event.ReadSpec{Scope: event.ScopeTopic, Types: [][]byte{[]byte(kind)}, From: after(c.Position.Offset)}, func(e *outbox.Entry) bool {
			_, mayBeParked := held[e.Stream]
			return !mayBeParked
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// read visits the first actions of a read of the outbox that are candidates and have no receipt.
func (o *outboxScan) read(ctx context.Context, spec event.ReadSpec, isCandidate func(*outbox.Entry) bool) error {
	spec.Topic = []byte(event.Outbox)
	visited, undelivered := 0, "" // undelivered is a stream whose remaining actions are known to have no receipt
	scan := func() error {
		for v, err := range logscan.Events(ctx, o.log.Read, spec) {
			if err != nil {
				return err
			}
			if event.RemovesHistory(v.Event) && string(v.Type) == event.Tombstone {
				continue
			}
			e, err := outbox.Read(o.shard, &v.Clone().View)
			if err != nil {
				return err
			}
			if !o.includes(e.From.Kind) || !isCandidate(e) {
				continue
			}
			if e.Stream != undelivered {
				done, err := o.done(ctx, e)
				if err != nil {
					return err
				}
				if done {
					continue
				}
			}
			h, held := o.checkpoints[e.To.Kind].Holds[subscription.HoldKey{Topic: event.Outbox, Key: e.Stream}]
			e.Parked = held && h.Parked() && h.Revision == e.Sequence.Revision
			o.visit(e)
			if visited, undelivered = visited+1, e.Stream; visited == o.limit {
				break
			}
		}
		return nil
	}
	err := scan()
	if errs.CodeOf(err) == errs.Trimmed && visited == 0 { // only delivered actions are trimmed
		spec.From = event.Point{Kind: event.Start}
		err = scan()
	}
	return err
}
