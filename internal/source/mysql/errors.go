package mysql

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/go-mysql-org/go-mysql/mysql"
	driver "github.com/go-sql-driver/mysql"

	"github.com/gesta-db/gesta/internal/base/redact"
	"github.com/gesta-db/gesta/internal/base/redact/sensitive"
	"github.com/gesta-db/gesta/internal/connector/login"
	"github.com/gesta-db/gesta/internal/source"
	"github.com/gesta-db/gesta/internal/source/cdc"
)

// gap returns a *source.GapError, which stops the source because changes may have been lost. A resync repairs it.
func gap(format string, args ...any) error {
	return &source.GapError{Message: fmt.Sprintf(format, args...), Resyncable: true}
}

// stop returns a *source.StopError, which stops the source until an operator has fixed the cause.
func stop(format string, args ...any) error {
	return &source.StopError{Message: fmt.Sprintf(format, args...)}
}

// errMalformed stops the source at a binlog event that cannot be decoded, since a retry would fail in the same way.
func errMalformed(err error) error {
	reason := sensitive.Mark(sensitive.Subject{}, "it is malformed", err.Error()) // the decoder may quote rows of any table
	return stop("cannot decode a binlog event: %s; %s", reason, cdc.SkipRemedy)
}

// errorNumber returns the server's error number for err, or 0.
func errorNumber(err error) int {
	var queryErr *driver.MySQLError
	var binlogErr *mysql.MyError
	switch {
	case errors.As(err, &queryErr):
		return int(queryErr.Number)
	case errors.As(err, &binlogErr):
		return int(binlogErr.Code)
	}
	return 0
}

// Server error numbers.
const (
	errBinlogRead          = 1236 // the binlog cannot be read; only the message gives the reason
	errDatabaseDenied      = 1044
	errNoDatabase          = 1049
	errNoColumn            = 1054
	errTableDenied         = 1142
	errColumnDenied        = 1143
	errNoTable             = 1146
	errTableDefChanged     = 1412 // the table was created or altered after the snapshot was taken
	errQueryTimeout        = 3024 // MySQL's query timeout
	errQueryTimeoutMariaDB = 1969 // MariaDB's query timeout
)

// tableChanged reports whether a query failed because its table was altered after it was looked up.
func tableChanged(err error) bool {
	n := errorNumber(err)
	return n == errNoColumn || n == errNoTable || n == errNoDatabase || n == errTableDefChanged
}

// timedOut reports whether a query exceeded its time limit.
func timedOut(err error) bool {
	n := errorNumber(err)
	return n == errQueryTimeout || n == errQueryTimeoutMariaDB
}

// permanentErrors are the errors that need an operator, such as a wrong password, a missing privilege or an unknown
// database.
var permanentErrors = []int{1044, 1045, 1049, 1095, 1142, 1143, 1227, 1370, 1698, 3118, 4151}

// classify converts an error into a *source.GapError, a *source.StopError or a transient error, with secrets redacted.
func classify(err error, secrets redact.Redactor) error {
	if cdc.IsClassified(err) {
		return err
	}
	if login.IsRejected(err) {
		return &source.StopError{Message: secrets.Redact(err.Error()), LoginRejected: true}
	}
	text := secrets.Redact(strings.ReplaceAll(err.Error(), "\n", "; "))
	switch n := errorNumber(err); {
	case n == errBinlogRead && strings.Contains(text, "same server"):
		return errors.New("another client is reading the binlog with this source's server ID, possibly from a copy of this cluster: " + text)
	case n == errBinlogRead && (strings.Contains(text, "purge") || strings.Contains(text, "missing") || strings.Contains(text, "GTID")):
		return gap("the server cannot resume from the source position: %s", text)
	case slices.Contains(permanentErrors, n):
		return stop("the database rejected the request: %s", text)
	}
	return errors.New(text)
}

// classify classifies an error for this source.
func (cn *Connector) classify(err error) error {
	if err = classify(err, cn.secrets); cn.outbox {
		return cdc.ForOutbox(err)
	}
	return err
}
