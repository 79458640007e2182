package shard

import (
	"bytes"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/seglog"
	"github.com/gesta-db/gesta/test/testkit"
)

// TestCorruptionWithoutPeers corrupts an event in a sealed segment of a sole replica. The shard must open, with or
// without its index, and keep working. Only reads that need the corrupt bytes fail, with the file, the offset and a
// remedy.
func TestCorruptionWithoutPeers(t *testing.T) {
	testkit.PlainSegments(t, "it finds an event in the file")
	r := newFixture(t).open().mustServe()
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
			t.Fatalf("reading an intact stream: %v", err)
		}
		if h, _, err := r.s.Head(t.Context(), []byte("a"), []byte("ill")); err != nil || h.Revision == 0 {
			t.Fatalf("head of the corrupt stream: %+v, %v", h, err)
		}
		last := r.s.Status().LastOffset
		if o := r.mustAppend(one("a", "ill", event.Expect{Kind: event.Exists}, fmt.Sprint("later-", indexed))); o.Position.Offset != last+1 {
			t.Fatalf("%+v after %d", o, last)
		}
		r.close()
	}
	// A segment without a valid header cannot be skipped, so the shard does not open.
	if err := r.disk.Flip(first, 20); err != nil {
		t.Fatal(err)
	}
	r.use(r.disk)
	if err := r.tryOpen(); errs.CodeOf(err) != errs.Corrupt || errs.As(err).Details["file"] != first {
		t.Fatalf("with a corrupt header: %v", err)
	}
}
