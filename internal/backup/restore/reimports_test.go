package restore_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/source"
)

// unreachable is the connector of a database that is down.
type unreachable struct{}

func newUnreachable(source.Environment, *resource.Source) (source.Connector, error) {
	return unreachable{}, nil
}

func (unreachable) Open(context.Context, source.Checkpoint) (source.Feed, error) {
	return nil, errors.New("connection refused")
}

func (unreachable) Remove(context.Context, source.Checkpoint) error { return nil }

func TestRepeatedRequestsNameTheRewoundSource(t *testing.T) {
	for _, wasPaused := range []bool{false, true} {
		t.Run(fmt.Sprint("paused at the restored time: ", wasPaused), func(t *testing.T) {
			withOwners(t, func(w *testEnv, s *server) {
				s.apply("{kind: ownership, name: customer, topics: [{topic: carts, owners: [data.by]}]}")
				s.putBy("reviews", "bob", "bob")
				for _, topic := range []string{"carts", "reviews"} {
					const spec = "{kind: source, name: %[1]s, topic: %[1]s, postgres: {url: 'postgres://x/y', tables: [public.t]}}"
					s.apply(fmt.Sprintf(spec, topic))
					if wasPaused {
						w.must(s.PauseSource(w.t.Context(), topic, false))
					}
				}
				before := markTime()
				s.eraseOwner("ann")
				s.eraseLater("reviews", "bob")
				s.finish()

				r, _ := w.restore(at(before))
				owner := r.ownerReceipt("ann")
				wantOpenReceipt(w.t, owner.State, owner.Holders, "carts")
				var key client.Erasure
				for e, err := range r.Erasures(w.t.Context(), "reviews") {
					w.must(err)
					key = e
				}
				wantOpenReceipt(w.t, key.State, key.Holders, "reviews")
			})
		})
	}
}

func wantOpenReceipt(t *testing.T, state string, holders []client.ErasureHolder, name string) {
	t.Helper()
	isSource := func(h client.ErasureHolder) bool { return h.Kind == "source" && h.Name == name }
	if state != "removed" || !slices.ContainsFunc(holders, isSource) {
		t.Errorf("got %s with %v, want removed with source %s", state, holders, name)
	}
}
