package shard

import (
	"strings"
	"sync"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs/errorfs"

	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/health"
	"github.com/gesta-db/gesta/internal/index"
)

func TestErasureBehindHungMergeIsReported(t *testing.T) {
	r := newFixture(t)
	r.o.Health = health.NewRegistry(r.clock, health.StallThreshold)
	// A merge blocks when it creates its table, and again when it rereads the streams that it has written.
	blocked, resume := make(chan struct{}), make(chan struct{})
	block := errorfs.InjectorFunc(func(op errorfs.Op) error {
		if strings.HasSuffix(op.Path, ".merged.tmp") && (op.Kind == errorfs.OpCreate || op.Kind == errorfs.OpOpen) {
			select {
			case blocked <- struct{}{}:
				<-resume
			case <-resume:
			}
		}
		return nil
	})
	r.o.tune = func(o *index.Options) { o.FS = errorfs.Wrap(r.mem, block) }
	r.open().mustServe()
	defer r.close()
	release := sync.OnceFunc(func() { close(resume) })
	defer release()
	wantHealthy := func(when string) {
		t.Helper()
		if got := r.s.maint.removalProblems(); got != nil {
			t.Errorf("got %v %s, want no problem", got, when)
		}
	}

	r.fill("x", recentSegments+3)
	<-blocked
	r.clock.Advance(health.StallThreshold)
	wantHealthy("without a removal")

	first := r.s.ix.Ingested()[0]
	err := r.s.Remove(t.Context(), func(next *event.Removal) error {
		next.Topics = []event.TopicRemoval{{Topic: "filler", Offset: first.LastOffset}}
		next.Lists = []event.RemovalList{twoOfThree(first)}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	got := r.s.maint.removalProblems()
	if len(got) != 1 || got[0].Code != health.ErasureStalled || !strings.Contains(got[0].Cause, "merging index tables") {
		t.Errorf("got %v, want an erasure that waits for the merge", got)
	}

	resume <- struct{}{}
	<-blocked
	wantHealthy("during a long merge that advances")

	release()
	eventually(t, func() bool { return r.s.Segments()[0].Generation > 0 })
	wantHealthy("after the rewrite")
}
