package registry

import (
	"context"
	"errors"
	"testing"

	"github.com/gesta-db/gesta/api/eventwire"
	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/event"
)

// failingLog fails to start a read, or to return its first batch.
type failingLog struct{ readErr, nextErr error }

func (l failingLog) Read(context.Context, event.ReadSpec) (event.Reader, error) { return l, l.readErr }
func (l failingLog) Next(context.Context) (event.Batch, error)                  { return event.Batch{}, l.nextErr }
func (failingLog) Close()                                                       {}

func TestOnlyMissingTopicPassesUnread(t *testing.T) {
	b, _ := newTestRegistry(t, paid)
	for _, log := range []failingLog{
		{readErr: errs.New(errs.NotFound, "topic orders not found")},
		{nextErr: errs.New(errs.NotFound, "no event at offset 7")},
	} {
		_, err := NewServer(b, log, nil).CheckSchema(t.Context(), &gestav1.CheckSchemaRequest{Name: "paid"})
		if !errors.Is(err, log.nextErr) {
			t.Errorf("CheckSchema: got %v, want %v", err, log.nextErr)
		}
		err = search(t.Context(), log, b.Schemas()[0], versionIs(0), false, 1, func(*eventwire.View) {})
		if !errors.Is(err, log.nextErr) {
			t.Errorf("search: got %v, want %v", err, log.nextErr)
		}
	}
}
