package postgres

import (
	"errors"
	"strings"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/gesta-db/gesta/internal/base/redact"
	"github.com/gesta-db/gesta/internal/base/redact/sensitive"
	"github.com/gesta-db/gesta/internal/connector/login"
	"github.com/gesta-db/gesta/internal/source"
	"github.com/gesta-db/gesta/internal/source/cdc"
)

// errPooler is the error for an address that does not accept replication connections.
var errPooler = stop("this address belongs to a connection pooler that does not support replication; connect to the database directly")

// streamError is an error that the server sent on the replication stream. Only such an error can mean a gap. The same
// codes have other meanings elsewhere; for example, 55000 rejects a login to a database that is closed for maintenance.
type streamError struct{ *pgconn.PgError }

func (e streamError) Unwrap() error { return e.PgError }

// sqlState returns the SQLSTATE code of an error, or "".
func sqlState(err error) string {
	var pgErr *pgconn.PgError
	if errors.As(err, &pgErr) {
		return pgErr.Code
	}
	return ""
}

// isShuttingDown reports whether err means that the server is shutting down or starting up.
func isShuttingDown(err error) bool { return strings.HasPrefix(sqlState(err), "57P0") }

// classify converts an error into a *source.GapError, a *source.StopError or a transient error, with secrets redacted.
func classify(err error, secrets redact.Redactor) error {
	if cdc.IsClassified(err) {
		return err
	}
	if login.IsRejected(err) {
		return &source.StopError{Message: secrets.Redact(err.Error()), LoginRejected: true}
	}
	streaming := errors.As(err, new(streamError))
	var connecting *pgconn.ConnectError
	if errors.As(err, &connecting) {
		err = connecting.Unwrap()
	}
	text := secrets.Redact(strings.ReplaceAll(err.Error(), "\n", "; "))
	var pgErr *pgconn.PgError
	if !errors.As(err, &pgErr) {
		return errors.New(text)
	}
	if text = secrets.Redact(pgErr.Message); pgErr.Hint != "" {
		text += ". " + secrets.Redact(pgErr.Hint)
	}
	switch class := pgErr.Code[:min(2, len(pgErr.Code))]; {
	case class == "22", class == "P0": // data exceptions and errors raised by functions may quote rows
		text = sensitive.Mark(sensitive.Subject{}, "the database cannot process a value", text)
	case streaming && (walRemoved(pgErr) || pgErr.Code == "55000" || pgErr.Code == "42704"):
		return gap("the database cannot resume from the source position: %s (%s)", text, pgErr.Code)
	case connecting != nil && pgErr.Code == "08P01": // a connection option that every real server accepts was rejected
		return errPooler
	case class == "28", class == "3D", pgErr.Code == "42501", pgErr.Code == "25006", pgErr.Code == "53400":
		return stop("the database rejected the request: %s (%s)", text, pgErr.Code)
	}
	return errors.New(text + " (" + pgErr.Code + ")")
}

// classify classifies an error for this source.
func (c *Connector) classify(err error) error {
	if err = classify(err, c.secrets); c.outbox {
		return cdc.ForOutbox(err)
	}
	return err
}

// withSuffix appends text to an error's message and preserves its classification.
func withSuffix(more string, err error) error {
	var lost *source.GapError
	var stopped *source.StopError
	switch {
	case more == "":
		return err
	case errors.As(err, &lost):
		return &source.GapError{Message: lost.Message + more, Resyncable: lost.Resyncable}
	case errors.As(err, &stopped):
		return &source.StopError{Message: stopped.Message + more, LoginRejected: stopped.LoginRejected}
	}
	return errors.New(err.Error() + more)
}

// walRemoved reports whether a required WAL segment has been removed. PostgreSQL has no specific SQLSTATE for that, and
// the message depends on lc_messages.
func walRemoved(e *pgconn.PgError) bool {
	return e.Code == "58P01" && e.Routine == "WalSndSegmentOpen" || e.Routine == "CheckXLogRemoved" ||
		(e.Code == "58P01" || e.Code == "XX000") && strings.Contains(e.Message, "has already been removed")
}
