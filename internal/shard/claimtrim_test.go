package shard

import (
	"bytes"
	"encoding/binary"
	"io"
	"slices"
	"strings"
	"testing"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/event/claim"
	"github.com/gesta-db/gesta/internal/index"
	"github.com/gesta-db/gesta/internal/seglog"
)

// hasTagHash reports whether the file of a tag table contains the hash of a tag.
func (r *fixture) hasTagHash(tag string) bool {
	names, _ := r.mem.List(r.o.IndexDir)
	return slices.ContainsFunc(names, func(name string) bool {
		if !strings.HasSuffix(name, ".tags") {
			return false
		}
		f, err := r.mem.Open(r.mem.PathJoin(r.o.IndexDir, name))
		if err != nil { // it was just deleted
			return false
		}
		defer f.Close()
		content, _ := io.ReadAll(f)
		return bytes.Contains(content, binary.BigEndian.AppendUint64(nil, index.TagHash([]byte(tag))))
	})
}

// withReleasedClaim returns a shard in whose first segment a has released x, and b has claimed y. A tag table covers it.
func withReleasedClaim(t *testing.T) (r *fixture, streamOfA []byte) {
	r = newFixture(t).open().mustServe()
	r.mustAppend(claiming("1", claimModel{"a": {"x"}}))
	r.mustAppend(claiming("2", claimModel{"a": nil, "b": {"y"}}))
	r.fill("behind", 5)
	until(t, "a tag table is built", func() bool { return r.hasTagHash("x") })
	return r, []byte(claim.StreamKey([]byte("user"), []byte("a")))
}

// A deleted stream may leave the files before it is erased. The erasure then has no event to find.
func TestCompactedClaimLeavesTagTables(t *testing.T) {
	r, stream := withReleasedClaim(t)
	defer r.close()
	var x Selection
	if _, err := r.s.SelectSpan(&x, Span{Topic: uniqueTopic, Key: stream, First: 1, End: 2}, 1); err != nil {
		t.Fatal(err)
	}
	if err := r.s.RemoveSelected(t.Context(), &x, false); err != nil {
		t.Fatal(err)
	}
	r.fill("later", 1)
	until(t, "the segment is rewritten", func() bool {
		err := r.s.maint.compact(func(seglog.Segment, *event.RemovalList) bool { return true })
		return err == nil && r.s.Segments()[0].Generation > 0
	})
	if r.hasTagHash("x") {
		t.Error("a tag table still has the hash")
	}
}

func TestTrimOfClaims(t *testing.T) {
	r, stream := withReleasedClaim(t)
	defer r.close()
	second := r.s.Segments()[1].First
	if err := r.s.TrimBefore(t.Context(), second); errs.CodeOf(err) != errs.Conflict {
		t.Fatalf("got %v for a segment with a live claim", err)
	}
	r.mustAppend(claiming("3", claimModel{"b": {"y", "z"}}))
	if err := r.s.TrimBefore(t.Context(), second); err != nil {
		t.Fatal(err)
	}
	until(t, "the segment is deleted", func() bool { return r.s.disk.Log.First() == second })
	if r.hasTagHash("x") {
		t.Error("a tag table still has the hash")
	}
	r.close()
	r.open().mustServe()
	if _, err := r.append(claiming("4", claimModel{"a": {"y"}})); !event.IsNotUnique(err) {
		t.Errorf("got %v for a value that was first claimed in the trimmed segment", err)
	}
	r.mustAppend(claiming("5", claimModel{"a": {"x"}}))
	if revision, err := r.s.Revision(uniqueTopic, stream); revision != 3 {
		t.Errorf("the claim stream resumed at revision %d (%v), want 3", revision, err)
	}
}
