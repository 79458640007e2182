package shard

import (
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/internal/event"
)

// appendRandomCommits writes commits of several streams, several to an entry, and returns the commit of each offset.
func appendRandomCommits(t *testing.T, r *fixture) map[uint64]int {
	random := rand.New(rand.NewPCG(1, 1))
	commitOf, number := map[uint64]int{}, 0
	for round := range 40 {
		calls, done := make([]*event.Call, 1+random.IntN(6)), make(chan *event.Call, 6)
		for i := range calls {
			c := &event.Commit{}
			for _, stream := range random.Perm(6)[:1+random.IntN(4)] {
				ids := []string{fmt.Sprint(round, i, stream, "a"), fmt.Sprint(round, i, stream, "b")}
				c.With(one([]string{"orders", "items"}[stream%2], fmt.Sprint(stream/2), event.Expect{}, ids[:1+random.IntN(2)]...))
			}
			calls[i] = &event.Call{Commit: c, Done: func(c *event.Call) { done <- c }}
		}
		r.s.Submit(calls)
		for range calls {
			c := <-done
			if r.awaitSealingBacklog(c.Err) {
				c.Outcome, c.Err = r.append(c.Commit)
			}
			if number++; c.Err != nil {
				t.Fatal(c.Err)
			}
			for o := c.Outcome.Streams[0].FirstOffset; o <= c.Outcome.Position.Offset; o++ {
				commitOf[o] = number
			}
		}
	}
	return commitOf
}

// checkCommits compares the commits that a read reports with commitOf.
func checkCommits(t *testing.T, r *fixture, spec event.ReadSpec, commitOf map[uint64]int) {
	spec.Commits = true
	reader, err := r.s.Read(t.Context(), spec)
	if err != nil {
		t.Fatal(err)
	}
	defer reader.Close()
	for last := 0; ; {
		b, err := reader.Next(t.Context())
		if errors.Is(err, io.EOF) && last > 0 {
			return
		}
		if err != nil {
			t.Fatal(err)
		}
		var want []uint64
		for _, recorded := range b.Events {
			var v eventwire.View
			if err := eventwire.ViewRecorded(recorded, &v); err != nil {
				t.Fatal(err)
			}
			if commitOf[v.Offset] != last {
				want, last = append(want, v.Offset), commitOf[v.Offset]
			}
		}
		if !slices.Equal(b.Commits, want) {
			t.Fatalf("%+v: commits start at %v, want %v", spec, b.Commits, want)
		}
	}
}

func TestReadReportsCommits(t *testing.T) {
	r := newFixture(t)
	r.o.Limits.SegmentBytes, r.o.Limits.EntryBytes = 32<<10, 8<<10
	r.open().mustServe()
	defer r.close()
	commitOf := appendRandomCommits(t, r)
	for range 2 { // the second time, the events are not in the tail cache
		for _, spec := range []event.ReadSpec{
			{Scope: event.ScopeAll},
			{Scope: event.ScopeAll, KeyPrefix: []byte("1")},
			{Scope: event.ScopeAll, Types: [][]byte{[]byte("Happened")}},
			{Scope: event.ScopeTopic, Topic: []byte("orders")},
			{Scope: event.ScopeTopic, Topic: []byte("items"), KeyPrefix: []byte("2")},
			{Scope: event.ScopeStream, Topic: []byte("orders"), Key: []byte("0")},
		} {
			checkCommits(t, r, spec, commitOf)
		}
		r.s.tail.drop(1 << 62)
	}
}

// failsAt is a predicate that fails at one offset and accepts all other events.
type failsAt uint64

func (offset failsAt) Match(_ []byte, v *eventwire.View) (bool, error) {
	if v.Offset == uint64(offset) {
		return false, errors.New("too expensive")
	}
	return true, nil
}

// A read that fails inside a commit returns the earlier commits, and no part of that one.
func TestFailedReadEndsAtCommit(t *testing.T) {
	r := newFixture(t)
	r.open().mustServe()
	defer r.close()
	commitOf := appendRandomCommits(t, r)
	for offset := uint64(1); offset < 60; offset++ {
		reader, err := r.s.Read(t.Context(), event.ReadSpec{Scope: event.ScopeAll, Commits: true, Where: failsAt(offset)})
		if err != nil {
			t.Fatal(err)
		}
		var read uint64
		for err == nil {
			var b event.Batch
			if b, err = reader.Next(t.Context()); err == nil {
				if read += uint64(len(b.Events)); b.Position.Offset != read {
					t.Errorf("position %d after %d events", b.Position.Offset, read)
				}
			}
		}
		reader.Close()
		if errors.Is(err, io.EOF) || commitOf[read+1] != commitOf[offset] || commitOf[read] == commitOf[offset] {
			t.Errorf("a failure at offset %d returned %d events and then %v", offset, read, err)
		}
	}
}
