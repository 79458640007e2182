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
	"github.com/gesta-db/gesta/test/testkit"
)

// keys is the number of keys that clients write to. The external producer uses twice as many.
const keys = 8

func keyOf(i int) string { return fmt.Sprint("account-", i) }

// history records the clients' appends and their results.
type history struct {
	client  *client.Client
	written atomic.Int64

	mu  sync.Mutex
	all []*appendOp
}

// appendOp is an append and its result.
type appendOp struct {
	append       client.Append
	result       client.Result
	err          error
	maybeWritten bool // an earlier attempt may have written the event
}

// expectationMet reports whether the append's expected revision held, given the revision that the event received.
func (op *appendOp) expectationMet(revision int) bool {
	return op.append.Expect == client.Any() || op.append.Expect == client.Revision(uint64(revision-1))
}

// work appends events one at a time to streams that other workers also write to.
func (l *history) work(ctx context.Context, worker int) {
	revisions := map[string]uint64{}
	for n := 0; ctx.Err() == nil; n++ {
		key, id := keyOf(testkit.Random.IntN(keys)), fmt.Sprintf("%d-%d", worker, n)
		op := &appendOp{append: client.Append{Topic: "payments", Key: key, Events: []client.Event{{ID: id, Type: "Paid", Data: fmt.Appendf(nil, "%q", id)}}}}
		if testkit.Random.IntN(3) > 0 {
			op.append.Expect = client.Revision(revisions[key])
		}
		l.try(op)
		if revisions[key]++; op.err == nil {
			revisions[key] = op.result.Streams[0].LastRevision
		} else if head, err := l.client.Head(ctx, "payments", key); err == nil {
			revisions[key] = head.Revision
		}
		l.mu.Lock()
		l.all = append(l.all, op)
		l.mu.Unlock()
	}
}

func (l *history) try(op *appendOp) {
	ctx, cancel := context.WithTimeout(context.Background(), time.Duration(1+testkit.Random.IntN(10))*time.Second)
	defer cancel()
	op.result, op.err = l.client.Append(ctx, op.append)
	if op.err == nil {
		l.written.Add(1)
	}
	op.maybeWritten = op.maybeWritten || client.CodeOf(op.err) == client.CodeUnknownOutcome
}

// awaitProgress waits for another successful append, and then for a short random time.
func (l *history) awaitProgress(t *testing.T) {
	t.Helper()
	before, began := l.written.Load(), time.Now()
	for l.written.Load() == before {
		if time.Since(began) > settleTimeout {
			t.Fatalf("nothing was appended for %s", settleTimeout)
		}
		pause(t.Context(), 20*time.Millisecond)
	}
	t.Logf("appends resumed after %s", time.Since(began).Round(time.Millisecond))
	pause(t.Context(), time.Duration(testkit.Random.IntN(1500))*time.Millisecond)
}

// settle retries each append with an unknown outcome until its outcome is known.
func (l *history) settle(t *testing.T) {
	t.Helper()
	deadline := time.Now().Add(settleTimeout)
	for _, op := range l.all {
		for op.maybeWritten && op.err != nil && client.CodeOf(op.err) != client.CodeConflict {
			if l.try(op); time.Now().After(deadline) {
				t.Fatalf("the outcome of %s is unknown: %v", op.append.Events[0].ID, op.err)
			}
		}
	}
}
