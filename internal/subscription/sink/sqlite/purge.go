package sqlite

import (
	"context"
	"database/sql"
	"os"
	"slices"
	"sync"
	"time"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/subscription"
)

// The contents of deleted rows remain in free pages, in the unused space of other pages, and in the write-ahead log.
// The pragma secure_delete misses the copies that page splits leave behind, and those from before it was enabled. A
// file is therefore purged after an erasure: vacuumed, and its log truncated. The transaction that deletes the rows
// creates the table gesta_purge and the purge drops it, so that a pending purge survives a restart.

const (
	requestPurge   = "create table if not exists gesta_purge (unused integer) strict"
	isPurgePending = "select exists (select 1 from sqlite_schema where name = 'gesta_purge')"
	// A purge blocks the file's writers. The pause after it is purgePauseFactor times its duration, and at least
	// minPurgePause.
	purgePauseFactor = 20
	minPurgePause    = time.Second
)

// erasingKey is the context key that makes session.Commit request a purge.
type erasingKey struct{}

// ErasingIfRemoves returns a context whose transactions request a purge, if one of the events deletes a stream.
func ErasingIfRemoves(ctx context.Context, events []subscription.Event) context.Context {
	if slices.ContainsFunc(events, func(e subscription.Event) bool { return e.Removes() }) {
		return context.WithValue(ctx, erasingKey{}, true)
	}
	return ctx
}

// Commit writes a batch, and purges the file afterwards if the batch deletes a stream.
func (s *TxSink) Commit(ctx context.Context, lane subscription.Lane, known subscription.Row, next []byte, events []subscription.Event) error {
	return s.Sink.Commit(ErasingIfRemoves(ctx, events), lane, known, next, events)
}

// purger purges one file in the background.
type purger struct {
	file      *file
	requested chan struct{}
	cancel    context.CancelFunc
	done      sync.WaitGroup
	// vacuumed is set if only the log remains to be truncated. It is guarded by holding the file's connection.
	vacuumed bool
}

// startPurger starts a purger, which first completes any purge that was pending when the file was last closed.
func startPurger(f *file) *purger {
	ctx, cancel := context.WithCancel(context.Background())
	p := &purger{file: f, requested: make(chan struct{}, 1), cancel: cancel}
	if _, err := os.Stat(f.path); err == nil {
		p.wake()
	}
	p.done.Go(func() {
		defer errs.Contain(context.Background()) // the file belongs to no single subscription
		p.run(ctx)
	})
	return p
}

// stop interrupts the purger and waits for it.
func (p *purger) stop() {
	p.cancel()
	p.done.Wait()
}

// request records in a transaction that the file must be purged.
func (p *purger) request(ctx context.Context, tx *sql.Tx) error {
	p.vacuumed = false
	p.wake() // the purge waits for the transaction's connection
	_, err := tx.ExecContext(ctx, requestPurge)
	return err
}

func (p *purger) wake() {
	select {
	case p.requested <- struct{}{}:
	default:
	}
}

// run purges the file whenever that is requested, until ctx is done. It retries after a failure, which erasure receipts
// report as a pending purge.
func (p *purger) run(ctx context.Context) {
	for {
		select {
		case <-p.requested:
		case <-ctx.Done():
			return
		}
		blocked, complete := p.purge(ctx)
		if !complete {
			p.wake()
		} else if blocked == 0 {
			continue
		}
		select {
		case <-time.After(max(purgePauseFactor*blocked, minPurgePause)):
		case <-ctx.Done():
			return
		}
	}
}

// purge makes one attempt at a pending purge. It returns how long it blocked writers, and reports whether no purge is
// pending any more.
func (p *purger) purge(ctx context.Context) (blocked time.Duration, complete bool) {
	c, err := p.file.connect(ctx)
	if err != nil {
		return 0, false
	}
	defer c.Close()
	var pending bool
	if err := c.QueryRowContext(ctx, isPurgePending).Scan(&pending); err != nil || !pending {
		return 0, err == nil
	}
	began := time.Now()
	if !p.vacuumed {
		_, err = c.ExecContext(ctx, "vacuum")
		p.vacuumed = err == nil
	}
	if complete = p.vacuumed && tryTruncateWAL(ctx, c); complete {
		_, err = c.ExecContext(ctx, "drop table gesta_purge")
	}
	return time.Since(began), complete && err == nil
}

// tryTruncateWAL checkpoints and truncates the write-ahead log, and reports whether it succeeded. It waits only briefly
// for readers, because writers are blocked meanwhile.
func tryTruncateWAL(ctx context.Context, c *sql.Conn) bool {
	defer func() { _, _ = c.ExecContext(context.WithoutCancel(ctx), "pragma "+busyTimeout) }()
	if _, err := c.ExecContext(ctx, "pragma busy_timeout(100)"); err != nil {
		return false
	}
	var busy, frames, copied int
	return c.QueryRowContext(ctx, "pragma wal_checkpoint(truncate)").Scan(&busy, &frames, &copied) == nil && busy == 0
}
