package runner

import (
	"crypto/rand"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/subscription"
	"github.com/gesta-db/gesta/internal/subscription/lane"
	"github.com/gesta-db/gesta/internal/subscription/subscriptiontest"
)

// TestReplayDoesNotOverwrite parks the events marked with "!", replays all of them, and checks which ones are applied.
// An event is written as its stream and its row. Stream z belongs to another lane. The cases named "stream" park streams.
func TestReplayDoesNotOverwrite(t *testing.T) {
	statement := func(sql string) *resource.Table {
		return &resource.Table{Statements: map[string]resource.Statements{"*": {{SQL: sql}}}}
	}
	updates, inserts := statement("update t set n = 1"), statement("insert into t (updated_at) values (1)")
	shared := &resource.Table{Upsert: map[string]resource.Column{"id": {Value: "data.row"}}}
	byState := &resource.Table{Upsert: map[string]resource.Column{"id": {Value: "state.row"}}}
	for name, c := range map[string]struct {
		table           *resource.Table
		mode            lane.Mode
		events, applied string
		refused         int
	}{
		"newer statement":           {updates, lane.Rows, "a1! a1 b2", "", 1},
		"statement of other stream": {updates, lane.Rows, "a1! b2", "a1", 0},
		"dead letters in order":     {updates, lane.Rows, "b1! a2! b3! c4", "b1 a2 b3", 0},
		"inserts":                   {inserts, lane.Rows, "a1! a1", "a1", 0},
		"whole units":               {updates, lane.WholeUnits, "a1! b2! b3! a1", "b2 b3", 1},
		"shared row":                {shared, lane.Upserts, "a1! b1 c2!", "c2", 1},
		"row of a newer event":      {shared, lane.Upserts, "a1! a2 b2", "", 1},
		"separate rows":             {shared, lane.Upserts, "a1! a1 b2", "a1 a1", 0},
		"other lane":                {shared, lane.Upserts, "a1! c2! z1", "c2", 1},
		"stream with shared row":    {shared, lane.Upserts, "a1! a2 a3 a4 b4 b3", "a1 a2", 1},
		"stream with newest value":  {shared, lane.Upserts, "a1! b2 a2", "a1 a2", 0},
		"stream and other lane":     {shared, lane.Upserts, "a1! z1", "", 1},
		"stream with state key":     {byState, lane.Upserts, "a1! a1 b2", "a1 a1", 0},
		"stream with statements":    {updates, lane.Rows, "a1! a1 b2", "a1 a1", 0},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				log, table, events := subscriptiontest.NewMemLog(), subscriptiontest.NewMemTable(), strings.Fields(c.events)
				var repaired bool
				var applied []string
				table.Reject = func(e *subscription.Event) error {
					name, bad := strings.CutSuffix(events[e.View.Offset-1], "!")
					if repaired {
						applied = append(applied, name)
					} else if bad {
						return &subscription.Failure{Fault: subscription.FaultPark}
					}
					return nil
				}
				for _, name := range events {
					e := &event.Event{ID: rand.Text(), Type: "Paid", Data: fmt.Appendf(nil, `{"row":%c}`, name[1])}
					if _, err := log.Append(t.Context(), event.NewSystem("orders", name[:1], event.Expect{}, e, nil)); err != nil {
						t.Fatal(err)
					}
				}
				set, pipeline := testSettings, ordersPipeline(Pipeline{TxSink: table, guard: guardFor(c.table, true)})
				set.Mode, set.OnError, pipeline.Spec.Commits = c.mode.InStrictOrder(), lane.ParkEvent, true
				if strings.HasPrefix(name, "stream") {
					set.Mode, set.OnError = c.mode, lane.ParkStream
				}
				if g := pipeline.guard; strings.Contains(c.events, "z") {
					g.inLane, g.allLanes = func(key []byte) bool { return key[0] != 'z' }, &condition{all: true}
					pipeline.Spec.Where = &condition{all: true, inLane: g.inLane}
				}
				if pipeline.reads = func(string) bool { return true }; pipeline.guard != nil {
					set.Mode = set.Mode.WithGuardedReplays()
				}
				w, stop := startWithSettings(t, pipeline, set, log)
				defer stop()
				<-time.After(time.Minute)
				table.Mu.Lock()
				repaired = true
				table.Mu.Unlock()
				if err := w.execute(t.Context(), func(c *lane.Core) error { return c.Replay(time.Now(), subscription.HoldKey{}) }); err != nil {
					t.Fatal(err)
				}
				<-time.After(time.Minute)
				held := w.status(t.Context(), uint64(len(events))).Held
				table.Mu.Lock()
				defer table.Mu.Unlock()
				unexplained := func(h lane.Held) bool { return !h.Parked() || !strings.Contains(h.Reason, "could overwrite") }
				if strings.Join(applied, " ") != c.applied || len(held) != c.refused || slices.ContainsFunc(held, unexplained) {
					t.Errorf("applied %v; held: %+v", applied, held)
				}
			})
		})
	}
}
