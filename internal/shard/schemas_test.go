package shard

import (
	"strings"
	"sync/atomic"
	"testing"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/event"
)

// fakeSchemas is a node's copy of the schemas. From version 5 on, they reject events whose IDs start with "bad".
type fakeSchemas struct {
	version      atomic.Uint64
	behind       error         // if set, the copy cannot be updated
	maxRequested atomic.Uint64 // the highest version requested
	during       func()        // runs while the first commit is checked
}

func (c *fakeSchemas) check(commit *event.Commit, minSchemas uint64) (event.SchemaCheck, error) {
	c.maxRequested.Store(max(c.maxRequested.Load(), minSchemas))
	if c.version.Load() < minSchemas {
		if c.behind != nil {
			return event.SchemaCheck{}, c.behind
		}
		c.version.Store(minSchemas)
	}
	checked := event.SchemaCheck{Version: c.version.Load()}
	if strings.HasPrefix(string(commit.Streams[0].Events[0].ID), "bad") && checked.Version >= 5 {
		checked.Err = errs.New(errs.Invalid, "it does not fit")
	}
	if during := c.during; during != nil {
		c.during = nil
		during()
	}
	return checked, nil
}

func schemasFixture(t *testing.T, c *fakeSchemas) *fixture {
	r := newFixture(t)
	r.o.CheckSchemas = c.check
	t.Cleanup(r.close)
	return r.open()
}

// A retry of a commit written before its schema was enforced gets the original outcome.
func TestDuplicateSkipsNewSchemas(t *testing.T) {
	c := &fakeSchemas{}
	r := schemasFixture(t, c)
	first := r.mustAppend(one("a", "1", event.Expect{}, "bad-1"))
	c.version.Store(5)
	r.mustAppend(event.NewSchemaChange(5))
	again := r.mustAppend(one("a", "1", event.Expect{}, "bad-1"))
	if !again.Duplicate || again.Position != first.Position {
		t.Errorf("the repeat is answered with %+v, and was first %+v", again, first)
	}
	_, err := r.append(one("a", "1", event.Expect{}, "bad-2"))
	wantCode(t, err, errs.Invalid)
	if got := r.ids(); len(got) != 1 {
		t.Errorf("the log has %v", got)
	}
}

// A commit that was checked before a schema change reached the log is checked again.
func TestCommitIsRecheckedAfterSchemaChange(t *testing.T) {
	c := &fakeSchemas{}
	c.version.Store(3)
	r := schemasFixture(t, c)
	c.during = func() { r.mustAppend(event.NewSchemaChange(5)) }
	_, err := r.append(one("a", "1", event.Expect{}, "bad-1"))
	wantCode(t, err, errs.Invalid)
	if c.maxRequested.Load() != 5 {
		t.Errorf("checked against schema version %d", c.maxRequested.Load())
	}
}

// A new leader learns the current schema version from the log, even from a sealed segment, and accepts nothing under an
// older one.
func TestLeaderWithStaleSchemasWaits(t *testing.T) {
	c := &fakeSchemas{}
	r := schemasFixture(t, c)
	r.mustAppend(event.NewSchemaChange(5))
	r.fill("a", 3)
	for _, behind := range []error{errs.New(errs.NoLeader, "the copy is old"), nil} {
		r.close()
		old := &fakeSchemas{behind: behind}
		old.version.Store(3)
		r.o.CheckSchemas = old.check
		r.open().mustServe()
		_, err := r.append(one("b", "1", event.Expect{}, "bad-1"))
		want := errs.Invalid
		if behind != nil {
			want = errs.NoLeader
		}
		wantCode(t, err, want)
	}
	r.mustAppend(one("b", "1", event.Expect{}, "good"))
}
