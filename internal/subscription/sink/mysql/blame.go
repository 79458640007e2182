package mysql

import (
	"context"
	"errors"
	"reflect"

	"github.com/gesta-db/gesta/internal/subscription"
)

// blame looks twice before an event is called faulty. Where the table is not as it was known, the batch is to be
// written anew.
func (l *Ledger) blame(ctx context.Context, s session, err error) error {
	var f *subscription.Failure
	known := l.known.Load()
	if !errors.As(err, &f) || known == nil || !known.there || !aboutRows(f) {
		return err
	}
	s.rollback()
	now, failed := l.read(ctx, s, l.name())
	switch {
	case failed != nil:
		return err
	case now.there != known.there || now.mark != known.mark:
		return subscription.ErrMoved // what that means is for Load to judge
	case f.Code == "" && reflect.DeepEqual(known.find(f.Column), now.find(f.Column)):
		return err // it was refused here, and the column is as it was
	case l.fit(ctx, s, now) == nil && !reflect.DeepEqual(known, now):
		l.known.Store(now)
		f.Fault = subscription.FaultPassing
	}
	return err
}

// aboutRows reports whether a failure may come from a table that is not as it was: it is an event's, or a table or a
// column is missing.
func aboutRows(f *subscription.Failure) bool {
	return f.Fault == subscription.FaultEvent || f.Fault == subscription.FaultUnclear || f.Code == "1146" || f.Code == "1054"
}
