package postgres

import (
	"bytes"
	"context"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"

	"github.com/gesta-db/gesta/internal/source"
	"github.com/gesta-db/gesta/internal/source/cdc"
)

// exclusions keeps excluded columns out of the log when they are renamed or their table is replaced. The stream, the
// snapshot and the watcher share it.
type exclusions struct {
	feed *feed

	mu       sync.Mutex
	lineages map[string]*lineage // by table OID
	// renamed holds the current warnings. The watcher must not wait for mu, which is held while the queue is full.
	renamed atomic.Pointer[[]string]
}

// open brings the checkpoint's lineages up to date with the catalog and with exclude_columns. before is the checkpoint
// as it was stored.
func (e *exclusions) open(ctx context.Context, f *feed, before checkpoint) error {
	e.feed, e.lineages = f, map[string]*lineage{}
	for _, name := range f.names() {
		if m := before.Tables[name.String()]; m != nil && before.Lineages == nil && m.OID != "" {
			e.seed(name, m)
		}
	}
	for oid, l := range before.Lineages {
		renamed := slices.ContainsFunc(f.tables, func(t *table) bool { return t.oid == oid })
		if renamed || slices.Contains(f.connector.tables, l.Table) || f.connector.matches(l.Table) {
			e.lineages[oid] = l
		}
	}
	if before.System != f.server.system { // OIDs and attribute numbers of another cluster mean nothing here
		foreign := e.lineages
		e.lineages = map[string]*lineage{}
		for oid, l := range foreign {
			if l.Retired == 0 {
				e.lineages["former "+oid] = l
			}
		}
	}
	for _, t := range f.tables {
		if err := e.openTable(ctx, t, before.ConfirmExclusions); err != nil {
			return err
		}
	}
	if before.ConfirmExclusions {
		f.pending["confirm_exclusions"] = nil
	} else if err := e.checkNewTables(before); err != nil {
		return err
	}
	changes := patch{}
	for oid := range before.Lineages {
		changes[oid] = nil
	}
	for oid, l := range e.lineages {
		if l.Retired != 0 && (f.checkpoint.At == 0 || l.Retired <= f.checkpoint.At) {
			delete(e.lineages, oid)
		} else {
			changes[oid] = l
		}
	}
	if len(changes) > 0 {
		f.pending["lineages"] = changes
	}
	e.updateWarnings()
	return nil
}

// checkNewTables stops the source if a table that a pattern newly selects may hold excluded data. A table that replaces
// another one may capture the same column names. The tables at the source's first start are exempt.
func (e *exclusions) checkNewTables(before checkpoint) error {
	f := e.feed
	if before.Slot == "" || f.connector.rows == nil {
		return nil
	}
	var renamed []string
	for _, l := range e.lineages {
		for _, a := range l.Columns {
			if !a.Dropped && a.excluded() && !slices.Contains(renamed, a.Name) {
				renamed = append(renamed, a.Name)
			}
		}
	}
	for _, t := range f.tables {
		was, l := before.Tables[t.String()], e.lineages[t.oid]
		if !t.matched || was != nil && was.OID == t.oid {
			continue
		}
		var added []string
		for _, entry := range f.checkpoint.Tables[t.String()].Columns {
			if name := splitColumnEntry(entry)[4]; (was == nil || !was.hasColumn(name)) && (l == nil || len(l.excludedBy(name)) == 0) {
				added = append(added, name)
			}
		}
		if err := f.connector.rows.CheckNewColumns(t.schema, t.name, added, renamed); err != nil {
			return err
		}
	}
	return nil
}

// seed derives a lineage from a table's stored state, for checkpoints that were written without lineages.
func (e *exclusions) seed(name tableName, m *tableState) {
	l := &lineage{Table: name, Entries: m.Excluded}
	entries := e.entries(name)
	if m.Target == "" { // sources that start from the end do not record Excluded
		l.Entries = entries
	}
	for _, text := range m.Columns {
		c := splitColumnEntry(text)
		for len(l.Columns) < int(parseNumber(c[1])) {
			l.Columns = append(l.Columns, attribute{Number: len(l.Columns) + 1, Dropped: true, Since: e.feed.server.end})
		}
		a := &l.Columns[len(l.Columns)-1]
		a.Name, a.Dropped, a.Sent = c[4], false, true
		if slices.Contains(l.Entries, a.Name) {
			a.exclude(a.Name)
		}
	}
	if len(l.Entries) > 0 {
		e.lineages[m.OID] = l
	}
}

// entries returns the column names that exclude_columns lists for a table.
func (e *exclusions) entries(name tableName) []string {
	return e.feed.connector.rows.ExcludedNames(name[0], name[1])
}

// current returns the lineage of the table that last had a selected name, or nil.
func (e *exclusions) current(name tableName) *lineage {
	for _, l := range e.lineages {
		if l.Table == name && l.Retired == 0 {
			return l
		}
	}
	return nil
}

// tracks reports whether a table has excluded columns. The caller holds mu.
func (e *exclusions) tracks(oid string, name tableName) bool {
	return e.lineages[oid] != nil || len(e.entries(name)) > 0
}

// openTable updates the lineage of a table that has a selected name now.
func (e *exclusions) openTable(ctx context.Context, t *table, confirmed bool) error {
	f, name := e.feed, tableName{t.schema, t.name}
	previous, entries := e.current(name), e.entries(name)
	if previous == nil && !e.tracks(t.oid, name) {
		return nil
	}
	catalog, now, err := f.attributes(ctx, f.sql, t.oid)
	if err != nil {
		return err
	}
	l, suspicion := e.updated(t.oid, name, catalog, now)
	if suspicion != "" {
		edited := previous != nil && !slices.Equal(previous.Entries, entries) && cdc.ContainsAll(l.names(), entries)
		if !edited && !confirmed {
			return cdc.UncertainExclusion(t.String(), suspicion, l.names())
		}
	}
	if l.release(entries, f.checkpoint.At) && !f.connector.fromEnd {
		f.scheduleSnapshot(t.String())
	}
	if previous != nil {
		previous.Retired = now
	}
	l.Table, l.Entries, l.Retired, e.lineages[t.oid] = name, entries, 0, l
	if len(entries) == 0 && !slices.ContainsFunc(l.Columns, func(a attribute) bool { return a.excluded() }) {
		delete(e.lineages, t.oid)
	}
	return nil
}

// scheduleSnapshot requests a new snapshot of a table while the feed opens.
func (f *feed) scheduleSnapshot(name string) {
	m := f.checkpoint.Tables[name]
	if m == nil {
		return
	}
	m.NeedsSnapshot, m.ResumeKey = true, nil
	changes, _ := f.pending["tables"].(patch)
	if changes == nil {
		changes = patch{}
	}
	changes[name], f.pending["tables"] = m, changes
}

// updated returns a table's lineage with the catalog merged in, and a reason if excluded data may be in a column that
// is not excluded. A table that replaces another one inherits its exclusions by name.
func (e *exclusions) updated(oid string, name tableName, catalog []attribute, now LSN) (*lineage, string) {
	if known := e.lineages[oid]; known != nil {
		l := known.clone()
		suspicion := l.update(catalog, e.entries(name), now)
		for _, a := range l.Columns {
			if l.Table != name && !a.Dropped && a.excluded() && !slices.Contains(e.entries(name), a.Name) {
				suspicion = "it was renamed from " + l.Table.String() + ", where column " + a.Name + " is excluded"
			}
		}
		return l, suspicion
	}
	l := &lineage{Table: name, Entries: e.entries(name), Retired: now}
	l.update(catalog, l.Entries, now)
	previous := e.current(name)
	if previous == nil {
		return l, ""
	}
	for i := range l.Columns {
		if a := &l.Columns[i]; !a.Dropped {
			a.exclude(previous.excludedBy(a.Name)...)
		}
	}
	suspicion := cdc.SuspectedRename(previous.names(), l.names(), func(column string) bool {
		return len(previous.excludedBy(column)) > 0 || len(l.excludedBy(column)) > 0
	})
	if suspicion != "" {
		suspicion = "the table was replaced and " + suspicion
	}
	return l, suspicion
}

// refresh returns the up-to-date lineage of a relation's table without storing it. The caller holds mu.
func (e *exclusions) refresh(ctx context.Context, sql session, rel *Relation) (*lineage, error) {
	oid, name := oidOf(rel), tableName{rel.Schema, rel.Table}
	catalog, now, err := e.feed.attributes(ctx, sql, oid)
	if err != nil {
		return nil, err
	}
	if len(catalog) == 0 && e.lineages[oid] == nil { // the table was created and dropped while the stream was behind
		for _, c := range rel.Columns {
			catalog = append(catalog, attribute{Name: c.Name, Sent: true})
		}
	}
	l, suspicion := e.updated(oid, name, catalog, now)
	if suspicion != "" {
		return nil, cdc.UncertainExclusion(name.String(), suspicion, l.names())
	}
	return l, nil
}

// store writes a lineage to the checkpoint if it has changed. The caller holds mu.
func (e *exclusions) store(ctx context.Context, oid string, l *lineage) error {
	encode := func(l *lineage) []byte { return patch{"lineages": patch{oid: l}}.Bytes() }
	moved := encode(l)
	if bytes.Equal(moved, encode(e.lineages[oid])) {
		return nil
	}
	e.lineages[oid] = l
	e.updateWarnings()
	_, err := e.feed.queue.Put(ctx, source.Batch{ForceCheckpoint: true, Patch: moved}, 0)
	return err
}

// resolve returns rel with its excluded columns marked. rel comes from a Relation message of the transaction at
// position at, so it has the column names of that time. The source stops if they cannot be identified.
func (e *exclusions) resolve(ctx context.Context, rel *Relation, at changePos) (*Relation, error) {
	name := tableName{rel.Schema, rel.Table}
	if !e.applies(rel) {
		return rel, nil
	}
	if err := e.feed.awaitVisible(ctx, at.xid); err != nil { // the transaction itself may have altered the table
		return nil, err
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	l, err := e.refresh(ctx, e.feed.sql, rel)
	if err != nil {
		return nil, err
	}
	candidates := l.identify(rel.Columns, at.lsn)
	if candidates == nil {
		return nil, stop("cannot tell which columns of %s held excluded data at %s, because columns were renamed, added "+
			"and dropped while the source was behind. Resync the source to continue from the current table", name, at.lsn)
	}
	entries := e.entries(name)
	for c, indexes := range candidates {
		if column := rel.Columns[c].Name; len(indexes) == 1 && slices.Contains(entries, column) {
			l.Columns[indexes[0]].exclude(column)
		}
	}
	flagged := rel.WithExcluded(func(c int) bool { return l.Columns[candidates[c][0]].excluded() })
	return flagged, e.store(ctx, oidOf(rel), l)
}

// applies reports whether a relation's table has excluded columns.
func (e *exclusions) applies(rel *Relation) bool {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.tracks(oidOf(rel), tableName{rel.Schema, rel.Table})
}

// markExcluded returns rel with its excluded columns marked. rel was read from the catalog, and numbers holds the
// attribute number of each of its columns.
func (e *exclusions) markExcluded(ctx context.Context, rel *Relation, numbers []int) (*Relation, error) {
	e.mu.Lock()
	defer e.mu.Unlock()
	l := e.lineages[oidOf(rel)]
	if l == nil {
		return rel, nil
	}
	if len(numbers) > 0 && slices.Max(numbers) > len(l.Columns) {
		var err error
		if l, err = e.refresh(ctx, e.feed.sql, rel); err == nil {
			err = e.store(ctx, oidOf(rel), l)
		}
		if err != nil {
			return nil, err
		}
	}
	return rel.WithExcluded(func(c int) bool { return l.Columns[numbers[c]-1].excluded() }), nil
}

// warnings lists the columns that are excluded only because of an earlier name.
func (e *exclusions) warnings() []string { return *e.renamed.Load() }

// updateWarnings recomputes the warnings from the lineages. Once the feed runs, the caller holds mu.
func (e *exclusions) updateWarnings() {
	var warnings []string
	for _, l := range e.lineages {
		for _, a := range l.Columns {
			if l.Retired == 0 && !a.Dropped && a.excluded() && !slices.Contains(l.Entries, a.Name) {
				warnings = append(warnings, cdc.RenameWarning(l.Table.String(), a.Name, a.ExcludedBy[0]))
			}
		}
	}
	slices.Sort(warnings)
	e.renamed.Store(&warnings)
}

func oidOf(rel *Relation) string { return strconv.FormatUint(uint64(rel.ID), 10) }
