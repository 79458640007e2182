package runner

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"
	"sync"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/api/position"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/event/logscan"
	"github.com/gesta-db/gesta/internal/event/tabledef"
	"github.com/gesta-db/gesta/internal/subscription"
)

// mayHaveTable reports whether an event has a type that occurs in the topic of a captured table.
func mayHaveTable(e *subscription.Event) bool {
	switch string(e.View.Type) {
	case tabledef.RowRead, tabledef.RowInserted, tabledef.RowUpdated, tabledef.RowDeleted,
		tabledef.TableTruncated, tabledef.ChangeRefused, event.Tombstone:
		return true
	}
	return false
}

// tableCatalog caches the definitions of the captured tables in a lane's topics. It reads them from the system topic
// event.Tables on demand, so a lane without row events reads nothing. It is safe for concurrent use.
type tableCatalog struct {
	log    Log
	prefix []byte                  // of the keys of all relevant definition streams
	reads  func(topic string) bool // reports whether the lane reads a topic

	mu      sync.Mutex
	scanned position.Position                  // the definitions up to this position have been added
	all     []*subscription.Event              // in log order
	topics  map[string]map[string]tableHistory // by topic and table name in the key prefix, which may be empty
	// revisions holds the last revision that was read of each definition stream.
	revisions map[string]uint64
	// undefined holds the topics in which an event had no definition. outdated is set when one of them gains a table.
	undefined map[string]bool
	outdated  bool
}

// tableHistory holds the definition events of one table, in log order.
type tableHistory []*subscription.Event

// countUpTo returns the number of definitions at or before an offset.
func (h tableHistory) countUpTo(offset uint64) int {
	n, _ := slices.BinarySearchFunc(h, offset+1, func(e *subscription.Event, o uint64) int { return cmp.Compare(e.View.Offset, o) })
	return n
}

// endsWith reports whether the newest definition is the same as e.
func (h tableHistory) endsWith(e *subscription.Event) bool {
	return len(h) > 0 && bytes.Equal(h[len(h)-1].Data(), e.Data())
}

// newTableCatalog returns an empty catalog for the topics of a lane.
func newTableCatalog(log Log, pipeline *Pipeline) *tableCatalog {
	c := &tableCatalog{
		log: log, reads: pipeline.reads,
		topics: map[string]map[string]tableHistory{}, revisions: map[string]uint64{}, undefined: map[string]bool{},
	}
	if pipeline.Spec.Scope == event.ScopeTopic {
		c.prefix = []byte(string(pipeline.Spec.Topic) + "/")
	}
	return c
}

// position returns the position up to which the catalog is complete.
func (c *tableCatalog) position() position.Position {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.scanned
}

// refresh ensures that the catalog has all definitions up to an offset.
func (c *tableCatalog) refresh(ctx context.Context, upTo uint64) error {
	for _, stale := range []bool{true, false} { // a remote read can reach a replica that lags
		if c.position().Offset >= upTo {
			break
		}
		if err := c.scan(ctx, event.ReadSpec{Stale: stale, ReportEnd: true}, func() {}); err != nil {
			return err
		}
	}
	return nil
}

// scan adds the definitions after the catalog's position, using the read options in spec. It calls progress after each
// batch that has definitions or reaches the end of the log.
func (c *tableCatalog) scan(ctx context.Context, spec event.ReadSpec, progress func()) error {
	spec.Scope, spec.Topic, spec.KeyPrefix = event.ScopeTopic, []byte(event.Tables), c.prefix
	if at := c.position(); at.Offset > 0 {
		spec.From = event.Point{Kind: event.AtPosition, Position: at}
	}
	// Retention appends the definitions in force again before it deletes them.
	for b, err := range logscan.Resume(ctx, c.log.Read, spec) {
		if err != nil {
			return err
		}
		if err := c.add(&b); err != nil {
			return err
		}
		if len(b.Events) > 0 || b.Live {
			progress()
		}
	}
	return nil
}

// add adds the definitions of a batch, except those that a concurrent scan has already added.
func (c *tableCatalog) add(b *event.Batch) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	events, err := copyEvents(b.Events, func(v *eventwire.View) bool {
		topic, _, _ := bytes.Cut(v.Key, []byte("/"))
		return v.Offset > c.scanned.Offset && string(v.Type) == tabledef.EventType && c.reads(string(topic))
	})
	if err != nil {
		return err
	}
	for i := range events {
		if err := c.insert(&events[i]); err != nil {
			return errs.New(errs.Invalid, "cannot decode the table definition at offset %d: %w", events[i].View.Offset, err)
		}
		c.scanned = b.Position
		c.scanned.Offset = events[i].View.Offset
	}
	if b.Position.Offset > c.scanned.Offset {
		c.scanned = b.Position
	}
	return nil
}

// insert decodes a definition and appends it to its table's history, unless it is a copy that retention has appended.
func (c *tableCatalog) insert(e *subscription.Event) error {
	if err := decodeTable(e); err != nil {
		return err
	}
	topic, name := e.Table.Topic, strings.TrimSuffix(e.Table.KeyPrefix, "/")
	if c.topics[topic] == nil {
		c.topics[topic] = map[string]tableHistory{}
	}
	h := c.topics[topic][name]
	c.outdated = c.outdated || len(h) == 0 && c.undefined[topic]
	if e.View.Revision > c.revisions[string(e.View.Key)]+1 {
		trimmed, err := trimmedDefinition(e, h)
		if err != nil {
			return err
		}
		if !h.endsWith(trimmed) {
			h = append(h, trimmed)
		}
	}
	if !h.endsWith(e) {
		h, c.all = append(h, e), append(c.all, e)
	}
	c.topics[topic][name], c.revisions[string(e.View.Key)] = h, e.View.Revision
	return nil
}

// decodeTable sets Table and Commit in a definition event.
func decodeTable(e *subscription.Event) error {
	e.Table, e.Commit = &tabledef.Table{}, e.View.Offset
	return json.Unmarshal(e.Data(), e.Table)
}

// trimmedDefinition reconstructs the definition before e, which retention has deleted. e either quotes it or is a copy
// of it. It describes all retained events of the table before e, so it gets the first offset after the history h.
func trimmedDefinition(e *subscription.Event, h tableHistory) (*subscription.Event, error) {
	var decoded eventwire.Event
	if err := eventwire.DecodeEvent(e.View.Event, &decoded); err != nil {
		return nil, err
	}
	if previous := decoded.Metadata[tabledef.MetadataPrevious]; previous != "" {
		decoded.Data, decoded.Metadata = []byte(previous), nil
	}
	offset, v := uint64(0), &e.View
	if len(h) > 0 {
		offset = h[len(h)-1].View.Offset + 1
	}
	trimmed := &subscription.Event{ReadAt: e.ReadAt}
	trimmed.Recorded = eventwire.AppendRecorded(nil, eventwire.AppendEvent(nil, &decoded), offset, v.Revision-1, v.Topic, v.Key, v.Recorded)
	trimmed.Recorded = eventwire.AppendCaller(trimmed.Recorded, v.Caller())
	if err := eventwire.ViewRecorded(trimmed.Recorded, &trimmed.View); err != nil {
		return nil, err
	}
	return trimmed, decodeTable(trimmed)
}

// annotate sets Event.Table in events, which are in log order.
func (c *tableCatalog) annotate(ctx context.Context, events []subscription.Event) error {
	last := len(events) - 1
	for last >= 0 && !mayHaveTable(&events[last]) {
		last--
	}
	if last < 0 {
		return nil
	}
	if err := c.refresh(ctx, events[last].View.Offset); err != nil {
		return err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	for i := range events[:last+1] {
		e := &events[i]
		if !mayHaveTable(e) {
			continue
		}
		if e.Table = c.tableOf(&e.View); e.Table == nil && !c.undefined[string(e.View.Topic)] {
			c.undefined[string(e.View.Topic)] = true
		}
	}
	return nil
}

// tableOf returns the definition in force for an event, or else its table's earliest one, or nil. The key of an event
// that refers to a whole table is the key prefix without the slash.
func (c *tableCatalog) tableOf(v *eventwire.View) *tabledef.Table {
	tables := c.topics[string(v.Topic)]
	name, _, _ := bytes.Cut(v.Key, []byte("/"))
	var earliest *tabledef.Table
	for _, h := range [...]tableHistory{tables[string(name)], tables[""]} {
		if n := h.countUpTo(v.Offset); n > 0 {
			return h[n-1].Table
		}
		if len(h) > 0 && earliest == nil {
			earliest = h[0].Table
		}
	}
	return earliest
}

// isOutdated reports whether an event was annotated without a definition that the catalog may have now.
func (c *tableCatalog) isOutdated() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.outdated
}

// between returns the definitions after one offset and up to another. The caller must not modify them.
func (c *tableCatalog) between(after, upTo uint64) []*subscription.Event {
	c.mu.Lock()
	defer c.mu.Unlock()
	all := tableHistory(c.all)
	return all[all.countUpTo(after):all.countUpTo(max(upTo, after))]
}

// readAll reads the catalog to the end of the log.
func (c *tableCatalog) readAll(ctx context.Context) error {
	return c.scan(ctx, event.ReadSpec{ReportEnd: true}, func() {})
}

// histories returns the history of every table, in no particular order.
func (c *tableCatalog) histories() (all []tableHistory) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, tables := range c.topics {
		all = slices.AppendSeq(all, maps.Values(tables))
	}
	return all
}

// initial returns the definitions that a mirror needs before the events after a position, in log order. These are the
// definitions in force there, and the earliest definition of a table whose rows precede it.
func (c *tableCatalog) initial(ctx context.Context, at position.Position) (events []subscription.Event, err error) {
	if err := c.readAll(ctx); err != nil {
		return nil, err
	}
	for _, h := range c.histories() {
		n := h.countUpTo(at.Offset)
		if n == 0 {
			if early, err := c.hasRowsBefore(ctx, h[0], at); err != nil {
				return nil, err
			} else if !early {
				continue
			}
		}
		e := *h[max(n, 1)-1]
		e.Initial = true
		events = append(events, e)
	}
	slices.SortFunc(events, func(a, b subscription.Event) int { return cmp.Compare(a.View.Offset, b.View.Offset) })
	return events, nil
}

// hasRowsBefore reports whether a table may have events between a position and one of its definitions.
func (c *tableCatalog) hasRowsBefore(ctx context.Context, definition *subscription.Event, at position.Position) (bool, error) {
	t := definition.Table
	first, err := firstLocalOffset(ctx, c.log, event.ReadSpec{
		Scope: event.ScopeTopic, Topic: []byte(t.Topic), KeyPrefix: []byte(strings.TrimSuffix(t.KeyPrefix, "/")),
		From: event.Point{Kind: event.AtPosition, Position: at},
		// The lane's own read reports any expired events that it needs.
		Requirements: event.ReadRequirements{AcceptedExpiry: math.MaxUint64},
	})
	return first != 0 && first < definition.View.Offset, err
}

// incompleteReason returns a status message if the latest definition of any table is Incomplete, and otherwise "". The
// catalog may be nil.
func (c *tableCatalog) incompleteReason() string {
	if c == nil {
		return ""
	}
	var incomplete []*tabledef.Table
	for _, h := range c.histories() {
		if t := h[len(h)-1].Table; t.Incomplete && !t.Dropped {
			incomplete = append(incomplete, t)
		}
	}
	if len(incomplete) == 0 {
		return ""
	}
	first := slices.MinFunc(incomplete, func(a, b *tabledef.Table) int { return cmp.Compare(a.QualifiedName(), b.QualifiedName()) })
	others := ""
	if len(incomplete) > 1 {
		others = fmt.Sprintf(" (%d tables are affected)", len(incomplete))
	}
	return fmt.Sprintf("the copy of %s may be incomplete, because an earlier release started to capture the table without "+
		"a key or replica identity%s; run `gesta sources resync %s`", first.QualifiedName(), others, first.Source)
}
