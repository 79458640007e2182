//go:build unix

package localcluster

import (
	"fmt"
	"syscall"
)

// Freeze has a node's process stand still, or go on.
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
