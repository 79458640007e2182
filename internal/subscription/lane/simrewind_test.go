package lane

import (
	"testing"

	"github.com/gesta-db/gesta/api/position"
	"github.com/gesta-db/gesta/internal/subscription"
)

// simRewinds adds the operator actions that move the checkpoint of custom statements backwards.
type simRewinds struct {
	earlier [][]byte // the checkpoints of earlier definitions
	lost    uint64   // Checkpoint.Reached of a checkpoint that has been lost
}

var simStart = position.Position{Shard: 1, History: simHistory}

// TestSimulationRewinds checks that no sequence of operator actions applies an event twice.
func TestSimulationRewinds(t *testing.T) {
	simulate(t, true, func(w *simulation) {
		w.settings.Mode.origin, w.rewinds = subscription.Origin{Name: "totals", Digest: "1"}, &simRewinds{}
	})
}

// rewind performs a random operator action.
func (w *simulation) rewind(s *simWorker) {
	r := w.rewinds
	switch w.r.IntN(6) {
	case 0:
		w.logf("loses the checkpoint")
		r.lost, w.row = max(r.lost, w.checkpoint().Reached), subscription.Row{Counter: w.row.Counter + 1}
	case 1:
		if r.lost == 0 { // a new definition has no evidence of a checkpoint that was lost before
			w.logf("recreates the subscription") // by a rollback, a change of lanes, or a deletion and an apply
			r.earlier = append(r.earlier, w.row.Cursor)
			w.row, w.workers = subscription.Row{Counter: w.row.Counter + 1}, [2]*simWorker{}
		}
	case 2:
		if s.core.Ready() {
			if w.r.IntN(2) == 0 || !s.core.Recheck() {
				w.logf("resumes: %v", s.core.Resume(w.now))
			}
			w.work(s)
		}
	case 3:
		if s.core.Ready() {
			w.logf("restarts: %v", s.core.Move(w.now, Move{To: simStart}))
			w.work(s)
		}
	default:
		w.restartPaused(w.r.IntN(2) == 0)
		w.workers = [2]*simWorker{}
	}
}

// loadRewound is the simulation's counterpart of the worker's loadCheckpoint.
func (w *simulation) loadRewound(c *Core) {
	at, row := w.checkpoint(), w.row
	if len(row.Cursor) == 0 {
		at.Reached = max(w.rewinds.lost, AppliedEarlier(w.settings.Mode.Origin(), w.rewinds.earlier, func(string) bool { return true }))
		if row.Lost = at.Reached > 0; w.rewinds.lost > 0 {
			at.Applied = subscription.Applied{Origin: w.settings.Mode.Origin(), Topics: map[string]uint64{"t": at.Reached}}
		}
	}
	if c.Loaded(w.now, at, row); row.Lost {
		c.StopLost(&subscription.Failure{Fault: subscription.FaultStop})
	}
}

// restartPaused performs one of the two remedies: it empties the tables and starts over, or continues after the newest
// applied event.
func (w *simulation) restartPaused(emptied bool) {
	c, at := NewCore(w.settings), simStart
	if w.loadRewound(c); emptied {
		clear(w.effects)
		clear(w.skipped)
	} else {
		at.Offset = c.progress.Reached
	}
	for offset := range at.Offset {
		w.skipped[offset+1] = w.effects[offset+1] == 0
	}
	w.logf("restarts at %d", at.Offset)
	if err := c.Move(w.now, Move{To: at, Emptied: emptied}); err != nil {
		w.t.Fatal(err)
	}
	w.row, w.rewinds.lost = subscription.Row{Counter: w.row.Counter + 1, Cursor: c.progress.Encode()}, 0
}

// checkRewinds checks that no event was applied twice, and reports whether there is a checkpoint to compare with.
func (w *simulation) checkRewinds() bool {
	for offset, n := range w.effects {
		if n > 1 {
			w.t.Fatalf("step %d: event %d was applied %d times", w.steps, offset, n)
		}
	}
	return len(w.row.Cursor) > 0
}
