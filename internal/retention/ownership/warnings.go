package ownership

import (
	"fmt"
	"slices"
	"strings"

	"github.com/gesta-db/gesta/internal/base/notice"
	"github.com/gesta-db/gesta/internal/retention/receipt"
)

// warn adds a warning with a formatted text.
func (p *report) warn(code notice.Code, format string, args ...any) {
	p.addWarnings(notice.New(code, format, args...))
}

// addWarnings adds the warnings that the report lacks. For example, two topics with the same sink have the same warning.
func (p *report) addWarnings(warnings ...notice.Notice) {
	for _, w := range warnings {
		if !slices.Contains(p.warnings, w) {
			p.warnings = append(p.warnings, w)
		}
	}
}

// addSinkWarnings reports the sinks in which the erased streams' tombstones can delete the rows of other streams.
func (s *Service) addSinkWarnings(p *report) {
	for _, totals := range p.Topics {
		if totals.Streams > 0 { // events without a key are erased without a tombstone
			p.addWarnings(s.Erasures.SinkWarnings(totals.Topic)...)
		}
	}
}

// addGaps reports what a search may have missed, from the facts that are stored with it.
func (p *report) addGaps(q *search) {
	if q.Unchecked != "" {
		p.warn(notice.OwnerUnknown, "the owners of some events of topic %s are unknown, for example %s; "+
			"correct the ownership or the schema, or erase those events, and repeat the request", q.Topic, q.Unchecked)
	}
	if q.Coverage == nil { // the search is in progress
		return
	}
	if q.Attribution != nil {
		p.addAttribution(q, q.Attribution)
	}
	if q.Coverage.TypeConflict != "" {
		p.warn(notice.ExpressionMismatch, "the entry for topic %s %s, so streams of the owner may remain; "+
			"correct the ownership, and repeat the request", q.Topic, q.Coverage.TypeConflict)
	}
	if q.Coverage.Missing {
		p.warn(notice.TopicMissing, "topic %s does not exist", q.Topic)
	}
	if removals := q.Coverage.removals(); len(removals) > 0 {
		p.warn(notice.EventsNotSearched, "events that topic %s has lost through %s were not searched; if they named the owner, "+
			"data may remain in the places that the receipt lists", q.Topic, strings.Join(removals, " and "))
	}
	if slices.Contains(q.Coverage.Losses, lostByRestore) {
		p.warn(notice.EventsNotSearched, "%s may have discarded events of topic %s, which cannot be searched; if they named the "+
			"owner, data may remain in old timelines, on the former nodes' disks, and wherever the events had been delivered",
			lostByRestore, q.Topic)
	}
	for _, shard := range q.Coverage.Unavailable {
		p.warn(notice.ReceiptIncomplete, "shard %d was unavailable, so it is unknown whether an earlier topic %s has been deleted "+
			"from it; repeat the request", shard, q.Topic)
	}
}

// addAttribution reports the expressions and streams that name no owner.
func (p *report) addAttribution(q *search, a *attribution) {
	sample := ""
	if q.isByTag() {
		sample = fmt.Sprintf(" (a search by tag checks only a sample, the newest %d events of each shard)", sampleEvents)
	}
	if a.Sampled {
		reason := "its older streams may lack an owner's tag" + sample
		p.holders = addHolder(p.holders, receipt.Holder{Kind: receipt.HolderTopic, Name: q.Topic, Reason: reason})
	}
	for _, part := range q.ineffectiveParts() {
		p.warn(notice.ExpressionWithoutOwner, "%s names no owner in any event of topic %s%s; "+
			"if it is misspelled, correct the ownership and repeat the request", part, q.Topic, sample)
	}
	if len(a.Unowned) == 0 {
		return
	}
	var places []string
	for _, at := range a.Unowned {
		places = append(places, fmt.Sprintf("offset %d of shard %d", at.Offset, at.Shard))
	}
	if len(a.Unowned) == maxUnowned {
		places = append(places, "and possibly more")
	}
	p.warn(notice.StreamWithoutOwner, "topic %s has streams in which %s names no owner, so they were not erased%s: see %s; "+
		"erase those that belong to the owner, and name the owner in every event",
		q.Topic, strings.Join(q.Parts(), " or "), sample, strings.Join(places, ", "))
}

// ineffectiveParts returns the expressions, and the tag prefix, that have named no owner in a topic with events.
func (q *search) ineffectiveParts() (parts []string) {
	a := q.Attribution
	for i, part := range q.Parts() {
		if a.HasEvents && a.Effective&(1<<i) == 0 {
			parts = append(parts, part)
		}
	}
	return parts
}
