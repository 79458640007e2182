package ownership

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strings"
	"time"

	"google.golang.org/protobuf/types/known/timestamppb"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/api/position"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/notice"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/retention/receipt"
)

// receiptTimeout limits the time for collecting the parts of a receipt.
const receiptTimeout = time.Minute

// states lists the states of an erasure, least advanced first.
var states = []string{receipt.StateRequested, receipt.StateRemoved, receipt.StateErased}

// report is a receipt or a preview under construction.
type report struct {
	*gestav1.OwnerErasure
	holders  []receipt.Holder
	warnings []notice.Notice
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

// addRecorded adds holders from a record. They may be outdated, so it marks those that the report has not confirmed.
func (p *report) addRecorded(holders []receipt.Holder) {
	for _, h := range holders {
		marked := h
		marked.Reason += " (as of the erasure; this may have changed)"
		if !slices.Contains(p.holders, h) && !slices.Contains(p.holders, marked) {
			p.holders = append(p.holders, marked)
		}
	}
}

func (p *report) message() *gestav1.OwnerErasure {
	for _, h := range p.holders {
		p.Holders = append(p.Holders, &gestav1.ErasureHolder{Kind: h.Kind, Name: h.Name, Reason: h.Reason})
	}
	p.Warnings, p.WarningCodes = notice.Split(p.warnings)
	return p.OwnerErasure
}

// receipt combines the receipts of a record's erasures. If some are unavailable, its state is requested.
func (s *Service) receipt(ctx context.Context, r *record) *gestav1.OwnerErasure {
	ctx, cancel := withinDeadline(ctx, receiptTimeout)
	defer cancel()
	p := &report{holders: slices.Clone(r.Request.Refused), OwnerErasure: &gestav1.OwnerErasure{
		Ownership: r.Ownership, Owner: r.Owner, State: receipt.StateErased, Requested: timestamppb.New(r.Request.Time),
		MustRepeat: r.Request.Finished && r.Request.hasGaps(),
	}}
	if r.Request.Subject != "" {
		p.Caller = &gestav1.Caller{Subject: r.Request.Subject}
	}
	for _, text := range r.Request.Warnings {
		p.warn(notice.RestoreProblem, "%s", text)
	}
	err := s.addParts(ctx, p, r)
	if err != nil {
		p.warn(notice.ReceiptIncomplete, "the receipt is incomplete: %v", err)
	}
	p.addRecorded(r.Holders)
	s.addUnnotified(ctx, p, r)
	s.addSinkWarnings(p)
	if err != nil || !r.Request.Finished || p.MustRepeat {
		p.State = receipt.StateRequested
	}
	p.MustRepeat = p.MustRepeat || err == nil && r.Request.awaitsSource()
	return p.message()
}

// hasGaps reports whether the request has left events that belong to the owner, or may do so.
func (r *request) hasGaps() bool {
	return len(r.Refused) > 0 || slices.ContainsFunc(r.Searches, func(q search) bool { return q.Unchecked != "" })
}

// coverageOf returns the coverage of a topic's search, which is zero until that has ended.
func (r *request) coverageOf(topic string) coverage {
	for _, q := range r.Searches {
		if q.Topic == topic && q.Coverage != nil {
			return *q.Coverage
		}
	}
	return coverage{}
}

// addUnnotified adds the places that the request may not have reached.
func (s *Service) addUnnotified(ctx context.Context, p *report, r *record) {
	p.addRecorded(r.Request.Copies)
	holders, warnings := s.Erasures.Unshipped(ctx, r.Request.Time)
	p.holders = addHolders(p.holders, holders...)
	p.addWarnings(warnings...)
	for _, name := range r.Stalled {
		if _, exists := s.Meta.Resource(resource.KindSubscription, name); !exists {
			const reason = "was stalled during the erasure, and no longer exists; unless it caught up, delete the data manually"
			p.holders = addHolder(p.holders, receipt.Holder{Kind: receipt.HolderSubscription, Name: name, Reason: reason})
		}
	}
}

func (s *Service) addParts(ctx context.Context, p *report, r *record) error {
	erased, err := s.loadResults(ctx, r)
	if err != nil {
		return err
	}
	for _, topic := range r.Topics {
		totals := &gestav1.OwnerErasureTopic{Topic: topic}
		p.Topics = append(p.Topics, totals)
		lost, err := s.addErasures(ctx, p, totals, erased[topic], r.Request.coverageOf(topic).Outputs)
		if err != nil {
			return err
		}
		if lost && r.Request.Finished {
			p.MustRepeat = true
			p.warn(notice.ErasureUndone, "a recovery or restore has undone erasures in topic %s; repeat the request", topic)
		}
	}
	copies := slices.Clone(r.Copies)
	for _, topic := range r.Topics {
		s.markOldEventViews(topic, copies)
		copies = s.withoutUpdatedViews(ctx, topic, r.Request.coverageOf(topic).NewestRemovals, copies)
	}
	p.addRecorded(copies)
	for _, q := range r.Request.Searches {
		if r.Request.Finished && q.Coverage == nil {
			if err := s.coverOldSearch(ctx, &q); err != nil {
				return err
			}
		}
		p.describeSearch(p.Topics[slices.Index(r.Topics, q.Topic)], &q)
	}
	for _, q := range slices.Concat(r.Request.Searches, r.Former) {
		if err := s.addDeletions(ctx, p, &q); err != nil {
			return err
		}
	}
	return s.addFormerTopics(ctx, p, r)
}

// loadResults returns the newest result of each erased target, by topic. A result is zero if it was not stored.
func (s *Service) loadResults(ctx context.Context, r *record) (map[string]map[target]result, error) {
	erased := map[string]map[target]result{}
	for n := range r.Erased {
		b, err := s.loadBatch(ctx, r, n)
		if err != nil {
			return nil, err
		}
		if erased[b.Topic] == nil {
			erased[b.Topic] = map[target]result{}
		}
		for i, t := range b.Targets {
			erased[b.Topic][t] = b.Results[i].after(erased[b.Topic][t])
		}
	}
	return erased, nil
}

// after returns a stream's result with the events of the owner's earlier uses of its key.
func (r result) after(earlier result) result {
	if r.End == earlier.End { // a repeated request has found the same tombstone
		r.Events = max(r.Events, earlier.Events)
	} else {
		r.Events += earlier.Events
	}
	return r
}

// addErasures adds the receipts of a topic's targets. It reports whether one of the streams has events but no receipt.
func (s *Service) addErasures(
	ctx context.Context, p *report, totals *gestav1.OwnerErasureTopic, results map[target]result, outputs []string,
) (lost bool, _ error) {
	var parts []receipt.Part
	for t, stored := range results {
		part := receipt.Part{Key: t.Key, Event: t.Event, End: stored.End, Events: stored.Events, Since: stored.Since}
		parts = append(parts, part)
	}
	slices.SortFunc(parts, func(a, b receipt.Part) int {
		return cmp.Or(cmp.Compare(a.Key, b.Key), cmp.Compare(a.Event, b.Event))
	})
	receipts, err := s.Erasures.Receipts(ctx, totals.Topic, parts, outputs)
	if err != nil {
		return false, err
	}
	for i, e := range receipts {
		t := target{Key: parts[i].Key, Event: parts[i].Event}
		if e != nil {
			p.addErasure(totals, t, e)
		} else if t.Event == "" && !lost {
			head, _, err := s.Router.Head(ctx, []byte(totals.Topic), []byte(t.Key))
			if err != nil && errs.CodeOf(err) != errs.NotFound {
				return false, err
			}
			lost = head.Revision > 0
		}
	}
	return lost, nil
}

func (p *report) addErasure(totals *gestav1.OwnerErasureTopic, t target, e *gestav1.Erasure) {
	p.count(totals, t, e.GetEvents())
	p.limitState(e.GetState())
	for _, h := range e.GetHolders() {
		p.holders = addHolder(p.holders, holderOf(h))
	}
}

// addDeletions adds the progress of the deletions and erasures that preceded the end of a search.
func (s *Service) addDeletions(ctx context.Context, p *report, q *search) error {
	parts := slices.Clone(q.Deletions)
	for i := range parts {
		parts[i].Represents = &q.Oldest
	}
	receipts, err := s.Erasures.Receipts(ctx, q.Topic, parts, nil)
	for _, e := range receipts {
		pending := e != nil && e.GetState() != receipt.StateErased
		if pending {
			p.limitState(receipt.StateRemoved)
		}
		for _, h := range e.GetHolders() {
			delays := pending && (h.GetKind() == receipt.HolderNode || h.GetKind() == receipt.HolderSource)
			if delays || h.GetKind() == receipt.HolderBackup || h.GetKind() == receipt.HolderRemovedNode {
				p.holders = addHolder(p.holders, holderOf(h))
			} else if e.GetEventId() == "" {
				p.addReader(q.Topic, holderOf(h))
			}
		}
	}
	return err
}

// addReader adds the holder of an earlier deletion if it is a reader that the report lacks. It replaces the reason,
// which may have another person's key.
func (p *report) addReader(topic string, h receipt.Holder) {
	isReader := h.Kind == receipt.HolderSubscription || h.Kind == receipt.HolderSource
	if isReader && !slices.ContainsFunc(p.holders, h.IsSamePlace) {
		h.Reason = "may have the owner's data from streams that were removed earlier; see gesta erasures " + topic
		p.holders = append(p.holders, h)
	}
}

// describeSearch reports how far a topic has been searched, and what the search may have missed.
func (p *report) describeSearch(totals *gestav1.OwnerErasureTopic, q *search) {
	var reached position.List
	for _, shard := range slices.Sorted(maps.Keys(q.Positions)) {
		reached = append(reached, q.Positions[shard])
	}
	if len(reached) > 0 {
		totals.Position = reached.String()
	}
	p.addGaps(q)
	p.addReimports(q)
}
