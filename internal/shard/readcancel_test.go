package shard

import (
	"context"
	"errors"
	"fmt"
	"testing"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/internal/event"
)

// cancelling matches every event, and cancels the caller's context when it sees one.
type cancelling struct{ cancel context.CancelFunc }

func (c cancelling) Match([]byte, *eventwire.View) (bool, error) {
	c.cancel()
	return true, nil
}

func TestFilteredReadStopsWhenTheCallerLeaves(t *testing.T) {
	r := newRig(t).open()
	defer r.close()
	const commits = 5
	for i := range commits {
		r.mustAppend(one("a", "1", event.Expect{}, fmt.Sprint(i)))
	}
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	reader, err := r.s.Read(ctx, event.ReadSpec{Scope: event.ScopeAll, Where: cancelling{cancel}})
	if err != nil {
		t.Fatal(err)
	}
	defer reader.Close()
	if events, _, err := drain(ctx, reader); len(events) != 1 || !errors.Is(err, context.Canceled) {
		t.Fatalf("read %d events, error %v; want 1 event and the cancellation", len(events), err)
	}
	if events, _, err := drain(t.Context(), reader); len(events) != commits-1 || err != nil {
		t.Errorf("resumed with %d events, error %v", len(events), err)
	}
}
