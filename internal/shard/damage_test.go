package shard

import (
	"bytes"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/gesta-db/gesta/internal/errs"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/seglog"
)

// TestDamageAlone damages an event in a sealed segment of the only replica: the shard opens, with its index or without, and goes on; the reads
// that need the damaged bytes, and no others, are refused, with file, offset and what to do.
func TestDamageAlone(t *testing.T) {
	r := newRig(t).open().mustServe()
	r.mustAppend(one("a", "ill", event.Expect{}, "ill-event"))
	r.mustAppend(one("a", "well", event.Expect{}, "well-event"))
	r.fill("filler", 3)
	eventually(t, func() bool { return r.s.Segments()[0].Sealed && len(r.tables()) > 0 })
	first := filepath.Join(r.o.Dir, seglog.Name(1))
	r.close()
	b, err := r.disk.Bytes(first)
	if err != nil {
		t.Fatal(err)
	}
	if err := r.disk.Flip(first, int64(bytes.Index(b, []byte("ill-event")))); err != nil {
		t.Fatal(err)
	}
	stream := func(key string) ([][]byte, error) {
		return r.read(event.ReadSpec{Scope: event.ScopeStream, Topic: []byte("a"), Key: []byte(key)})
	}
	for _, indexed := range []bool{true, false} {
		r.use(r.disk)
		if !indexed {
			if err := r.mem.RemoveAll(r.o.IndexDir); err != nil {
				t.Fatal(err)
			}
		}
		r.open().mustServe()
		_, err := stream("ill")
		wantCode(t, err, errs.Corrupt)
		if e := errs.As(err); e.Details["file"] != first || e.Details["offset"] == "" || !strings.Contains(e.Message, "restore the data directory") {
			t.Fatalf("%v, %v", e, e.Details)
		}
		if got, err := stream("well"); err != nil || !slices.Equal(idsOf(t, got), []string{"well-event"}) {
			t.Fatalf("what is whole beside it: %v", err)
		}
		if h, _, err := r.s.Head(t.Context(), []byte("a"), []byte("ill")); err != nil || h.Revision == 0 {
			t.Fatalf("where the stream ends is known: %+v, %v", h, err)
		}
		last := r.s.Status().LastOffset
		if o := r.mustAppend(one("a", "ill", event.Expect{Kind: event.Exists}, fmt.Sprint("later-", indexed))); o.Position.Offset != last+1 {
			t.Fatalf("%+v after %d", o, last)
		}
		r.close()
	}
	// Without its header nothing is known of a segment: there is no opening around that.
	if err := r.disk.Flip(first, 20); err != nil {
		t.Fatal(err)
	}
	r.use(r.disk)
	if err := r.tryOpen(); errs.CodeOf(err) != errs.Corrupt || errs.As(err).Details["file"] != first {
		t.Fatalf("a header is damaged: %v", err)
	}
}
