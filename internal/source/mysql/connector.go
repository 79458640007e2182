package mysql

import (
	"context"
	"crypto/sha256"
	"encoding/binary"
	"maps"
	"slices"
	"time"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/redact"
	"github.com/gesta-db/gesta/internal/connector/login"
	address "github.com/gesta-db/gesta/internal/connector/mysql"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/source"
	"github.com/gesta-db/gesta/internal/source/cdc"
)

// settings is the configuration of a MySQL source.
type settings struct {
	address   *address.Address
	account   *login.Account
	serverID  uint32      // server_id, which must be unique among the server's replicas
	tables    []tableName // the listed tables, without patterns
	outbox    bool        // the only table is a transactional outbox
	fromEnd   bool        // skip the initial snapshot
	orderBy   string      // column that orders the existing rows of an outbox
	bounds    cdc.Bounds
	heartbeat time.Duration // 0 for defaultHeartbeat
	// cascadesInterval is the interval between snapshots of tables with cascading foreign keys, or 0 for none.
	cascadesInterval time.Duration
	// routing determines the target topics. If it is nil, a changed target does not cause a new snapshot.
	routing *resource.Source
	rows    *cdc.Database
	// resource is the source's definition, and environment is where it runs.
	resource    *resource.Source
	environment source.Environment
}

func (s *settings) hasPatterns() bool { return s.resource != nil && s.resource.HasPatterns() }

// Connector captures changes from a MySQL or MariaDB server.
type Connector struct {
	settings
	secrets   redact.Redactor
	translate func() cdc.Translator
	written   source.StreamLister // nil if the log cannot be queried
	failures  cdc.RepeatedFailure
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
		bounds: cdc.BoundsOf(at), cascadesInterval: time.Duration(m.CascadesEvery), routing: s, resource: s, environment: at, rows: databaseOf(m, a.Database)}, secrets: secrets, translate: translatorOf(s, a.Database), written: at.Written}
	o.account = a.Account(at.Logins, secrets)
	for _, name := range append(m.Tables[:len(m.Tables):len(m.Tables)], m.Outbox) {
		if name != "" {
			schema, table := splitTableName(name, a.Database)
			if schema == "" {
				return nil, errs.New(errs.Invalid, "neither table %s nor the URL specifies a database; use database.table", name)
			}
			if name == m.Outbox || !resource.IsPattern(name) {
				o.tables = append(o.tables, tableName{schema, table})
			}
		}
	}
	if o.outbox || o.fromEnd {
		o.routing = nil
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
	return func() cdc.Translator { return &cdc.Outbox{Source: s, Database: of} }
}

// Remove implements source.Connector. The source creates nothing upstream.
func (cn *Connector) Remove(context.Context, source.Checkpoint) error { return nil }

// Open implements source.Connector.
func (cn *Connector) Open(ctx context.Context, at source.Checkpoint) (source.Feed, error) {
	p, err := parseCheckpoint(at)
	if err != nil {
		return nil, err
	}
	f, err := cn.connect(ctx)
	if err == nil {
		f.checkpoint = p
		schema := &schemaTracker{feed: f, cascades: newCascadeGraph(f.catalog, cn.outbox)}
		if err = schema.open(ctx); err == nil {
			f.begin(ctx, schema)
			return f, nil
		}
	}
	f.disconnect()
	return nil, cn.classify(err)
}

// connect connects to the server and verifies its settings. The caller must disconnect the returned feed, even after an
// error.
func (cn *Connector) connect(ctx context.Context) (f *feed, err error) {
	f = &feed{
		connector: cn, queue: cdc.NewQueue(), pending: patch{}, uncaptured: map[tableName]string{}, delays: delays{},
		snapshotWake: make(chan struct{}, 1), watchWake: make(chan struct{}, 1),
	}
	to := *cn.address
	if cn.hasPatterns() { // the database may be dropped, and all queries qualify their tables
		to.Database = ""
	}
	if f.sql, err = open(&to, cn.account); err != nil {
		return f, err
	}
	if f.server, err = inspectServer(ctx, f.sql); err != nil {
		return f, err
	}
	f.catalog = &catalog{newSelection(&cn.settings, f.server.caseInsensitive), f.sql, f.server}
	return f, f.server.checkSettings()
}

// capturable removes the tables that cannot be captured from found, and records the reasons in f.uncaptured. It fails
// if the others do not map to distinct, valid topics.
func (f *feed) capturable(found map[string]*table) error {
	var names []*cdc.Relation
	for _, name := range slices.Sorted(maps.Keys(found)) {
		if t := found[name]; t.problem != nil {
			f.uncaptured[f.catalog.fold(t.tableName)] = t.problem.Error()
			delete(found, name)
		} else {
			names = append(names, &cdc.Relation{Schema: t.schema, Table: t.name})
		}
	}
	if !f.connector.hasPatterns() {
		return nil
	}
	return f.connector.rows.CheckTopics(f.connector.resource, names)
}
