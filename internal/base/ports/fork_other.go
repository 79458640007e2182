//go:build !linux

package ports

// preventFork does nothing here. On some systems the net package takes syscall.ForkLock itself, and taking it twice
// could deadlock.
func preventFork() (allow func()) { return func() {} }
