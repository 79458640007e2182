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
	change atomic.Uint64
	behind error         // if set, the copy cannot be updated
	asked  atomic.Uint64 // the highest version requested
	during func()        // runs while the first commit is checked
}

func (c *fakeSchemas) check(commit *event.Commit, minSchemas uint64) (event.Checked, error) {
	c.asked.Store(max(c.asked.Load(), minSchemas))
	if c.change.Load() < minSchemas {
		if c.behind != nil {
			return event.Checked{}, c.behind
		}
		c.change.Store(minSchemas)
	}
	checked := event.Checked{By: c.change.Load()}
	if strings.HasPrefix(string(commit.Streams[0].Events[0].ID), "bad") && checked.By >= 5 {
		checked.Refusal = errs.New(errs.Invalid, "it does not fit")
	}
	if during := c.during; during != nil {
		c.during = nil
		during()
	}
	return checked, nil
}

func schemasRig(t *testing.T, c *fakeSchemas) *rig {
	r := newRig(t)
	r.o.Check = c.check
	t.Cleanup(r.close)
	return r.open()
}

// A retry of a commit written before its schema was enforced gets the original outcome.
func TestDuplicateSkipsNewSchemas(t *testing.T) {
	c := &fakeSchemas{}
	r := schemasRig(t, c)
	first := r.mustAppend(one("a", "1", event.Expect{}, "bad-1"))
	c.change.Store(5)
	r.mustAppend(event.NewSchemas(5))
	again := r.mustAppend(one("a", "1", event.Expect{}, "bad-1"))
	if !again.Repeated || again.Position != first.Position {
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
	c.change.Store(3)
	r := schemasRig(t, c)
	c.during = func() { r.mustAppend(event.NewSchemas(5)) }
	_, err := r.append(one("a", "1", event.Expect{}, "bad-1"))
	wantCode(t, err, errs.Invalid)
	if c.asked.Load() != 5 {
		t.Errorf("checked against schema version %d", c.asked.Load())
	}
}

// A new leader learns the current schema version from the log, even from a sealed segment, and accepts nothing under an
// older one.
func TestALeaderWithOldSchemasWaits(t *testing.T) {
	c := &fakeSchemas{}
	r := schemasRig(t, c)
	r.mustAppend(event.NewSchemas(5))
	r.fill("a", 3)
	for _, behind := range []error{errs.New(errs.NoLeader, "the copy is old"), nil} {
		r.close()
		old := &fakeSchemas{behind: behind}
		old.change.Store(3)
		r.o.Check = old.check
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
