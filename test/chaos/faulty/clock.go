package main

import (
	"sync"
	"time"
	"unsafe"

	"github.com/gesta-db/gesta/internal/base/clock"
)

// skewedClock is a clock whose wall time can be offset while its monotonic time stays correct, as on a machine whose
// clock is set wrong. A time.Time holds both readings.
type skewedClock struct {
	mu         sync.Mutex
	offset     time.Duration
	driftRate  float64   // seconds gained per second
	driftStart time.Time // when the drift started
}

var _ clock.Clock = (*skewedClock)(nil)

// Now returns the machine's time with the offset applied to the wall reading.
func (w *skewedClock) Now() time.Time {
	now := time.Now()
	w.mu.Lock()
	defer w.mu.Unlock()
	return shiftWall(now, w.offsetAt(now))
}

func (w *skewedClock) offsetAt(now time.Time) time.Duration {
	return w.offset + time.Duration(w.driftRate*float64(now.Sub(w.driftStart)))
}

// set offsets the clock by d and stops any drift.
func (w *skewedClock) set(d time.Duration) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.offset, w.driftRate = d, 0
}

// drift makes the clock gain the given number of seconds per second from now on.
func (w *skewedClock) drift(rate float64) {
	now := time.Now()
	w.mu.Lock()
	defer w.mu.Unlock()
	w.offset, w.driftStart, w.driftRate = w.offsetAt(now), now, rate
}

// These constants describe the bit layout of a time.Time that has a monotonic reading. See the definition of time.Time.
const (
	secondsAt = 30
	nanosMask = 1<<secondsAt - 1
)

// shiftWall shifts t's wall reading and keeps its monotonic reading, which package time has no API for.
func shiftWall(t time.Time, by time.Duration) time.Time {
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
