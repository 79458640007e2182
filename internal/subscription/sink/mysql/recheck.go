package mysql

import (
	"context"
	"errors"
	"reflect"

	"github.com/gesta-db/gesta/internal/subscription"
	"github.com/gesta-db/gesta/internal/subscription/sink/sqlsink"
)

// Diagnose rereads the catalog before a failure is attributed to an event. If the table has changed, the failure
// becomes transient or ErrCheckpointConflict, so that the batch is written again.
func (d *Dialect) Diagnose(ctx context.Context, s *Session, _ *sqlsink.Work, err error) error {
	var f *subscription.Failure
	known := d.known.Load()
	if !errors.As(err, &f) || known == nil || !known.exists || !mayBeSchemaChange(f) {
		return err
	}
	s.Rollback()
	now, failed := d.read(ctx, s, d.name())
	switch {
	case failed != nil:
		return err
	case now.exists != known.exists || now.mark != known.mark:
		return subscription.ErrCheckpointConflict // Load decides how to handle the replaced table
	case f.Code == "" && reflect.DeepEqual(known.find(f.Column), now.find(f.Column)):
		return err // rejected by this package, and the column is unchanged
	case d.validateTable(ctx, s, now) == nil && !reflect.DeepEqual(known, now):
		d.known.Store(now)
		f.Fault = subscription.FaultTransient
	}
	return err
}

// mayBeSchemaChange reports whether a changed table could explain the failure: it is attributed to an event, or a table
// or column is missing.
func mayBeSchemaChange(f *subscription.Failure) bool {
	return f.Fault == subscription.FaultEvent || f.Fault == subscription.FaultUnknown || f.Code == "1146" || f.Code == "1054"
}
