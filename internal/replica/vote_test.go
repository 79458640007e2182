package replica

import (
	"context"
	"log/slog"
	"testing"
)

// logHook runs a function once, when something is logged.
type logHook struct {
	slog.Handler
	do func()
}

func (*logHook) Enabled(context.Context, slog.Level) bool { return true }

func (m *logHook) Handle(context.Context, slog.Record) error {
	if do := m.do; do != nil {
		m.do = nil
		do()
	}
	return nil
}

// TestVoteSurvivesConfChange stores a vote, as the pump does concurrently, while a configuration is being applied. Raft
// logs the change after the hard state is read and before it is saved.
func TestVoteSurvivesConfChange(t *testing.T) {
	one, notes := newMember(t, 1, 1), &logHook{Handler: slog.DiscardHandler}
	cfg := config(one.disk, 1)
	cfg.Logger = slog.New(notes)
	var err error
	if one.r, err = Open(cfg, one); err != nil {
		t.Fatal(err)
	}
	one.elect(one)
	one.change(ConfChange{AddLearner, 2})
	one.ready()
	one.store() // committed but not applied
	notes.do = func() {
		if err := one.disk.Store([]*Write{{hard: true, term: 77, vote: 3}}); err != nil {
			t.Error(err)
		}
	}
	one.ready()
	if st := one.disk.State.Load(); st.Term != 77 || st.Vote != 3 || len(st.Conf.Learners) != 1 {
		t.Fatalf("want the vote for 3 in term 77 and the learner to be durable, got %+v", st)
	}
}
