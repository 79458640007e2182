//go:build unix

package committed

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"
)

// entity is an element of a webhook request.
type entity struct {
	Op   string
	Key  []byte
	Type struct {
		ID, Name string
		Version  int
	}
	Data       json.RawMessage
	Generation int
}

// delivery is a webhook request.
type delivery struct {
	method   string
	header   http.Header
	Entities []entity
}

// String lists the entities by key, because only their order within a key is defined.
func (d delivery) String() string {
	var all []string
	for _, e := range slices.SortedStableFunc(slices.Values(d.Entities), func(a, b entity) int { return slices.Compare(a.Key, b.Key) }) {
		all = append(all, strings.TrimSpace(fmt.Sprintf("%s %s %s", e.Op, e.Key, canonical(e.Data))))
	}
	return strings.Join(all, "; ")
}

// receiver is a webhook. Like Committed's receivers, it drops a request whose Idempotency-Key it has already accepted.
type receiver struct {
	*httptest.Server
	mu       sync.Mutex
	accepted []delivery
	keys     map[string]bool
	rejects  map[string]int // the status for requests that start with an entity key
}

func receive(t *testing.T) *receiver {
	r := &receiver{keys: map[string]bool{}, rejects: map[string]int{}}
	r.Server = httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, q *http.Request) {
		d, key := delivery{method: q.Method, header: q.Header}, q.Header.Get("Idempotency-Key")
		if json.NewDecoder(q.Body).Decode(&d) != nil || len(d.Entities) == 0 {
			w.WriteHeader(http.StatusBadRequest) // the node was killed during the request
			return
		}
		r.mu.Lock()
		defer r.mu.Unlock()
		if status := r.rejects[string(d.Entities[0].Key)]; status != 0 {
			w.WriteHeader(status)
		} else if !r.keys[key] {
			r.keys[key], r.accepted = true, append(r.accepted, d)
		}
	}))
	t.Cleanup(r.Close)
	return r
}

// reject sets the status for the requests that start with an entity key. With 0, they are accepted.
func (r *receiver) reject(key string, status int) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.rejects[key] = status
}

func (r *receiver) deliveries() []delivery {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.Clone(r.accepted)
}

// expect waits until the receiver has accepted exactly the given requests.
func (r *receiver) expect(t *testing.T, want ...string) {
	t.Helper()
	var got []string
	for len(got) < len(want) { // the timeout applies to each request
		eventually(t, func() (bool, any) {
			more := r.deliveries()[len(got):]
			for _, d := range more {
				got = append(got, d.String())
			}
			return len(more) > 0, fmt.Sprintf("received %d of %d requests: %q", len(got), len(want), got)
		})
	}
	for i := range got {
		if i >= len(want) || got[i] != want[i] {
			t.Fatalf("request %d of %d is\n%.2000s\nwant\n%.2000s", i, len(got), got[i], append(want, "no request")[i])
		}
	}
}

// awaitEntity waits until a request contains an entity.
func (r *receiver) awaitEntity(t *testing.T, want string) {
	t.Helper()
	eventually(t, func() (bool, any) {
		all := r.deliveries()
		return slices.ContainsFunc(all, func(d delivery) bool { return slices.Contains(strings.Split(d.String(), "; "), want) }), all
	})
}
