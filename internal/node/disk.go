package node

import (
	"context"
	"fmt"
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/gesta-db/gesta/internal/errs"
	"github.com/gesta-db/gesta/internal/gateway"
	"github.com/gesta-db/gesta/internal/limits"
	"github.com/gesta-db/gesta/internal/vfs"
)

// pollInterval is how often free disk space and readiness are checked. The default of min_free_disk depends on it.
const lookEvery = 500 * time.Millisecond

// minStartupSpace is an upper bound on the bytes written while the log is opened: the index's manifest and log, the
// Raft term and vote, and any files that are rewritten.
const openingSpace = 16 * limits.MiB

// awaitSpace blocks until the disk has enough free space to open the log, or ctx is done.
func (n *Node) awaitSpace(ctx context.Context, fs vfs.FS) error {
	tick := time.NewTicker(lookEvery)
	defer tick.Stop()
	for waited := false; ; waited = true {
		free, err := fs.Free(n.config.Data)
		if err != nil || free >= openingSpace { // if free space is unknown, let the open succeed or fail
			n.starting.waits.Store(nil)
			return nil
		}
		if !waited {
			why := fmt.Sprintf("the volume of %s is full; free up disk space and the node resumes automatically", n.config.Data)
			n.starting.waits.Store(&why)
			n.log.Error("cannot open the log: "+why, "free", roughSize(free), "needed", sizeText(openingSpace))
		}
		select {
		case <-tick.C:
		case <-ctx.Done():
			return errs.New(errs.NoSpace, "the volume of %s is full; free up disk space and restart the node", n.config.Data).With("dir", n.config.Data)
		}
	}
}

// diskMonitor causes appends to be rejected while free space on the data volume is below min_free_disk.
type diskWatch struct {
	fs     vfs.FS
	dir    string
	floor  uint64
	gate   *gateway.Gateway
	low    func(*errs.Error) // transfers leadership and rejects the remaining appends; if nil, the gateway rejects them
	log    *slog.Logger
	last   atomic.Pointer[gateway.Disk]
	below  bool
	failed bool
}

// poll checks free space once. To avoid flapping, appends resume only when free space exceeds the minimum by one
// sixteenth.
func (w *diskWatch) look() {
	free, err := w.fs.Free(w.dir)
	if err != nil {
		if !w.failed {
			w.log.Warn("cannot determine free disk space; appends are accepted until the disk is full", "error", err)
		}
		w.failed = true
		return
	}
	w.failed = false
	d := gateway.Disk{Free: free, Floor: w.floor}
	w.last.Store(&d)
	w.gate.SetDisk(d)
	switch {
	case free < w.floor:
		w.refuse(free)
	case w.below && free >= w.floor+w.floor/16:
		w.below = false
		w.tell(nil)
		w.log.Info("free disk space recovered; accepting appends again", "free", roughSize(free))
	}
}

func (w *diskWatch) refuse(free uint64) {
	w.tell(errs.New(errs.NoSpace, "only %d MiB is free on the volume of %s, less than min_free_disk (%d MiB); free up disk space and appends resume automatically", free>>20, w.dir, w.floor>>20).With("dir", w.dir))
	if !w.below {
		w.log.Error("disk is nearly full; rejecting appends until space is freed", "free", roughSize(free), "floor", sizeText(int64(w.floor)))
	}
	w.below = true
}

func (w *diskWatch) tell(why *errs.Error) {
	if w.low != nil {
		w.low(why)
		return
	}
	w.gate.Refuse(why)
}

func (w *diskWatch) disk() gateway.Disk {
	if d := w.last.Load(); d != nil {
		return *d
	}
	return gateway.Disk{Floor: w.floor}
}
