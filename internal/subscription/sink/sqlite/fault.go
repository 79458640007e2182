package sqlite

import (
	"context"
	"errors"
	"regexp"
	"strconv"

	driver "modernc.org/sqlite"
	lib "modernc.org/sqlite/lib"

	"github.com/gesta-db/gesta/internal/subscription"
	"github.com/gesta-db/gesta/internal/subscription/sink/sqlsink"
)

// faultByCode classifies primary result codes. All others are FaultSink.
var faultByCode = map[int]subscription.Fault{
	lib.SQLITE_CONSTRAINT: subscription.FaultEvent, lib.SQLITE_MISMATCH: subscription.FaultEvent, lib.SQLITE_TOOBIG: subscription.FaultEvent,
	lib.SQLITE_BUSY: subscription.FaultTransient, lib.SQLITE_LOCKED: subscription.FaultTransient, lib.SQLITE_SCHEMA: subscription.FaultTransient,
}

// columnInMessage extracts the table and column from an error message. SQLite does not report them in any other way.
var columnInMessage = regexp.MustCompile(`([^\s.,]+)\.([^\s.,]+?)(?:, .*)?(?: \(\d+\))?$`)

// failure classifies an error. running is set if the statement was prepared successfully, in which case a value may be
// the cause.
func failure(err error, running bool) error {
	if subscription.IsClassified(err) {
		return err
	}
	f := &subscription.Failure{Fault: subscription.FaultSink, Message: err.Error()}
	var dbErr *driver.Error
	if !errors.As(err, &dbErr) {
		return f
	}
	primary := dbErr.Code() & 0xff
	f.Code, f.Category = strconv.Itoa(dbErr.Code()), driver.ErrorCodeString[primary]
	if fault, ok := faultByCode[primary]; ok {
		f.Fault = fault
	} else if primary == lib.SQLITE_ERROR && running {
		f.Fault = subscription.FaultUnknown
	}
	if at := columnInMessage.FindStringSubmatch(dbErr.Error()); at != nil && f.Fault == subscription.FaultEvent {
		f.Table, f.Column = at[1], at[2]
	}
	return f
}

// commitFailure classifies an error from COMMIT. Only SQLITE_BUSY proves that nothing was committed.
func commitFailure(err error) error {
	var dbErr *driver.Error
	if err == nil || errors.As(err, &dbErr) && dbErr.Code()&0xff == lib.SQLITE_BUSY {
		return failure(err, false)
	}
	return &subscription.UnknownOutcomeError{Reason: err.Error()}
}

// Failure classifies an error. If the columns are derived from event fields, a single bad event may name an unknown
// one.
func (d *Dialect) Failure(err error) error { return failure(err, d.plan.DynamicColumns) }

// Diagnose does nothing, because Failure has already identified the column.
func (*Dialect) Diagnose(context.Context, *Session, *sqlsink.Work, *subscription.Failure) {}
