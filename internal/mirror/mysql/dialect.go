package mysql

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"maps"
	"strings"
	"sync/atomic"

	driver "github.com/go-sql-driver/mysql"

	"github.com/gesta-db/gesta/internal/connector/sqltable/mysqltable"
	"github.com/gesta-db/gesta/internal/mirror"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/subscription"
	sink "github.com/gesta-db/gesta/internal/subscription/sink/mysql"
)

const (
	// lenientMode accepts every date that a source can hold. mirrorMode also rejects the values that do not fit.
	lenientMode = "NO_ENGINE_SUBSTITUTION,NO_AUTO_VALUE_ON_ZERO,ALLOW_INVALID_DATES"
	mirrorMode  = "'STRICT_ALL_TABLES," + lenientMode + "'"
	// mirrorVariable is set in the sessions of a mirror, so that triggers can skip its writes.
	mirrorVariable = "@gesta_mirror"
	recordsTable   = "gesta_tables"
)

var mirrorSettings = sink.SessionSettings{
	Name: "mirror", // a separate pool, so that its settings cannot affect other sinks
	Variables: map[string]string{
		"sql_mode": mirrorMode, "autocommit": "1", "foreign_key_checks": "0", "sql_safe_updates": "0",
		"sql_auto_is_null": "0", "sql_quote_show_create": "1", mirrorVariable: "1",
	},
	BeginSQL: sink.StartTransaction,
}

// dialect implements mirror.Dialect. All tables are in the database of the URL.
type dialect struct {
	*sink.Dialect
	// autocommit provides the connections that take no part in a batch's transaction.
	autocommit *sink.Pool
	server     atomic.Pointer[sink.ServerCatalog]
	// triggersVisible is set once the user is known to have the TRIGGER privilege.
	triggersVisible atomic.Bool
}

// Open returns the mirror for a subscription. url is the database URL with its secrets resolved. The mirror connects on
// first use. An error means that the definition is invalid.
func Open(pools *sink.Pools, s *resource.Subscription, url string) (subscription.TxSink, error) {
	d, err := openDialect(pools, s, url)
	if err != nil {
		return nil, err
	}
	return mirror.New(&s.To.MySQL.Table, d), nil
}

func openDialect(pools *sink.Pools, s *resource.Subscription, url string) (*dialect, error) {
	d, err := pools.OpenDialect(s, url, mirrorSettings)
	if err != nil {
		return nil, err
	}
	settings := sink.SessionSettings{Variables: maps.Clone(mirrorSettings.Variables)}
	// A reader may be idle or slow while the other side of a comparison is read.
	settings.Variables["wait_timeout"], settings.Variables["net_write_timeout"] = "28800", "3600"
	autocommit, err := pools.OpenPool(url, s.To.MySQL.URL.Secret != "", settings)
	if err != nil {
		d.Close()
		return nil, err
	}
	return &dialect{Dialect: d, autocommit: autocommit}, nil
}

// Close releases the connections.
func (d *dialect) Close() {
	d.autocommit.Close()
	d.Dialect.Close()
}

// Connect acquires a connection for transactions.
func (d *dialect) Connect(ctx context.Context) (*sink.Session, error) { return d.connect(ctx, d.Pool) }

// ConnectReader acquires a connection on which each statement is a transaction.
func (d *dialect) ConnectReader(ctx context.Context) (*sink.Session, error) {
	return d.connect(ctx, d.autocommit)
}

func (d *dialect) connect(ctx context.Context, from *sink.Pool) (*sink.Session, error) {
	s, err := from.Connect(ctx)
	if err != nil {
		return nil, err
	}
	if known := d.server.Load(); known == nil || known.Version != s.Info.Version {
		if known, err = sink.ReadServerCatalog(ctx, s); err != nil {
			s.Release()
			return nil, err
		}
		d.server.Store(known)
	}
	return s, nil
}

// Naming returns the server's rules for names. A mirror does not use other databases as schemas, because on the
// source's own server, those would be the captured ones.
func (d *dialect) Naming(*sink.Session) mirror.Naming {
	return mirror.Naming{MaxRunes: sink.MaxNameLength, MaxRune: 0xffff, FoldTables: d.server.Load().CaseInsensitiveTables, FoldColumns: true}
}

const (
	widenHint      = "; alter the target column to a type and character set that can store the source's values"
	constraintHint = "; drop that constraint in the target, so that the table can follow the source"
)

// mirrorHints holds the remedies for server errors.
var mirrorHints = map[uint16]string{
	1062: "; drop the unique index if the source does not have it, or give its columns a binary collation " +
		"if it treats different values as equal",
	1118: "; exclude columns from the source, or use text instead of long varchar columns in the target; " +
		"if the table has hundreds of text columns, only excluding some helps",
	1264: widenHint, 1366: widenHint, 1406: widenHint,
	1553: constraintHint, 1829: constraintHint, 1832: constraintHint, 1833: constraintHint, 3780: constraintHint,
	3959: constraintHint,
	3750: "; turn off sql_require_primary_key, or give the source table a short primary key",
}

// Failure classifies an error.
func (d *dialect) Failure(err error) error {
	number := errorNumber(err)
	if number == 1153 || errors.Is(err, driver.ErrPktTooLarge) {
		d.Pool.Renew() // a new connection picks up a higher limit
		return &subscription.Failure{Fault: subscription.FaultSize,
			Message: "a row exceeds the server's max_allowed_packet; increase that setting"}
	}
	var f *subscription.Failure
	if err = d.Dialect.Failure(err); number != 0 && errors.As(err, &f) {
		f.Message += mirrorHints[number]
	}
	return err
}

// errorNumber returns the number of a server error, or 0.
func errorNumber(err error) uint16 {
	var dbErr *driver.MySQLError
	if errors.As(err, &dbErr) {
		return dbErr.Number
	}
	return 0
}

// missingDDL returns the statements that create the missing internal tables.
func (d *dialect) missingDDL(ctx context.Context, s *sink.Session) ([]string, error) {
	ids, err := d.Identify(ctx, s, []mirror.Name{{Table: sink.CursorsTable}, {Table: recordsTable}})
	if err != nil {
		return nil, err
	}
	var statements []string
	if !ids[0].Exists {
		statements = d.InternalDDL(nil, s.Info.MariaDB)
	}
	if !ids[1].Exists {
		statements = append(statements,
			d.InternalTableDDL(recordsTable, s.Info.MariaDB, "name varchar(255) not null primary key, record longtext not null"))
	}
	return statements, nil
}

// CheckMirror has the server prepare the statements that create the internal tables.
func (d *dialect) CheckMirror(ctx context.Context, s *sink.Session, types ...string) error {
	if err := s.Run(ctx, d.Pool.BeginSQL+"rollback"); err != nil {
		return err
	}
	statements, err := d.missingDDL(ctx, s)
	if err != nil {
		return err
	}
	for _, t := range types {
		statements = append(statements, "create table "+d.Qualified("gesta_check")+" (c "+t+")")
	}
	return s.PrepareAll(ctx, statements)
}

// CreateRecords creates the internal tables that are missing.
func (d *dialect) CreateRecords(ctx context.Context, s *sink.Session) error {
	statements, err := d.missingDDL(ctx, s)
	if len(statements) == 0 {
		return err
	}
	return s.Run(ctx, strings.Join(statements, "; "))
}

// ReadRecords returns the named record, or all records.
func (d *dialect) ReadRecords(ctx context.Context, s *sink.Session, name string) (records [][]byte, err error) {
	query := "select record from " + d.Qualified(recordsTable)
	if name != "" {
		query += " where name = " + mysqltable.Text(name)
	}
	results, err := s.Query(ctx, query)
	if errorNumber(err) == errNoSuchTable && s.Pool == d.autocommit {
		return nil, nil
	} else if err != nil {
		return nil, err
	}
	for _, row := range results[0] {
		records = append(records, []byte(row[0].String))
	}
	return records, nil
}

// SaveRecord inserts, replaces or deletes a record.
func (d *dialect) SaveRecord(ctx context.Context, s *sink.Session, name string, record []byte) error {
	if record == nil {
		return s.Run(ctx, "delete from "+d.Qualified(recordsTable)+" where name = "+mysqltable.Text(name))
	}
	const replace = "replace into %s (name, record) values (%s, %s)"
	return s.Run(ctx, fmt.Sprintf(replace, d.Qualified(recordsTable), mysqltable.Text(name), mysqltable.AppendString(nil, record)))
}

// LockSchema takes a user-level lock, which DDL does not release. If a leader dies during a statement, the server keeps
// the lock until the statement ends.
func (d *dialect) LockSchema(ctx context.Context, s *sink.Session) error {
	hash := sha256.Sum256([]byte(strings.ToLower(d.Database)))
	locked, err := s.GetLock(ctx, fmt.Sprintf("gesta_schema_%x", hash[:16]))
	if err == nil && !locked {
		return &subscription.Failure{Fault: subscription.FaultTransient,
			Message: "waiting for another connection to finish a schema change in database " + mysqltable.Quote(d.Database)}
	}
	return err
}
