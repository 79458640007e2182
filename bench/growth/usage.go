//go:build linux

package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"time"

	"golang.org/x/sys/unix"
)

// usage is the work of a node. The bytes are those of system calls, so they include sockets and the page cache.
type usage struct {
	CPU           time.Duration
	Read, Written int64
}

func (u usage) minus(v usage) usage {
	return usage{u.CPU - v.CPU, u.Read - v.Read, u.Written - v.Written}
}

// usage returns the total of the node's processes.
func (n *node) usage() (usage, error) {
	var cpu unix.Timespec
	clock := ^int32(n.process.Pid)<<3 | 2 // as clock_getcpuclockid computes it
	cpuErr := unix.ClockGettime(clock, &cpu)
	read, readErr := n.counter("io", "rchar")
	written, writeErr := n.counter("io", "wchar")
	total := usage{n.ended.CPU + time.Duration(cpu.Nano()), n.ended.Read + read, n.ended.Written + written}
	return total, errors.Join(cpuErr, readErr, writeErr)
}

// takePeak returns the largest resident size, in bytes, since the process started or since the last call.
func (n *node) takePeak() (int64, error) {
	kib, err := n.counter("status", "VmHWM")
	if err != nil {
		return 0, err
	}
	const resetPeak = "5"
	return kib << 10, os.WriteFile(n.procFile("clear_refs"), []byte(resetPeak), 0)
}

func (n *node) procFile(name string) string { return fmt.Sprintf("/proc/%d/%s", n.process.Pid, name) }

func (n *node) counter(file, name string) (value int64, err error) {
	text, err := os.ReadFile(n.procFile(file))
	if err != nil {
		return 0, fmt.Errorf("the node has exited; see %s/log: %w", n.dir, err)
	}
	_, rest, _ := strings.Cut(string(text), name+":")
	_, err = fmt.Sscan(rest, &value)
	return value, err
}

// settle waits until the node uses less than a fifth of a core, so that a measurement includes deferred work.
func (n *node) settle(ctx context.Context) error {
	const interval = 500 * time.Millisecond
	return until(ctx, func() (bool, error) {
		before, err := n.usage()
		if err != nil {
			return false, err
		}
		time.Sleep(interval)
		after, err := n.usage()
		return after.minus(before).CPU < interval/5, err
	})
}
