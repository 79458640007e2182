package postgres

import (
	"context"
	"errors"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/gesta-db/gesta/internal/base/clock"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/redact"
	"github.com/gesta-db/gesta/internal/connector/login"
	base "github.com/gesta-db/gesta/internal/connector/postgres"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/source"
	"github.com/gesta-db/gesta/internal/source/cdc"
)

// settings is the configuration of a PostgreSQL source.
type settings struct {
	url       string
	secretURL bool        // the whole URL is secret, not only its password
	name      string      // name of the publications and default name of the slot, unique to this source
	slot      string      // the configured name of the slot, if any
	tables    []tableName // those that are listed without a wildcard
	// outbox means that the only table is a transactional outbox. orderBy is the column that orders its existing rows.
	outbox      bool
	orderBy     string
	publication string // the configured name of the publication, if any
	managed     bool   // the source manages that publication
	entities    bool   // rows become Committed entities, which need every value
	fromEnd     bool   // skip the initial snapshot
	walLimit    uint64 // maximum WAL that the slot may retain, or 0 for no limit
	bounds      cdc.Bounds
	// routing determines the target topics. It is nil for an outbox and with fromEnd, where a changed target does not
	// cause a new snapshot.
	routing *resource.Source
	rows    *cdc.Database
	// selector applies the patterns in source. Both are nil for an outbox, which has no table definitions either.
	source      *resource.Source
	selector    *resource.TableSelector
	environment source.Environment
	// backedUp is Environment.BackedUp if the source has confirm: backed_up, and nil otherwise.
	backedUp func() (checkpoint, backedUp uint64, err error)
}

// Connector captures changes from a PostgreSQL database.
type Connector struct {
	settings
	config       *pgconn.Config
	secrets      redact.Redactor
	account      *login.Account
	publications publications
	translate    func() translator
	written      source.StreamLister       // nil if the log cannot be queried
	usage        atomic.Pointer[slotUsage] // the result of the last check, or nil
	ingestedAt   atomic.Pointer[time.Time] // see slotSample.ingestedAt
	stopped      atomic.Int64              // when the server last reported a shutdown, in Unix nanoseconds
	serverStart  atomic.Pointer[string]    // start time of the server that was last connected

	failures cdc.RepeatedFailure
	guard    slotGuard // used by one feed at a time

	// These are overridden only in tests.
	slotTimeout, watchInterval, tablesInterval, stallTimeout, resnapshotInterval time.Duration
	maxCatalogAge                                                                uint64
	clock                                                                        clock.Clock
}

// New returns the connector for a source.
func New(at source.Environment, s *resource.Source, url string) (*Connector, error) {
	p := s.Postgres
	set := settings{
		url: url, secretURL: p.URL.Secret != "", name: at.ID, slot: p.Slot, publication: p.Publication, fromEnd: s.From == resource.FromEnd,
		outbox: p.Outbox != "", orderBy: p.OrderBy, walLimit: uint64(p.WALLimit),
		bounds: cdc.BoundsOf(at), rows: databaseOf(p), managed: p.ManagePublication, entities: len(s.Committed) > 0,
	}
	for _, table := range append(p.Tables[:len(p.Tables):len(p.Tables)], p.Outbox) {
		if table != "" && (set.outbox || !resource.IsPattern(table)) {
			schema, name := resource.SplitTable(table)
			set.tables = append(set.tables, tableName{schema, name})
		}
	}
	if s.ConfirmsBackedUp() {
		set.backedUp = at.BackedUp
	}
	if !set.outbox {
		set.source, set.selector, set.environment = s, s.Selector("", false), at
	}
	if !set.outbox && !set.fromEnd {
		set.routing = s
	}
	o, err := newConnector(set, translatorOf(s))
	if err == nil {
		o.written = at.Written
		o.account = base.Account(at.Logins, o.config, o.secrets)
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
		slotTimeout: slotTimeout, watchInterval: watchInterval, tablesInterval: tablesInterval, stallTimeout: readTimeout, maxCatalogAge: maxCatalogAge,
		resnapshotInterval: resnapshotInterval, clock: clock.System()}
	if set.publication != "" {
		o.publications = publications{name: set.publication, userManaged: !set.managed}
	}
	return o, nil
}

// slotTimeout is how long slot creation waits for open transactions.
const slotTimeout = 30 * time.Second

// shutdownGrace is how long the source stays away from a server that is shutting down. Each new session would delay the
// shutdown further.
const shutdownGrace = 10 * time.Second

// Open implements source.Connector.
func (c *Connector) Open(ctx context.Context, at source.Checkpoint) (source.Feed, error) {
	p, err := parseCheckpoint(at)
	if err == nil {
		err = c.awaitShutdown(ctx)
	}
	if err != nil {
		return nil, err
	}
	f := &feed{
		connector: c, checkpoint: p, types: typeCache{}, queue: cdc.NewQueue(), pollNow: make(chan chan struct{}), closed: make(chan struct{}),
		id: c.name + " " + strconv.FormatInt(time.Now().UnixNano(), 36),

		watcherTasks: make(chan func(context.Context, session) error),
	}
	f.checked.Store(new(time.Now()))
	if err = f.open(ctx); err != nil {
		more := f.protectOnce(ctx)
		f.sql.disconnect()
		f.replication.disconnect()
		if isShuttingDown(err) {
			c.stopped.Store(time.Now().UnixNano())
		}
		return nil, withSuffix(more, c.classify(err))
	}
	f.begin(ctx)
	return f, nil
}

// awaitShutdown waits until a server that reported a shutdown has had time to complete it, or has restarted.
func (c *Connector) awaitShutdown(ctx context.Context) error {
	return cdc.Poll(ctx, time.Second, func() (bool, error) {
		return time.Since(time.Unix(0, c.stopped.Load())) >= shutdownGrace || c.restarted(ctx), nil
	})
}

// restarted reports whether the server has restarted since the source last connected.
func (c *Connector) restarted(ctx context.Context) bool {
	lastStart := c.serverStart.Load()
	if lastStart == nil {
		return false
	}
	sql, err := c.connect(ctx, nil)
	if err != nil {
		return false
	}
	defer sql.disconnect()
	now, err := sql.query(ctx, startTimeSQL)
	return err == nil && now[0][0] != *lastStart
}

// Remove implements source.Connector.
func (c *Connector) Remove(ctx context.Context, at source.Checkpoint) error {
	p, err := parseCheckpoint(at)
	if err != nil || p.Slot == "" {
		return err
	}
	sql, err := c.connect(ctx, nil)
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
func (c *Connector) cleanupError(p checkpoint, err error) error {
	if err == nil {
		return nil
	}
	by := "select pg_drop_replication_slot(" + literal(p.Slot) + ")"
	if !c.publications.userManaged {
		by += "; drop publication if exists " + formatPublicationNames(c.publications.names())
	}
	return errors.New(classify(err, c.secrets).Error() + ". The database retains WAL for this source until you run: " + by)
}
