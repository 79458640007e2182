// Package longlock provides a mutex that may be held while waiting for the network or a timer.
//
// A goroutine that waits for a sync.Mutex stops the clock of a test in virtual time (testing/synctest), so the holder
// would never get its response. One that waits for this mutex does not.
package longlock

import "sync"

// Mutex is a mutual exclusion lock. Its zero value is unlocked.
type Mutex struct {
	once sync.Once
	held chan struct{}
}

// Lock blocks until the caller holds the mutex.
func (m *Mutex) Lock() {
	m.once.Do(func() { m.held = make(chan struct{}, 1) })
	m.held <- struct{}{}
}

// Unlock releases the mutex, which must be locked.
func (m *Mutex) Unlock() {
	select {
	case <-m.held:
	default:
		panic("longlock: unlock of an unlocked mutex")
	}
}
