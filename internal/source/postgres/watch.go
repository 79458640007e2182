package postgres

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/gesta-db/gesta/internal/source"
)

const (
	// watchEvery is how long an application's updates can fail after a migration has taken a table's key away, since a published
	// table without an identity takes none.
	watchEvery = 2 * time.Second
	// tablesEvery is how often the tables are compared with the cursor's marks.
	tablesEvery = time.Minute
	// oldestCatalog is how many transactions back a slot may hold the dead rows of the catalog. At two billion the database stops.
	oldestCatalog = 500_000_000
)

// watcher looks after the other database while a feed is at work.
type watcher struct {
	*feed
	sql      session // its own, since the feed's reads tables
	compared time.Time
}

// watch goes on until the context ends, or until the feed must not go on.
func (f *feed) watch(ctx context.Context) error {
	sql, err := connect(ctx, f.origin.config, nil)
	if err != nil {
		return err
	}
	defer sql.leave()
	w := &watcher{feed: f, sql: sql, compared: time.Now()}
	tick := time.NewTicker(f.origin.watchEvery)
	defer tick.Stop()
	for {
		if err := w.look(ctx); err != nil {
			return err
		}
		select {
		case <-ctx.Done():
			return nil
		case <-tick.C:
		}
	}
}

func (w *watcher) look(ctx context.Context) error {
	if w.queue.Stuck(w.origin.stuckAfter) {
		return fmt.Errorf("changes have not been consumed for %s; releasing the replication slot", w.origin.stuckAfter)
	}
	warnings := slices.Concat(w.advice, w.excluded.warnings())
	lost, err := w.identities(ctx)
	if err != nil {
		return err
	}
	warnings = append(warnings, lost...)
	held, err := w.held(ctx)
	if err != nil {
		return err
	}
	warnings = append(warnings, held...)
	w.state.Change(func(is *source.FeedStatus) { is.Warnings = warnings })
	if time.Since(w.compared) < w.origin.tablesEvery {
		return nil
	}
	w.compared = time.Now()
	return w.compare(ctx)
}

const askIdentities = `select n.nspname, t.relname, p.pubname = $2, ` + keyed + `, l.identified
	from pg_publication p join pg_publication_rel r on r.prpubid = p.oid join pg_class t on t.oid = r.prrelid
	join pg_namespace n on n.oid = t.relnamespace cross join lateral (select ` + allIdentified + ` as identified) l
	where p.pubname = $2 or p.pubname = $1 and (p.pubupdate or p.pubdelete) and not (l.identified and ` + keyed + `)`

// identities lets no update of the application fail: a table that has lost its identity is published with inserts alone.
func (w *watcher) identities(ctx context.Context) (warnings []string, err error) {
	p := w.origin.publications
	all, err := w.sql.ask(ctx, askIdentities, p.name, p.inserts())
	if err != nil {
		return nil, err
	}
	if warnings, err = p.broken(ctx, w.sql, w.server.version, w.origin.outbox); err != nil {
		return nil, err
	}
	for _, row := range all {
		t := &table{schema: row[0], name: row[1], keyed: row[3] == "t", identified: row[4] == "t"}
		if row[2] != "t" && t.identified {
			if !w.origin.outbox {
				warnings = append(warnings, t.lacks())
			}
			continue
		}
		name := t.quoted()
		move := "alter publication " + quoted(p.name) + " drop table only " + name
		if row[2] != "t" && !p.foreign {
			_, err = w.sql.run(ctx, move+"; alter publication "+quoted(p.inserts())+" add table only "+name)
		}
		if row[2] != "t" && (p.foreign || err != nil) {
			warnings = append(warnings, "updates and deletes on "+name+" fail upstream because the table is published and has no key. "+
				"Add a primary key, or run immediately: "+move)
			continue
		}
		switch {
		case w.origin.outbox:
		case t.identified:
			warnings = append(warnings, t.String()+" was published without updates and deletes because it had no key; resync the source")
		default:
			warnings = append(warnings, t.lacks())
		}
	}
	return warnings, nil
}

const askHeld = `select pg_current_wal_flush_lsn(), confirmed_flush_lsn, pg_wal_lsn_diff(pg_current_wal_flush_lsn(), restart_lsn)::bigint,
	age(catalog_xmin), (select sync_state from pg_stat_replication where pid = active_pid)
	from pg_replication_slots where slot_name = $1 and confirmed_flush_lsn is not null`

// kept is what the database keeps for a source.
type kept struct {
	end, confirmed LSN
	wal, age       uint64 // bytes of its log, and transactions whose dead rows stay in the catalog
	sync           string // whether commits wait for the source
}

// behind is how much of the log the source has not had.
func (k *kept) behind() uint64 { return uint64(max(k.end, k.confirmed) - k.confirmed) }

// kept asks for it; nil: there is no slot.
func (w *watcher) kept(ctx context.Context) (*kept, error) {
	all, err := w.sql.ask(ctx, askHeld, w.origin.name)
	if err != nil {
		return nil, err
	}
	if len(all) == 0 {
		w.origin.kept.Store(0)
		return nil, nil
	}
	row, k := all[0], &kept{}
	k.wal, _ = strconv.ParseUint(row[2], 10, 64)
	k.age, _ = strconv.ParseUint(row[3], 10, 64)
	k.sync = row[4]
	w.origin.kept.Store(k.wal)
	return k, errors.Join(k.end.UnmarshalText([]byte(row[0])), k.confirmed.UnmarshalText([]byte(row[1])))
}

// endangers reports whether that is more than the database should keep.
func (o *Origin) endangers(k *kept) bool {
	return o.walLimit != 0 && k.wal > o.walLimit || k.age >= o.oldestCatalog
}

// held looks at what the database keeps for the source, and gives its place up before that endangers the database.
func (w *watcher) held(ctx context.Context) (warnings []string, err error) {
	k, err := w.kept(ctx)
	if k == nil || err != nil {
		return nil, err
	}
	w.state.Change(func(is *source.FeedStatus) { is.Held, is.LagBytes, is.Place = k.wal, k.behind(), k.confirmed.String() })
	if k.sync != "" && k.sync != "async" {
		return nil, stop("application commits are waiting for this source because synchronous_standby_names matches gesta "+
			"(sync_state is %s); list the standbys by name instead of *, or remove gesta", k.sync)
	}
	if !w.origin.endangers(k) {
		return nil, nil
	}
	if k.behind() < k.wal/2 {
		return []string{"the database retains " + size(k.wal) + " of WAL although the source is caught up, because " + w.oldest(ctx) +
			" is still open. Commit it or roll it back"}, nil
	}
	return nil, w.giveUp(ctx, k)
}

// spare looks after the database once when the feed cannot begin: the application's updates go on, and the disk does not fill. more says what
// was given up for that.
func (f *feed) spare(ctx context.Context) (more string) {
	if f.sql.PgConn == nil || f.server.version == 0 || f.server.standby || f.at.Slot == "" {
		return "" // there is nothing here that is known to be ours
	}
	w := &watcher{feed: f, sql: f.sql}
	_, _ = w.identities(ctx) // it is tried again with the next feed
	k, err := w.kept(ctx)
	if k == nil || err != nil || !f.origin.endangers(k) || k.behind() < k.wal/2 || dropSlot(ctx, f.sql, f.origin.name, f.server.version) != nil {
		return ""
	}
	return ". The replication slot was dropped because it retained " + size(k.wal) + " of WAL"
}

// oldest names the transaction that holds a slot back. A new slot would have to wait for it too.
func (w *watcher) oldest(ctx context.Context) string {
	names, err := openTransactions(ctx, w.sql)
	if err != nil || len(names) == 0 {
		return "a transaction"
	}
	return names[0]
}

// giveUp drops the slot. The source has a gap then, and the database its disk.
func (w *watcher) giveUp(ctx context.Context, k *kept) error {
	why := gap("the replication slot was dropped to protect the database: the source was so far behind that the slot "+
		"retained %s of WAL and catalog rows for %d transactions. Resync the source", size(k.wal), k.age)
	w.cancel(why) // ends the session that uses the slot, for this reason and no other
	return dropSlot(context.WithoutCancel(ctx), w.sql, w.origin.name, w.server.version)
}

// size writes a number of bytes for people.
func size(n uint64) string {
	const units = "KMGTPE"
	value, unit := float64(n)/1024, 0
	for value >= 1024 && unit < len(units)-1 {
		value, unit = value/1024, unit+1
	}
	return fmt.Sprintf("%.1f %ciB", value, units[unit])
}

// compare ends the feed when a table has to be read again: the next one does so.
func (w *watcher) compare(ctx context.Context) error {
	marks, err := w.origin.findMarks(ctx, w.sql)
	if err != nil {
		return err
	}
	_, again := w.at.compare(marks, false, w.origin.changed)
	for _, t := range w.tables {
		if marks[t.String()] == nil {
			again = append(again, t.String()+" was dropped")
		}
	}
	for _, name := range w.absent {
		if marks[name] != nil {
			again = append(again, name+" now exists")
		}
	}
	if name := w.lost.Load(); name != nil {
		again = append(again, *name+" had changes published under another name")
	}
	if len(again) > 0 {
		return errors.New(strings.Join(again, "; ") + "; restarting the source")
	}
	return w.checkPublished(ctx)
}

// checkPublished stops the source if an existing publication no longer contains a selected table. Marks do not show
// that when the table was published through its schema or its partition root.
func (w *watcher) checkPublished(ctx context.Context) error {
	if !w.origin.publications.foreign {
		return nil
	}
	published, err := w.origin.publications.members(ctx, w.sql)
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
	if err = w.queue.Settle(ctx, source.Batch{Due: true, Moved: patch{"tables": lost}.Bytes()}); err != nil {
		return err
	}
	return cmp.Or(w.origin.publications.covers(ctx, w.sql, w.tables), errors.New("the publication changed; reconnecting"))
}
