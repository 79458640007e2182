package queries

import (
	"errors"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/view/feed"
	"github.com/gesta-db/gesta/test/testcluster"
	"github.com/gesta-db/gesta/test/testkit"
)

const (
	ownedTallies = "{kind: ownership, name: user, topics: [{topic: tally, owners: [data.n]}]}\n---\n"
	otherViews   = `
---
{kind: view, name: searched, topic: tally, history: true, search: [author], columns: {author: 'string(data.n)'}}
---
{kind: view, name: states, topic: tally, with_state: true, columns: {n: state.n}}
---
{kind: source, name: copy, topic: copy, events: {topic: tally}}
---
{kind: view, name: copies, topic: copy}`
)

// putTallies appends a stream for each of two owners, whose IDs are 1 and 2, and waits for the views.
func (f *fixture) putTallies() {
	f.put("tally", "ann", `{"n": 1}`)
	f.put("tally", "bob", `{"n": 2}`)
	f.node.Settle()
}

func (f *fixture) deleteTally(key string) {
	must(f.DeleteStream(f.t.Context(), "tally", key, false))(f.t)
}

func (f *fixture) eraseAnn(o client.EraseOwnerOptions) client.OwnerErasure {
	return must(f.EraseOwner(f.t.Context(), "user", "1", o))(f.t)
}

func viewsIn(e client.OwnerErasure) string {
	var names []string
	for _, h := range e.Holders {
		if h.Kind == "view" {
			names = append(names, h.Name)
		}
	}
	slices.Sort(names)
	return strings.Join(slices.Compact(names), " ")
}

// wantNamedViews checks the views in Ann's receipt, once the node has settled.
func (f *fixture) wantNamedViews(want string) {
	f.t.Helper()
	f.node.Settle()
	if e := must(f.OwnerErasure(f.t.Context(), "user", "1"))(f.t); viewsIn(e) != want {
		f.t.Errorf("the receipt names the views %q, want %q: %+v", viewsIn(e), want, e)
	}
}

func TestReceiptOmitsOnlyViewsOfEvents(t *testing.T) {
	const kept = "copies states"
	for name, c := range map[string]struct {
		lose func(*fixture)
		want string
	}{
		"stream deletion": {func(f *fixture) { f.deleteTally("bob") }, kept},
		"topic deletion":  {func(f *fixture) { must(f.DeleteTopicWithEvents(f.t.Context(), "tally", false))(f.t) }, kept},
		"event without a key": {func(f *fixture) {
			f.put("tally", "", `{"n": 1}`)
			f.put("tally", "", `{"n": 2}`)
		}, kept},
		"stream without an owner": {func(f *fixture) {
			f.deleteTally("bob")
			f.put("tally", "anonymous", `{}`)
		}, "copies searched states v"},
	} {
		t.Run(name, func(t *testing.T) {
			testcluster.Run(t, func(t *testing.T) {
				f := start(t)
				f.serveTallies()
				f.apply(ownedTallies + eventView + otherViews)
				f.putTallies()
				c.lose(f)
				f.eraseAnn(client.EraseOwnerOptions{Now: true})
				f.node.Await("the owner is erased", func() bool {
					return must(f.OwnerErasure(t.Context(), "user", "1"))(t).State == "erased"
				})
				f.wantNamedViews(c.want)
				for _, view := range []string{"v", "states"} { // as a deployment does
					check(t, f.DeleteResource(t.Context(), "view", view))
				}
				f.wantNamedViews(c.want)
			})
		})
	}
}

// withoutRemovals fails to list the removals while isBroken is set, so that views cannot apply them.
type withoutRemovals struct {
	feed.Replica
	isBroken *atomic.Bool
}

func (r withoutRemovals) NextRemoval(after uint64) (event.Removal, uint64, error) {
	if r.isBroken.Load() {
		return event.Removal{}, 0, errors.New("the test has hidden the removals")
	}
	return r.Replica.NextRemoval(after)
}

func TestReceiptNamesAViewUntilItHasAppliedTheRemoval(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		var isBroken atomic.Bool
		f := start(t, withReplicas(func(r feed.Replica) feed.Replica { return withoutRemovals{r, &isBroken} }))
		wantPreview := func(want string) {
			t.Helper()
			if got := viewsIn(f.eraseAnn(client.EraseOwnerOptions{DryRun: true})); got != want {
				t.Errorf("the preview names the views %q, want %q", got, want)
			}
		}
		f.apply(ownedTallies + eventView)
		f.putTallies()
		isBroken.Store(true)
		f.deleteTally("ann")
		f.eraseAnn(client.EraseOwnerOptions{})
		f.wantNamedViews("v")
		wantPreview("v")
		isBroken.Store(false)
		f.wantNamedViews("")
		wantPreview("")

		isBroken.Store(true)
		f.deleteTally("bob") // it follows the search, so the receipt does not wait for it
		f.wantNamedViews("")
	})
}

// The record of this test has the form that release 0.6 writes for all views.
func TestReceiptFollowsTheTablesOfARedefinedView(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		f := start(t)
		f.serveTallies()
		f.apply(ownedTallies + stateView)
		f.putTallies()
		f.deleteTally("ann")
		f.eraseAnn(client.EraseOwnerOptions{})
		f.wantNamedViews("v")
		f.apply(eventView)
		f.wantNamedViews("")
	})
}

func TestReceiptNamesAViewThatHasStatesNow(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		f := start(t)
		f.serveTallies()
		f.apply(ownedTallies + eventView)
		f.putTallies()
		f.deleteTally("ann")
		f.eraseAnn(client.EraseOwnerOptions{})
		f.wantNamedViews("")
		f.apply(stateView)
		f.wantNamedViews("v")
	})
}

func TestReceiptNamesTheViewsOfAnOfflineNode(t *testing.T) {
	testkit.Slow(t, "starts a cluster")
	testcluster.Run(t, func(t *testing.T) {
		members := startCluster(t)
		f, offline := members[0], members[2].node
		f.apply(ownedTallies + eventView)
		f.putTallies()
		offline.Stop()
		f.deleteTally("ann")
		f.eraseAnn(client.EraseOwnerOptions{})
		f.wantNamedViews("v")
		offline.Start()
		offline.Settle()
		f.wantNamedViews("")
	})
}
