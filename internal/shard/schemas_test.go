package shard

import (
	"strings"
	"sync/atomic"
	"testing"

	"github.com/gesta-db/gesta/internal/errs"
	"github.com/gesta-db/gesta/internal/event"
)

// copied is a node's copy of the schemas. From change 5 on, they refuse events whose ids begin with bad.
type copied struct {
	change atomic.Uint64
	behind error         // why the copy cannot be brought up to date; nil: it can
	asked  atomic.Uint64 // the highest change that was wanted
	during func()        // happens while the first commit is checked
}

func (c *copied) check(commit *event.Commit, minSchemas uint64) (event.Checked, error) {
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

func schemasRig(t *testing.T, c *copied) *rig {
	r := newRig(t)
	r.o.Check = c.check
	t.Cleanup(r.close)
	return r.open()
}

// What was written before its schema was enforced, and whose answer got lost, has its first outcome when it is
// repeated.
func TestARepeatIsNotHeldAgainstNewSchemas(t *testing.T) {
	c := &copied{}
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

// A commit that was checked before the change came into the log is checked again.
func TestACommitIsHeldAgainstTheSchemasOfItsPlace(t *testing.T) {
	c := &copied{}
	c.change.Store(3)
	r := schemasRig(t, c)
	c.during = func() { r.mustAppend(event.NewSchemas(5)) }
	_, err := r.append(one("a", "1", event.Expect{}, "bad-1"))
	wantCode(t, err, errs.Invalid)
	if c.asked.Load() != 5 {
		t.Errorf("it was held against change %d", c.asked.Load())
	}
}

// Whoever leads next knows from the log which schemas hold, and lets nothing through by older ones, also when the log
// was sealed since.
func TestALeaderWithOldSchemasWaits(t *testing.T) {
	c := &copied{}
	r := schemasRig(t, c)
	r.mustAppend(event.NewSchemas(5))
	r.fill("a", 3)
	for _, behind := range []error{errs.New(errs.NoLeader, "the copy is old"), nil} {
		r.close()
		old := &copied{behind: behind}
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
