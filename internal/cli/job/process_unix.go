//go:build unix && !linux

package job

import "syscall"

// sysProcAttr starts a program in its own process group.
func sysProcAttr() *syscall.SysProcAttr { return &syscall.SysProcAttr{Setpgid: true} }

// hasOnlyZombies returns false, because this system reaps orphans promptly.
func hasOnlyZombies(int) bool { return false }
