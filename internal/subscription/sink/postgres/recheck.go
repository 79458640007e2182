package postgres

import (
	"context"
	"errors"
	"reflect"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/gesta-db/gesta/internal/subscription"
	"github.com/gesta-db/gesta/internal/subscription/sink/sqlsink"
)

// Diagnose rereads the catalog before a failure is attributed to an event. If the table has changed, the failure
// becomes transient or ErrCheckpointConflict, so that the batch is written again. For a single event, it also
// identifies the column, which the server reports for only a few errors.
func (d *Dialect) Diagnose(ctx context.Context, s *Session, w *sqlsink.Work, err error) error {
	var f *subscription.Failure
	if errors.As(err, &f) && f.Code == "57014" && w.Events == 1 {
		f.Fault = subscription.FaultUnknown // the batch cannot shrink, and the server may be slow in general
	}
	// A failure with a column but no code is a value that this package has rejected for the column's cached type.
	if !errors.As(err, &f) || f.Code == "" && f.Column == "" || f.Fault == subscription.FaultTransient || f.Fault == subscription.FaultSize {
		return err
	}
	s.Rollback()
	known := d.known.Load()
	switch d.detectSchemaChange(ctx, s) {
	case replacedTable:
		return subscription.ErrCheckpointConflict
	case columnsChanged:
		now := d.known.Load()
		if f.Code == "" && known != nil && now != nil && reflect.DeepEqual(known.find(f.Column), now.find(f.Column)) {
			return f
		}
		f.Fault = subscription.FaultTransient
		return f
	}
	if f.Fault == subscription.FaultEvent && f.Column == "" && w.Batch != nil && w.Events == 1 {
		f.Column = d.findRejectedColumn(ctx, s, w.Batch, f.Code)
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
func (d *Dialect) detectSchemaChange(ctx context.Context, s *Session) schemaChange {
	if paramTypes := d.paramTypes.Swap(nil); paramTypes != nil {
		if now, err := d.parameters(ctx, s); err == nil && !reflect.DeepEqual(paramTypes, now) {
			return columnsChanged
		}
	}
	known := d.known.Load()
	if known == nil || known.oid == "" {
		return schemaUnchanged
	}
	results, err := s.Run(ctx, d.describe())
	if err != nil {
		return schemaUnchanged
	}
	now := parseTable(results[0])
	if now.oid != known.oid {
		return replacedTable
	}
	d.known.Store(now)
	if reflect.DeepEqual(known, now) {
		return schemaUnchanged
	}
	return columnsChanged
}

// findRejectedColumn returns the column whose value fails with the given SQLSTATE. It has the server convert each value
// separately.
func (d *Dialect) findRejectedColumn(ctx context.Context, s *Session, b *sqlsink.Batch, code string) string {
	t := d.known.Load()
	if t == nil || len(b.Touches) == 0 {
		return ""
	}
	for i, value := range b.Touches[0].Values {
		c := t.find(b.Columns[i])
		if c == nil {
			continue
		}
		written, null, err := c.write(value)
		if err != nil || null {
			continue
		}
		read := Query{SQL: "select jsonb_populate_record(null::" + d.target() + ", jsonb_build_object($1::text, $2::text))", Params: []Param{Text(c.name), Text(written)}}
		if c.class == document {
			read = Query{SQL: "select $1::text::" + c.declaredType, Params: []Param{Text(written)}}
		}
		var dbErr *pgconn.PgError
		if _, err := s.Run(ctx, read); errors.As(err, &dbErr) && dbErr.Code == code {
			return c.name
		}
	}
	return ""
}
