package postgres

import (
	"cmp"
	"context"
	"errors"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/gesta-db/gesta/internal/errs"
	"github.com/gesta-db/gesta/internal/redact"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/source"
	"github.com/gesta-db/gesta/internal/source/cdc"
)

// settings is the configuration of a PostgreSQL source.
type settings struct {
	url       string
	secretURL bool   // the whole URL is secret, not only its password
	name      string // name of the publications and default name of the slot, unique to this source
	slot      string // the configured name of the slot, if any
	tables    []tableName
	// outbox means that the only table is a transactional outbox. orderBy is the column that orders its existing rows.
	outbox      bool
	orderBy     string
	publication string // an existing publication that the source does not manage
	fromEnd     bool   // skip the initial snapshot
	walLimit    uint64 // maximum WAL that the slot may retain, or 0 for no limit
	bounds      cdc.Bounds
	// declared determines the target topics. It is nil for an outbox and with fromEnd, where a changed target does not
	// cause a new snapshot.
	declared *resource.Source
	rows     *cdc.Database
}

// Connector captures changes from a PostgreSQL database.
type Connector struct {
	settings
	config       *pgconn.Config
	secrets      redact.Redactor
	publications publications
	translate    func() translator
	written      source.StreamLister    // nil if the log cannot be queried
	retainedWAL  atomic.Uint64          // bytes of WAL that the slot retained at the last check
	stopped      atomic.Int64           // when the server last reported a shutdown, in Unix nanoseconds
	serverStart  atomic.Pointer[string] // start time of the server that was last connected

	failures repeatedFailure

	// These are overridden only in tests.
	slotTimeout, watchInterval, tablesInterval, stuckAfter time.Duration
	maxCatalogAge                                          uint64
}

// New returns the connector for a source.
func New(at source.Environment, s *resource.Source, url string) (*Connector, error) {
	p := s.Postgres
	set := settings{
		url: url, secretURL: p.URL.Secret != "", name: at.ID, slot: p.Slot, publication: p.Publication, fromEnd: s.From == resource.FromEnd,
		outbox: p.Outbox != "", orderBy: p.OrderBy, walLimit: uint64(p.WALLimit),
		bounds: cdc.BoundsOf(at), rows: databaseOf(p),
	}
	for _, table := range append(p.Tables[:len(p.Tables):len(p.Tables)], p.Outbox) {
		if table != "" {
			schema, name := resource.SplitTable(table)
			set.tables = append(set.tables, tableName{schema, name})
		}
	}
	if !set.outbox && !set.fromEnd {
		set.declared = s
	}
	o, err := newConnector(set, translatorOf(s))
	if err == nil {
		o.written = at.Written
	}
	return o, err
}

// newConnector returns a connector for the given settings. It parses the URL but does not connect.
func newConnector(set settings, translate func() translator) (*Connector, error) {
	secrets := redact.Of(redact.Passwords(set.url)...)
	if set.secretURL {
		secrets = redact.Of(set.url)
	}
	config, err := pgconn.ParseConfig(set.url)
	if err != nil {
		return nil, errs.New(errs.Invalid, "invalid database URL: %s", secrets.Redact(err.Error()))
	}
	o := &Connector{settings: set, config: config, secrets: secrets, publications: publications{name: set.name}, translate: translate,
		slotTimeout: slotTimeout, watchInterval: watchInterval, tablesInterval: tablesInterval, stuckAfter: readTimeout, maxCatalogAge: maxCatalogAge}
	if set.publication != "" {
		o.publications = publications{name: set.publication, userManaged: true}
	}
	return o, nil
}

// Held implements source.Holder.
func (c *Connector) Held() uint64 { return c.retainedWAL.Load() }

// slotTimeout is how long slot creation waits for open transactions.
const slotTimeout = 30 * time.Second

// shutdownGrace is how long the source stays away from a server that is shutting down. Each new session would delay the
// shutdown further.
const shutdownGrace = 10 * time.Second

// Open implements source.Connector.
func (c *Connector) Open(ctx context.Context, at source.Cursor) (source.Feed, error) {
	p, err := readPosition(at)
	if err == nil {
		err = c.awaitShutdown(ctx)
	}
	if err != nil {
		return nil, err
	}
	f := &feed{connector: c, at: p, types: typeCache{}, queue: cdc.NewQueue()}
	if err = f.open(ctx); err != nil {
		more := f.protectOnce(ctx)
		f.sql.disconnect()
		f.replication.disconnect()
		if stopping(err) {
			c.stopped.Store(time.Now().UnixNano())
		}
		return nil, withSuffix(more, c.classify(err))
	}
	f.begin(ctx)
	return f, nil
}

// awaitShutdown waits until a server that reported a shutdown has had time to complete it, or has restarted.
func (c *Connector) awaitShutdown(ctx context.Context) error {
	tick := time.NewTicker(time.Second)
	defer tick.Stop()
	for time.Since(time.Unix(0, c.stopped.Load())) < shutdownGrace && !c.restarted(ctx) {
		select {
		case <-tick.C:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	return nil
}

// restarted reports whether the server has restarted since the source last connected.
func (c *Connector) restarted(ctx context.Context) bool {
	lastStart := c.serverStart.Load()
	if lastStart == nil {
		return false
	}
	sql, err := connect(ctx, c.config, nil)
	if err != nil {
		return false
	}
	defer sql.disconnect()
	now, err := sql.query(ctx, startTimeSQL)
	return err == nil && now[0][0] != *lastStart
}

// open connects and determines whether the feed can start or resume.
func (f *feed) open(ctx context.Context) error {
	if err := f.connectAndInspect(ctx); err != nil {
		return err
	}
	if err := f.requireTables(1); err != nil {
		return err
	}
	for _, name := range f.absent {
		f.warnings = append(f.warnings, "table "+name+" not found. The other tables are captured, and this one will be once it exists; create it, or remove it from the source")
	}
	stored, open := f.at, f.openExisting
	if f.at.At == 0 || f.at.Resume == resumeResync {
		open = f.openNew
	}
	if err := open(ctx); err != nil {
		return err
	}
	f.definitions.open(f)
	return f.excluded.open(ctx, f, stored)
}

// connectAndInspect opens the sessions and verifies the server and the tables.
func (f *feed) connectAndInspect(ctx context.Context) (err error) {
	o := f.connector
	if f.sql, err = connect(ctx, o.config, nil); err != nil {
		return err
	}
	if f.server, err = inspectServer(ctx, f.sql); err != nil {
		return err
	}
	o.serverStart.Store(&f.server.began)
	if f.replication, err = connect(ctx, o.config, map[string]string{"replication": "database", "wal_sender_timeout": senderTimeout}); err != nil {
		return err
	}
	if err = f.server.identify(ctx, f.replication); err != nil {
		return err
	}
	if f.tables, f.absent, err = findTables(ctx, f.sql, o.tables); err != nil {
		return err
	}
	for _, t := range f.tables {
		t.identified = t.identified && !o.outbox // only inserts are published for an outbox
		// From version 18 on, an existing publication can include generated columns.
		if t.generatedKey != "" && !o.outbox && (f.server.version < 180000 || !o.publications.userManaged) {
			return errKeyNotPublished(t, t.generatedKey)
		}
	}
	return nil
}

// openNew starts without a checkpoint, or for a resync. An existing slot that the checkpoint does not name belongs to
// another client.
func (f *feed) openNew(ctx context.Context) error {
	o := f.connector
	slot := cmp.Or(o.slot, f.at.Slot, o.name)
	if slot != f.at.Slot {
		taken, err := findSlot(ctx, f.sql, slot, f.server.version)
		if err != nil {
			return err
		}
		if taken != nil {
			return stop("replication slot %s already exists and was not created by this source. If it is unused, run: "+
				"select pg_drop_replication_slot(%s)", slot, literal(slot))
		}
		if err = dropSlot(ctx, f.sql, f.at.Slot, f.server.version); err != nil { // the slot under its previous name
			return err
		}
	}
	if err := o.publications.ensure(ctx, f.sql, f.tables, true); err != nil {
		return err
	}
	unread := !o.fromEnd || f.at.Resume == resumeResync
	for _, m := range f.at.Tables { // a snapshot was scheduled but not completed
		unread = unread || m.Unread
	}
	f.at.Slot = slot
	return f.resetCheckpoint(ctx, unread)
}

// resetCheckpoint prepares a checkpoint without a position, so that a new slot is created. If unread is true, all
// tables get a snapshot.
func (f *feed) resetCheckpoint(ctx context.Context, unread bool) error {
	states, err := f.connector.readTableStates(ctx, f.sql)
	if err != nil {
		return err
	}
	old := f.at.Tables
	f.at.Tables = nil
	changes, _ := f.at.compare(states, unread, (*tableState).snapshotReason)
	for name, was := range old {
		if states[name] == nil {
			changes[name] = nil
		} else {
			states[name].inherit(was)
		}
	}
	f.at.System, f.at.Timeline, f.at.At, f.at.Part, f.at.Tables = f.server.system, f.server.timeline, 0, nil, states
	f.pending = patch{"slot": f.at.Slot, "system": f.at.System, "timeline": f.at.Timeline, "at": nil, "part": nil, "resume": nil, "tables": changes}
	return nil
}

// openExisting resumes from the checkpoint if the server still has all later changes. If an operator has accepted a
// gap, it continues from the slot's position or from a new slot instead.
func (f *feed) openExisting(ctx context.Context) error {
	s, err := findSlot(ctx, f.sql, f.at.Slot, f.server.version)
	if err != nil {
		return err
	}
	if slot := f.connector.slot; slot != "" && slot != f.at.Slot {
		f.warnings = append(f.warnings, "the source still uses replication slot "+f.at.Slot+"; a resync replaces it with "+slot)
	}
	accepted := f.at.Resume == resumeAccept
	if accepted && (s == nil || s.lost != "") {
		if err = f.connector.publications.ensure(ctx, f.sql, f.tables, false); err != nil {
			return err
		}
		return f.resetCheckpoint(ctx, false)
	}
	f.pending = patch{}
	if accepted {
		f.pending["resume"] = nil
	}
	if accepted && (isGap(s.check(f.at.At)) || isGap(f.server.checkHistory(ctx, f.replication, f.at))) {
		f.at.System, f.at.Timeline, f.at.At, f.at.Part = f.server.system, f.server.timeline, s.confirmed, nil
		f.pending = patch{"system": f.at.System, "timeline": f.at.Timeline, "at": f.at.At, "part": nil, "resume": nil}
	}
	if err = f.claimSlot(ctx, s); err != nil {
		return err
	}
	if !accepted { // before ensure restores the options
		if f.unpublished, err = f.outboxUnpublished(ctx, f.sql); err != nil {
			return err
		}
	}
	if err = f.connector.publications.ensure(ctx, f.sql, f.tables, false); err != nil {
		return err
	}
	return f.compare(ctx, accepted)
}

// claimSlot verifies that the stream can resume from the checkpoint, and terminates any session that holds the slot.
func (f *feed) claimSlot(ctx context.Context, s *slot) error {
	if err := f.server.checkHistory(ctx, f.replication, f.at); err != nil {
		return err
	}
	if f.at.Timeline != f.server.timeline {
		f.pending["timeline"] = f.server.timeline
		f.warnings = append(f.warnings, "a standby was promoted. If the old primary restarts as a primary, run on it: select pg_drop_replication_slot("+
			literal(f.at.Slot)+"), because its copy of the slot would retain WAL indefinitely")
	}
	if s == nil {
		return gap("replication slot %s no longer exists: the source dropped it to protect the database's disk, it was "+
			"dropped manually, or a standby without it was promoted. Changes after %s are missing", f.at.Slot, f.at.At)
	}
	if err := s.check(f.at.At); err != nil {
		return err
	}
	return s.free(ctx, f.sql)
}

// changed compares two states of a table. It returns why the table needs a new snapshot or, for an outbox, why events
// may be missing. It returns "" if neither applies.
func (c *Connector) changed(was, now *tableState) string {
	if c.outbox {
		return was.missed(now)
	}
	return was.snapshotReason(now)
}

// compare schedules a snapshot for each table that is new to the source or that changed in a way the stream does not
// report. accepted means that an operator has confirmed that nothing is missing.
func (f *feed) compare(ctx context.Context, accepted bool) error {
	states, err := f.connector.readTableStates(ctx, f.sql)
	if err != nil {
		return err
	}
	for _, name := range f.absent { // keep the old state, to compare with when the table returns
		if was := f.at.Tables[name]; was != nil {
			states[name] = was
		}
	}
	changed := f.connector.changed
	if accepted {
		changed = func(*tableState, *tableState) string { return "" }
	}
	changes, again := f.at.compare(states, !f.connector.fromEnd, changed)
	if f.connector.outbox && len(again) > 0 {
		return gap("%s, so events written to it while it was not published may be missing", again[0])
	}
	if len(changes) > 0 {
		f.pending["tables"] = changes
	}
	for name, m := range states {
		if changes[name] == nil {
			m.Unread, m.After = f.at.Tables[name].Unread, f.at.Tables[name].After
		}
	}
	f.at.Tables = states
	return nil
}

// Remove implements source.Connector.
func (c *Connector) Remove(ctx context.Context, at source.Cursor) error {
	p, err := readPosition(at)
	if err != nil || p.Slot == "" {
		return err
	}
	sql, err := connect(ctx, c.config, nil)
	if err != nil {
		return c.cleanupError(p, err)
	}
	defer sql.disconnect()
	if err = dropSlot(ctx, sql, p.Slot, 0); err == nil {
		err = c.publications.drop(ctx, sql)
	}
	return c.cleanupError(p, err)
}

// cleanupError extends err with the statements that remove the remaining slot and publications manually.
func (c *Connector) cleanupError(p position, err error) error {
	if err == nil {
		return nil
	}
	by := "select pg_drop_replication_slot(" + literal(p.Slot) + ")"
	if !c.publications.userManaged {
		by += "; drop publication if exists " + list(c.publications.names())
	}
	return errors.New(classify(err, c.secrets).Error() + ". The database retains WAL for this source until you run: " + by)
}
