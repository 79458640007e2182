package job

import (
	"bytes"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
)

// sysProcAttr starts a program in its own process group. If this process is killed, the kernel sends the program
// SIGTERM, which unlike SIGKILL lets it stop its own children.
func sysProcAttr() *syscall.SysProcAttr {
	return &syscall.SysProcAttr{Setpgid: true, Pdeathsig: syscall.SIGTERM}
}

// hasOnlyZombies reports whether a process group consists of processes that have exited but have not been reaped. In a
// container whose first process is "sleep infinity", orphans remain in that state forever.
func hasOnlyZombies(group int) bool {
	files, _ := filepath.Glob("/proc/[0-9]*/stat") // the pattern is valid
	found := false
	for _, file := range files {
		stat, _ := os.ReadFile(file) // empty if the process is gone
		// The format is "PID (NAME) STATE PARENT GROUP …", and the name can contain any character.
		fields := strings.Fields(string(stat[bytes.LastIndexByte(stat, ')')+1:]))
		if len(fields) < 3 || fields[2] != strconv.Itoa(group) {
			continue
		}
		if fields[0] != "Z" {
			return false
		}
		found = true
	}
	return found
}
