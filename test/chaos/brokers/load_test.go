//go:build unix

package brokers

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/testkit"
)

// keys is how many callers write to. The other producer writes to as many more.
const keys = 8

func keyOf(i int) string { return fmt.Sprint("account-", i) }

// ledger is what callers were told.
type ledger struct {
	client *client.Client
	wrote  atomic.Int64

	mu  sync.Mutex
	all []*told
}

// told is an append, and what became of it.
type told struct {
	append client.Append
	result client.Result
	err    error
	unsure bool // an earlier try may have written it
}

// met reports whether the stream was as the append expected it, if it got that revision.
func (one *told) met(revision int) bool {
	return one.append.Expect == client.Any() || one.append.Expect == client.Revision(uint64(revision-1))
}

// work appends one event after the other, to streams that others write too.
func (l *ledger) work(ctx context.Context, worker int) {
	revisions := map[string]uint64{}
	for n := 0; ctx.Err() == nil; n++ {
		key, id := keyOf(testkit.Random.IntN(keys)), fmt.Sprintf("%d-%d", worker, n)
		one := &told{append: client.Append{Topic: "payments", Key: key, Events: []client.Event{{ID: id, Type: "Paid", Data: fmt.Appendf(nil, "%q", id)}}}}
		if testkit.Random.IntN(3) > 0 {
			one.append.Expect = client.Revision(revisions[key])
		}
		l.try(one)
		if revisions[key]++; one.err == nil {
			revisions[key] = one.result.Streams[0].LastRevision
		} else if head, err := l.client.Head(ctx, "payments", key); err == nil {
			revisions[key] = head.Revision
		}
		l.mu.Lock()
		l.all = append(l.all, one)
		l.mu.Unlock()
	}
}

func (l *ledger) try(one *told) {
	ctx, cancel := context.WithTimeout(context.Background(), time.Duration(1+testkit.Random.IntN(10))*time.Second)
	defer cancel()
	one.result, one.err = l.client.Append(ctx, one.append)
	if one.err == nil {
		l.wrote.Add(1)
	}
	one.unsure = one.unsure || client.CodeOf(one.err) == client.CodeUnknownOutcome
}

// goesOn waits until something more was appended, and a moment longer.
func (l *ledger) goesOn(t *testing.T) {
	t.Helper()
	before, began := l.wrote.Load(), time.Now()
	for l.wrote.Load() == before {
		if time.Since(began) > patience {
			t.Fatalf("nothing was appended for %s", patience)
		}
		pause(t.Context(), 20*time.Millisecond)
	}
	t.Logf("appends go on after %s", time.Since(began).Round(time.Millisecond))
	pause(t.Context(), time.Duration(testkit.Random.IntN(1500))*time.Millisecond)
}

// settle repeats what was left open until the truth is known.
func (l *ledger) settle(t *testing.T) {
	t.Helper()
	deadline := time.Now().Add(patience)
	for _, one := range l.all {
		for one.unsure && one.err != nil && client.CodeOf(one.err) != client.CodeConflict {
			if l.try(one); time.Now().After(deadline) {
				t.Fatalf("what became of %s is not known: %v", one.append.Events[0].ID, one.err)
			}
		}
	}
}
