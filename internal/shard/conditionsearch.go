package shard

import (
	"bytes"
	"math"
	"slices"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/index"
)

// The budget of one search. The resolver handles the calls of a connection in sequence, and a repeated lookup stalls the
// core's queue, so a longer search would delay other writers. It continues in the next attempt of the append.
const (
	searchLookups = 64
	searchRecords = 1024
)

// search is the state of the resolver's search for an applied event that fails a condition. Applied events never
// change, so it continues where it stopped when the task is resolved again.
type search struct {
	query     event.Query // the condition's query with the aliases of its types; never empty
	checkedTo uint64      // no event up to this offset fails the condition
	exhausted bool        // the budget ended the search
	match     queryMatch  // the event after checkedTo, if it fails the condition
	removal   uint64      // the newest removal record at the time of the search

	// matchesOwn is set if one of the commit's events matches the query. Otherwise firstTime is the recorded time of the
	// first event that the condition covers, 0 if that was removed, or the maximum if it was not applied yet.
	matchesOwn bool
	firstTime  int64
}

// queryMatch is an event that matches an item of a query. It is zero if there is none.
type queryMatch struct {
	offset   uint64
	item     int
	id       uint64 // hash of the event's ID
	key, typ string
}

// searchConditions searches the applied events for each of a task's conditions in turn, until one fails or exhausts its
// budget. The first time, it leaves a short range to the core if recentEvents covers it. That may no longer be true at
// validation. The core then has the task resolved again, and this time the index is searched, so the task makes progress.
func (r *resolver) searchConditions(t *task) error {
	commit := t.call.Commit
	first := len(t.searches) != len(commit.Conditions)
	if first {
		t.searches = make([]search, len(commit.Conditions))
	}
	for i := range commit.Conditions {
		c, s := &commit.Conditions[i], &t.searches[i]
		q := withAliases(r.aliases, c.Topic, c.Query)
		if len(q) == 0 {
			q = event.Query{{}}
		}
		if s.query == nil || fingerprint(c, q) != fingerprint(c, s.query) {
			*s = search{query: q, checkedTo: c.AfterOffset(), matchesOwn: matchesOwn(commit, c.Topic, q)}
			if c.CheckedTo != nil { // validateCondition checks that it belongs to this search
				s.checkedTo = max(s.checkedTo, c.CheckedTo.Offset)
			}
		}
		end, _, _ := r.tail.end()
		if err := r.findFirstTime(c, s, end); err != nil {
			return err
		}
		if first && s.checkedTo >= r.recentFrom.Load() && end-min(end, s.checkedTo) <= searchRecords {
			continue
		}
		if err := r.search(c.Topic, s, end); err != nil || s.exhausted || s.match.offset > 0 {
			clear(t.searches[i+1:]) // their aliases may be outdated
			return err
		}
	}
	return nil
}

// matchesOwn reports whether a commit writes an event to a topic that matches a query.
func matchesOwn(commit *event.Commit, topic []byte, q event.Query) bool {
	return slices.ContainsFunc(commit.Streams, func(s event.Append) bool {
		return bytes.Equal(s.Topic, topic) && slices.ContainsFunc(s.Events, func(e event.Prepared) bool {
			item, err := q.Match(e.Type, e.Bytes)
			return item >= 0 && err == nil
		})
	})
}

// findFirstTime sets s.firstTime if it is needed. end is the applied offset.
func (r *resolver) findFirstTime(c *event.Condition, s *search, end uint64) (err error) {
	if s.firstTime = math.MaxInt64; s.matchesOwn || c.AfterOffset() >= end {
		return nil
	}
	if s.firstTime, err = r.ix.TimeOf(c.AfterOffset() + 1); isRemovedError(err) {
		return nil
	}
	return err
}

// search continues s until it finds a match in the topic, reaches the applied offset end, or exhausts its budget. It
// always makes progress.
func (r *resolver) search(topic []byte, s *search, end uint64) error {
	l := r.removed.load()
	loss := l.forTopic(topic)
	s.checkedTo = max(s.checkedTo, max(l.Offset, 1)-1, loss.DeletedUpTo, loss.ExpiredUpTo)
	s.match, s.exhausted, s.removal = queryMatch{}, false, l.at
	if s.checkedTo >= end {
		return nil
	}
	finder := find(r.ix, index.Query{Topic: topic, AnyOf: indexTerms(s.query)}, s.checkedTo+1, false)
	records := 0
	// examine compares the next candidate with the query, and reports whether the search continues.
	examine := func(offset uint64) (more bool, err error) {
		if s.checkedTo = min(offset-1, end); offset > end {
			return false, nil
		}
		if s.exhausted = records == searchRecords; s.exhausted {
			return false, nil
		}
		records++
		s.match, err = r.compare(l, topic, s.query, offset)
		return err == nil && s.match.offset == 0, err
	}
	var at [16]index.Posting
	for !s.exhausted && s.checkedTo < end {
		n, more, err := finder.Next(at[:])
		if err != nil {
			return err
		}
		for _, p := range at[:n] {
			if more, err := examine(p.Offset); !more {
				return err
			}
		}
		for offset := s.checkedTo + 1; offset <= finder.ScanEnd(); offset++ {
			if more, err := examine(offset); !more {
				return err
			}
		}
		if s.checkedTo = min(finder.At()-1, end); !more {
			s.checkedTo = end
		}
		s.exhausted = s.checkedTo < end && finder.Lookups() >= searchLookups
	}
	return nil
}

// compare reads the event at an offset and compares it with a topic and a query. A removed event does not match.
func (r *resolver) compare(l *removalView, topic []byte, q event.Query, offset uint64) (queryMatch, error) {
	if l.isRemoved(offset) {
		return queryMatch{}, nil
	}
	v, err := r.view(offset)
	switch {
	case isRemovedError(err):
		return queryMatch{}, nil
	case err != nil:
		return queryMatch{}, err
	case v.Offset != offset:
		return queryMatch{}, errs.New(errs.Corrupt, "the index maps offset %d to the wrong event; stop the node, delete its index directory and restart it", offset)
	case !bytes.Equal(v.Topic, topic):
		return queryMatch{}, nil
	}
	item, err := q.Match(v.Type, v.Event)
	if item < 0 || err != nil {
		return queryMatch{}, err
	}
	return queryMatch{offset: offset, item: item, id: index.IDHash(v.Topic, v.Key, v.ID), key: string(v.Key), typ: string(v.Type)}, nil
}

// fingerprint identifies the search for a condition whose query, with aliases, is q. It ignores the order of an item's
// types and tags.
func fingerprint(c *event.Condition, q event.Query) uint64 {
	const multiplier = 0x9e3779b97f4a7c15
	sum := topicHash(c.Topic) + c.AfterOffset()
	for _, item := range q {
		sum *= multiplier
		for _, typ := range item.Types {
			sum += index.TypeHash(typ)
		}
		for _, tag := range item.Tags {
			sum += index.TagHash(tag)
		}
		sum++
	}
	return sum
}
