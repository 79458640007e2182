//go:build unix && !linux

package localcluster

import "syscall"

// SysProcAttr starts a process in its own process group.
func SysProcAttr() *syscall.SysProcAttr { return &syscall.SysProcAttr{Setpgid: true} }
