package gestatest_test

import (
	"testing"
	"time"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/gestatest"
)

// tick is the command, event and state of an entity that counts the days.
type tick struct {
	Count int
	At    time.Time
}

func TestAdvance(t *testing.T) {
	const day = 24 * time.Hour
	daily := &client.Entity[tick, tick, tick]{
		Kind: "daily", Sends: []string{"daily"},
		Commands: client.Commands[tick]{"tick": tick{}},
		Events:   client.Events[tick]{"ticked": {1: tick{}}},
		Decide: func(s, _ tick, about *client.About) (client.Decision[tick], error) {
			return client.Decision[tick]{
				Events:  []tick{{s.Count + 1, about.Received.UTC()}},
				Actions: []client.Action{client.Timer("next", about.Received.Add(day), "tick", tick{})},
			}, nil
		},
		Fold: func(_, e tick) tick { return e },
	}
	n := gestatest.Open(t)
	gestatest.Advance(t, n, 0)
	if err := n.Handle(t.Context(), client.Service{Name: "daily", Kinds: []client.Kind{daily}}); err != nil {
		t.Fatal(err)
	}
	began := time.Now()
	if _, err := daily.Send(t.Context(), n.Client(), "a", tick{}, "first"); err != nil {
		t.Fatal(err)
	}
	gestatest.Advance(t, n, 3*day+12*time.Hour)
	s, _, err := daily.State(t.Context(), n.Client(), "a")
	if days := s.At.Sub(began).Truncate(time.Hour); err != nil || s.Count != 4 || days != 3*day {
		t.Errorf("the last of %d ticks was after %s: %v", s.Count, days, err)
	}
}
