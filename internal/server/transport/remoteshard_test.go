package transport

import (
	"fmt"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/event"
)

func TestRemoteShard(t *testing.T) {
	t.Parallel()
	a, b := pair(t)
	at := uint64(2)
	s := a.RemoteShard(1, func() (uint64, bool) { return at, at != 0 })
	list, done := calls(commitOf("1", exactly(0), 1), commitOf("2", exactly(1), 1))
	a.Submit(2, 1, list)
	for range list {
		if c := receive(t, done); c.Err != nil {
			t.Fatal(c.Err)
		}
	}
	h, pos, err := s.Head(testContext(t), []byte("a"), []byte("k"))
	if want, wantPos, _ := b.h.shard.Head(t.Context(), []byte("a"), []byte("k")); err != nil || h != want || pos != wantPos || h.Revision != 2 {
		t.Errorf("%+v %+v %v", h, pos, err)
	}
	if h, _, err := s.Head(testContext(t), []byte("none"), nil); err != nil || h != (event.Head{}) {
		t.Errorf("%+v %v", h, err)
	}
	streams, more, err := s.Streams([]byte("a"), nil, nil, false, 10)
	if err != nil || more || len(streams) != 1 || string(streams[0].Key) != "k" || streams[0].Revision != 2 || streams[0].Time == 0 {
		t.Errorf("%+v %v %v", streams, more, err)
	}
	if streams, _, err = s.Streams([]byte("a"), nil, []byte("k"), true, 10); err != nil || len(streams) != 0 {
		t.Errorf("%+v %v", streams, err)
	}
	if n, err := s.TopicEvents([]byte("a")); err != nil || n != 2 {
		t.Error(n, err)
	}
	now := time.Now()
	if counts, err := s.Counts(testContext(t), []byte("a"), now, now.Add(time.Hour), 3); err != nil || fmt.Sprint(counts) != "[1 2 3]" {
		t.Error(counts, err)
	}
	_, err = s.Counts(testContext(t), []byte("a"), now, now, 3)
	if e := wantCode(t, err, errs.Invalid); e.Details["field"] != "to" {
		t.Errorf("%+v", e)
	}
	b.h.shard.Fail(errs.New(errs.NoSpace, "full"))
	_, _, err = s.Head(testContext(t), []byte("a"), nil)
	wantCode(t, err, errs.NoSpace)

	at = 0
	_, _, err = s.Head(testContext(t), []byte("a"), nil)
	if e := wantCode(t, err, errs.NoLeader); strings.Contains(e.Message, "written") {
		t.Errorf("unexpected error for a read-only request: %s", e.Message)
	}
	at = 2
	b.kill(t)
	_, err = s.TopicEvents([]byte("a"))
	wantCode(t, err, errs.Unavailable)
}

// Every field of an entity load survives the round trip, in both the request and the response.
func TestRemoteEntities(t *testing.T) {
	t.Parallel()
	a, b := pair(t)
	s, found := a.RemoteShard(1, func() (uint64, bool) { return 2, true }), countedShard{b.h.shard}
	list, done := calls(commitOf("1", exactly(0), 1))
	a.Submit(2, 1, list)
	if c := receive(t, done); c.Err != nil {
		t.Fatal(c.Err)
	}
	for _, spec := range []event.LoadSpec{
		{Topic: []byte("a"), Key: []byte("k")},
		{Topic: []byte("a"), Key: []byte("k"), MaxRevision: 9, Accept: event.SnapshotSelector{Type: "S", Versions: []uint32{1, 3}}, Below: 4, After: 5, MaxBytes: 6, Barrier: true},
		{Topic: []byte("a"), Key: []byte("k"), MaxRevision: 9, SnapshotOnly: true},
	} {
		want, _ := found.Load(t.Context(), spec)
		if got, err := s.Load(testContext(t), spec); err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("%+v %v, want %+v", got, err, want)
		}
	}
	ask := func() []*event.Lookup {
		return []*event.Lookup{{Topic: []byte("a"), Key: []byte("k"), IDs: []string{"", "c1", "c2", "c3"}}, {Topic: []byte("a"), Key: []byte("none")}}
	}
	want, got := ask(), ask()
	_ = found.Lookup(t.Context(), want)
	if err := s.Lookup(testContext(t), got); err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("%+v %v, want %+v", got[0], err, want[0])
	}
	b.h.shard.Fail(errs.New(errs.NoSpace, "full"))
	_, err := s.Load(testContext(t), event.LoadSpec{Topic: []byte("a")})
	wantCode(t, err, errs.NoSpace)
	wantCode(t, s.Lookup(testContext(t), ask()), errs.NoSpace)
}

func TestShardRequests(t *testing.T) {
	t.Parallel()
	h := newHost()
	_, err := h.Call(t.Context(), Peer{}, "shard.head", []byte{0xff})
	wantCode(t, err, errs.Invalid)
	_, err = h.Call(t.Context(), Peer{}, "shard.head", []byte{8, 9})
	wantCode(t, err, errs.NotFound)
}
