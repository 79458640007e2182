package oidc

import (
	"context"
	"encoding/json"
	"sync"
	"time"

	"github.com/gesta-db/gesta/internal/errs"
)

const (
	// refreshInterval is how often keys are fetched. minFetchInterval is the minimum time between fetches caused by
	// unknown keys.
	fetchEvery = 15 * time.Minute
	askEvery   = time.Minute
	// keyTTL is how long keys stay valid after they were fetched.
	holdFor = 24 * time.Hour
	// fetchTimeout limits one fetch.
	fetchFor = 10 * time.Second
)

// keyring holds and refreshes the keys of one issuer. It is safe for concurrent use.
type ring struct {
	now    func() time.Time
	fetch  func(ctx context.Context) ([]byte, error)
	keep   func(kept)
	notify func(error) // called when fetches start failing, and with nil when they recover

	mu      sync.Mutex
	keys    []key
	fetched time.Time // time of the last successful fetch
	tried   time.Time // start of the last fetch
	asked   time.Time // start of the last fetch caused by an unknown key
	err     error     // error of the last fetch
	running chan struct{}
}

// storedKeys is the persisted form of an issuer's keys.
type kept struct {
	Issuer  string          `json:"issuer"`
	URL     string          `json:"url,omitempty"`
	Fetched time.Time       `json:"fetched"`
	Keys    json.RawMessage `json:"keys"` // the key set as received
}

// current returns the valid keys, or nil if there are none, and their fetch time.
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

// fetchOnDemand fetches keys for a token with an unknown key, subject to minFetchInterval, and reports whether a fetch
// completed. Concurrent callers share one fetch. If wait is false, it returns without waiting.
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

// start fetches keys in the background. The caller must hold r.mu, and no fetch may be running.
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

// finishFetch installs the fetched keys. After an error, the old keys remain.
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

// refreshIfDue starts a fetch if one is due. After a failure, it retries at the shorter minFetchInterval.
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

// problem describes why the last fetch failed, or returns "" if it succeeded.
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
