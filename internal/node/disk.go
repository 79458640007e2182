package node

import (
	"context"
	"fmt"
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/limits"
	"github.com/gesta-db/gesta/internal/base/vfs"
	"github.com/gesta-db/gesta/internal/gateway"
	"github.com/gesta-db/gesta/internal/health"
)

// pollInterval is how often free disk space and readiness are checked. The default of min_free_disk depends on it.
const pollInterval = 500 * time.Millisecond

// minStartupSpace is an upper bound on the bytes written while the log is opened: the index's manifest and log, the
// Raft term and vote, and any files that are rewritten.
const minStartupSpace = 16 * limits.MiB

// awaitSpace blocks until the disk has enough free space to open the log, or ctx is done.
func (n *Node) awaitSpace(ctx context.Context, fs vfs.FS) error {
	tick := time.NewTicker(pollInterval)
	defer tick.Stop()
	for waited := false; ; waited = true {
		free, err := fs.Free(n.config.Data)
		if err != nil || free >= minStartupSpace { // if free space is unknown, let the open succeed or fail
			n.starting.waitReason.Store(nil)
			return nil
		}
		if !waited {
			reason := fmt.Sprintf("the volume of %s is full; free up disk space and the node resumes automatically", n.config.Data)
			n.starting.waitReason.Store(&reason)
			n.log.Error("cannot open the log: "+reason, "free", approxSizeText(free), "needed", sizeText(minStartupSpace))
		}
		select {
		case <-tick.C:
		case <-ctx.Done():
			return errs.New(errs.NoSpace, "the volume of %s is full; free up disk space and restart the node", n.config.Data).With("dir", n.config.Data)
		}
	}
}

// diskMonitor causes appends to be rejected while free space on the data volume is below min_free_disk.
type diskMonitor struct {
	fs      vfs.FS
	dir     string
	minFree uint64
	gateway *gateway.Gateway
	low     func(*errs.Error) // transfers leadership and rejects the remaining appends; if nil, the gateway rejects them
	log     *slog.Logger
	last    atomic.Pointer[gateway.Disk]
	below   atomic.Bool
	failed  bool
	// logLost is set while the only copy of a log writes to a file that is no longer in the data directory.
	logLost atomic.Bool
	fenced  bool // appends are rejected because of logLost

	forecast diskForecast
}

// poll checks free space once. To avoid flapping, appends resume only when free space exceeds the minimum by one
// sixteenth.
func (m *diskMonitor) poll() {
	m.updateFence()
	if m.fenced {
		return
	}
	free, err := m.fs.Free(m.dir)
	if err != nil {
		if !m.failed {
			m.log.Warn("cannot determine free disk space; appends are accepted until the disk is full", "error", err)
		}
		m.failed = true
		return
	}
	m.failed = false
	d := gateway.Disk{Free: free, Floor: m.minFree, Total: vfs.Capacity(m.fs, m.dir)}
	m.last.Store(&d)
	m.forecast.record(time.Now(), float64(free-min(free, m.minFree)))
	m.gateway.SetDisk(d)
	switch {
	case free < m.minFree:
		m.rejectAppends(free)
	case m.below.Load() && free >= m.minFree+m.minFree/16:
		m.below.Store(false)
		m.setLowSpace(nil)
		m.log.Info("free disk space recovered; accepting appends again", "free", approxSizeText(free))
	}
}

// updateFence makes the node reject the appends that a restart would lose.
func (m *diskMonitor) updateFence() {
	lost := m.logLost.Load()
	if lost == m.fenced {
		return
	}
	m.fenced = lost
	if !lost {
		m.gateway.RejectAppends(nil)
		return
	}
	m.log.Error("log files were deleted or moved; rejecting appends", "data", m.dir)
	m.gateway.RejectAppends(errs.New(errs.Unavailable,
		"log files in %s were deleted or moved, so a restart would lose new events; see gesta status", m.dir))
}

func (m *diskMonitor) rejectAppends(free uint64) {
	m.setLowSpace(errs.New(errs.NoSpace, "only %d MiB is free on the volume of %s, less than min_free_disk (%d MiB); free up disk space and appends resume automatically", free>>20, m.dir, m.minFree>>20).With("dir", m.dir))
	if !m.below.Swap(true) {
		m.log.Error("disk is nearly full; rejecting appends until space is freed", "free", approxSizeText(free), "floor", sizeText(int64(m.minFree)))
	}
}

func (m *diskMonitor) setLowSpace(reason *errs.Error) {
	if m.low != nil {
		m.low(reason)
		return
	}
	m.gateway.RejectAppends(reason)
}

func (m *diskMonitor) disk() gateway.Disk {
	if d := m.last.Load(); d != nil {
		return *d
	}
	return gateway.Disk{Floor: m.minFree}
}

// problems reports a disk that is below min_free_disk, is within twice that, or will reach it soon.
func (m *diskMonitor) problems(node string) []health.Problem {
	d := m.last.Load()
	if d == nil {
		return nil
	}
	if d.Free >= 2*m.minFree {
		return m.fillingProblems(node, d.Free)
	}
	code := health.DiskLow
	if m.below.Load() {
		code = health.DiskFull
	}
	return []health.Problem{{Code: code, Subject: node, Cause: fmt.Sprintf("only %s is free on the volume of %s; the node stops leading and accepting appends below min_free_disk (%s)",
		approxSizeText(d.Free), m.dir, sizeText(int64(m.minFree)))}}
}

// fillingProblems reports a disk whose growth will reach min_free_disk soon.
func (m *diskMonitor) fillingProblems(node string, free uint64) []health.Problem {
	rate := m.forecast.fillRate()
	if rate == 0 {
		return nil
	}
	hours := float64(free-m.minFree) / rate
	left := fmt.Sprintf("%.1f hours", hours)
	if hours >= 2*hoursPerDay {
		left = fmt.Sprintf("%.0f days", hours/hoursPerDay)
	}
	cause := fmt.Sprintf("the volume of %s has %s free and fills by %s a day; it will reach min_free_disk in about %s",
		m.dir, approxSizeText(free), approxSizeText(uint64(rate*hoursPerDay)), left)
	return []health.Problem{{Code: health.DiskFilling, Subject: node, Cause: cause}}
}
