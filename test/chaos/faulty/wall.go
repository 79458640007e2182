package main

import (
	"sync"
	"time"
	"unsafe"

	"github.com/gesta-db/gesta/internal/clock"
)

// wall is a clock that can be set wrong, as machines' are: what it says of the date is moved, and what it says of how much time has
// passed is not. Go keeps both in one time.Time.
type wall struct {
	mu     sync.Mutex
	ahead  time.Duration
	gains  float64   // seconds a second
	gained time.Time // since when
}

var _ clock.Clock = (*wall)(nil)

// Now is the machine's time, moved.
func (w *wall) Now() time.Time {
	now := time.Now()
	w.mu.Lock()
	defer w.mu.Unlock()
	return dated(now, w.aheadAt(now))
}

func (w *wall) aheadAt(now time.Time) time.Duration {
	return w.ahead + time.Duration(w.gains*float64(now.Sub(w.gained)))
}

// set puts the clock ahead by d, at once.
func (w *wall) set(d time.Duration) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.ahead, w.gains = d, 0
}

// drift lets it gain from now on.
func (w *wall) drift(gains float64) {
	now := time.Now()
	w.mu.Lock()
	defer w.mu.Unlock()
	w.ahead, w.gained, w.gains = w.aheadAt(now), now, gains
}

// Where a time.Time with a monotonic reading has its seconds: see the type's definition.
const (
	secondsAt = 30
	nanosMask = 1<<secondsAt - 1
)

// dated gives t another date and leaves its monotonic reading alone, which package time does for nobody.
func dated(t time.Time, by time.Duration) time.Time {
	moved := t
	bits := (*uint64)(unsafe.Pointer(&moved))
	nanos := int64(*bits&nanosMask) + int64(by%time.Second)
	seconds := int64(by / time.Second)
	if nanos < 0 {
		nanos, seconds = nanos+int64(time.Second), seconds-1
	} else if nanos >= int64(time.Second) {
		nanos, seconds = nanos-int64(time.Second), seconds+1
	}
	*bits = (*bits>>secondsAt+uint64(seconds))<<secondsAt | uint64(nanos)
	return moved
}
