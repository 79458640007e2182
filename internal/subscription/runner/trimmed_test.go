package runner

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/gesta-db/gesta/internal/subscription"
	"github.com/gesta-db/gesta/internal/subscription/lane"
	"github.com/gesta-db/gesta/internal/subscription/subscriptiontest"
)

// TestTrimmedWhileBuffered checks that a lane stops if retention deletes events that it has read but not delivered.
func TestTrimmedWhileBuffered(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		log, one := subscriptiontest.NewMemLog(), testSettings
		one.BatchEvents, one.Mode = 1, lane.Consumers
		for range 3 {
			log.Add("orders", "a", "Paid", 1)
		}
		group := newTestGroup(t)
		w, stop := startWithSettings(t, group.source(log), one, log)
		defer stop()
		<-time.After(time.Hour)
		if s := w.status(t.Context(), 3); s.State == subscription.Stopped {
			t.Fatalf("%+v", s)
		}
		log.Trim(3)
		<-time.After(2 * trimCheckInterval)
		synctest.Wait()
		if s := w.status(t.Context(), 3); s.State != subscription.Stopped || !strings.Contains(s.Reason, "from offset 1 up to offset 3") || strings.Contains(s.Reason, "resume") {
			t.Errorf("%+v", s)
		}
	})
}

// TestExpiredEventsAreNotDelivered checks that buffered events are not delivered after retention has deleted them, in a
// log that has never had an erasure.
func TestExpiredEventsAreNotDelivered(t *testing.T) {
	log := subscriptiontest.NewMemLog()
	log.Add("orders", "a", "Paid", 1)
	log.Add("orders", "b", "Paid", 1)
	events := slices.Clone(log.Events)
	log.Trim(2)
	some, err := dropDeleted(t.Context(), log, events, false)
	if f := new(subscription.Failure); !errors.As(err, &f) || f.Fault != subscription.FaultStop || len(some) > 0 {
		t.Errorf("%+v, %v", some, err)
	}
}

// TestTrimmedIsNotErased checks that trimmed events are not skipped as if they had been erased.
func TestTrimmedIsNotErased(t *testing.T) {
	log := subscriptiontest.NewMemLog()
	log.Add("orders", "a", "Paid", 1)
	log.Add("orders", "b", "Paid", 1)
	events := slices.Clone(log.Events)
	log.Remove(2)
	if some, err := dropDeleted(t.Context(), log, events, false); len(some) != 1 || err != nil {
		t.Errorf("%+v, %v", some, err)
	}
	log.Trim(2)
	some, err := dropDeleted(t.Context(), log, events, false)
	if f := new(subscription.Failure); !errors.As(err, &f) || f.Fault != subscription.FaultStop {
		t.Errorf("%+v, %v", some, err)
	}
}
