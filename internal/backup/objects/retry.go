package objects

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/retry"
)

const (
	// maxReadAttempts outlasts an outage of about a minute.
	maxReadAttempts = 12
	// maxFirstReadAttempts applies until the store has answered once, so that a wrong address fails quickly.
	maxFirstReadAttempts = 3
)

// RetryReads returns a store that retries reads and listings that fail with errs.Unavailable.
func RetryReads(s Store) Store { return &retryingStore{Store: s} }

type retryingStore struct {
	Store
	answered atomic.Bool
}

func (s *retryingStore) retry(ctx context.Context, read func() error) error {
	backoff := retry.Backoff{Min: 250 * time.Millisecond, Max: 8 * time.Second}
	for attempt := 1; ; attempt++ {
		err := read()
		if errs.CodeOf(err) != errs.Unavailable {
			s.answered.Store(true)
			return err
		}
		if attempt >= maxReadAttempts || attempt >= maxFirstReadAttempts && !s.answered.Load() || backoff.Wait(ctx) != nil {
			return err
		}
	}
}

// Get implements Store.
func (s *retryingStore) Get(ctx context.Context, key string) (data []byte, err error) {
	err = s.retry(ctx, func() (err error) {
		data, err = s.Store.Get(ctx, key)
		return err
	})
	return data, err
}

// List implements Store.
func (s *retryingStore) List(ctx context.Context, prefix, after string) (listed []Info, err error) {
	err = s.retry(ctx, func() (err error) {
		listed, err = s.Store.List(ctx, prefix, after)
		return err
	})
	return listed, err
}

// Walk implements Walker. After a retry, it visits names again.
func (s *retryingStore) Walk(ctx context.Context, visit func(name string) bool) error {
	return s.retry(ctx, func() error { return Walk(ctx, s.Store, visit) })
}
