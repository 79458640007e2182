package feed

import (
	"context"
	"encoding/json"
	"errors"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/gesta-db/gesta/internal/peer"
	"github.com/gesta-db/gesta/test/testkit"
)

// remoteFeed is a feed without replicas, whose only peer answers when the test does.
type remoteFeed struct {
	Feed
	requests atomic.Int32
	answers  chan uint64 // an offset, or 0 to fail
}

func newRemoteFeed() *remoteFeed {
	f := &remoteFeed{answers: make(chan uint64)}
	send := func(ctx context.Context, _ string, _ []byte) ([]byte, error) {
		f.requests.Add(1)
		select {
		case offset := <-f.answers:
			if offset == 0 {
				return nil, errors.New("the peer failed")
			}
			return json.Marshal(Mark{Offset: offset})
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
	f.Local = func(uint32) Replica { return nil }
	f.Others = func(uint32) []peer.Sender { return []peer.Sender{send} }
	return f
}

// start calls End n times, and waits until all calls are blocked. The result checks their offsets, where 0 is an error.
func (f *remoteFeed) start(ctx context.Context, t *testing.T, shard uint32, n int) (want func(offset uint64)) {
	got := make(chan uint64, n)
	for range n {
		go func() {
			mark, err := f.End(ctx, shard, false)
			if (err != nil) != (mark.Offset == 0) {
				t.Errorf("got %v, %v", mark, err)
			}
			got <- mark.Offset
		}()
	}
	synctest.Wait()
	return func(offset uint64) {
		t.Helper()
		for range n {
			if g := <-got; g != offset {
				t.Errorf("got offset %d, want %d", g, offset)
			}
		}
	}
}

func TestCallersShareARequestThatStartsAfterThem(t *testing.T) {
	for _, second := range []uint64{2, 0} {
		testkit.VirtualTime(t, func(t *testing.T) {
			f := newRemoteFeed()
			first := f.start(t.Context(), t, 1, 1)
			duringFirst := f.start(t.Context(), t, 1, 20)
			f.answers <- 1
			first(1)
			synctest.Wait()
			duringSecond := f.start(t.Context(), t, 1, 20)
			f.answers <- second
			duringFirst(second)
			f.answers <- 3
			duringSecond(3)
			if n := f.requests.Load(); n != 3 {
				t.Errorf("sent %d requests, want 3", n)
			}
		})
	}
}

func TestCancellationAffectsOnlyItsCaller(t *testing.T) {
	testkit.VirtualTime(t, func(t *testing.T) {
		f := newRemoteFeed()
		sending, cancelSending := context.WithCancel(t.Context())
		waiting, cancelWaiting := context.WithCancel(t.Context())
		first := f.start(t.Context(), t, 1, 1)
		sender := f.start(sending, t, 1, 1)
		waiter := f.start(waiting, t, 1, 1)
		others := f.start(t.Context(), t, 1, 5)
		cancelWaiting()
		waiter(0)
		f.answers <- 1
		first(1)
		synctest.Wait()
		cancelSending()
		sender(0)
		f.answers <- 2
		others(2)
	})
}

func TestShardsDoNotShareRequests(t *testing.T) {
	testkit.VirtualTime(t, func(t *testing.T) {
		f := newRemoteFeed()
		one, two := f.start(t.Context(), t, 1, 1), f.start(t.Context(), t, 2, 1)
		if n := f.requests.Load(); n != 2 {
			t.Errorf("sent %d requests, want 2", n)
		}
		f.answers <- 1
		f.answers <- 1
		one(1)
		two(1)
	})
}
