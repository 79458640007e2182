package verify

import (
	"errors"
	"strings"
	"sync"

	"google.golang.org/protobuf/proto"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/api/jsonquote"
	"github.com/gesta-db/gesta/internal/event/tabledef"
)

// The states of runs and tables, and the kinds of row differences.
const (
	Pending    = "pending"
	Running    = "running"
	Equal      = "equal"
	Different  = "different"
	Unverified = "unverified"
	Canceled   = "canceled"
	Missing    = "missing"
	Extra      = "extra"
)

// report holds the progress and the results of a comparison. It is safe for concurrent use.
type report struct {
	mu      sync.Mutex
	entries []*entry
	// waiting describes a long wait, such as for a snapshot. It is shown as the reason of unfinished tables.
	waiting string
}

// entry is the part of a report for one table.
type entry struct {
	// attempt is the attempt in progress, or nil. Only its row counters may be read concurrently.
	attempt *table
	status  *gestav1.TableVerification
	// omissions describes the columns that are not compared. It is shown as the reason of an equal table.
	omissions string
}

// update runs f under the report's lock.
func (r *report) update(f func()) {
	r.mu.Lock()
	defer r.mu.Unlock()
	f()
}

func (r *report) setWaiting(reason string) { r.update(func() { r.waiting = reason }) }

// tables returns the current status of each table.
func (r *report) tables() (all []*gestav1.TableVerification) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, e := range r.entries {
		s := proto.CloneOf(e.status)
		if t := e.attempt; t != nil {
			s.SourceRows, s.TargetRows = t.sides[sourceSide].rows.Load(), t.sides[targetSide].rows.Load()
		}
		if s.State == Pending && s.SourceRows+s.TargetRows > 0 {
			s.State = Running
		}
		if s.State == Pending || s.State == Running {
			s.Reason = r.waiting
		} else if s.State == Equal {
			s.Reason = e.omissions
		}
		all = append(all, s)
	}
	return all
}

// verdict returns the state of a run whose tables are finished. A run that has compared nothing proves nothing.
func verdict(tables []*gestav1.TableVerification) string {
	if len(tables) == 0 {
		return Unverified
	}
	state := Equal
	for _, t := range tables {
		if t.GetState() == Different {
			return Different
		}
		if t.GetState() != Equal {
			state = Unverified
		}
	}
	return state
}

// displayName returns a table's qualified name as valid UTF-8, which the name of an uncaptured table may not be.
func displayName(t *tabledef.Table) string { return strings.ToValidUTF8(t.QualifiedName(), "\uFFFD") }

// result returns the status of a finished attempt.
func (t *table) result() *gestav1.TableVerification {
	s := &gestav1.TableVerification{
		Source: t.def.Source, Table: displayName(t.def), State: Unverified, Rows: t.sample,
		SourceRows: t.sides[sourceSide].rows.Load(), TargetRows: t.sides[targetSide].rows.Load(),
		Missing: t.missing, Extra: t.extra, Different: t.different, Unverified: t.unverified,
	}
	if t.differences() > 0 {
		s.State, s.Partial = Different, !t.complete || t.err != nil
	}
	var mismatch *tabledef.MismatchError
	switch {
	case t.equal():
		s.State = Equal
		return s
	case errors.As(t.err, &mismatch):
		s.State, s.Reason = Different, mismatch.Reason
	case t.err != nil:
		s.Reason = t.err.Error()
	case s.State == Unverified && !t.complete:
		s.Reason = "the table changes faster than it can be compared; verify it again under less write load"
	case s.State == Unverified:
		s.Reason = "some rows changed during every attempt to compare them"
	}
	if t.stalled != "" {
		s.Reason = strings.TrimPrefix(s.Reason+"; changes may not have been delivered, because "+t.stalled, "; ")
	}
	return s
}

// addSample names a row in the table's result, unless the table's or the run's sample is full.
func (c *comparison) addSample(t *table, row *candidate, kind string) {
	if !t.hasKey() || len(t.sample) >= c.limits.sampleRows || c.sampleBytes >= c.limits.sampleBytes {
		return
	}
	d := &gestav1.RowDifference{Kind: kind, Key: keyText(t.def.Key, row.key)}
	if kind == Different {
		for i, hash := range row.columns[sourceSide] {
			if hash != row.columns[targetSide][i] {
				d.Columns = append(d.Columns, t.def.Columns[i].Name)
			}
		}
	}
	t.sample = append(t.sample, d)
	c.sampleBytes += proto.Size(d)
}

// maxValueBytes is the length to which a key's values are shortened in a report.
const maxValueBytes = 256

// keyText returns a key as a JSON object.
func keyText(names []string, key []tabledef.Value) string {
	text := []byte{'{'}
	for i, v := range key {
		if i > 0 {
			text = append(text, ',')
		}
		text = append(jsonquote.Append(text, names[i]), ':')
		switch {
		case v == nil:
			text = append(text, "null"...)
		case len(v) > maxValueBytes:
			start := strings.ToValidUTF8(strings.TrimPrefix(string(v[:maxValueBytes]), `"`), "")
			text = jsonquote.Append(text, start+"…")
		default:
			text = append(text, v...)
		}
	}
	return strings.ToValidUTF8(string(append(text, '}')), "\uFFFD")
}
