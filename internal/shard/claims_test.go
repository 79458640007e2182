package shard

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/gesta-db/gesta/internal/event"
)

// claiming returns a commit that gives entities the listed tags. With an empty ID, it only records them.
func claiming(id string, tags map[string][]string) *event.Commit {
	commit := &event.Commit{}
	for _, key := range slices.Sorted(maps.Keys(tags)) {
		claims := &event.Claims{}
		for _, tag := range tags[key] {
			claims.Values = append(claims.Values, event.Claim{Constraint: "c", Tag: tag})
		}
		if id == "" {
			commit.Guards = append(commit.Guards, event.Append{Topic: []byte("user"), Key: []byte(key), Claims: claims})
			continue
		}
		next := one("user", key, event.Expect{}, id)
		next.Streams[0].Claims = claims
		commit.With(next)
	}
	return commit
}

// claimModel maps keys to their tags.
type claimModel map[string][]string

func (m claimModel) holders(tag string) (keys []string) {
	for key, tags := range m {
		if slices.Contains(tags, tag) {
			keys = append(keys, key)
		}
	}
	slices.Sort(keys)
	return keys
}

func (m claimModel) rejects(change claimModel) bool {
	next := maps.Clone(m)
	maps.Copy(next, change)
	for key, tags := range change {
		for _, tag := range tags {
			if !slices.Contains(m[key], tag) && len(next.holders(tag)) > 1 {
				return true
			}
		}
	}
	return false
}

func randomChange(rng *rand.Rand) claimModel {
	change := claimModel{}
	for range 1 + rng.IntN(2) {
		tags := []string{fmt.Sprint("a", rng.IntN(4)), fmt.Sprint("b", rng.IntN(3))}
		change[fmt.Sprint("k", rng.IntN(6))] = tags[:rng.IntN(3)]
	}
	return change
}

// Pipelined claims agree with a sequential model. The restarts leave all earlier holders to the resolver.
func TestClaimsMatchModel(t *testing.T) {
	r := newFixture(t).open().mustServe()
	defer r.close()
	rng := rand.New(rand.NewPCG(1, 2))
	model := claimModel{}
	for round := range 240 {
		until(t, "no sealing backlog", func() bool { return len(unsealed(r.s.disk.Log, r.s.ix)) <= 1 })
		if round%4 == 3 {
			r.close()
			r.open().mustServe()
		}
		done := make(chan *event.Call, 10)
		var calls []*event.Call
		for i := range cap(done) {
			change := randomChange(rng)
			id := fmt.Sprint(round, "-", i)
			if rng.IntN(5) == 0 {
				id = ""
			}
			rejected := id != "" && model.rejects(change)
			if !rejected {
				maps.Copy(model, change)
			}
			calls = append(calls, &event.Call{Commit: claiming(id, change), User: rejected, Done: func(c *event.Call) { done <- c }})
		}
		r.s.Submit(calls)
		for range calls {
			c := <-done
			if rejected := c.User.(bool); event.IsNotUnique(c.Err) != rejected || (!rejected && c.Err != nil) {
				t.Fatalf("round %d: got %v, want a rejection: %v", round, c.Err, rejected)
			}
		}
		for _, tag := range []string{"a0", "b0"} {
			if got, err := r.s.Holders(tag, 10); err != nil || !slices.Equal(got, model.holders(tag)) {
				t.Fatalf("round %d: %s has the holders %v (%v), want %v", round, tag, got, err, model.holders(tag))
			}
		}
	}
	if len(r.s.ix.Ingested()) == 0 {
		t.Error("no segment was sealed")
	}
}

// A retry has its original outcome, even if its value has another holder by now.
func TestRetryPrecedesClaims(t *testing.T) {
	r := newFixture(t).open().mustServe()
	defer r.close()
	first := claiming("1", claimModel{"a": {"x"}})
	first.CommandID = []byte("command")
	original := r.mustAppend(first)
	r.mustAppend(claiming("2", claimModel{"a": nil, "b": {"x"}}))
	if o := r.mustAppend(first); !o.Duplicate || o.Position != original.Position || !slices.Equal(o.Streams, original.Streams) {
		t.Errorf("got %+v, want a duplicate of %+v", o, original)
	}
}

func TestRecentClaimsTrimAndTruncate(t *testing.T) {
	var r recentClaims
	add := func(offset uint64, stream, tag string) {
		r.add(claimRow{stream: stream, claimHead: claimHead{offset: offset, tags: []string{tag}}})
	}
	add(1, "old", "x")
	const last = maxRecentClaims + 10
	for offset := uint64(2); offset <= last; offset++ {
		add(offset, "hot", fmt.Sprint(offset))
	}
	r.trim(0)
	if r.from != 0 || r.holders["x"] != 1 {
		t.Fatalf("rows in flight were dropped up to %d", r.from)
	}
	r.trim(last)
	r.truncate(last - 1)
	if want := map[string]int{fmt.Sprint(last - 1): 1}; r.from != 10 || len(r.heads) != 1 || !maps.Equal(r.holders, want) {
		t.Errorf("got rows after %d with the heads %v and the holders %v", r.from, r.heads, r.holders)
	}
}
