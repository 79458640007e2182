// Package memstore implements an in-memory object store with injectable faults, for tests and the simulator.
package memstore

import (
	"context"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/gesta-db/gesta/internal/backup/objects"
	"github.com/gesta-db/gesta/internal/base/errs"
)

// Op is an operation of a store.
type Op string

// The operations.
const (
	Put    Op = "put"
	Create Op = "create"
	Get    Op = "get"
	List   Op = "list"
	Delete Op = "delete"
)

// ErrUnavailable is the error of a store that cannot be reached, and of a lost response.
var ErrUnavailable = errs.New(errs.Unavailable, "the object store is unavailable")

// Fault describes how one request fails. The zero value lets it succeed.
type Fault struct {
	// Delay is how long the request waits first, unless its context ends.
	Delay time.Duration
	// Err fails the request without any effect.
	Err error
	// LoseResponse performs the request and then returns ErrUnavailable.
	LoseResponse bool
	// IgnoreCondition makes Create behave like Put.
	IgnoreCondition bool
}

// Stats counts the work of a store. Listed is the number of objects that listings returned.
type Stats struct{ Requests, BytesWritten, BytesRead, Listed int64 }

// Store is an objects.Store in memory.
type Store struct {
	now func() time.Time

	mu      sync.Mutex
	objects map[string]object
	inject  func(Op, string) Fault
	stats   Stats
}

type object struct {
	data     []byte // never modified
	modified time.Time
}

// New returns an empty store with the given clock, or with time.Now if it is nil.
func New(now func() time.Time) *Store {
	if now == nil {
		now = time.Now
	}
	return &Store{now: now, objects: map[string]object{}}
}

// Inject sets the function that chooses the fault of each later request, or removes it if f is nil. For List, the key
// is the prefix. f may be called concurrently, and may block or use the store.
func (s *Store) Inject(f func(op Op, key string) Fault) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.inject = f
}

// Lose removes an object without a request.
func (s *Store) Lose(key string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.objects, key)
}

// Corrupt changes a byte in the middle of an object, if it exists and is not empty.
func (s *Store) Corrupt(key string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if o := s.objects[key]; len(o.data) > 0 {
		o.data = slices.Clone(o.data)
		o.data[len(o.data)/2]++
		s.objects[key] = o
	}
}

// Keys returns all keys, sorted.
func (s *Store) Keys() []string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Sorted(maps.Keys(s.objects))
}

// Stats returns the totals since New.
func (s *Store) Stats() Stats {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.stats
}

// request applies the injected fault, and calls perform with the lock held. invalid is the result of validating the
// arguments.
func (s *Store) request(ctx context.Context, op Op, key string, invalid error, perform func(Fault) error) error {
	if invalid != nil {
		return invalid
	}
	s.mu.Lock()
	inject := s.inject
	s.stats.Requests++
	s.mu.Unlock()
	var fault Fault
	if inject != nil {
		fault = inject(op, key)
	}
	if fault.Delay > 0 {
		select {
		case <-time.After(fault.Delay):
		case <-ctx.Done():
		}
	}
	if err := ctx.Err(); err != nil {
		return err
	}
	if fault.Err != nil {
		return fault.Err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	err := perform(fault)
	if fault.LoseResponse {
		return ErrUnavailable
	}
	return err
}

// Put implements objects.Store.
func (s *Store) Put(ctx context.Context, key string, data []byte) error {
	return s.write(ctx, Put, key, data)
}

// Create implements objects.Store.
func (s *Store) Create(ctx context.Context, key string, data []byte) error {
	return s.write(ctx, Create, key, data)
}

func (s *Store) write(ctx context.Context, op Op, key string, data []byte) error {
	return s.request(ctx, op, key, objects.CheckPut(key, data), func(f Fault) error {
		if _, exists := s.objects[key]; exists && op == Create && !f.IgnoreCondition {
			return errs.New(errs.Conflict, "object %s already exists", key)
		}
		s.objects[key] = object{slices.Clone(data), s.now()}
		s.stats.BytesWritten += int64(len(data))
		return nil
	})
}

// Get implements objects.Store.
func (s *Store) Get(ctx context.Context, key string) (data []byte, err error) {
	err = s.request(ctx, Get, key, objects.CheckKey(key), func(Fault) error {
		o, exists := s.objects[key]
		if !exists {
			return errs.New(errs.NotFound, "object %s does not exist", key)
		}
		data = slices.Clone(o.data)
		s.stats.BytesRead += int64(len(data))
		return nil
	})
	if err != nil {
		return nil, err
	}
	return data, nil
}

// List implements objects.Store.
func (s *Store) List(ctx context.Context, prefix, after string) (found []objects.Info, err error) {
	err = s.request(ctx, List, prefix, objects.CheckPrefix(prefix), func(Fault) error {
		for key, o := range s.objects {
			if strings.HasPrefix(key, prefix) && key > after {
				found = append(found, objects.Info{Key: key, Size: int64(len(o.data)), Modified: o.modified})
			}
		}
		s.stats.Listed += int64(len(found))
		return nil
	})
	if err != nil {
		return nil, err
	}
	objects.Sort(found)
	return found, nil
}

// Delete implements objects.Store.
func (s *Store) Delete(ctx context.Context, key string) error {
	return s.request(ctx, Delete, key, objects.CheckKey(key), func(Fault) error {
		delete(s.objects, key)
		return nil
	})
}
