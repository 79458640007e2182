package memstore_test

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/gesta-db/gesta/internal/backup/objects"
	"github.com/gesta-db/gesta/internal/backup/objects/memstore"
	"github.com/gesta-db/gesta/internal/backup/objects/objectstest"
)

func TestConformance(t *testing.T) {
	objectstest.Run(t, func(*testing.T) objects.Store { return memstore.New(nil) })
}

func TestFaults(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for _, test := range []struct {
			fault  memstore.Fault
			err    error
			stored int
		}{
			{memstore.Fault{Delay: time.Second}, nil, 1},
			{memstore.Fault{Delay: time.Hour}, context.DeadlineExceeded, 0},
			{memstore.Fault{Err: memstore.ErrUnavailable}, memstore.ErrUnavailable, 0},
			{memstore.Fault{LoseResponse: true}, memstore.ErrUnavailable, 1},
		} {
			s := memstore.New(nil)
			s.Inject(func(memstore.Op, string) memstore.Fault { return test.fault })
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			if err := s.Put(ctx, "a", nil); !errors.Is(err, test.err) || len(s.Keys()) != test.stored {
				t.Errorf("with %+v, Put = %v and the store has %v", test.fault, err, s.Keys())
			}
			cancel()
		}
	})
}
