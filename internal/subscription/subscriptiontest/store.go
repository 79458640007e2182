package subscriptiontest

import (
	"bytes"
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/ordered"
	"github.com/gesta-db/gesta/internal/resource"
)

// WebhookSpec is the definition of a subscription that delivers orders to a webhook.
const WebhookSpec = `{"topic":"orders","to":{"http":{"url":"http://mail.example"}}}`

// Definitions of subscriptions that write orders to PostgreSQL.
const (
	OrderTableSpec = `{"topic":"orders","to":{"postgres":{"url":"postgres://db.example/x","table":"orders"}}}`
	BalancesSpec   = `{"topic":"orders","to":{"postgres":{"url":"postgres://db.example/x","statements":{"Paid":{"sql":"update balance set total = total + 1"}}}}}`
)

// FakeTopics is a mutable map of topics to their shards.
type FakeTopics struct {
	mu      sync.Mutex
	all     map[string][]uint32
	changed chan struct{}
}

// List implements runner.Options.Topics.
func (l *FakeTopics) List() (map[uint32]ordered.Set, <-chan struct{}) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return ByShard(l.all), l.changed
}

// ByShard converts the shards of each topic to the topics of each shard. It returns nil for a nil map.
func ByShard(topics map[string][]uint32) map[uint32]ordered.Set {
	if topics == nil {
		return nil
	}
	byShard := map[uint32]ordered.Set{}
	for topic, shards := range topics {
		for _, shard := range shards {
			names := byShard[shard]
			names.Set(topic, struct{}{})
			byShard[shard] = names
		}
	}
	return byShard
}

// Set replaces the topics and notifies their watchers.
func (l *FakeTopics) Set(all map[string][]uint32) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.all = all; l.changed != nil {
		close(l.changed)
	}
	l.changed = make(chan struct{})
}

// MemStore is an in-memory runner.Store.
type MemStore struct {
	mu      sync.Mutex
	All     map[string]resource.Resource
	change  uint64
	changed chan struct{}
}

// NewMemStore returns an empty store.
func NewMemStore() *MemStore {
	return &MemStore{All: map[string]resource.Resource{}, changed: make(chan struct{})}
}

// Refresh implements runner.Store.
func (s *MemStore) Refresh(context.Context) error { return nil }

// Pause implements runner.Store.
func (s *MemStore) Pause(_ context.Context, _, name string, on bool) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	r := s.All[name]
	r.Paused = on
	s.All[name] = r
	s.touch()
	return nil
}

// PauseLane implements runner.Store.
func (s *MemStore) PauseLane(_ context.Context, name string, lane, _ int, on bool) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	r := s.All[name]
	r.PausedLanes = slices.DeleteFunc(slices.Clone(r.PausedLanes), func(l int) bool { return l == lane })
	if on {
		r.PausedLanes = append(r.PausedLanes, lane)
	}
	s.All[name] = r
	s.touch()
	return nil
}

// SetRetryForever implements runner.Store.
func (s *MemStore) SetRetryForever(_ context.Context, name string, on bool) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	r := s.All[name]
	r.RetryForever = on
	s.All[name] = r
	s.touch()
	return nil
}

// touch notifies the watchers of the resources. The caller must hold mu.
func (s *MemStore) touch() {
	close(s.changed)
	s.changed = make(chan struct{})
}

// Resource implements runner.Store.
func (s *MemStore) Resource(_, name string) (resource.Resource, bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	r, ok := s.All[name]
	return r, ok
}

// Resources implements runner.Store.
func (s *MemStore) Resources(string) (all []resource.Resource, change uint64, changed <-chan struct{}) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, name := range slices.Sorted(maps.Keys(s.All)) {
		all = append(all, s.All[name])
	}
	return all, s.change, s.changed
}

// ApplyResources implements runner.Store.
func (s *MemStore) ApplyResources(_ context.Context, a resource.ChangeSet) (effects []resource.Effect, change uint64, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, item := range a.Items {
		r, known := s.All[item.Name]
		if known && bytes.Equal(r.Version().Spec, item.Spec) {
			continue
		}
		s.change++
		if !known {
			r = resource.Resource{Kind: item.Kind, Name: item.Name, ID: fmt.Sprintf("%s_%d", item.Name, s.change), From: item.From}
		}
		if item.Scopes != nil {
			r.Scopes = item.Scopes
		}
		r.Versions = append(slices.Clone(r.Versions), resource.Version{Change: s.change, Time: time.Now(), Spec: item.Spec})
		s.All[item.Name] = r
		s.touch()
	}
	return nil, s.change, nil
}

// DeleteResource implements runner.Store.
func (s *MemStore) DeleteResource(_ context.Context, _, name string, expect *uint64) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if _, known := s.All[name]; !known {
		return errs.New(errs.NotFound, "no %s", name)
	}
	if expect != nil && *expect != s.change {
		return errs.New(errs.Conflict, "change %d", s.change)
	}
	delete(s.All, name)
	s.change++
	s.touch()
	return nil
}

// ApplySubscription creates or updates a subscription.
func ApplySubscription(s *MemStore, name, spec string) {
	_, _, _ = s.ApplyResources(context.Background(), resource.ChangeSet{Items: []resource.Item{{Kind: "subscription", Name: name, Spec: []byte(spec)}}})
}
