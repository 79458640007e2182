package shard

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/gesta-db/gesta/api/eventwire"
	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/limits"
	"github.com/gesta-db/gesta/internal/event"
)

// deletion returns a commit that appends an event and then a tombstone to each of the given bank entities.
func deletion(t *testing.T, keys ...string) *event.Commit {
	t.Helper()
	lim, m := limits.Default(), &gestav1.AppendRequest{}
	for _, key := range keys {
		m.Streams = append(m.Streams, &gestav1.StreamAppend{Topic: "bank", Key: key, Events: []*gestav1.Event{{Id: "last", Type: "T"}, {Id: "end", Type: event.Tombstone}}})
	}
	c, err := event.FromProto(m, &lim, nil)
	if err != nil {
		t.Fatal(err)
	}
	return c
}

// TestAppendAfterTombstoneIsRejected appends after tombstones that are proposed, in memory, sealed, and reloaded after a
// restart.
func TestAppendAfterTombstoneIsRejected(t *testing.T) {
	r := newFixture(t).open().mustServe()
	defer func() { r.close() }()
	n := 0
	late := func(key string, change func(*event.Commit)) error {
		n++
		c := one("bank", key, event.Expect{}, fmt.Sprint("late-", n))
		change(c)
		_, err := r.append(c)
		return err
	}
	plain := func(*event.Commit) {}
	proposed := r.submit(deletion(t, "a", "b"), time.Time{})
	if err := late("a", plain); errs.CodeOf(err) != errs.Gone || errs.As(err).Details["revision"] != "2" {
		t.Fatal("proposed:", err)
	}
	if call := <-proposed; call.Err != nil {
		t.Fatal(call.Err)
	}
	r.mustAppend(one("bank", "alive", event.Expect{}, "e"))
	check := func(when string) {
		t.Helper()
		for _, key := range []string{"a", "b"} {
			wantCode(t, late(key, plain), errs.Gone)
		}
		if err := late("alive", plain); err != nil {
			t.Fatalf("%s: %v", when, err)
		}
		if o := r.mustAppend(deletion(t, "a", "b")); !o.Duplicate {
			t.Fatalf("%s: a repeat of the deletion is not recognised: %+v", when, o)
		}
	}
	check("new")
	r.close()
	r.open().mustServe()
	check("reopened")
	r.fill("filler", 3)
	check("sealed")
	r.close()
	r.open().mustServe()
	check("sealed and reopened")
	if err := late("a", func(c *event.Commit) { c.RecreateTopics = [][]byte{[]byte("bank")} }); err != nil {
		t.Fatal("recreating the stream:", err)
	}
	if err := late("a", plain); err != nil {
		t.Fatal("appending to the recreated stream:", err)
	}
	if err := late("b", func(c *event.Commit) { c.Streams[0].ExpectedID = []byte("end") }); err != nil {
		t.Fatal("decided on the deletion:", err)
	}
}

// TestKeylessStreamNeverEnds appends after a tombstone that the first release accepted in a stream without a key.
func TestKeylessStreamNeverEnds(t *testing.T) {
	r := newFixture(t).open().mustServe()
	defer func() { r.close() }()
	end := one("news", "", event.Expect{}, "end")
	end.Streams[0].Events[0].Type = []byte(event.Tombstone)
	end.Streams[0].Events[0].Bytes = eventwire.AppendEvent(nil, &eventwire.Event{ID: "end", Type: event.Tombstone})
	r.mustAppend(end)
	r.mustAppend(one("news", "", event.Expect{}, "behind it"))
	r.close()
	r.open().mustServe()
	r.mustAppend(one("news", "", event.Expect{}, "later"))
}

// TestTombstoneCacheIsBounded adds more tombstones than the cache holds. Evicted blocks must be loaded again.
func TestTombstoneCacheIsBounded(t *testing.T) {
	var e tombstoneCache
	for number := range uint64(40) {
		p := &tombstoneBlock{complete: true}
		for i := range uint32(maxTombstones / 16) {
			p.at = append(p.at, i)
		}
		e.mu.Lock()
		e.put(number, p)
		e.mu.Unlock()
	}
	if kept := len(e.blocks); kept > 18 || e.n != kept*maxTombstones/16 {
		t.Errorf("%d blocks with %d tombstones", kept, e.n)
	}
	if deleted, known := e.isTombstone(39*blockSize + 7); !deleted || !known {
		t.Error("the newest block was evicted")
	}
}

// TestTombstoneCacheOverflow appends to streams whose heads are far apart, in a log with more tombstones than the cache
// holds. Deleted streams must still be detected.
func TestTombstoneCacheOverflow(t *testing.T) {
	r := newFixture(t)
	r.o.Limits = limits.Default()
	r.open().mustServe()
	defer r.close()
	r.mustAppend(deletion(t, "gone"))
	alive := []string{"a", "b", "c"}
	ids := make([]string, 1000)
	for _, key := range alive {
		r.mustAppend(one("bank", key, event.Expect{}, "first"))
		for n := range blockSize/len(ids) + 1 {
			for i := range ids {
				ids[i] = fmt.Sprint(key, n, "-", i)
			}
			r.mustAppend(one("filler", "", event.Expect{}, ids...))
		}
	}
	e := r.s.resolver.tombstones
	e.mu.Lock()
	e.n = 2 * maxTombstones // each block evicts the others
	clear(e.blocks)
	e.mu.Unlock()
	c := &event.Commit{}
	for _, key := range alive {
		c.Streams = append(c.Streams, one("bank", key, event.Expect{}, "second").Streams...)
	}
	ctx, cancel := context.WithTimeout(t.Context(), 20*time.Second)
	defer cancel()
	if _, err := r.appendWithin(ctx, c); err != nil {
		t.Fatal(err)
	}
	_, err := r.append(one("bank", "gone", event.Expect{}, "late"))
	wantCode(t, err, errs.Gone)
}
