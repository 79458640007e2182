package retention

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/event"
)

// rowChange returns the commit of a change. All have the same time, like those of one transaction.
func rowChange(key, typ, id string) *event.Commit {
	return event.NewSystem("t", key, event.Expect{}, &event.Event{ID: id, Type: typ, Time: time.Unix(1, 0)}, nil)
}

// keyUpdate returns the commit of a source's nth key update.
func keyUpdate(n int, from, to string) *event.Commit {
	id := func(counter int) string { return "w-0" + strconv.FormatInt(int64(counter), 36) }
	return rowChange(from, typeRowDeleted, id(2*n+1)).With(rowChange(to, typeRowInserted, id(2*n+2)))
}

func TestRowCopiesAfterKeyUpdate(t *testing.T) {
	x := newMemoryFixture(t, smallLimits(), 1)
	for i := range shortStreamEvents {
		x.append(rowChange("ann", typeRowInserted, fmt.Sprint("v-", i)))
	}
	between := rowChange("other", "RowUpdated", "w-y")
	x.append(rowChange("old", typeRowDeleted, "w-0z").With(between).With(rowChange("ann", typeRowInserted, "w-010")))
	x.append(rowChange("new", typeRowInserted, "w-012").With(rowChange("ann", typeRowDeleted, "w-011")))
	x.append(rowChange("bystander", typeRowDeleted, "w-13").With(rowChange("ann", typeRowInserted, "w-14")))
	for _, erase := range []bool{false, true} {
		x.remove(eraseRequest{Topic: "t", Key: "ann", Erase: erase})
		x.round(time.Second)
		x.put("t", "ann", newID(), 1, nil)
	}
	e, _, err := x.w.erasure(t.Context(), "t/ann")
	if err != nil || !slices.Equal(e.RowKeys, []string{"old", "new"}) {
		t.Fatalf("got %+v, %v; want the keys old and new", e, err)
	}
	x.remove(eraseRequest{Topic: "t", Key: "new", Erase: true})
	l := Lineage{Read: x.w.Log.Read}
	if got := l.copiesOfRow(t.Context(), e, nil); len(got) != 1 || !strings.Contains(got[0].Reason, "stream t/old ") {
		t.Errorf("got %v, want only t/old", got)
	}
}

// streamsOnlyLog fails the reads that include other streams' events.
type streamsOnlyLog struct{ Log }

func (l streamsOnlyLog) Read(ctx context.Context, spec event.ReadSpec) (event.Reader, error) {
	if spec.Scope == event.ScopeAll {
		return nil, errs.New(errs.Corrupt, "another stream's event is corrupt")
	}
	return l.Log.Read(ctx, spec)
}

func TestIncompleteKeySearchIsReported(t *testing.T) {
	for name, obstruct := range map[string]func(*fixture, *eraseRequest){
		"timeout":    func(x *fixture, q *eraseRequest) { q.keySearchDeadline = x.clock.Now().Add(-time.Second) },
		"read error": func(x *fixture, _ *eraseRequest) { x.w.Log = streamsOnlyLog{x.w.Log} },
		"removed event": func(x *fixture, _ *eraseRequest) {
			x.remove(eraseRequest{Topic: "t", Key: "old"})
			x.round(time.Second)
		},
		"too many keys": func(x *fixture, _ *eraseRequest) {
			for i := range maxRowKeys {
				x.append(keyUpdate(i+1, "ann", fmt.Sprint(i)))
			}
		},
	} {
		x := newMemoryFixture(t, smallLimits(), 1)
		x.append(keyUpdate(0, "old", "ann"))
		x.append(rowChange("bob", typeRowInserted, "v-1"))
		q := eraseRequest{Topic: "t", Erase: true}
		obstruct(x, &q)
		for key, want := range map[string]bool{"ann": true, "bob": false} {
			q.Key = key
			x.remove(q)
			x.put("t", key, newID(), 1, nil)
			e, _, err := x.w.execute(t.Context(), &q) // a later erasure keeps the warning
			l := Lineage{Read: x.w.Log.Read}
			got := l.copiesOfRow(t.Context(), &e, nil)
			if err != nil || strings.Contains(fmt.Sprint(got), "could not be traced") != want {
				t.Errorf("%s: got %v, %v for %s; want a warning: %t", name, got, err, key, want)
			}
		}
	}
}
