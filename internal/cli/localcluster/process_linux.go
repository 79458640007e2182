package localcluster

import "syscall"

// apart puts a process into a group of its own, and has the system kill it when this one is gone.
func apart() *syscall.SysProcAttr {
	return &syscall.SysProcAttr{Setpgid: true, Pdeathsig: syscall.SIGKILL}
}
