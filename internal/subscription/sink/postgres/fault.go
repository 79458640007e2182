package postgres

import (
	"errors"
	"fmt"
	"strings"

	"github.com/jackc/pgx/v5/pgconn"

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
	}
	if f.Code == "42703" && d.Plan.DynamicColumns { // a single bad event may name an unknown column
		f.Fault = subscription.FaultUnknown
	}
	if f.Code == "25006" {
		d.pool.Reset()
	}
	var at *failedQuery
	if errors.As(err, &at) && at.custom > 0 {
		f.Message = d.Plan.Statements()[at.custom-1].Field + ": " + f.Message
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
		if schema == "" {
			schema = "public"
		}
		dbErr.Hint = fmt.Sprintf("to grant access, run: GRANT USAGE, CREATE ON SCHEMA %s TO %s", Quote(schema), Quote(d.pool.user))
	}
	return err
}
