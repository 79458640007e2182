package postgres

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/gesta-db/gesta/internal/connector/sqltable"
	"github.com/gesta-db/gesta/internal/connector/sqltable/pgtable"
	"github.com/gesta-db/gesta/internal/subscription"
	"github.com/gesta-db/gesta/internal/subscription/sink/sqlsink"
)

// faultByCode classifies SQLSTATE codes by their longest matching prefix.
var faultByCode = map[string]subscription.Fault{
	"22": subscription.FaultEvent, "23": subscription.FaultEvent, "54000": subscription.FaultEvent, "44": subscription.FaultEvent,

	"40001": subscription.FaultTransient, "40P01": subscription.FaultTransient, "55P03": subscription.FaultTransient, "26000": subscription.FaultTransient,
	"42P05": subscription.FaultTransient, "25P03": subscription.FaultTransient,

	"57014": subscription.FaultSize, // canceled, including by a timeout
	"21000": subscription.FaultSize, // two different keys are equal on the server

	"08": subscription.FaultSink, "28": subscription.FaultSink, "3D": subscription.FaultSink, "3F": subscription.FaultSink,
	"42": subscription.FaultSink, "53": subscription.FaultSink, "57P": subscription.FaultSink, "58": subscription.FaultSink,
	"25006": subscription.FaultSink,
}

// outageClasses lists the SQLSTATE classes that describe the state of the server or the transaction.
var outageClasses = []string{"25", "40", "55", "57", "72", "F0", "HV", "XX"}

func faultOf(e *pgconn.PgError) subscription.Fault {
	if e.Code == "0A000" && e.Routine == "RevalidateCachedQuery" {
		return subscription.FaultTransient
	}
	for n := len(e.Code); n >= 2; n-- {
		if fault, ok := faultByCode[e.Code[:n]]; ok {
			return fault
		}
	}
	return subscription.FaultUnknown
}

// Failure classifies an error. If the server is read-only, it also resets the pool's connections.
func (d *Dialect) Failure(err error) error {
	if subscription.IsClassified(err) {
		return err
	}
	f := &subscription.Failure{Fault: subscription.FaultSink, Message: d.pool.secrets.Redact(reason(err))}
	var dbErr *pgconn.PgError
	if errors.As(err, &dbErr) {
		f.Fault, f.Code, f.Table, f.Column = faultOf(dbErr), dbErr.Code, dbErr.TableName, dbErr.ColumnName
		f.Message = d.pool.secrets.Redact(ErrorText(dbErr))
		f.MayBeOutage = slices.ContainsFunc(outageClasses, func(class string) bool { return strings.HasPrefix(f.Code, class) })
	}
	if f.Code == "42703" && d.Plan.DynamicColumns { // a single bad event may name an unknown column
		f.Fault = subscription.FaultUnknown
	}
	if f.Code == "25006" {
		d.pool.Reset()
	}
	var at *failedQuery
	if errors.As(err, &at) && at.custom != nil {
		return at.custom.Failed(f)
	}
	return f
}

// reason returns an error's text on one line, without the address that a connection error repeats.
func reason(err error) string {
	var connecting *pgconn.ConnectError
	if errors.As(err, &connecting) {
		err = connecting.Unwrap()
	}
	return strings.ReplaceAll(err.Error(), "\n", "; ")
}

// ErrorText returns the message, detail and hint of a server error.
func ErrorText(e *pgconn.PgError) string {
	parts, detail := []string{e.Message}, e.Detail
	if e.Code == "23502" || e.Code == "23514" && e.ConstraintName != "" { // the detail would quote the whole row
		detail = ""
	}
	for _, more := range []string{detail, e.Hint} {
		if more != "" {
			parts = append(parts, more)
		}
	}
	return strings.Join(parts, "; ")
}

// outcomeUnknown reports whether err leaves the outcome unknown, because the server did not respond or ended the
// session.
func outcomeUnknown(err error) bool {
	var dbErr *pgconn.PgError
	return !errors.As(err, &dbErr) || dbErr.SeverityUnlocalized == "FATAL" || dbErr.SeverityUnlocalized == "PANIC"
}

// AddGrantHint adds the required GRANT statement to a permission error.
func (d *Dialect) AddGrantHint(err error) error {
	var dbErr *pgconn.PgError
	if errors.As(err, &dbErr) && dbErr.Code == "42501" {
		schema, _ := sqlsink.SplitName(d.Plan.Table)
		dbErr.Hint = fmt.Sprintf("to grant access, run: GRANT USAGE, CREATE ON SCHEMA %s TO %s", pgtable.Quote(cmp.Or(schema, "public")), pgtable.Quote(d.pool.user))
	}
	return err
}

// hasCode reports whether err is a server error with the given SQLSTATE.
func hasCode(err error, code string) bool {
	var dbErr *pgconn.PgError
	return errors.As(err, &dbErr) && dbErr.Code == code
}

// Diagnose identifies the column that rejected a single event, which the server reports for only a few errors. It has
// the server convert each value separately.
func (d *Dialect) Diagnose(ctx context.Context, s *Session, w *sqlsink.Work, f *subscription.Failure) {
	if f.Fault != subscription.FaultEvent || f.Code == "" || f.Column != "" || w.Events != 1 || w.Batch == nil || len(w.Batch.Touches) == 0 {
		return
	}
	for i, value := range w.Batch.Touches[0].Values {
		field := w.Table.Find(w.Batch.Columns[i])
		if field == nil {
			continue
		}
		written, null, err := pgtable.TypeOf(field).Encode(sqltable.Mapped(value))
		if err != nil || null {
			continue
		}
		read := Query{SQL: "select jsonb_populate_record(null::" + d.target() + ", jsonb_build_object($1::text, $2::text))", Params: []pgtable.Param{pgtable.Text(field.Name), pgtable.Text(written)}}
		if field.Document {
			read = Query{SQL: "select $1::text::" + field.Type, Params: []pgtable.Param{pgtable.Text(written)}}
		}
		if _, err := s.Run(ctx, read); hasCode(err, f.Code) {
			f.Column = field.Name
			return
		}
	}
}
