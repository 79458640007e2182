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

	"github.com/gesta-db/gesta/internal/mirror"
	"github.com/gesta-db/gesta/internal/subscription"
)

const (
	// lenientMode accepts every date that a source can hold. mirrorMode also rejects the values that do not fit.
	lenientMode = "NO_ENGINE_SUBSTITUTION,NO_AUTO_VALUE_ON_ZERO,ALLOW_INVALID_DATES"
	mirrorMode  = "'STRICT_ALL_TABLES," + lenientMode + "'"
	// mirrorVariable is set in the sessions of a mirror, so that triggers can skip its writes.
	mirrorVariable = "@gesta_mirror"
	recordsTable   = "gesta_tables"
)

var mirrorSettings = sessionSettings{
	variables: map[string]string{
		"sql_mode": mirrorMode, "autocommit": "1", "foreign_key_checks": "0", "sql_safe_updates": "0",
		"sql_auto_is_null": "0", "sql_quote_show_create": "1", mirrorVariable: "1",
	},
	begin: startTransaction,
}

// mirrorDialect implements mirror.Dialect. All tables are in the database of the URL.
type mirrorDialect struct {
	*dialect
	// autocommit provides the connections that take no part in a batch's transaction.
	autocommit *pool
	server     atomic.Pointer[serverCatalog]
	// seesTriggers is set once the user is known to have the TRIGGER privilege.
	seesTriggers atomic.Bool
}

// newMirrorDialect takes over d, and closes it if it fails.
func newMirrorDialect(d *dialect, url string, secretURL bool) (*mirrorDialect, error) {
	settings := sessionSettings{variables: maps.Clone(mirrorSettings.variables)}
	// A reader may be idle or slow while the other side of a comparison is read.
	settings.variables["wait_timeout"], settings.variables["net_write_timeout"] = "28800", "3600"
	autocommit, err := openPool(url, secretURL, settings)
	if err != nil {
		d.Close()
		return nil, err
	}
	return &mirrorDialect{dialect: d, autocommit: autocommit}, nil
}

// Close releases the connections.
func (d *mirrorDialect) Close() {
	_ = d.autocommit.Close()
	d.dialect.Close()
}

// Connect acquires a connection for transactions.
func (d *mirrorDialect) Connect(ctx context.Context) (*session, error) { return d.connect(ctx, d.pool) }

// ConnectReader acquires a connection on which each statement is a transaction.
func (d *mirrorDialect) ConnectReader(ctx context.Context) (*session, error) {
	return d.connect(ctx, d.autocommit)
}

func (d *mirrorDialect) connect(ctx context.Context, from *pool) (*session, error) {
	s, err := from.connect(ctx)
	if err != nil {
		return nil, err
	}
	if known := d.server.Load(); known == nil || known.version != s.info.version {
		if known, err = readServerCatalog(ctx, s); err != nil {
			s.Release()
			return nil, err
		}
		d.server.Store(known)
	}
	return s, nil
}

// Naming returns the server's rules for names. A mirror does not use other databases as schemas, because on the
// source's own server, those would be the captured ones.
func (d *mirrorDialect) Naming(*session) mirror.Naming {
	return mirror.Naming{MaxRunes: maxNameLength, FoldTables: d.server.Load().foldTables, FoldColumns: true}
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
func (d *mirrorDialect) Failure(err error) error {
	number := errorNumber(err)
	if number == 1153 || errors.Is(err, driver.ErrPktTooLarge) {
		d.pool.renew() // a new connection picks up a higher limit
		return &subscription.Failure{Fault: subscription.FaultSize,
			Message: "a row exceeds the server's max_allowed_packet; increase that setting"}
	}
	var f *subscription.Failure
	if err = d.dialect.Failure(err); number != 0 && errors.As(err, &f) {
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
func (d *mirrorDialect) missingDDL(ctx context.Context, s *session) ([]string, error) {
	ids, err := d.Identify(ctx, s, []mirror.Name{{Table: cursors}, {Table: recordsTable}})
	if err != nil {
		return nil, err
	}
	var statements []string
	if !ids[0].Exists {
		statements = d.internalDDL(nil, s.info.maria)
	}
	if !ids[1].Exists {
		statements = append(statements,
			d.internalTableDDL(recordsTable, s.info.maria, "name varchar(255) not null primary key, record longtext not null"))
	}
	return statements, nil
}

// CheckMirror has the server prepare the statements that create the internal tables.
func (d *mirrorDialect) CheckMirror(ctx context.Context, s *session) error {
	if err := s.run(ctx, d.pool.begin+"rollback"); err != nil {
		return err
	}
	statements, err := d.missingDDL(ctx, s)
	if err != nil {
		return err
	}
	return s.prepareAll(ctx, statements)
}

// CreateRecords creates the internal tables that are missing.
func (d *mirrorDialect) CreateRecords(ctx context.Context, s *session) error {
	statements, err := d.missingDDL(ctx, s)
	if len(statements) == 0 {
		return err
	}
	return s.run(ctx, strings.Join(statements, "; "))
}

// ReadRecords returns the named record, or all records.
func (d *mirrorDialect) ReadRecords(ctx context.Context, s *session, name string) (records [][]byte, err error) {
	query := "select record from " + d.qualified(recordsTable)
	if name != "" {
		query += " where name = " + text(name)
	}
	results, err := s.query(ctx, query)
	if errorNumber(err) == errNoSuchTable && s.pool == d.autocommit {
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
func (d *mirrorDialect) SaveRecord(ctx context.Context, s *session, name string, record []byte) error {
	if record == nil {
		return s.run(ctx, "delete from "+d.qualified(recordsTable)+" where name = "+text(name))
	}
	const replace = "replace into %s (name, record) values (%s, %s)"
	return s.run(ctx, fmt.Sprintf(replace, d.qualified(recordsTable), text(name), appendString(nil, record)))
}

// LockSchema takes a user-level lock, which DDL does not release. If a leader dies during a statement, the server keeps
// the lock until the statement ends.
func (d *mirrorDialect) LockSchema(ctx context.Context, s *session) error {
	hash := sha256.Sum256([]byte(strings.ToLower(d.database)))
	locked, err := s.getLock(ctx, fmt.Sprintf("gesta_schema_%x", hash[:16]))
	if err == nil && !locked {
		return &subscription.Failure{Fault: subscription.FaultTransient,
			Message: "waiting for another connection to finish a schema change in database " + quote(d.database)}
	}
	return err
}
