package ownership

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"google.golang.org/protobuf/types/known/timestamppb"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/api/position"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/retention"
)

// receiptTimeout limits the time for collecting the parts of a receipt.
const receiptTimeout = time.Minute

// states lists the states of an erasure, least advanced first.
var states = []string{retention.StateRequested, retention.StateRemoved, retention.StateErased}

// report is a receipt or a preview under construction.
type report struct {
	*gestav1.OwnerErasure
	holders []retention.Holder
}

func (p *report) warn(format string, args ...any) {
	p.Warnings = append(p.Warnings, fmt.Sprintf(format, args...))
}

// limitState makes the report's state no more advanced than that of a part.
func (p *report) limitState(state string) {
	if slices.Index(states, state) < slices.Index(states, p.State) {
		p.State = state
	}
}

// count adds an erased stream or event to a topic's totals.
func (p *report) count(totals *gestav1.OwnerErasureTopic, t target, events uint64) {
	totals.Events += events
	if t.Event == "" {
		totals.Streams++
	}
	if t.Key != p.Owner && strings.Contains(t.Key, p.Owner) {
		totals.RevealingKeys++
	}
}

func (p *report) message() *gestav1.OwnerErasure {
	for _, h := range p.holders {
		p.Holders = append(p.Holders, &gestav1.ErasureHolder{Kind: h.Kind, Name: h.Name, Reason: h.Reason})
	}
	return p.OwnerErasure
}

// receipt combines the receipts of a record's erasures. If some are unavailable, its state is requested.
func (s *Service) receipt(ctx context.Context, r *record) *gestav1.OwnerErasure {
	ctx, cancel := withinDeadline(ctx, receiptTimeout)
	defer cancel()
	p := &report{holders: slices.Concat(r.Request.Refused, r.Holders), OwnerErasure: &gestav1.OwnerErasure{
		Ownership: r.Ownership, Owner: r.Owner, State: retention.StateErased, Requested: timestamppb.New(r.Request.Time),
		MustRepeat: r.Request.Finished && r.Request.hasGaps(),
	}}
	if r.Request.Subject != "" {
		p.Caller = &gestav1.Caller{Subject: r.Request.Subject}
	}
	err := s.addParts(ctx, p, r)
	if err != nil {
		p.warn("the receipt is incomplete: %v", err)
	}
	if err != nil || !r.Request.Finished || p.MustRepeat {
		p.State = retention.StateRequested
	}
	return p.message()
}

// hasGaps reports whether the request has left events that belong to the owner, or may do so.
func (r *request) hasGaps() bool {
	return len(r.Refused) > 0 || slices.ContainsFunc(r.Searches, func(q search) bool { return q.Unchecked != "" })
}

func (s *Service) addParts(ctx context.Context, p *report, r *record) error {
	erased := map[string][]target{}
	for n := range r.Erased {
		b, err := s.loadBatch(ctx, r, n)
		if err != nil {
			return err
		}
		erased[b.Topic] = append(erased[b.Topic], b.Targets...)
	}
	for _, topic := range r.Topics {
		totals := &gestav1.OwnerErasureTopic{Topic: topic}
		p.Topics = append(p.Topics, totals)
		lost, err := s.addErasures(ctx, p, totals, erased[topic])
		if err != nil {
			return err
		}
		if lost && r.Request.Finished {
			p.MustRepeat = true
			p.warn("a recovery or restore has undone erasures in topic %s; repeat the request", topic)
		}
	}
	for i := range r.Request.Searches {
		q := &r.Request.Searches[i]
		if err := s.describeSearch(ctx, p, p.Topics[slices.Index(r.Topics, q.Topic)], q); err != nil {
			return err
		}
		_, err := s.eachReceipt(ctx, q.Topic, q.Deletions, func(_ target, e *gestav1.Erasure) {
			if e.GetState() == retention.StateErased {
				return
			}
			p.limitState(retention.StateRemoved)
			for _, h := range e.GetHolders() {
				if h.GetKind() == retention.HolderNode || h.GetKind() == retention.HolderSource {
					p.holders = addHolder(p.holders, holderOf(h))
				}
			}
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// addErasures adds the receipts of a topic's targets. It reports whether one of the streams has events but no receipt.
func (s *Service) addErasures(
	ctx context.Context, p *report, totals *gestav1.OwnerErasureTopic, targets []target,
) (lost bool, err error) {
	missing, err := s.eachReceipt(ctx, totals.Topic, targets, func(t target, e *gestav1.Erasure) {
		p.count(totals, t, e.GetEvents())
		p.limitState(e.GetState())
		for _, h := range e.GetHolders() {
			p.holders = addHolder(p.holders, holderOf(h))
		}
	})
	if err != nil {
		return false, err
	}
	for t := range missing {
		if t.Event != "" {
			continue
		}
		head, _, err := s.Router.Head(ctx, []byte(totals.Topic), []byte(t.Key))
		if err != nil || head.Revision > 0 {
			return err == nil, err
		}
	}
	return false, nil
}

// eachReceipt visits the receipt of each distinct target, and returns the targets without one.
func (s *Service) eachReceipt(
	ctx context.Context, topic string, targets []target, visit func(target, *gestav1.Erasure),
) (missing map[target]bool, _ error) {
	missing = map[target]bool{}
	keys := map[string]bool{}
	for _, t := range targets {
		missing[t] = true
		keys[t.Key] = true
	}
	for some := range slices.Chunk(slices.Sorted(maps.Keys(keys)), maxBatchTargets) {
		q := &gestav1.ListErasuresRequest{Topic: topic, Keys: some}
		for more := true; more; more = q.After != "" {
			page, err := s.Erasures.ListErasures(ctx, q)
			if errs.CodeOf(err) == errs.NotFound { // the topic has been deleted
				return nil, nil
			}
			if err != nil {
				return nil, err
			}
			for _, e := range page.GetErasures() {
				if t := (target{Key: e.GetKey(), Event: e.GetEventId()}); missing[t] {
					delete(missing, t)
					visit(t, e)
				}
			}
			q.After = page.GetNext()
		}
	}
	return missing, nil
}

// describeSearch reports how far a topic has been searched, and what the search may have missed.
func (s *Service) describeSearch(ctx context.Context, p *report, totals *gestav1.OwnerErasureTopic, q *search) error {
	var reached position.List
	for _, shard := range slices.Sorted(maps.Keys(q.Positions)) {
		reached = append(reached, q.Positions[shard])
	}
	if len(reached) > 0 {
		totals.Position = reached.String()
	}
	if q.Unchecked != "" {
		p.warn("the owners of some events of topic %s are unknown, for example %s; "+
			"correct the ownership or the schema, or erase those events, and repeat the request", q.Topic, q.Unchecked)
	}
	if r, declared := s.Meta.Resource(resource.KindTopic, q.Topic); declared && r.HadRetention() && !q.isLookup() {
		p.warn("retention or compaction of topic %s may have removed the only event that names a stream's owner", q.Topic)
	}
	_, exists, err := s.Router.Topic(ctx, []byte(q.Topic))
	if err == nil && !exists {
		p.warn("topic %s does not exist", q.Topic)
	}
	return err
}
