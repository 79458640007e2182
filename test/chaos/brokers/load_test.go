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

// keys is the number of keys that clients write to. The external producer uses twice as many.
const keys = 8

func keyOf(i int) string { return fmt.Sprint("account-", i) }

// history records the clients' appends and their results.
type ledger struct {
	client *client.Client
	wrote  atomic.Int64

	mu  sync.Mutex
	all []*told
}

// appendOp is an append and its result.
type told struct {
	append client.Append
	result client.Result
	err    error
	unsure bool // an earlier attempt may have written the event
}

// met reports whether the append's expected revision held, given the revision that the event received.
func (one *told) met(revision int) bool {
	return one.append.Expect == client.Any() || one.append.Expect == client.Revision(uint64(revision-1))
}

// work appends events one at a time to streams that other workers also write to.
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

// awaitProgress waits for another successful append, and then for a short random time.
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

// settle retries each append with an unknown outcome until its outcome is known.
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
