package process

import (
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"
)

// tick is the unit of CPU time under /proc.
const tick = 10 * time.Millisecond

// OwnCPU returns the CPU time that a process has used, excluding its children. It returns 0 on systems without /proc.
func OwnCPU(pid int) time.Duration { return threadCPU(pid) }

// CPU returns the CPU time that a process and its children have used. It returns 0 on systems without /proc.
func CPU(pid int) time.Duration {
	total := threadCPU(pid) + exitedChildrenCPU(pid)
	for _, child := range children(pid) {
		total += threadCPU(child) + exitedChildrenCPU(child)
	}
	return total
}

// children returns the children of a process. It avoids scanning all of /proc, which with hundreds of busy processes
// would take longer than the measurement.
func children(pid int) []int {
	var all []int
	threads, _ := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/children", pid))
	for _, name := range threads {
		b, err := os.ReadFile(name)
		if err != nil {
			continue // the thread has exited
		}
		for _, field := range strings.Fields(string(b)) {
			if child, err := strconv.Atoi(field); err == nil {
				all = append(all, child)
			}
		}
	}
	return all
}

// threadCPU returns the CPU time of a process's threads. It prefers the nanoseconds in schedstat, because in ticks
// hundreds of lightly loaded processes would all round to zero.
func threadCPU(pid int) time.Duration {
	total := time.Duration(0)
	threads, _ := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/schedstat", pid))
	for _, name := range threads {
		b, err := os.ReadFile(name)
		if err != nil {
			continue // the thread has exited
		}
		first, _, _ := strings.Cut(string(b), " ")
		n, _ := strconv.ParseInt(first, 10, 64)
		total += time.Duration(n)
	}
	if total == 0 {
		return ticks(pid, 11)
	}
	return total
}

// exitedChildrenCPU returns the CPU time of the children that have exited.
func exitedChildrenCPU(pid int) time.Duration { return ticks(pid, 13) }

// stat returns the fields of /proc/PID/stat, starting with the state (field 3 in proc(5)).
func stat(pid int) []string {
	b, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
	if err != nil {
		return nil
	}
	s := string(b)
	return strings.Fields(s[strings.LastIndexByte(s, ')')+1:])
}

// ticks sums two fields of stat: user and system time.
func ticks(pid, at int) time.Duration {
	f := stat(pid)
	if len(f) < at+2 {
		return 0
	}
	user, _ := strconv.ParseInt(f[at], 10, 64)
	system, _ := strconv.ParseInt(f[at+1], 10, 64)
	return time.Duration(user+system) * tick
}

// RSS returns a process's resident memory in bytes, or 0 on systems without /proc.
func RSS(pid int) int64 { return status(pid, "VmRSS:") }

// AnonRSS returns the resident memory that is not backed by files, and that the kernel therefore cannot reclaim.
func AnonRSS(pid int) int64 { return status(pid, "RssAnon:") }

// status returns a size from /proc/PID/status in bytes.
func status(pid int, name string) int64 {
	b, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid))
	if err != nil {
		return 0
	}
	for line := range strings.Lines(string(b)) {
		if rest, ok := strings.CutPrefix(line, name); ok {
			kib, _ := strconv.ParseInt(strings.TrimSuffix(strings.TrimSpace(rest), " kB"), 10, 64)
			return kib << 10
		}
	}
	return 0
}
