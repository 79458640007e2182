package runner

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/gesta-db/gesta/internal/filter"
	"github.com/gesta-db/gesta/internal/health"
	"github.com/gesta-db/gesta/internal/schema/declared"
	"github.com/gesta-db/gesta/internal/subscription"
)

const (
	// keptReportDuration is how long a column is reported after it has last kept a value.
	keptReportDuration = time.Hour
	// maxKeptColumns limits the columns that a lane reports.
	maxKeptColumns = 16
)

// stateCopier supports the sink of a lane that copies states, and collects the columns that it could not clear.
type stateCopier struct {
	opts *Options
	name string
	// mergesKinds is set if entities of several kinds may each fill a part of one row.
	mergesKinds bool

	mu   sync.Mutex
	kept map[string]keptColumn
	// hasUnclearedRows is set if the lane may have delivered events without clearing fields.
	hasUnclearedRows bool
}

type keptColumn struct {
	reason string
	last   time.Time
}

// newStateCopier returns nil unless the subscription's sink must hold the current states.
func newStateCopier(o *Options, s *definition) *stateCopier {
	table := s.spec.StateTable()
	if table == nil || (!s.started && !filter.TestsNullState(string(table.Delete))) {
		return nil
	}
	patterns := s.spec.Patterns()
	readsOneKind := len(patterns) == 1 && !strings.Contains(patterns[0], "*")
	c := &stateCopier{opts: o, name: s.name, mergesKinds: !readsOneKind, kept: map[string]keptColumn{}}
	for _, key := range table.Upsert {
		if len(filter.ReferencesIn(string(key.Value), "topic")) > 0 {
			c.mergesKinds = false
		}
	}
	return c
}

// resume updates ClearsFields in a checkpoint that has just been loaded. isNew is set if the sink had none.
func (c *stateCopier) resume(at *subscription.Checkpoint, isNew bool) {
	if c == nil {
		at.ClearsFields = false
		return
	}
	at.ClearsFields = at.ClearsFields || isNew
	c.mu.Lock()
	defer c.mu.Unlock()
	c.hasUnclearedRows = !at.ClearsFields
}

// annotate sets the StateCopy of the events that have a state.
func (c *stateCopier) annotate(events []subscription.Event) {
	if c == nil {
		return
	}
	copies := map[kindVersion]*stateCopy{}
	for i := range events {
		e := &events[i]
		e.StateCopy = nil
		if e.State == nil {
			continue
		}
		of := kindVersion{string(e.View.Topic), e.State.Version}
		if copies[of] == nil {
			lookUp := func() *declared.Type { return c.opts.StateType(of.kind, of.version) }
			copies[of] = &stateCopy{c, of, sync.OnceValue(lookUp)}
		}
		e.StateCopy = copies[of]
	}
}

// ReportKept implements subscription.StateCopy.
func (c *stateCopier) ReportKept(column, reason string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	_, isListed := c.kept[column]
	if !isListed && len(c.kept) == maxKeptColumns {
		return
	}
	c.kept[column] = keptColumn{reason, time.Now()}
	if !isListed {
		c.opts.Logger.Warn("a sink keeps a value that the state lacks",
			"subscription", c.name, "column", column, "reason", reason)
	}
}

// problems reports uncleared rows, and the columns that have kept a value recently.
func (c *stateCopier) problems() []health.Problem {
	if c == nil {
		return nil
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	maps.DeleteFunc(c.kept, func(_ string, k keptColumn) bool { return time.Since(k.last) > keptReportDuration })
	if len(c.kept) == 0 && !c.hasUnclearedRows {
		return nil
	}
	var causes []string
	if c.hasUnclearedRows {
		causes = append(causes, "rows that an earlier release or definition wrote may keep outdated values until a rebuild")
	}
	for _, column := range slices.Sorted(maps.Keys(c.kept)) {
		causes = append(causes, fmt.Sprintf("%.64s keeps its value, because %s", column, c.kept[column].reason))
	}
	return []health.Problem{{Code: health.SubscriptionValueKept, Subject: c.name, Cause: strings.Join(causes, "; ")}}
}

type kindVersion struct {
	kind    string
	version uint32
}

// stateCopy implements subscription.StateCopy for one delivery.
type stateCopy struct {
	*stateCopier
	kindVersion
	stateType func() *declared.Type // returns nil if it is unknown
}

// WhyKeep clears a column if any of the fields may be declared, because an expression that bridges a rename reads both names.
func (c *stateCopy) WhyKeep(fields [][]string) string {
	if c.mergesKinds && c.stateType() == nil {
		return c.kind + " declares no state type, and another topic may fill the same row"
	}
	mayBeDeclared := func(path []string) bool {
		_, presence := c.lookUp(path)
		return presence >= declared.Dynamic
	}
	if len(fields) == 0 || slices.ContainsFunc(fields, mayBeDeclared) {
		return ""
	}
	return fmt.Sprintf("state version %d of %s does not declare %.128s", c.version, c.kind, strings.Join(fields[0], "."))
}

// FieldsAt implements subscription.StateCopy.
func (c *stateCopy) FieldsAt(path []string) []string {
	t, _ := c.lookUp(path)
	return t.FieldNames()
}

// lookUp is like declared.Type.Lookup, but also follows the elements of lists.
func (c *stateCopy) lookUp(path []string) (*declared.Type, declared.Presence) {
	t, least := c.stateType(), declared.Listed
	for _, name := range path {
		if name == filter.ElementStep {
			t = t.Items()
			continue
		}
		var presence declared.Presence
		t, presence = t.Field(name)
		least = min(least, presence)
	}
	return t, least
}
