package oidc

import (
	"context"
	"encoding/json"
	"sync"
	"time"

	"github.com/gesta-db/gesta/internal/base/errs"
)

const (
	// refreshInterval is how often keys are fetched. minFetchInterval is the minimum time between fetches caused by
	// unknown keys.
	refreshInterval  = 15 * time.Minute
	minFetchInterval = time.Minute
	// keyTTL is how long keys stay valid after they were fetched.
	keyTTL = 24 * time.Hour
	// fetchTimeout limits one fetch.
	fetchTimeout = 10 * time.Second
)

// keyring holds and refreshes the keys of one issuer. It is safe for concurrent use.
type keyring struct {
	now    func() time.Time
	fetch  func(ctx context.Context) ([]byte, error)
	store  func(storedKeys)
	notify func(error) // called when fetches start failing, and with nil when they recover

	mu           sync.Mutex
	keys         []key
	fetched      time.Time // time of the last successful fetch
	lastAttempt  time.Time // start of the last fetch
	lastOnDemand time.Time // start of the last fetch caused by an unknown key
	err          error     // error of the last fetch
	running      chan struct{}
}

// storedKeys is the persisted form of an issuer's keys.
type storedKeys struct {
	Issuer  string          `json:"issuer"`
	URL     string          `json:"url,omitempty"`
	Fetched time.Time       `json:"fetched"`
	Keys    json.RawMessage `json:"keys"` // the key set as received
}

// current returns the valid keys, or nil if there are none, and their fetch time.
func (r *keyring) current() ([]key, time.Time) {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.validKeys(), r.fetched
}

func (r *keyring) validKeys() []key {
	if r.now().Sub(r.fetched) >= keyTTL {
		return nil
	}
	return r.keys
}

// fetchOnDemand fetches keys for a token with an unknown key, subject to minFetchInterval, and reports whether a fetch
// completed. Concurrent callers share one fetch. If wait is false, it returns without waiting.
func (r *keyring) fetchOnDemand(ctx context.Context, wait bool) (fetched bool, err error) {
	r.mu.Lock()
	running := r.running
	if running == nil {
		if now := r.now(); now.Sub(r.lastOnDemand) >= minFetchInterval {
			r.lastOnDemand = now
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
func (r *keyring) start() chan struct{} {
	done := make(chan struct{})
	r.running, r.lastAttempt = done, r.now()
	go func() {
		ctx, cancel := context.WithTimeout(context.Background(), fetchTimeout)
		defer cancel()
		set, err := r.fetch(ctx)
		r.finishFetch(set, err)
		close(done)
	}()
	return done
}

// finishFetch installs the fetched keys. After an error, the old keys remain.
func (r *keyring) finishFetch(set []byte, err error) {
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
		r.store(storedKeys{Fetched: at, Keys: set})
	}
	if change {
		r.notify(err)
	}
}

// refreshIfDue starts a fetch if one is due. After a failure, it retries at the shorter minFetchInterval.
func (r *keyring) refreshIfDue() {
	r.mu.Lock()
	defer r.mu.Unlock()
	interval := refreshInterval
	if r.err != nil {
		interval = minFetchInterval
	}
	if r.running == nil && r.now().Sub(r.lastAttempt) >= interval {
		r.start()
	}
}

// problem describes why the last fetch failed, or returns "" if it succeeded.
func (r *keyring) problem() string {
	r.mu.Lock()
	defer r.mu.Unlock()
	switch {
	case r.err == nil:
		return ""
	case r.validKeys() == nil:
		return "has no keys, so its tokens cannot be validated: " + r.err.Error()
	}
	return "failed to provide keys; the keys fetched at " + r.fetched.UTC().Format(time.RFC3339) + " remain valid for one day: " + r.err.Error()
}
