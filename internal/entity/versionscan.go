package entity

import (
	"context"
	"errors"
	"maps"
	"sync"
	"time"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/event"
)

// ErrMoreEvents is the error of a call to Log.Versions that has returned before the end of the topic.
var ErrMoreEvents = errors.New("the topic has more events")

// reasonScanning is the error detail "reason" of a check that must be repeated, because its scan has not finished.
const reasonScanning = "versions"

// ScanProgress describes the scan that a check has stopped waiting for, or returns "" if err has another cause.
func ScanProgress(err error) string {
	if errs.CodeOf(err) != errs.Unavailable || errs.As(err).Details["reason"] != reasonScanning {
		return ""
	}
	details := errs.As(err).Details
	return "the scan of entity kind " + details["kind"] + ": " + details["events"] + " events are checked"
}

// eventVersion identifies an event type at one schema version.
type eventVersion struct {
	typ     string
	version uint32
}

// versionSet maps each version in a topic to whether a handler has produced such an event.
type versionSet map[eventVersion]bool

// add records an encoded event with its type and version.
func (s versionSet) add(typ []byte, version uint32, e []byte) {
	if !s[eventVersion{string(typ), version}] { // this lookup does not allocate
		s[eventVersion{string(typ), version}] = event.HasCausationID(e)
	}
}

// scanResult is the immutable result of a scan up to a position.
type scanResult struct {
	seen     versionSet
	position string
	events   uint64    // the number that this process has read
	caughtUp time.Time // when the scan last reached the end of the topic
	isBehind bool      // the next step is due at once
}

// versionScan is a resumable scan of a topic. Any goroutine may take its next step.
type versionScan struct {
	// isInherited is set if the scan continues that of a peer or an earlier process.
	isInherited bool
	stepping    chan struct{} // full during a step

	mu     sync.Mutex
	latest scanResult
}

func newVersionScan() *versionScan {
	return &versionScan{stepping: make(chan struct{}, 1), latest: scanResult{seen: versionSet{}, isBehind: true}}
}

func (s *versionScan) result() scanResult {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.latest
}

// step continues the scan. After a nil error, the result includes every event that was stored before the call.
func (s *versionScan) step(ctx context.Context, log Log, topic string) error {
	select {
	case s.stepping <- struct{}{}:
		defer func() { <-s.stepping }()
	case <-ctx.Done():
		return ctx.Err()
	}
	r := s.result()
	r.seen = maps.Clone(r.seen)
	reached, err := log.Versions(ctx, topic, r.position, func(typ []byte, version uint32, e []byte) {
		r.events++
		r.seen.add(typ, version, e)
	})
	r.position = reached
	r.isBehind = errors.Is(err, ErrMoreEvents) || err != nil && ctx.Err() != nil
	if err == nil {
		r.caughtUp = time.Now()
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.latest = r
	return err
}
