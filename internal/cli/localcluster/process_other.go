//go:build !unix

package localcluster

import "syscall"

// SysProcAttr returns nil, because this system has no process groups.
func SysProcAttr() *syscall.SysProcAttr { return nil }
