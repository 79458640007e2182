package postgres

import (
	"context"
	"errors"
	"reflect"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/gesta-db/gesta/internal/subscription"
)

// recheckFailure rereads the catalog before a failure is attributed to an event. If the table has changed, the failure
// becomes transient or ErrMoved, so that the batch is written again. For a single event, it also identifies the column,
// which the server reports for only a few errors.
func (l *TxSink) recheckFailure(ctx context.Context, s session, e *effects, err error) error {
	var f *subscription.Failure
	if errors.As(err, &f) && f.Code == "57014" && e.events == 1 {
		f.Fault = subscription.FaultUnclear // the batch cannot shrink, and the server may be slow in general
	}
	if !errors.As(err, &f) || f.Code == "" || f.Fault == subscription.FaultTransient || f.Fault == subscription.FaultSize {
		return err
	}
	s.rollback()
	switch l.detectSchemaChange(ctx, s) {
	case replacedTable:
		return subscription.ErrMoved
	case columnsChanged:
		f.Fault = subscription.FaultTransient
		return f
	}
	if f.Fault == subscription.FaultEvent && f.Column == "" && e.batch != nil && e.events == 1 {
		f.Column = e.findRejectedColumn(ctx, s, f.Code)
	}
	return f
}

// schemaChange describes how the catalog differs from the cached copy.
type schemaChange uint8

const (
	schemaUnchanged schemaChange = iota
	columnsChanged
	replacedTable
)

// detectSchemaChange rereads the catalog and compares it with the cache. A replaced table is left for Load to handle.
func (l *TxSink) detectSchemaChange(ctx context.Context, s session) schemaChange {
	if paramTypes := l.paramTypes.Swap(nil); paramTypes != nil {
		if now, err := l.parameters(ctx, s); err == nil && !reflect.DeepEqual(paramTypes, now) {
			return columnsChanged
		}
	}
	known := l.known.Load()
	if known == nil || known.oid == "" {
		return schemaUnchanged
	}
	results, err := s.run(ctx, l.describe())
	if err != nil {
		return schemaUnchanged
	}
	now := parseTable(results[0])
	if now.oid != known.oid {
		return replacedTable
	}
	l.known.Store(now)
	if reflect.DeepEqual(known, now) {
		return schemaUnchanged
	}
	return columnsChanged
}

// findRejectedColumn returns the column whose value fails with the given SQLSTATE. It has the server convert each value
// separately.
func (e *effects) findRejectedColumn(ctx context.Context, s session, code string) string {
	t := e.batch.Touches[0]
	for i, value := range t.Values {
		c := e.table.find(e.batch.Columns[i])
		if c == nil {
			continue
		}
		written, null, err := c.write(value)
		if err != nil || null {
			continue
		}
		read := query{sql: "select jsonb_populate_record(null::" + e.target() + ", jsonb_build_object($1::text, $2::text))", params: []param{text(c.name), text(written)}}
		if c.class == document {
			read = query{sql: "select $1::text::" + c.cast, params: []param{text(written)}}
		}
		var dbErr *pgconn.PgError
		if _, err := s.run(ctx, read); errors.As(err, &dbErr) && dbErr.Code == code {
			return c.name
		}
	}
	return ""
}
