package inbox

import (
	"context"
	"errors"
	"testing"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/event"
)

// memoryStore holds the newest receipt of each stream.
type memoryStore map[string]*event.Receipt

func (s memoryStore) Newest(_ context.Context, _ Target, key string) (uint64, []byte, error) {
	if r := s[key]; r != nil {
		return r.Expected + 1, r.Data, nil
	}
	return 0, nil, nil
}

func (s memoryStore) Append(_ context.Context, _ Target, c *event.Commit) error {
	r := c.Receipt()
	s[r.Key] = r
	return nil
}

// TestDeliver runs a series of deliveries for one pair. The simulation in subscription/commands covers concurrent ones.
func TestDeliver(t *testing.T) {
	store, rejected := memoryStore{}, errs.New(errs.Rejected, "no")
	for _, c := range []struct {
		name     string
		sequence Sequence
		fence    Fence
		late     bool
		decision error
		executed bool
		want     errs.Code
	}{
		{name: "first command", sequence: Sequence{10, 1}, executed: true},
		{name: "repetition", sequence: Sequence{10, 1}},
		{name: "late repetition", sequence: Sequence{10, 1}, late: true},
		{name: "rejection", sequence: Sequence{10, 2}, fence: Fence{0, 5}, decision: rejected, executed: true, want: errs.Rejected},
		{name: "retry in an earlier term", sequence: Sequence{10, 2}, fence: Fence{0, 4}, want: errs.Unavailable},
		{name: "retry after a restore", sequence: Sequence{10, 2}, fence: Fence{1, 4}, decision: rejected, executed: true, want: errs.Rejected},
		{name: "next command", sequence: Sequence{10, 3}, executed: true},
		{name: "rejection that was passed", sequence: Sequence{10, 2}, fence: Fence{1, 9}},
		{name: "replay", sequence: Sequence{10, 2}, late: true, executed: true},
		{name: "repeated replay", sequence: Sequence{10, 2}, late: true},
		{name: "repetition after a replay", sequence: Sequence{10, 3}},
		{name: "revision reused after a restore", sequence: Sequence{11, 2}, executed: true},
	} {
		executed := false
		err := Deliver(t.Context(), store, &Command{
			Sender: []byte("s"), To: Target{"account", "ann"}, Sequence: c.sequence, Fence: c.fence, Late: c.late,
			Execute:   func(context.Context, *event.Receipt) (bool, error) { executed = true; return false, c.decision },
			IsRefusal: func(err error) bool { return errors.Is(err, rejected) },
		})
		if executed != c.executed || errs.CodeOf(err) != c.want {
			t.Errorf("%s: executed is %v with error %v, want %v with code %q", c.name, executed, err, c.executed, c.want)
		}
	}
}

// TestParkedCommandsSurviveARestore rewinds the sender to before it parked commands, while the target keeps its receipts.
func TestParkedCommandsSurviveARestore(t *testing.T) {
	store, rejected := memoryStore{}, errs.New(errs.Rejected, "no")
	for _, c := range []struct {
		name     string
		revision uint64
		epoch    int64
		late     bool
		decision error
		executed bool
		want     errs.Code
	}{
		{name: "parked", revision: 1, decision: rejected, executed: true, want: errs.Rejected},
		{name: "accepted", revision: 2, executed: true},
		{name: "parked last", revision: 3, decision: rejected, executed: true, want: errs.Rejected},
		{name: "replay of the last", revision: 3, late: true, executed: true},
		{name: "stale attempt without a restore", revision: 1},
		{name: "parked, after the restore", revision: 1, epoch: 1, want: errs.Rejected},
		{name: "accepted, after the restore", revision: 2, epoch: 1},
		{name: "replayed, after the restore", revision: 3, epoch: 1},
		{name: "replay after the restore", revision: 1, epoch: 1, late: true, executed: true},
		{name: "replayed, after another restore", revision: 1, epoch: 2},
	} {
		executed := false
		err := Deliver(t.Context(), store, &Command{
			Sender: []byte("s"), To: Target{"account", "ann"}, Sequence: Sequence{10, c.revision}, Fence: Fence{Epoch: c.epoch}, Late: c.late, Parks: true,
			Execute: func(_ context.Context, r *event.Receipt) (bool, error) {
				if executed = true; r.Commit().NotBefore != 10 {
					t.Errorf("%s: the decision may be recorded before its cause", c.name)
				}
				return false, c.decision
			},
			IsRefusal: func(err error) bool { return errors.Is(err, rejected) },
		})
		if executed != c.executed || errs.CodeOf(err) != c.want {
			t.Errorf("%s: executed is %v with error %v, want %v with code %q", c.name, executed, err, c.executed, c.want)
		}
	}
}

// TestStreamKeyIsStable checks a stored key, and that the parts of a target's name are not confused.
func TestStreamKeyIsStable(t *testing.T) {
	got := streamKey([]byte("s"), Target{"account", "ann"})
	if want := "BDpxh3TFcr2KJa2-sb_NXA.-h-vh52nZwJVwJvJ6l3vOA"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
	if got == streamKey([]byte("s"), Target{"accounta", "nn"}) {
		t.Error("two targets have the same key")
	}
}
