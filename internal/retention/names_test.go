package retention

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/gesta-db/gesta/internal/retention/receipt"
)

// TestErasuresOfUnusualNames erases events and streams whose names have the maximum length and contain separator
// characters. Each must get its own receipt.
func TestErasuresOfUnusualNames(t *testing.T) {
	x := newFixture(t)
	keys := []string{"a", "a:1", "a/1", "1:a:", ":", "/", "a\x00b", "\"\\<&>\u2028", "a\n", strings.Repeat("\x01", 1024), strings.Repeat("ä", 512)}
	topic := strings.Repeat("t", 128)
	for _, key := range keys {
		for _, id := range []string{strings.Repeat("\x02", 256), "1:a", "last"} {
			x.put(topic, key, id, 10, nil)
		}
	}
	for _, key := range keys {
		for _, id := range []string{strings.Repeat("\x02", 256), "1:a"} {
			if e := x.mustErase(eraseRequest{Topic: topic, Key: key, Event: id, Erase: true, Now: true}); e.Events != 1 {
				t.Errorf("%q: %+v", key, e)
			}
		}
	}
	x.round(time.Minute)
	for _, key := range keys {
		if got := x.revisions(topic, key); !slices.Equal(got, []uint64{3}) {
			t.Errorf("%q has %v", key, got)
		}
		x.mustErase(eraseRequest{Topic: topic, Key: key, Erase: true, Now: true})
	}
	x.round(time.Minute)
	for _, key := range keys {
		if got := x.revisions(topic, key); !slices.Equal(got, []uint64{4}) {
			t.Errorf("%q has %v", key, got)
		}
		all, err := x.w.list(t.Context(), &listRequest{Topic: topic, Keys: []string{key}, Limit: 10})
		if err != nil || len(all) != 3 || slices.ContainsFunc(all, func(f receipt.Record) bool { return f.Key != key || f.Removal == 0 }) {
			t.Errorf("%q has the receipts %+v, %v", key, all, err)
		}
	}
}

// TestManyErasuresAtOnce records the completion of more erasures than fit in one commit.
func TestManyErasuresAtOnce(t *testing.T) {
	x := newFixture(t)
	for i := range 100 {
		x.put("a", fmt.Sprint(i), "x", 10, nil)
		x.mustErase(eraseRequest{Topic: "a", Key: fmt.Sprint(i), Erase: true, Now: true})
	}
	x.round(time.Minute)
	if n := len(x.w.eraseJob.pending); n > 0 {
		t.Errorf("%d erasures are not done", n)
	}
}

// TestReceiptPagination reads the receipts of several keys in pages, which must be contiguous in name order.
func TestReceiptPagination(t *testing.T) {
	x := newFixture(t)
	keys := []string{"b", "aaaaaaaaaaaa", "c"}
	want := 0
	for _, key := range keys {
		for i := range 4 {
			x.put("a", key, fmt.Sprint(i), 10, nil)
		}
		for i := range 3 {
			x.mustErase(eraseRequest{Topic: "a", Key: key, Event: fmt.Sprint(i)})
		}
		x.mustErase(eraseRequest{Topic: "a", Key: key})
		want += 4
	}
	for _, of := range [][]string{nil, keys} {
		names, q := map[string]bool{}, listRequest{Topic: "a", Keys: of, Limit: 2}
		for more := true; more; {
			all, err := x.w.list(t.Context(), &q)
			if err != nil {
				t.Fatal(err)
			}
			slices.SortFunc(all, func(a, b receipt.Record) int { return strings.Compare(a.Name(), b.Name()) })
			if more = len(all) > q.Limit; more {
				all = all[:q.Limit]
			}
			for i := range all {
				q.After = all[i].Name()
				names[q.After] = true
			}
		}
		if len(names) != want {
			t.Errorf("%d of %d receipts are listed for the keys %q", len(names), want, of)
		}
	}
}
