//go:build unix

package localcluster

import (
	"fmt"
	"syscall"
)

// Freeze suspends a node's process if on is true, and resumes it otherwise.
func (f *Fleet) Freeze(n *Node, on bool) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	if n.process == nil {
		return fmt.Errorf("%s is not running", n.ID)
	}
	if on {
		return n.process.Process.Signal(syscall.SIGSTOP)
	}
	return n.process.Process.Signal(syscall.SIGCONT)
}
