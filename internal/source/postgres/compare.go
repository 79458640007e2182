package postgres

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/gesta-db/gesta/internal/source"
)

// checkSchema compares the tables with the catalog when that is due. Under a pattern, it looks for new and dropped
// tables at every call.
func (w *watcher) checkSchema(ctx context.Context) error {
	start := time.Now()
	due, candidates := time.Since(w.compared) >= w.connector.tablesInterval, ""
	if w.connector.hasPatterns() {
		all, err := w.sql.query(ctx, candidatesDigestSQL)
		if err != nil {
			return err
		}
		candidates = all[0][0]
	}
	if due || candidates != w.candidates {
		if postponed, err := w.compareSelection(ctx); postponed || err != nil {
			return err
		}
		w.candidates = candidates
	}
	if due {
		w.compared = time.Now()
		if err := w.compare(ctx); err != nil {
			return err
		}
		w.checked.Store(&start)
	}
	if w.requested.Load() == 0 { // the snapshotter requests the first definitions
		return nil
	}
	return w.requestDefinitions(ctx, w.sql)
}

// compareSelection returns a restartError if tables have been created or dropped, or have gained or lost their replica
// identity. Under a pattern, that is routine: the error wraps source.ErrReopen, and the restart is postponed as long as
// it would waste work or the next feed would have to wait for a lock.
func (w *watcher) compareSelection(ctx context.Context) (postponed bool, err error) {
	now, err := w.selectTables(ctx, w.sql)
	if err != nil {
		return false, err
	}
	w.selection = now.selectionWarnings()
	changes, routine := now.changesSince(&w.tableSet)
	switch {
	case len(changes) == 0:
		return false, nil
	case !routine:
		return false, restart(changes, false)
	case w.defined.Load() == 0 || w.keylessSnapshotRunning.Load():
		return true, nil
	}
	if err = w.publishEarly(ctx, now.tables); sqlState(err) == "55P03" {
		w.selection = append(w.selection, strings.Join(changes, "; ")+", but the publication cannot be updated while a table is locked; retrying")
		return true, nil
	}
	return false, restart(changes, true) // the next feed reports any other error
}

// publishEarly updates the source's own publications while the stream is still running. It gives up if a table is
// locked, for example by CREATE INDEX.
func (w *watcher) publishEarly(ctx context.Context, tables []*table) error {
	if w.connector.publications.userManaged {
		return nil
	}
	if _, err := w.sql.run(ctx, "begin; set local lock_timeout = '1500ms'"); err != nil { // long enough to cancel autovacuum
		return err
	}
	err := w.connector.publications.syncTables(ctx, w.sql, tables)
	_, ended := w.sql.run(ctx, "commit")
	return cmp.Or(err, ended)
}

// compare ends the feed if a table needs a new snapshot, which the next feed then takes, or is no longer published.
// It also refreshes the layouts.
func (w *watcher) compare(ctx context.Context) error {
	if err := w.compareStates(ctx); err != nil {
		return err
	}
	if unpublished, err := w.outboxUnpublished(ctx, w.sql); err != nil {
		return err
	} else if unpublished {
		return w.interruptOutbox(ctx)
	}
	if err := w.checkPublished(ctx); err != nil {
		return err
	}
	return w.catalog.refresh(ctx, w.sql, w.names()...)
}

// restartError lists the reasons why tables need a new snapshot.
type restartError []string

func (e restartError) Error() string { return strings.Join(e, "; ") + "; restarting the source" }

// restart returns a restartError. A routine one does not appear in the source's status.
func restart(reasons []string, routine bool) error {
	if routine {
		return fmt.Errorf("%w: %w", restartError(reasons), source.ErrReopen)
	}
	return restartError(reasons)
}

// compareStates returns a restartError if a table needs a new snapshot.
func (w *watcher) compareStates(ctx context.Context) error {
	again, err := w.states.refresh(ctx, w.sql, w.names()...)
	if err != nil {
		return err
	}
	for _, t := range w.tables {
		// The table may have regained its identity since protectUpdates moved it, which compareSelection cannot see.
		if m := w.states.state(t.String()); t.publishesUpdates && m != nil && strings.HasSuffix(m.Published, insertsOnly) {
			again = append(again, t.String()+" was limited to inserts while it had no replica identity")
		}
	}
	if name := w.lost.Load(); name != nil {
		again = append(again, *name+" had changes published under another name or definition")
	}
	if len(again) > 0 {
		return restartError(again)
	}
	return nil
}

// checkPublished stops the source if an existing publication no longer contains a selected table. Table states do not
// show that when the table was published through its schema or its partition root.
func (w *watcher) checkPublished(ctx context.Context) error {
	if !w.connector.publications.userManaged {
		return nil
	}
	published, err := w.connector.publications.members(ctx, w.sql)
	if err != nil {
		return err
	}
	lost := patch{}
	for _, t := range w.tables {
		if published[tableName{t.schema, t.name}] == nil {
			lost[t.String()] = patch{"published": interrupted}
		}
	}
	if len(lost) == 0 {
		return nil
	}
	if err = w.queue.PutAndWait(ctx, source.Batch{ForceCheckpoint: true, Patch: patch{"tables": lost}.Bytes()}); err != nil {
		return err
	}
	return errors.New("a table is no longer in the publication; reconnecting") // the next feed stops unless it was dropped
}
