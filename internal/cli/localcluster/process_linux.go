package localcluster

import "syscall"

// SysProcAttr starts a process in its own process group, and has the kernel kill it when the parent exits.
func SysProcAttr() *syscall.SysProcAttr {
	return &syscall.SysProcAttr{Setpgid: true, Pdeathsig: syscall.SIGKILL}
}
