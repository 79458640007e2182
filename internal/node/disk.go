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

// lookEvery is how often the disk and the node's readiness are looked at: see the reason of min_free_disk.
const lookEvery = 500 * time.Millisecond

// openingSpace is what opening the log writes at most: the manifest and log of the index, term and vote, what is renewed.
const openingSpace = 16 * limits.MiB

// awaitSpace waits while the disk is too full for the log to be opened.
func (n *Node) awaitSpace(ctx context.Context, fs vfs.FS) error {
	tick := time.NewTicker(lookEvery)
	defer tick.Stop()
	for waited := false; ; waited = true {
		free, err := fs.Free(n.config.Data)
		if err != nil || free >= openingSpace { // where free space cannot be known, opening will show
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

// diskWatch refuses appends while the volume is below its floor.
type diskWatch struct {
	fs     vfs.FS
	dir    string
	floor  uint64
	gate   *gateway.Gateway
	low    func(*errs.Error) // hands over what is led here, and refuses what stays; nil: the gate refuses
	log    *slog.Logger
	last   atomic.Pointer[gateway.Disk]
	below  bool
	failed bool
}

// look looks once. To go up again there must be a sixteenth more than the floor, so that the node does not waver at it.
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
