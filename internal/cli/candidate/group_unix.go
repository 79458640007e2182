//go:build unix

package candidate

import (
	"os"
	"syscall"
)

// terminateGroup asks the process group of p to exit, if it still exists.
func terminateGroup(p *os.Process) { _ = syscall.Kill(-p.Pid, syscall.SIGTERM) }

// killGroup kills the process group of p, if it still exists.
func killGroup(p *os.Process) { _ = syscall.Kill(-p.Pid, syscall.SIGKILL) }
