package oidc

import (
	"context"
	"encoding/json"
	"sync"
	"time"

	"github.com/gesta-db/gesta/internal/errs"
)

const (
	// fetchEvery is how often keys are fetched, askEvery how often at most since a token names one that is not known.
	fetchEvery = 15 * time.Minute
	askEvery   = time.Minute
	// holdFor is how long keys count after they were fetched.
	holdFor = 24 * time.Hour
	// fetchFor is how long a fetch may take.
	fetchFor = 10 * time.Second
)

// ring has the keys of an issuer. It is safe for concurrent use.
type ring struct {
	now    func() time.Time
	fetch  func(ctx context.Context) ([]byte, error)
	keep   func(kept)
	notify func(error) // called when fetches begin to fail, and when they no longer do (nil)

	mu      sync.Mutex
	keys    []key
	fetched time.Time // when the keys were
	tried   time.Time // when they were to be, last
	asked   time.Time // when they were to be for a token, last
	err     error     // of the last fetch
	running chan struct{}
}

// kept is what is there after a restart.
type kept struct {
	Issuer  string          `json:"issuer"`
	URL     string          `json:"url,omitempty"`
	Fetched time.Time       `json:"fetched"`
	Keys    json.RawMessage `json:"keys"` // the set as it came
}

// current gives the keys that hold, and when they were fetched; nil: there are none.
func (r *ring) current() ([]key, time.Time) {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.holding(), r.fetched
}

func (r *ring) holding() []key {
	if r.now().Sub(r.fetched) >= holdFor {
		return nil
	}
	return r.keys
}

// more has keys fetched for a token, if that is not too soon, and reports whether they were. Who comes meanwhile waits for the same. Without wait,
// they come later.
func (r *ring) more(ctx context.Context, wait bool) (fetched bool, err error) {
	r.mu.Lock()
	running := r.running
	if running == nil {
		if now := r.now(); now.Sub(r.asked) >= askEvery {
			r.asked = now
			running = r.start()
		}
	}
	r.mu.Unlock()
	if running == nil || !wait {
		return false, nil
	}
	select {
	case <-running:
		return true, nil
	case <-ctx.Done():
		return false, errs.New(errs.Unavailable, "the keys of the token's issuer are being fetched; retry")
	}
}

// start fetches in the background. r.mu is held, and nothing is running.
func (r *ring) start() chan struct{} {
	done := make(chan struct{})
	r.running, r.tried = done, r.now()
	go func() {
		ctx, cancel := context.WithTimeout(context.Background(), fetchFor)
		defer cancel()
		set, err := r.fetch(ctx)
		r.take(set, err)
		close(done)
	}()
	return done
}

// take has fetched keys hold. When there are none, the old ones stay.
func (r *ring) take(set []byte, err error) {
	var keys []key
	if err == nil {
		keys, _, err = readKeys(set)
	}
	r.mu.Lock()
	change := (err == nil) != (r.err == nil)
	r.running, r.err = nil, err
	if err == nil {
		r.keys, r.fetched = keys, r.now()
	}
	at := r.fetched
	r.mu.Unlock()
	if err == nil {
		r.keep(kept{Fetched: at, Keys: set})
	}
	if change {
		r.notify(err)
	}
}

// due fetches when it is time: often at first, when there is nothing to go by.
func (r *ring) due() {
	r.mu.Lock()
	defer r.mu.Unlock()
	every := fetchEvery
	if r.err != nil {
		every = askEvery
	}
	if r.running == nil && r.now().Sub(r.tried) >= every {
		r.start()
	}
}

// problem says what is wrong with the keys; empty: nothing.
func (r *ring) problem() string {
	r.mu.Lock()
	defer r.mu.Unlock()
	switch {
	case r.err == nil:
		return ""
	case r.holding() == nil:
		return "has no keys, so its tokens cannot be validated: " + r.err.Error()
	}
	return "failed to provide keys; the keys fetched at " + r.fetched.UTC().Format(time.RFC3339) + " remain valid for one day: " + r.err.Error()
}
