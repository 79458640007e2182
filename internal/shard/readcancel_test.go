package shard

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/internal/event"
)

// cancellingPredicate matches every event, and cancels the caller's context when it sees one.
type cancellingPredicate struct{ cancel context.CancelFunc }

func (c cancellingPredicate) Match([]byte, *eventwire.View) (bool, error) {
	c.cancel()
	return true, nil
}

func TestFilteredReadStopsOnCancel(t *testing.T) {
	r := newFixture(t).open()
	defer r.close()
	const commits = 5
	for i := range commits {
		r.mustAppend(one("a", "1", event.Expect{}, fmt.Sprint(i)))
	}
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	reader, err := r.s.Read(ctx, event.ReadSpec{Scope: event.ScopeAll, Where: cancellingPredicate{cancel}})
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

func TestFilteredReadStopsInsideACommit(t *testing.T) {
	r := newFixture(t).open()
	defer r.close()
	ids := []string{"0", "1", "2", "3"}
	r.mustAppend(one("a", "1", event.Expect{}, ids...))
	for _, scope := range []event.ReadSpec{
		{Scope: event.ScopeAll},
		{Scope: event.ScopeTopic, Topic: []byte("a")},
		{Scope: event.ScopeStream, Topic: []byte("a"), Key: []byte("1")},
	} {
		for _, backwards := range []bool{false, true} {
			ctx, cancel := context.WithCancel(t.Context())
			spec, want, evaluated := scope, slices.Clone(ids), 0
			spec.Limit, spec.Where = uint64(len(ids)), cancellingPredicate{func() { evaluated++; cancel() }}
			if spec.Backwards = backwards; backwards {
				spec.From.Kind = event.End
				slices.Reverse(want)
			}
			reader, err := r.s.Read(ctx, spec)
			if err != nil {
				t.Fatal(err)
			}
			before, _, err := drain(ctx, reader)
			if evaluated != 1 || !errors.Is(err, context.Canceled) || !backwards && len(before) > 0 {
				t.Errorf("%+v: evaluated %d events and returned %d, error %v", spec, evaluated, len(before), err)
			}
			after, _, err := drain(t.Context(), reader)
			if got := idsOf(t, append(before, after...)); !slices.Equal(got, want) || err != nil {
				t.Errorf("%+v: resumed with %v, error %v", spec, got, err)
			}
			reader.Close()
			cancel()
		}
	}
}
