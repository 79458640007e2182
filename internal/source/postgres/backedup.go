package postgres

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/gesta-db/gesta/internal/base/retry"
)

// With confirm: backed_up, the slot stays at a position that a backup contains. A cluster that is restored from that
// backup finds the slot at or before its checkpoint, and the server sends the lost changes again.

const (
	backupPollInterval = time.Second
	// maxAwaitingBackup limits the positions that are remembered while no backup runs.
	maxAwaitingBackup = 64
	// backupWarningDelay is how long a position may wait for a backup before the status has a warning.
	backupWarningDelay = 2 * time.Minute
)

// backupGate delays the confirmation of positions until a backup contains them.
type backupGate struct {
	committed atomic.Uint64 // the newest position that is committed to the log
	stalled   atomic.Bool

	// These fields are used only by advance.
	seen    LSN // the value of committed at the previous call
	waiting []awaitingBackup
}

// awaitingBackup is a position that may be confirmed once a backup contains the log up to an offset.
type awaitingBackup struct {
	at     LSN
	offset uint64
	since  time.Time
}

// commit records a position that is committed to the log.
func (g *backupGate) commit(at LSN) {
	for was := g.committed.Load(); uint64(at) > was && !g.committed.CompareAndSwap(was, uint64(at)); {
		was = g.committed.Load()
	}
}

// advance returns the position that may be confirmed now, or 0 if there is no new one. progress is
// source.Environment.BackedUp.
func (g *backupGate) advance(now time.Time, progress func() (checkpoint, backedUp uint64, err error)) (confirm LSN) {
	at := LSN(g.committed.Load()) // read first, so that the checkpoint includes it
	checkpoint, backedUp, err := progress()
	if err != nil {
		return 0 // the worker reports problems with the log
	}
	if at > g.seen {
		g.seen, g.waiting = at, append(g.waiting[:min(len(g.waiting), maxAwaitingBackup-1)], awaitingBackup{at, checkpoint, now})
	}
	for len(g.waiting) > 0 && g.waiting[0].offset <= backedUp {
		confirm, g.waiting = g.waiting[0].at, g.waiting[1:]
	}
	g.stalled.Store(len(g.waiting) > 0 && now.Sub(g.waiting[0].since) >= backupWarningDelay)
	return confirm
}

// warnings returns the gate's part of the feed's status.
func (g *backupGate) warnings() []string {
	if !g.stalled.Load() {
		return nil
	}
	return []string{"the database retains WAL because the source has confirm: backed_up and no backup contains its changes yet; see `gesta backup status`"}
}

// confirmBackedUp confirms positions to the server as the backup reaches them, until ctx is done.
func (f *feed) confirmBackedUp(ctx context.Context, st *stream) {
	for retry.Sleep(ctx, backupPollInterval) == nil {
		st.confirm(f.backup.advance(time.Now(), f.connector.backedUp))
	}
}
