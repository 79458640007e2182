package vfs

import (
	"errors"
	"syscall"
	"time"
)

const (
	// openRetryTimeout is how long an open waits for a free file descriptor. Clients that opened too many connections
	// eventually leave, whereas a log that failed immediately would stop permanently.
	openRetryTimeout  = 30 * time.Second
	openRetryInterval = 50 * time.Millisecond
)

// retryOnFileLimit retries open while the process or the system has too many open files. Such a failure has no effect
// on the disk.
func retryOnFileLimit(open func() error) error {
	for until := time.Now().Add(openRetryTimeout); ; time.Sleep(openRetryInterval) {
		err := open()
		if !errors.Is(err, syscall.EMFILE) && !errors.Is(err, syscall.ENFILE) || time.Now().After(until) {
			return err
		}
	}
}
