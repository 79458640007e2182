package audit

import (
	"context"
	"log/slog"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/gesta-db/gesta/internal/admin"
	"github.com/gesta-db/gesta/internal/base/clock"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/event"
)

// throttledShard refuses appends until a given time, and counts the others.
type throttledShard struct {
	mu     sync.Mutex
	until  time.Time
	stored int
}

func (s *throttledShard) throttle(d time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.until = time.Now().Add(d)
}

func (s *throttledShard) submit(calls []*event.Call) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, c := range calls {
		if time.Now().Before(s.until) {
			c.Err = errs.New(errs.Busy, "writes are throttled")
		} else {
			s.stored++
		}
		c.Done(c)
	}
}

func TestRecordsWaitForThrottledShard(t *testing.T) {
	const short, long = 3 * time.Second, 2 * writeTimeout
	for _, c := range []struct {
		name           string
		before, during time.Duration // how long the shard is throttled, from before the operation and from its start
		essential      bool
		code           errs.Code
		stored, gaps   int
	}{
		{name: "request is delayed", before: short, stored: 2},
		{name: "outcome is delayed", during: short, stored: 2},
		{name: "request times out", before: long, code: errs.Unavailable},
		// The request must not be stored after the outcome.
		{name: "essential operation proceeds", essential: true, before: short, during: short, stored: 1, gaps: 1},
		{name: "outcome times out", during: long, stored: 1, gaps: 1},
	} {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var shard throttledShard
				l := New(Options{
					Policy:  func() *event.AuditPolicy { return &event.AuditPolicy{Topic: "audit"} },
					Refresh: func(context.Context) error { return nil },
					Submit:  shard.submit, EventBytes: maxRecordBytes, Clock: clock.System(), Logger: slog.New(slog.DiscardHandler),
				})
				op := Operation{Name: "Test", Essential: c.essential, Describe: func() (string, Fields) { return "order", nil }}
				shard.throttle(c.before)
				err := l.Run(t.Context(), admin.Caller{}, op, func() (Fields, error) {
					shard.throttle(c.during)
					return nil, nil
				})
				synctest.Sleep(2 * long)
				if errs.CodeOf(err) != c.code || shard.stored != c.stored || len(l.Problems()) != c.gaps {
					t.Errorf("got error %v, %d records and problems %v, want code %q, %d records and %d problems",
						err, shard.stored, l.Problems(), c.code, c.stored, c.gaps)
				}
			})
		})
	}
}
