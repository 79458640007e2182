package postgres

import (
	"strings"
	"testing"
	"time"

	"github.com/gesta-db/gesta/internal/base/clock"
	"github.com/gesta-db/gesta/test/testkit"
)

// TestSlotGuard takes a sample every second for an hour. Unless a case changes that, the backlog is twice the limit.
func TestSlotGuard(t *testing.T) {
	const limit, never = 10_000, 3600
	for name, c := range map[string]struct {
		change    func(s *slotSample, second uint64)
		droppedAt uint64
	}{
		"stalled":               {func(*slotSample, uint64) {}, 300},
		"growing":               {func(s *slotSample, n uint64) { s.backlog += n }, 300},
		"growing in waves":      {func(s *slotSample, n uint64) { s.backlog += n + n%10*5 }, 308},
		"shrinking":             {func(s *slotSample, n uint64) { s.backlog -= n }, never},
		"shrinking in waves":    {func(s *slotSample, n uint64) { s.backlog += n%60*3 - n }, never},
		"shrinking late":        {func(s *slotSample, n uint64) { s.backlog += 100*min(n, 290) - n }, never},
		"stalled after a while": {func(s *slotSample, n uint64) { s.backlog -= min(n, 1000) }, 1300},
		"below the limit":       {func(s *slotSample, _ uint64) { s.backlog = limit }, never},
		"reaching the limit":    {func(s *slotSample, n uint64) { s.backlog = 10 * n }, 1001},
		"sudden burst":          {func(s *slotSample, n uint64) { s.backlog *= n / 1000 }, 1300},
		"database restart":      {func(s *slotSample, n uint64) { s.serverStart = "x"[:min(n/200, 1)] }, 500},
		"database outage": {func(s *slotSample, n uint64) {
			if n >= 200 {
				s.at = s.at.Add(time.Hour)
			}
		}, 500},
		"large transaction": {func(s *slotSample, n uint64) {
			s.backlog += n
			s.ingestedAt = s.at
		}, never},
		"ingesting too slowly": {func(s *slotSample, n uint64) {
			s.backlog += n
			s.ingestedAt = s.at
			s.confirmed += LSN(n / 200)
		}, 400},
	} {
		t.Run(name, func(t *testing.T) {
			var g slotGuard
			second := uint64(0)
			for ; second < never; second++ {
				s := slotSample{at: time.Unix(int64(second), 0), confirmed: 1, backlog: 2 * limit}
				c.change(&s, second)
				s.atRisk = s.backlog > limit/2
				s.exceeded = s.backlog > limit
				if g.observe(s) {
					break
				}
			}
			if second != c.droppedAt {
				t.Errorf("the slot was dropped after %d s, want %d", second, c.droppedAt)
			}
		})
	}
}

func TestRetentionWarnings(t *testing.T) {
	c := &Connector{settings: settings{walLimit: 1000}, maxCatalogAge: 100}
	for usage, want := range map[slotUsage]string{
		{end: 500, wal: 500}:                   "",
		{end: 501, wal: 501}:                   "wal_limit",
		{end: 900, confirmed: 900, wal: 900}:   "",
		{end: 10, wal: 10, age: 50}:            "catalog rows",
		{end: 101, wal: 101, serverLimit: 200}: "max_slot_wal_keep_size",
	} {
		c.usage.Store(&usage)
		if got := strings.Join(c.RetentionWarnings(), ""); (got == "") != (want == "") || !strings.Contains(got, want) {
			t.Errorf("%+v: got %q, want %q", usage, got, want)
		}
	}
}

// fastClock advances by a minute whenever it is read.
type fastClock struct{ clock.Manual }

func (c *fastClock) Now() time.Time { return c.Advance(time.Minute) }

// A source exceeds its limit during a pause. It warns, and reads its whole backlog when it is resumed.
func TestResumeAboveWALLimit(t *testing.T) {
	j, sql := startItemsCapture(t)
	j.close()
	j.connector.walLimit = 1 << 20
	j.connector.clock = &clock.Manual{}
	run(t, sql, "insert into items values (1, 'one')")
	run(t, sql, "insert into others select n, repeat('x', 1000) from generate_series(1, 5000) n")
	must(t, j.connector.MeasureRetention(t.Context(), j.at()))
	if warnings := j.connector.RetentionWarnings(); len(warnings) != 1 {
		t.Errorf("warnings during the pause: %q", warnings)
	}
	must(t, j.open())
	testkit.Eventually(t, "the feed warns", func() bool { return j.hasWarning("wal_limit") })
	run(t, sql, "insert into items values (2, 'two')")
	j.readUntil("I items >1,one")
	j.readUntil("I items >2,two")
}
