package mysql

import (
	"context"
	"crypto/sha256"
	"encoding/binary"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/gesta-db/gesta/internal/errs"
	address "github.com/gesta-db/gesta/internal/mysql"
	"github.com/gesta-db/gesta/internal/redact"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/source"
	"github.com/gesta-db/gesta/internal/source/cdc"
)

// settings is the configuration of a MySQL source.
type settings struct {
	address  *address.Address
	serverID uint32 // server_id, which must be unique among the server's replicas
	tables   []tableName
	outbox   bool   // the only table is a transactional outbox
	fromEnd  bool   // skip the initial snapshot
	orderBy  string // column that orders the existing rows of an outbox
	bounds   cdc.Bounds
	// cascadesInterval is the interval between snapshots of tables with cascading foreign keys, or 0 for none.
	cascadesInterval time.Duration
	// declared determines the target topics. If it is nil, a changed target does not cause a new snapshot.
	declared *resource.Source
	rows     *cdc.Database
}

// Connector captures changes from a MySQL or MariaDB server.
type Connector struct {
	settings
	secrets   redact.Redactor
	translate func() cdc.Translator
	written   source.StreamLister // nil if the log cannot be queried
	failures  repeatedFailure
}

// New returns the connector for a source.
func New(at source.Environment, s *resource.Source, url string) (*Connector, error) {
	m := s.MySQL
	secrets := redact.Of(redact.Passwords(url)...)
	if m.URL.Secret != "" {
		secrets = redact.Of(url)
	}
	a, err := address.Parse(url)
	if err != nil {
		return nil, errs.New(errs.Invalid, "invalid database URL: %s", secrets.Redact(err.Error()))
	}
	o := &Connector{settings: settings{address: a, serverID: serverIDOf(at.ID), outbox: m.Outbox != "", orderBy: m.OrderBy, fromEnd: s.From == resource.FromEnd,
		bounds: cdc.BoundsOf(at), cascadesInterval: time.Duration(m.CascadesEvery), declared: s, rows: databaseOf(m, a.Database)}, secrets: secrets, translate: translatorOf(s, a.Database), written: at.Written}
	for _, name := range append(m.Tables[:len(m.Tables):len(m.Tables)], m.Outbox) {
		if name != "" {
			schema, table := splitTableName(name, a.Database)
			if schema == "" {
				return nil, errs.New(errs.Invalid, "neither table %s nor the URL specifies a database; use database.table", name)
			}
			o.tables = append(o.tables, tableName{schema, table})
		}
	}
	if o.outbox || o.fromEnd {
		o.declared = nil
	}
	return o, nil
}

// serverIDOf derives a server_id from a source's ID, in the upper half of the range, which operators rarely use. The
// server closes the older of two sessions with the same ID, so a new leader displaces the old leader's session.
func serverIDOf(id string) uint32 {
	sum := sha256.Sum256([]byte(id))
	return binary.BigEndian.Uint32(sum[:]) | 1<<31
}

// translatorOf returns a function that creates the translator for each feed of a source.
func translatorOf(s *resource.Source, defaultDB string) func() cdc.Translator {
	of := databaseOf(s.MySQL, defaultDB)
	if s.MySQL.Outbox == "" {
		return func() cdc.Translator { return cdc.NewEvents(s, of) }
	}
	return func() cdc.Translator { return &cdc.Outbox{Source: s, Of: of} }
}

// Remove implements source.Connector. The source creates nothing upstream.
func (cn *Connector) Remove(context.Context, source.Cursor) error { return nil }

// Open implements source.Connector.
func (cn *Connector) Open(ctx context.Context, at source.Cursor) (source.Feed, error) {
	p, err := readPosition(at)
	if err != nil {
		return nil, err
	}
	f, err := cn.connect(ctx)
	if err == nil {
		f.at = p
		if err = f.open(ctx); err == nil {
			f.begin(ctx)
			return f, nil
		}
	}
	f.disconnect()
	return nil, cn.classify(err)
}

// connect connects to the server and verifies its settings. The caller must disconnect the returned feed, even after an
// error.
func (cn *Connector) connect(ctx context.Context) (f *feed, err error) {
	f = &feed{connector: cn, queue: cdc.NewQueue(), snapshotWake: make(chan struct{}, 1), pending: patch{}}
	if f.sql, err = open(cn.address); err != nil {
		return f, err
	}
	if f.server, err = inspectServer(ctx, f.sql); err != nil {
		return f, err
	}
	return f, f.server.checkSettings()
}

// catalog looks up the selected tables and fails if one is missing.
func (cn *Connector) catalog(ctx context.Context, db querier, folded bool) (map[string]*table, error) {
	found, err := findTables(ctx, db, cn.tables)
	if err != nil {
		return nil, err
	}
	all := map[string]*table{}
	for _, name := range cn.tables {
		t := found[name]
		for other := range found {
			if t == nil && folded && strings.EqualFold(other.String(), name.String()) {
				t = found[other]
			}
		}
		if t == nil {
			return nil, stop("table %s not found or not readable; create it, grant select on it, or remove it from the source", name)
		}
		if t.problem != nil {
			return nil, t.problem
		}
		all[name.String()] = t
	}
	return all, nil
}

// find looks up one selected table.
func (f *feed) find(ctx context.Context, name string) (*table, error) {
	all, err := f.connector.catalog(ctx, f.sql, f.server.caseInsensitive)
	if err != nil {
		return nil, err
	}
	return all[name], nil
}

// open determines whether the feed can start or resume.
func (f *feed) open(ctx context.Context) error {
	o := f.connector
	catalog, err := o.catalog(ctx, f.sql, f.server.caseInsensitive)
	if err != nil {
		return err
	}
	if err = f.findCascades(ctx, slices.Collect(maps.Values(catalog))...); err != nil {
		return err
	}
	executed, err := f.server.executed(ctx, f.sql)
	if err != nil {
		return err
	}
	f.accepted = f.at.Resume == resumeAccept
	if f.at.Kind == "" || f.at.Resume == resumeResync {
		f.resetCheckpoint(executed)
	} else if err = f.resume(ctx, executed); err != nil {
		return err
	}
	states := f.at.Tables
	f.compare(catalog)
	f.openLineages(catalog, states, executed)
	f.began = f.at.Began
	f.merger = newMerger(f.position)
	return nil
}

// resetCheckpoint moves the checkpoint to the server's current position. For a resync, it also schedules a snapshot of
// every table.
func (f *feed) resetCheckpoint(executed gtids) {
	at := patch{}
	for sourceID := range f.at.At {
		at[sourceID] = nil
	}
	for sourceID, n := range executed.bySource {
		at[sourceID] = string(n.append(nil))
	}
	kind := kindMySQL
	if executed.mariadb {
		kind = kindMariaDB
	}
	again := f.at.Resume == resumeResync
	f.pending = patch{"kind": kind, "at": at, "newest": nil, "part": nil, "held": nil, "resume": nil}
	f.position = executed
	f.at.Kind, f.at.Newest, f.at.Part, f.at.Held = kind, nil, nil, nil
	for _, m := range f.at.Tables {
		m.Unread, m.After = again, nil
	}
	f.resync, f.skipped = again, true
}

// compare compares the tables with their states in the checkpoint and schedules the necessary snapshots.
func (f *feed) compare(catalog map[string]*table) {
	changes, states := patch{}, map[string]*tableState{}
	for name, t := range catalog {
		now, was := f.connector.stateOf(t), f.at.Tables[name]
		switch {
		case was == nil:
			now.Unread = !f.connector.fromEnd || f.resync
		case f.resync:
			now.inherit(was, nil)
			now.Unread = true
		default:
			if f.connector.fromEnd && len(was.Key) == 0 { // earlier versions did not record a unique key
				was.Key = now.Key
			}
			why := was.changed(now, t)
			now.inherit(was, nil)
			if now.Unread = was.Unread || was.Again || why != "" && !f.accepted && !f.connector.outbox; why == "" {
				now.After, now.Again = was.After, was.Again
			}
			if why == "" && was.same(now) && was.Unread == now.Unread {
				states[name] = now
				continue
			}
		}
		states[name], changes[name] = now, now
	}
	for name := range f.at.Tables {
		if states[name] == nil {
			changes[name] = nil
		}
	}
	if f.at.Tables = states; len(changes) > 0 {
		f.pending["tables"] = changes
	}
}
