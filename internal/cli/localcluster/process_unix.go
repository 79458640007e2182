//go:build unix && !linux

package localcluster

import "syscall"

// sysProcAttr starts a process in its own process group.
func sysProcAttr() *syscall.SysProcAttr { return &syscall.SysProcAttr{Setpgid: true} }
