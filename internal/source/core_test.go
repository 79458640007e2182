package source

import (
	"strings"
	"testing"
	"time"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/limits"
)

// Small events use more memory than their payloads. The core must stop accepting them when its memory limit is reached.
func TestSmallEventsCountTowardMemoryLimit(t *testing.T) {
	now, c := time.Now(), NewCore(Settings{}, "me")
	c.Next(now)
	c.Loaded(now, storedCheckpoint{at: document{}}, nil)
	c.Next(now)
	c.Opened(now, nil)
	taken := 0
	for number := uint64(1); c.Next(now).AcceptBatches; number++ {
		c.Received(now, Batch{Number: number, Events: make([]Event, 100)})
		taken += 100
	}
	if limit := maxBytes/eventBytes + 100; taken == 0 || taken > limit {
		t.Fatalf("the core accepted %d events, want at most %d", taken, limit)
	}
}

// If a topic rejects the source's writes, the source retries with backoff and reports the reason.
func TestTopicRejectsWrites(t *testing.T) {
	now, c := time.Now(), NewCore(Settings{}, "me")
	c.Next(now)
	c.Loaded(now, storedCheckpoint{at: document{}}, nil)
	c.Next(now)
	c.Opened(now, nil)
	c.Received(now, Batch{Number: 1, Events: []Event{{Topic: "orders", Key: "7"}}})
	c.WriteDone(now, c.Next(now).Write[0], errs.New(errs.Conflict, "only the handler of its entities appends").With("topic", "orders"))
	if do := c.Next(now); do.Load || !do.Wake.After(now) {
		t.Errorf("the core retried without a backoff: %+v", do)
	}
	stands := c.status()
	if state, reason := stands.state("shop"); state != Retrying || !strings.Contains(reason, "only the handler") {
		t.Errorf("state = %s: %s", state, reason)
	}
}

// retainingConnector is a connector that cannot be opened but whose upstream system still retains data.
type retainingConnector struct {
	Connector
	RetentionReporter
}

func (retainingConnector) RetainedBytes() uint64 { return 7 }

func (retainingConnector) RetentionWarnings() []string { return nil }

func TestRetainedBytesOfStalledSource(t *testing.T) {
	w := newWorker(retainingConnector{}, nil, NewCore(Settings{}, "me"), nil, nil)
	if held := w.sample("shop").GetHeldBytes(); held != 7 {
		t.Errorf("held bytes = %d, want 7", held)
	}
}

// The observer is notified of each write once and in log order, even if the write's outcome was lost.
func TestObserverSeesEachWriteOnce(t *testing.T) {
	now, c := time.Now(), NewCore(Settings{Observed: true}, "me")
	c.Next(now)
	c.Loaded(now, storedCheckpoint{at: document{}}, nil)
	c.Next(now)
	c.Opened(now, nil)
	for number := uint64(1); number <= 2; number++ {
		c.Received(now, Batch{Number: number, Events: make([]Event, 1), Marks: []Mark{{Epoch: int16(number)}}})
	}
	writes := c.Next(now).Write
	c.WriteDone(now, writes[1], nil)
	if got := c.TakeCommitted(); got != nil {
		t.Fatalf("the second write was reported before the first: %v", got)
	}
	c.WriteDone(now, writes[0], errs.New(errs.UnknownOutcome, "no answer"))
	now = now.Add(time.Minute)
	if !c.Next(now).Load {
		t.Fatal("the core did not reload the checkpoint")
	}
	at := document{}
	if err := at.apply([]byte(`{"gesta":{"writer":"me"}}`)); err != nil {
		t.Fatal(err)
	}
	c.Loaded(now, storedCheckpoint{at: at, revision: 2}, nil)
	if got := c.TakeCommitted(); len(got) != 2 || got[0].Marks[0].Epoch != 1 || got[1].Marks[0].Epoch != 2 || len(c.TakeCommitted()) != 0 {
		t.Errorf("landed: %v", got)
	}
}

// Appends to a Kafka-backed topic wait for its source, so the backoff must stay short even after a long outage.
func TestObservedSourceRetriesQuickly(t *testing.T) {
	for _, witnessed := range []bool{false, true} {
		now, c := time.Now(), NewCore(Settings{Observed: witnessed}, "me")
		c.Next(now)
		c.Loaded(now, storedCheckpoint{at: document{}}, nil)
		longest := time.Duration(0)
		for range 20 {
			if do := c.Next(now); do.Open == nil {
				longest, now = max(longest, do.Wake.Sub(now)), do.Wake
				continue
			}
			c.Opened(now, errs.New(errs.Unavailable, "connection refused"))
		}
		if soon := longest <= maxObservedBackoff; soon != witnessed {
			t.Errorf("observed = %t: retry after %s", witnessed, longest)
		}
	}
}

// A commit is recorded no earlier than any input that its checkpoint covers, even one that produced no event.
func TestCommitsFollowTheirInputs(t *testing.T) {
	now, c := time.Now(), NewCore(Settings{}, "me")
	c.Next(now)
	c.Loaded(now, storedCheckpoint{at: document{}}, nil)
	c.Next(now)
	c.Opened(now, nil)
	newest := now.Add(time.Second)
	c.Received(now, Batch{Number: 1, NotBefore: newest})
	c.Received(now, Batch{Number: 2, NotBefore: now, Events: []Event{{Topic: "orders", Key: "7", Type: "Placed"}}})
	lim := limits.Default()
	commit, err := newCommitBuilder("id/source", "copy", "refused", &lim, "me").build(c.Next(now).Write[0])
	if err != nil || commit.NotBefore != newest.UnixNano() {
		t.Errorf("the commit is %+v: %v", commit, err)
	}
}
