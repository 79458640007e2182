package postgres

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/gesta-db/gesta/internal/source"
)

// stateTracker tracks the tables' states while a feed runs. A schema change that needs no snapshot becomes part of the
// state, so that later changes to the new column, partition or enum label are detected too. The stream, the snapshot
// and the watcher share it.
type stateTracker struct {
	feed *feed

	// refreshing serializes calls of refresh, so that an older state never replaces a newer one.
	refreshing sync.Mutex

	mu      sync.Mutex             // never held while waiting for the queue or the database
	states  map[string]*tableState // by table name; the values are immutable
	unsaved patch                  // updates of the checkpoint's tables
	dirty   atomic.Bool            // unsaved is not empty
}

// open starts from the states in the feed's checkpoint.
func (d *stateTracker) open(f *feed) {
	d.feed, d.states, d.unsaved = f, maps.Clone(f.checkpoint.Tables), patch{}
}

// state returns the latest state of a table that is consistent with its events.
func (d *stateTracker) state(name string) *tableState {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.states[name]
}

// refresh reads the current states of the given tables and adopts those that need no snapshot. For the others, it
// returns the reasons.
func (d *stateTracker) refresh(ctx context.Context, sql session, tables ...tableName) (again []string, err error) {
	d.refreshing.Lock()
	defer d.refreshing.Unlock()
	states, err := d.feed.readTableStates(ctx, sql, tables...)
	if err != nil {
		return nil, err
	}
	for name, now := range states {
		if reason := d.update(name, now); reason != "" {
			again = append(again, name+" "+reason)
		}
	}
	slices.Sort(again)
	return again, nil
}

// update adopts a table's current state, or returns the reason why the table needs a snapshot.
func (d *stateTracker) update(name string, now *tableState) (reason string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	was := d.states[name]
	if was == nil {
		return ""
	}
	if reason = d.feed.connector.changed(was, now); reason != "" {
		return reason
	}
	now.inherit(was)
	if !was.same(now) {
		d.adopt(name, now)
	}
	return ""
}

// cover refreshes a table's state if a snapshot has found a column that the state lacks.
func (d *stateTracker) cover(ctx context.Context, sql session, rel *Relation) (err error) {
	if !d.state(nameOf(rel).String()).hasColumns(rel) {
		_, err = d.refresh(ctx, sql, nameOf(rel))
	}
	return err
}

// adopt replaces a table's state. The snapshot's progress and the mark of an interruption are updated independently, so
// the checkpoint update omits them. The caller holds mu.
func (d *stateTracker) adopt(name string, m *tableState) {
	d.states[name] = m
	d.unsaved[name] = patch{"columns": m.Columns, "key": m.Key, "parts": m.Partitions, "excluded": m.Excluded, "fingerprint": m.Fingerprint}
	d.dirty.Store(true)
}

// recordFormer records the columns of a streamed relation that its table no longer has.
func (d *stateTracker) recordFormer(name string, rel *Relation) {
	d.amend(name, func(m *tableState) {
		for _, c := range rel.Columns {
			m.addFormer(storedName(c.Name))
		}
	})
}

// recordKey records the key of a streamed relation, which the table may have had only between two checks of the
// catalog. types holds the declared type of each column.
func (d *stateTracker) recordKey(rel *Relation, types []typeRef) {
	var key []string
	for i, c := range rel.Columns {
		if c.Key {
			key = append(key, fmt.Sprint("- ", c.Number, " ", types[i].oid, " ", types[i].modifier, " ", storedName(c.Name)))
		}
	}
	d.amend(nameOf(rel).String(), func(m *tableState) { m.addFormerKey(key) })
}

// amend calls change with a copy of a table's state, if it has one with a fingerprint, and adopts the result.
func (d *stateTracker) amend(name string, change func(*tableState)) {
	d.mu.Lock()
	defer d.mu.Unlock()
	was := d.states[name]
	if was == nil || was.Fingerprint == nil {
		return
	}
	m, p := *was, *was.Fingerprint
	m.Fingerprint = &p
	if change(&m); !was.same(&m) {
		d.adopt(name, &m)
	}
}

// save queues the adopted states for the checkpoint. Only the stream calls it, before any event that depends on them.
func (d *stateTracker) save(ctx context.Context) error {
	if !d.dirty.Load() {
		return nil
	}
	d.mu.Lock()
	update := patch{"tables": d.unsaved}
	d.unsaved = patch{}
	d.dirty.Store(false)
	d.mu.Unlock()
	_, err := d.feed.queue.Put(ctx, source.Batch{ForceCheckpoint: true, Patch: update.Bytes()}, 0)
	return err
}

// verifier compares streamed changes with the tables' states. That reveals what the catalog no longer shows: a column,
// partition or enum label that was created, used, and then renamed or dropped between two checks. Only the stream uses
// it.
type verifier struct {
	feed   *feed
	tables map[uint32]*verified // by table OID
}

// verified caches the result for one Relation message.
type verified struct {
	rel    *Relation
	labels map[int]map[string]bool // the known labels, by index of an enum column
	lost   bool                    // a snapshot has been requested
}

// verify returns the name of the change's table if the table needs a new snapshot, and otherwise "".
func (v *verifier) verify(ctx context.Context, c *Change, at changePos) (lost string, err error) {
	f, rel, cached := v.feed, c.Relation, v.tables[c.Relation.ID]
	if cached != nil && cached.rel == rel && (cached.lost || at.leaf == 0 && cached.hasLabels(c)) {
		return "", nil
	}
	name := tableName{rel.Schema, rel.Table}
	if !f.hasTable(rel) {
		v.tables[rel.ID] = &verified{rel: rel}
		return v.verifyName(rel, at), nil
	}
	m := f.states.state(name.String())
	result := newVerified(m, rel)
	matches := func() bool { return m.hasLeaf(at.leaf) && result.hasLabels(c) }
	if !f.snapshotIncludes(name.String(), at) && (!m.hasColumns(rel) || !matches()) {
		if err = f.awaitVisible(ctx, at.xid); err != nil { // the transaction itself may have altered the table
			return "", err
		}
		again, err := f.states.refresh(ctx, f.sql, name)
		if err != nil {
			return "", err
		}
		m = f.states.state(name.String())
		result = newVerified(m, rel)
		if len(again) > 0 || !matches() || !m.hasColumns(rel) && !m.onlyDroppedColumns(rel, at.lsn) {
			result.lost, lost = true, name.String()
			f.lost.Store(&lost)
		}
	}
	v.tables[rel.ID] = result
	f.states.recordFormer(name.String(), rel)
	return lost, f.states.save(ctx)
}

// verifyName handles a change under a name that was missing or belonged to another table when the feed opened. The
// watcher sees no trace of two tables that swap their names and swap them back, so the change itself must end the feed.
// verifyName returns the name if its table needs a new snapshot.
func (v *verifier) verifyName(rel *Relation, at changePos) (lost string) {
	f, name := v.feed, nameOf(rel).String()
	if f.byName[nameOf(rel)] != nil && !f.snapshotIncludes(name, at) {
		f.lost.Store(&name)
		return name
	}
	// A partitioned table that briefly had a listed name would be streamed under it until the next feed. For example,
	// the listed table guests is created, written and renamed between two checks.
	if at.leaf != 0 && at.lsn >= f.selectedAt && slices.Contains(f.absent, nameOf(rel)) {
		f.lost.Store(&name)
	}
	return ""
}

func newVerified(m *tableState, rel *Relation) *verified {
	v := &verified{rel: rel, labels: map[int]map[string]bool{}}
	for i, c := range rel.Columns {
		if labels, is := m.Fingerprint.labels[strconv.FormatUint(uint64(c.Type), 10)]; is {
			v.labels[i] = map[string]bool{}
			for _, label := range labels {
				v.labels[i][label] = true
			}
		}
	}
	return v
}

// hasLabels reports whether all enum values of a change's new row are known.
func (v *verified) hasLabels(c *Change) bool {
	for i, known := range v.labels {
		if c.New != nil && c.New[i].Kind == cellText && !known[string(c.New[i].Text)] && !known[storedName(string(c.New[i].Text))] {
			return false
		}
	}
	return true
}

// storedName returns a name as it appears in a tableState, where JSON decoding has replaced invalid UTF-8.
func storedName(name string) string { return string([]rune(name)) }

// hasLeaf reports whether the partition with the given OID is known. 0 means no partition.
func (ts *tableState) hasLeaf(oid uint32) bool {
	prefix := strconv.FormatUint(uint64(oid), 10) + " "
	return oid == 0 || slices.ContainsFunc(ts.Partitions, func(p string) bool { return strings.HasPrefix(p, prefix) })
}

// hasColumns reports whether the table has all columns of a relation, in the same order.
func (ts *tableState) hasColumns(rel *Relation) bool {
	rest := rel.Columns
	for _, entry := range ts.Columns {
		if len(rest) > 0 && ts.sameColumn(splitColumnEntry(entry), rest[0]) {
			rest = rest[1:]
		}
	}
	return len(rest) == 0
}

// onlyDroppedColumns reports whether a relation, which was streamed at the given position, differs from the table only
// by columns that have been dropped since.
func (ts *tableState) onlyDroppedColumns(rel *Relation, at LSN) bool {
	rest := rel.Columns
	for _, entry := range ts.Columns {
		known := splitColumnEntry(entry)
		if i := slices.IndexFunc(rest, func(c Column) bool { return ts.sameColumn(known, c) }); i >= 0 {
			rest = rest[i+1:]
		} else if !slices.Contains(ts.Fingerprint.Generated, known[1]) {
			return false
		}
	}
	return at >= ts.Fingerprint.Added
}

// sameColumn compares an entry of tableState.Columns, split by column, with a relation's column. A user-defined type is
// not compared, because the relation has the base type of a domain.
func (ts *tableState) sameColumn(entry []string, c Column) bool {
	typ := parseNumber(entry[2])
	return (entry[4] == storedName(c.Name) || ts.renamedFrom(c.Name) == int(parseNumber(entry[1]))) && (typ == c.Type || typ >= firstUserOID)
}

// renamedFrom returns the number of the column that lost a name without a snapshot, or 0. The state may be nil.
func (ts *tableState) renamedFrom(name string) int {
	if ts != nil && ts.Fingerprint != nil {
		for _, entry := range ts.Fingerprint.Renamed {
			if attnum, former, _ := strings.Cut(entry, " "); former == storedName(name) {
				return int(parseNumber(attnum))
			}
		}
	}
	return 0
}
