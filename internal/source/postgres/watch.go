package postgres

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/gesta-db/gesta/internal/source"
)

const (
	// watchInterval is the watcher's polling interval. It bounds how long the application's updates can fail after a
	// migration removes a table's key, because a published table without a replica identity rejects updates.
	watchInterval = 2 * time.Second
	// tablesInterval is how often the tables are compared with their states in the checkpoint.
	tablesInterval = 10 * time.Second
	// maxCatalogAge is the number of transactions for which a slot may retain dead catalog rows. At two billion, the
	// database stops accepting writes.
	maxCatalogAge = 500_000_000
)

// watcher monitors and protects the upstream database while a feed is running.
type watcher struct {
	*feed
	sql      session // a separate session, because the feed's is in use
	compared time.Time
	// selection holds the warnings from the latest comparison of the selected tables.
	selection  []string
	candidates string // the value of candidatesDigestSQL before that comparison
}

// watch polls the database until ctx is done or the feed must end.
func (f *feed) watch(ctx context.Context) error {
	f.state.ExpectPoll(0)
	sql, err := f.connector.connect(ctx, nil)
	if err != nil {
		return err
	}
	defer sql.disconnect()
	w := &watcher{feed: f, sql: sql, compared: time.Now(), selection: f.selectionWarnings()}
	tick := time.NewTicker(f.connector.watchInterval)
	defer tick.Stop()
	for {
		if err := w.poll(ctx); err != nil {
			return err
		}
		f.state.ExpectPoll(f.connector.watchInterval)
		for due := false; !due; {
			select {
			case <-ctx.Done():
				return nil
			case <-tick.C:
				due = true
			case task := <-f.watcherTasks:
				if err := task(ctx, sql); err != nil {
					return err
				}
			}
		}
	}
}

// poll runs one round of checks and updates the feed's warnings. An error ends the feed.
func (w *watcher) poll(ctx context.Context) error {
	if w.queue.Stuck(w.connector.stallTimeout) {
		return fmt.Errorf("changes have not been consumed for %s; releasing the replication slot", w.connector.stallTimeout)
	}
	warnings := slices.Concat(w.warnings, w.selection, w.excluded.warnings())
	lost, err := w.protectUpdates(ctx)
	if err != nil {
		return err
	}
	warnings = append(warnings, lost...)
	held, err := w.checkSlot(ctx)
	if err != nil {
		return err
	}
	warnings = append(warnings, held...)
	w.state.Update(func(is *source.FeedStatus) { is.Warnings = warnings })
	return w.checkSchema(ctx)
}

// unidentifiedSQL lists the tables in publication $1 whose updates and deletes fail, because they have no replica
// identity.
const unidentifiedSQL = `select n.nspname, t.relname from pg_publication p join pg_publication_rel r on r.prpubid = p.oid
	join pg_class t on t.oid = r.prrelid join pg_namespace n on n.oid = t.relnamespace
	where p.pubname = $1 and (p.pubupdate or p.pubdelete) and not (` + allHaveIdentitySQL + `)`

// protectUpdates keeps the application's updates from failing. It moves a table that has lost its replica identity to
// the inserts-only publication.
func (w *watcher) protectUpdates(ctx context.Context) (warnings []string, err error) {
	p := w.connector.publications
	all, err := w.sql.query(ctx, unidentifiedSQL, p.name)
	if err != nil {
		return nil, err
	}
	if warnings, err = p.configWarnings(ctx, w.sql, w.server.version, w.connector.outbox); err != nil {
		return nil, err
	}
	for _, row := range all {
		name := quoted(row...)
		move := "alter publication " + quoted(p.name) + " drop table only " + name
		if !p.userManaged {
			_, err = w.sql.run(ctx, move+"; alter publication "+quoted(p.inserts())+" add table only "+name)
		}
		if p.userManaged || err != nil {
			warnings = append(warnings, "updates and deletes on "+name+" fail upstream because the table is published and has no "+
				"usable replica identity. Give it a primary key and the default replica identity, or run immediately: "+move)
		}
	}
	return warnings, nil
}

// slotUsageSQL reads the fields of slotUsage for the slot named $1.
const slotUsageSQL = `select pg_current_wal_flush_lsn(), confirmed_flush_lsn, pg_wal_lsn_diff(pg_current_wal_flush_lsn(), restart_lsn)::bigint,
	age(catalog_xmin), (select sync_state from pg_stat_replication where pid = active_pid),
	greatest(pg_size_bytes(current_setting('max_slot_wal_keep_size')), 0)
	from pg_replication_slots where slot_name = $1 and confirmed_flush_lsn is not null`

// slotUsage describes the data that the database retains for a source's slot.
type slotUsage struct {
	end, confirmed LSN
	wal, age       uint64 // retained WAL in bytes, and the age of catalog_xmin in transactions
	sync           string // sync_state, which shows whether commits wait for the source
	serverLimit    uint64 // max_slot_wal_keep_size in bytes, or 0 if there is none
}

// unconfirmedBytes returns the number of WAL bytes that the source has not confirmed.
func (u *slotUsage) unconfirmedBytes() uint64 { return uint64(max(u.end, u.confirmed) - u.confirmed) }

// isCaughtUp reports whether an open transaction, rather than the source's backlog, retains most of the WAL.
func (u *slotUsage) isCaughtUp() bool { return u.unconfirmedBytes() < u.wal/2 }

// walRange is a range of WAL positions.
type walRange struct{ from, to LSN }

// lag is like behind, but excludes WAL without captured changes that directly follows the confirmed position. Such WAL
// is confirmed only every idleWAL bytes. uncaptured may be nil.
func (u *slotUsage) lag(uncaptured *walRange) uint64 {
	done := u.confirmed
	if uncaptured != nil && done >= uncaptured.from {
		done = max(done, uncaptured.to)
	}
	return uint64(max(u.end, done) - done)
}

// measureSlot records and returns a slot's usage, which is nil if there is no slot.
func (c *Connector) measureSlot(ctx context.Context, sql session, name string) (*slotUsage, error) {
	all, err := sql.query(ctx, slotUsageSQL, name)
	if err != nil {
		return nil, err
	}
	if len(all) == 0 {
		c.usage.Store(nil)
		return nil, nil
	}
	row, k := all[0], &slotUsage{}
	k.wal, _ = strconv.ParseUint(row[2], 10, 64)
	k.age, _ = strconv.ParseUint(row[3], 10, 64)
	k.sync = row[4]
	k.serverLimit, _ = strconv.ParseUint(row[5], 10, 64)
	if err := errors.Join(k.end.UnmarshalText([]byte(row[0])), k.confirmed.UnmarshalText([]byte(row[1]))); err != nil {
		return nil, err
	}
	c.usage.Store(k)
	return k, nil
}

// checkSlot monitors the data that the slot retains, and drops the slot before it endangers the database.
func (w *watcher) checkSlot(ctx context.Context) (warnings []string, err error) {
	k, err := w.connector.measureSlot(ctx, w.sql, w.checkpoint.Slot)
	if k == nil || err != nil {
		return nil, err
	}
	w.state.Update(func(is *source.FeedStatus) {
		is.RetainedBytes, is.LagBytes, is.Position = k.wal, k.lag(w.uncaptured.Load()), k.confirmed.String()
		is.Backlog = is.LagBytes > 0 && w.connector.backedUp == nil // otherwise the slot waits for the backup
	})
	if k.sync != "" && k.sync != "async" {
		return nil, stop("application commits are waiting for this source because synchronous_standby_names matches gesta "+
			"(sync_state is %s); list the standbys by name instead of *, or remove gesta", k.sync)
	}
	if w.mustDropSlot(k) {
		return nil, w.abandonSlot(ctx, k)
	}
	warnings = w.connector.RetentionWarnings()
	if w.connector.exceedsLimits(k) && k.isCaughtUp() {
		warnings = append(warnings, "the database retains "+formatSize(k.wal)+" of WAL although the source is caught up, "+
			"because "+w.oldestTransaction(ctx)+" is still open. Commit it or roll it back")
	}
	return warnings, nil
}

// protectOnce runs the watcher's safeguards once when the feed cannot open, so that the application's updates keep
// working and the disk does not fill up. If it drops the slot, it returns a suffix for the error message.
func (f *feed) protectOnce(ctx context.Context) (more string) {
	if f.sql.PgConn == nil || f.server.version == 0 || f.server.standby || f.checkpoint.Slot == "" {
		return "" // no object here is known to belong to this source
	}
	w := &watcher{feed: f, sql: f.sql}
	_, _ = w.protectUpdates(ctx) // the next feed retries
	k, err := f.connector.measureSlot(ctx, f.sql, f.checkpoint.Slot)
	if k == nil || err != nil || !f.mustDropSlot(k) {
		return ""
	}
	if err := dropSlot(ctx, f.sql, f.checkpoint.Slot, f.server.version); err != nil {
		return "" // the next feed retries
	}
	f.connector.usage.Store(nil)
	return ". The replication slot was dropped because it retained " + formatSize(k.wal) + " of WAL"
}

// oldestTransaction describes the transaction that holds back the slot. A new slot would have to wait for it too.
func (w *watcher) oldestTransaction(ctx context.Context) string {
	names, err := openTransactions(ctx, w.sql)
	if err != nil || len(names) == 0 {
		return "a transaction"
	}
	return names[0]
}

// abandonSlot drops the slot. This causes a gap for the source but frees the database's disk.
func (w *watcher) abandonSlot(ctx context.Context, k *slotUsage) error {
	reason := gap("the replication slot was dropped to protect the database: the source was so far behind that the slot "+
		"retained %s of WAL and catalog rows for %d transactions", formatSize(k.wal), k.age)
	w.connector.usage.Store(nil)
	w.cancel(reason) // end the slot's session first, so that this is the reported cause
	return dropSlot(context.WithoutCancel(ctx), w.sql, w.checkpoint.Slot, w.server.version)
}

// formatSize formats a number of bytes with a binary unit.
func formatSize(n uint64) string {
	const units = "KMGTPE"
	value, unit := float64(n)/1024, 0
	for value >= 1024 && unit < len(units)-1 {
		value, unit = value/1024, unit+1
	}
	return fmt.Sprintf("%.1f %ciB", value, units[unit])
}
