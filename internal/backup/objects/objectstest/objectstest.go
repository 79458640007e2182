// Package objectstest is the conformance test of object stores.
package objectstest

import (
	"bytes"
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"

	"github.com/gesta-db/gesta/internal/backup/objects"
	"github.com/gesta-db/gesta/internal/base/errs"
)

// Run tests the contract of objects.Store. newStore returns an empty store.
func Run(t *testing.T, newStore func(*testing.T) objects.Store) {
	for name, test := range map[string]func(*testing.T, objects.Store){
		"PutGetDelete": putGetDelete, "Create": create, "ConcurrentCreate": concurrentCreate, "List": list,
		"InvalidKeys": invalidKeys, "Canceled": canceled, "Probe": probe,
	} {
		t.Run(name, func(t *testing.T) { test(t, newStore(t)) })
	}
}

func wantCode(t *testing.T, err error, want errs.Code) {
	t.Helper()
	if errs.CodeOf(err) != want {
		t.Fatalf("got error %v with code %q, want code %q", err, errs.CodeOf(err), want)
	}
}

func wantContent(t *testing.T, s objects.Store, key string, want []byte) {
	t.Helper()
	got, err := s.Get(t.Context(), key)
	if err != nil || !bytes.Equal(got, want) {
		t.Fatalf("Get(%s) = %d bytes, %v; want the %d bytes that were written", key, len(got), err, len(want))
	}
	clear(got) // the result belongs to the caller
}

func putGetDelete(t *testing.T, s objects.Store) {
	_, err := s.Get(t.Context(), "a/b/c")
	wantCode(t, err, errs.NotFound)
	wantCode(t, s.Delete(t.Context(), "a/b/c"), "")
	for _, size := range []int{3, 1<<20 + 1, 0, 1} {
		data := make([]byte, size)
		_, _ = rand.NewChaCha8([32]byte{}).Read(data) // never fails
		passed := slices.Clone(data)
		wantCode(t, s.Put(t.Context(), "a/b/c", passed), "")
		clear(passed)
		wantContent(t, s, "a/b/c", data)
		wantContent(t, s, "a/b/c", data)
	}
	wantCode(t, s.Delete(t.Context(), "a/b/c"), "")
	_, err = s.Get(t.Context(), "a/b/c")
	wantCode(t, err, errs.NotFound)
}

func create(t *testing.T, s objects.Store) {
	wantCode(t, s.Create(t.Context(), "a/b", []byte("first")), "")
	wantCode(t, s.Create(t.Context(), "a/b", []byte("second")), errs.Conflict)
	wantContent(t, s, "a/b", []byte("first"))
	wantCode(t, s.Delete(t.Context(), "a/b"), "")
	wantCode(t, s.Create(t.Context(), "a/b", []byte("third")), "")
	wantContent(t, s, "a/b", []byte("third"))
}

func concurrentCreate(t *testing.T, s objects.Store) {
	results := make([]error, 8)
	content := func(i int) []byte { return bytes.Repeat([]byte{byte(i)}, 10_000) }
	var wg sync.WaitGroup
	for i := range results {
		wg.Go(func() { results[i] = s.Create(t.Context(), "a/b", content(i)) })
	}
	wg.Wait()
	winner := slices.Index(results, nil)
	if winner < 0 || slices.Contains(results[winner+1:], nil) {
		t.Fatalf("exactly one Create must succeed, but they returned %v", results)
	}
	wantContent(t, s, "a/b", content(winner))
}

func list(t *testing.T, s objects.Store) {
	// A dash and a dot sort before a slash, so the order of keys is not that of a directory walk.
	keys := []string{"a-1", "a.1", "a/b/1", "a/b/1.1", "a/b/2", "a/c", "ab/1", "b"}
	for _, key := range slices.Backward(keys) {
		wantCode(t, s.Put(t.Context(), key, []byte(key)), "")
	}
	for _, test := range []struct {
		prefix, after string
		want          []string
	}{
		{"", "", keys}, {"a/", "", keys[2:6]}, {"a/b/", "a/b/1", keys[3:5]}, {"a/b/", "a/b/0", keys[2:5]},
		{"", "a/b/2", keys[5:]}, {"a/", "a/c", nil}, {"none/", "", nil},
	} {
		listed, err := s.List(t.Context(), test.prefix, test.after)
		wantCode(t, err, "")
		var got []string
		for _, o := range listed {
			if got = append(got, o.Key); o.Size != int64(len(o.Key)) {
				t.Errorf("%s has size %d, want %d", o.Key, o.Size, len(o.Key))
			}
		}
		if !slices.Equal(got, test.want) {
			t.Errorf("List(%q, %q) = %v, want %v", test.prefix, test.after, got, test.want)
		}
	}
}

func invalidKeys(t *testing.T, s objects.Store) {
	for _, key := range []string{"", "/a", "a/", "a//b", "../a", "a/./b", "A", "a b", "a b c", `a\b`} {
		_, err := s.Get(t.Context(), key)
		wantCode(t, err, errs.Invalid)
		wantCode(t, s.Put(t.Context(), key, nil), errs.Invalid)
		wantCode(t, s.Create(t.Context(), key, nil), errs.Invalid)
		wantCode(t, s.Delete(t.Context(), key), errs.Invalid)
	}
	for _, prefix := range []string{"a", "/", "../"} {
		_, err := s.List(t.Context(), prefix, "")
		wantCode(t, err, errs.Invalid)
	}
}

// canceled checks that a canceled call is not mistaken for an empty result or a missing object.
func canceled(t *testing.T, s objects.Store) {
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	_, err := s.Get(ctx, "a")
	wantCode(t, err, errs.Unavailable)
	_, err = s.List(ctx, "", "")
	wantCode(t, err, errs.Unavailable)
	wantCode(t, s.Put(ctx, "a", nil), errs.Unavailable)
	wantCode(t, s.Create(ctx, "a", nil), errs.Unavailable)
	wantCode(t, s.Delete(ctx, "a"), errs.Unavailable)
}

func probe(t *testing.T, s objects.Store) {
	wantCode(t, objects.Probe(t.Context(), s, "token", "1", false), errs.Invalid)
	wantCode(t, objects.PutMarker(t.Context(), s, "token"), "")
	for node := range 2 {
		wantCode(t, objects.Probe(t.Context(), s, "token", fmt.Sprint(node), false), "")
	}
	wantCode(t, objects.DeleteMarker(t.Context(), s, "token"), "")
	if left, err := s.List(t.Context(), "", ""); err != nil || len(left) > 0 {
		t.Errorf("the probe left %v behind (%v)", left, err)
	}
}
