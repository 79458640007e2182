package client

import (
	"bytes"
	"encoding/json"
	"fmt"
	"log/slog"
	"strings"
	"testing"

	"github.com/gesta-db/gesta/api/handling"
)

type paddedCount struct {
	N       uint64
	Padding string
	Cache   int `json:"-" gesta:"transient"`
}

func TestAcceptedDecideModifiesState(t *testing.T) {
	const commands, never = 60, 1000
	for _, c := range []struct {
		started     bool
		padding     int
		from        uint64 // the revision from which Decide modifies the state
		wrongInputs int    // the number of decisions that see a change
	}{
		{true, 0, 0, 0}, {true, 0, 50, 0}, {true, 1000, 0, 0}, {true, 1000, 50, 4},
		{true, 0, never, 0}, {false, 0, never, 0}, {false, 0, 0, commands - 1},
	} {
		t.Run(fmt.Sprint(c), func(t *testing.T) {
			wrongInputs := 0
			kind := &Entity[*paddedCount, int, basketItem]{
				Kind: "count", Commands: Commands[int]{"Add": 0}, Events: Events[basketItem]{"Added": {0: {}}},
				Fold: func(s *paddedCount, _ basketItem) *paddedCount {
					s.N++
					s.Padding = strings.Repeat("x", c.padding)
					return s
				},
				Decide: func(s *paddedCount, _ int, about *About) (Decision[basketItem], error) {
					s.Cache++
					if s.N != about.Revision {
						wrongInputs++
					}
					if about.Revision >= c.from {
						s.N++
					}
					return Decision[basketItem]{Events: make([]basketItem, 2)}, nil
				},
			}
			w, err := newWorker([]Kind{kind}, 1<<30)
			if err != nil {
				t.Fatal(err)
			}
			var log bytes.Buffer
			logger := slog.New(slog.NewTextHandler(&log, nil))
			task := &handling.Task{Kind: "count", Key: "k", Session: 1, Base: handling.Cold}
			for i := range commands {
				task.Commands = append(task.Commands, &handling.Command{Name: "Add", ReturnState: i%10 == 9})
			}
			result := w.doSingle(&scratch{buffer: newResultBuffer(true), logger: logger, started: c.started}, task)
			for i := 9; c.started && i < commands; i += 10 {
				d := result.Decisions[i]
				var state paddedCount
				if err := json.Unmarshal(d.State.Data, &state); err != nil || state.N != d.StateRevision {
					t.Errorf("got the count %d and the error %v, want %d", state.N, err, d.StateRevision)
				}
			}
			if wrongInputs != c.wrongInputs {
				t.Errorf("%d decisions saw a change, want %d", wrongInputs, c.wrongInputs)
			}
			want := 1
			if c.from == never || !c.started {
				want = 0
			}
			if strings.Count(log.String(), "Decide modified the state") != want {
				t.Errorf("got the log %q, want %d warnings", &log, want)
			}
		})
	}
}
