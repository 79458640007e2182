package shard

import (
	"context"
	"testing"
	"time"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/test/testkit"
)

// A sole member skips the main loop only while it is running and has nothing in flight. A caller that lost an append's
// outcome relies on a barrier to wait for that append.
func TestSoleMemberSkipsBarrierOnlyWhenSettled(t *testing.T) {
	r := newFixture(t).open().mustServe()
	defer r.close()
	r.mustAppend(one("a", "1", event.Expect{}, "first"))
	testkit.Eventually(t, "an idle shard is current", r.s.isCurrent)
	g := r.holdSyncs()
	defer g.open()
	flying := r.submit(one("a", "1", event.Expect{}, "flying"), r.clock.Now().Add(time.Second))
	if r.s.isCurrent() {
		t.Error("current with an append in progress")
	}
	<-g.held
	r.waitForLoop()
	r.clock.Advance(2 * time.Second)
	if wantCode(t, await(t, flying).Err, errs.UnknownOutcome); r.s.isCurrent() {
		t.Error("current with a proposal whose caller has given up")
	}
	g.open()
	if head, _, err := r.s.Head(context.Background(), []byte("a"), []byte("1")); err != nil || head.Revision != 2 {
		t.Errorf("head %+v, %v", head, err)
	}
	s := r.s
	if r.close(); s.Barrier(context.Background()) == nil {
		t.Error("a closed shard passed a barrier")
	}
}
