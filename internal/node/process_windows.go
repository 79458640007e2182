package node

import (
	"syscall"
	"time"
)

// cpuTime returns the user and system CPU time that the process has consumed.
func cpuTime() time.Duration {
	self, err := syscall.GetCurrentProcess()
	if err != nil {
		return 0
	}
	var created, ended, system, user syscall.Filetime
	if syscall.GetProcessTimes(self, &created, &ended, &system, &user) != nil {
		return 0
	}
	return filetimeDuration(system) + filetimeDuration(user)
}

// filetimeDuration converts an interval in units of 100 ns to a time.Duration.
func filetimeDuration(f syscall.Filetime) time.Duration {
	return time.Duration(int64(f.HighDateTime)<<32|int64(f.LowDateTime)) * 100
}

// openFilesLimit returns 0, because Windows has no such limit.
func openFilesLimit() uint64 { return 0 }
