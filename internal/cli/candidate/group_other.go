//go:build !unix

package candidate

import "os"

// terminateGroup kills p, because this system has no termination signal.
func terminateGroup(p *os.Process) { killGroup(p) }

// killGroup kills p, if it still exists. This system has no process groups.
func killGroup(p *os.Process) { _ = p.Kill() }
