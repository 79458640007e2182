package http

import (
	"encoding/json"
	"strconv"
	"time"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/event"
)

// search bounds the work for one page by recorded time, number of events and duration, and tracks its progress.
//
// It evaluates the read's expression itself instead of passing it to the shards. It therefore sees every candidate, so
// the bounds are exact and also apply to shards on other nodes. The shards still apply the indexed filters.
type search struct {
	where     event.Predicate // may be nil
	text      *textFinder     // may be nil
	backwards bool
	until     time.Time // zero means no end time
	maxEvents uint64    // 0 means no limit
	timeout   time.Duration

	examined uint64
	reached  int64          // recorded time of the last event examined
	view     eventwire.View // the current event
}

// searchParameters lists the query parameters that make a read a bounded search.
var searchParameters = []string{"text", "until", "max_scan", "max_scan_ms"}

// parseSearch sets r.search if the query bounds the read. It must be called after the filter and the order are parsed.
func (r *readParams) parseSearch(q query) (err error) {
	given := ""
	for _, name := range searchParameters {
		if q.has(name) {
			given = name
		}
	}
	switch {
	case given == "":
		return nil
	case r.format != formatPage && r.format != formatBatch:
		return invalidField(given, "%s applies only to pages; set Accept to %s", given, typeJSON)
	case q.text("order") == "shard":
		return invalidField("order", "order=shard cannot be combined with %s, which requires order=recorded", given)
	case r.spec.Commits && q.has("text"):
		return invalidField("commit_ends", "commit_ends cannot be combined with text")
	case r.spec.Commits && r.spec.Where != nil: // the shards would mark events that the expression then excludes
		return invalidField("commit_ends", "commit_ends cannot be combined with both where and %s", given)
	}
	s := &search{where: r.spec.Where, backwards: r.spec.Backwards}
	if s.until, err = parseUntil(q); err != nil {
		return err
	}
	if s.maxEvents, err = q.integer("max_scan", 0, 1, maxSafeInteger); err != nil {
		return err
	}
	if s.timeout, err = parseScanTimeout(q); err != nil {
		return err
	}
	if q.has("text") {
		if s.text, err = parseText(q); err != nil {
			return err
		}
	}
	r.search, r.spec.Where, r.spec.Order = s, nil, event.ByRecorded
	return nil
}

// parseScanTimeout returns the max_scan_ms parameter, or its maximum if it is absent.
func parseScanTimeout(q query) (time.Duration, error) {
	limit := uint64(pageScanTimeout.Milliseconds())
	millis, err := q.integer("max_scan_ms", limit, 1, limit)
	return time.Duration(millis) * time.Millisecond, err
}

// parseUntil returns the time in the until parameter, or the zero time if it is absent.
func parseUntil(q query) (time.Time, error) {
	if !q.has("until") {
		return time.Time{}, nil
	}
	switch p, err := event.ParsePoint(q.text("until"), false); {
	case err == nil && p.Kind == event.AtTime:
		return p.Time, nil
	case err == nil && p.Kind == event.Ago:
		return time.Now().Add(-p.Ago), nil
	}
	return time.Time{}, invalidField("until", "invalid until %.100q; use time:2006-01-02T15:04:05Z, time:2006-01-02 (UTC) or -2h", q.text("until"))
}

// filters reports whether the search can exclude an event that the shards return.
func (s *search) filters() bool { return s.where != nil || s.text != nil }

// readLimit returns the number of events to request from the shards for a page of the given size, or 0 for no limit.
// One extra event reveals whether there is a next page.
func (s *search) readLimit(pageSize uint64) uint64 {
	switch {
	case !s.filters():
		return pageSize + 1
	case s.maxEvents > 0:
		return s.maxEvents + 1
	}
	return 0
}

// advance makes an event the current one, and reports whether it is within the time range.
func (s *search) advance(recorded []byte) (inRange bool, err error) {
	if err := eventwire.ViewRecorded(recorded, &s.view); err != nil {
		return false, errs.New(errs.Corrupt, "cannot decode stored event: %w", err)
	}
	if s.until.IsZero() {
		return true, nil
	}
	at := time.Unix(0, s.view.Recorded)
	if s.backwards {
		return !at.Before(s.until), nil
	}
	return !at.After(s.until), nil
}

// clockInterval is the number of events between two checks of a search's timeout.
const clockInterval = 64

// exhausted reports whether a search that began at the given time has used its budget. It is false before the first
// event, so that every page makes progress.
func (s *search) exhausted(began time.Time) bool {
	return s.examined > 0 && (s.examined == s.maxEvents || s.examined%clockInterval == 0 && time.Since(began) > s.timeout)
}

// appendProgress appends the "scan" member of a page.
func (s *search) appendProgress(dst []byte) []byte {
	dst = strconv.AppendUint(append(dst, `,"scan":{"examined":`...), s.examined, 10)
	if s.examined > 0 {
		dst = appendTime(append(dst, `,"time":`...), time.Unix(0, s.reached))
	}
	if s.text != nil && s.text.opaque > 0 {
		dst = strconv.AppendUint(append(dst, `,"opaque":`...), s.text.opaque, 10)
	}
	return append(dst, '}')
}

// searchBatch is like addBatch for a bounded search. It sets p.ended at the end of the time range, and p.full if the
// page is full or the budget is used.
func (p *pageBuilder) searchBatch(c *call, b event.Batch) error {
	s := p.search
	p.unmigrated.Add(b.Unmigrated)
	for _, e := range b.Events {
		inRange, err := s.advance(e)
		if p.ended = !inRange; p.ended {
			return err
		}
		if p.full = s.exhausted(p.start) || !p.hasRoom(); p.full {
			return nil
		}
		s.examined, s.reached = s.examined+1, s.view.Recorded
		p.setPosition(p.positionOf(b.Position, s.view.Offset), b.Others)
		if err := p.addIfMatching(c, e); err != nil {
			return err
		}
	}
	p.setPosition(b.Position, b.Others)
	return nil
}

// addIfMatching adds the search's current event to the page if it satisfies the expression and contains the text.
func (p *pageBuilder) addIfMatching(c *call, recorded []byte) error {
	s := p.search
	if s.where != nil {
		if matches, err := c.gw.Matches(s.where, recorded, &s.view); !matches || err != nil {
			return err
		}
	}
	if s.text == nil {
		return p.addEvent(recorded)
	}
	var e eventwire.Event
	if err := eventwire.AliasEvent(s.view.Event, &e); err != nil {
		return errs.New(errs.Corrupt, "cannot decode stored event: %w", err)
	}
	match := s.text.inEnvelope(s.view.Key, &e)
	if match == nil {
		doc, _ := c.gw.DataAsJSON(&s.view, &e) // nil if the data cannot be converted
		// The JSON form of a Protobuf message lacks unknown fields, and has its bytes fields in base64.
		stored := e.Data
		if doc != nil && isJSONType(e.ContentType) {
			stored = nil
		}
		if match = s.text.inPayload("data", doc, stored); match == nil {
			return nil
		}
	}
	if err := p.addEvent(recorded); err != nil || p.encoder.cloudEvents {
		return err
	}
	member, err := json.Marshal(match)
	p.out = append(append(append(p.out[:len(p.out)-1], `,"match":`...), member...), '}') // inside the event's object
	return err
}
