package ports

import "syscall"

// preventFork delays the creation of child processes until allow is called.
func preventFork() (allow func()) {
	syscall.ForkLock.RLock()
	return syscall.ForkLock.RUnlock
}
