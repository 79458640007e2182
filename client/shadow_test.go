package client

import (
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/api/handling"
)

type basketItem struct {
	N       int
	Padding string
}

// carelessBasket returns a kind whose Decide adds an item to the state before each outcome that has no events. items
// returns the list within a state, and check receives the list that Decide finds.
func carelessBasket[S any](items func(*S) *[]int, padding int, check func([]int)) *Entity[*S, int, basketItem] {
	return &Entity[*S, int, basketItem]{
		Kind:     "basket",
		Commands: Commands[int]{"Add": 0, "Refuse": 0, "Reject": 0, "Retry": 0, "Fail": 0, "Panic": 0, "Reply": 0, "Guard": 0},
		Events:   Events[basketItem]{"Added": {0: {}}},
		Fold: func(s *S, e basketItem) *S {
			*items(s) = append(*items(s), e.N)
			return s
		},
		Decide: func(s *S, _ int, about *About) (d Decision[basketItem], err error) {
			check(*items(s))
			switch about.Command {
			case "Add":
				d.Events = []basketItem{{N: int(about.Revision), Padding: strings.Repeat("x", padding)}}
				return d, nil
			case "Refuse":
				return d, Reject("no", "the state is unchanged")
			}
			*items(s) = append(*items(s), -1)
			switch about.Command {
			case "Reject":
				err = Reject("no", "no")
			case "Retry":
				err = RetryAfter(1, "later")
			case "Fail":
				err = errors.New("failed")
			case "Panic":
				panic("failed")
			case "Reply":
				d.Reply = math.NaN()
			}
			return d, err
		},
	}
}

// runBasket plays the server for random batches of commands, and returns how often it had to load the entity again.
func runBasket[S any](t *testing.T, items func(*S) *[]int, padding int, names ...string) (reloads int) {
	check := func(list []int) {
		for i, n := range list {
			if n != i {
				t.Fatalf("Decide received %v", list)
			}
		}
	}
	w, err := newWorker([]Kind{carelessBasket(items, padding, check)}, 1<<30)
	if err != nil {
		t.Fatal(err)
	}
	memory := &scratch{buffer: newResultBuffer(true), report: func(panicError) {}}
	random := rand.New(rand.NewPCG(1, 0))
	var history [][]byte
	for i := range 40 {
		task := &handling.Task{Kind: "basket", Key: "k", Session: 1, Base: handling.Hot, Revision: uint64(len(history))}
		for j := range 1 + random.IntN(3) {
			name := names[random.IntN(len(names))]
			task.Commands = append(task.Commands, &handling.Command{ID: fmt.Sprint("t/", j), Name: name, ReturnState: i%7 == 6})
		}
		r := w.doSingle(memory, task)
		if r.Missing {
			reloads += min(i, 1)
			task.Base = handling.Cold
			task.Events = history
			r = w.doSingle(memory, task)
		}
		if !r.Kept {
			t.Fatalf("task %d: got %+v", i, r)
		}
		for _, d := range r.Decisions {
			for _, e := range d.Events {
				revision := uint64(len(history) + 1)
				history = append(history, eventwire.AppendRecorded(nil, e, revision, revision, []byte("basket"), []byte("k"), 1))
			}
		}
		if h := w.kinds["basket"].(*entityWorker[*S, int, basketItem]).copies["k"]; h != nil && len(*items(h.state)) != len(history) {
			t.Fatalf("task %d: the state is %v after %d events", i, *items(h.state), len(history))
		}
	}
	return reloads
}

func TestDecideLeavesNoTraceWithoutEvents(t *testing.T) {
	type private struct{ items []int }
	exported := func(s *boxed[[]int]) *[]int { return &s.X }
	unexported := func(s *private) *[]int { return &s.items }
	all := append(slices.Repeat([]string{"Add"}, 4), "Refuse", "Reject", "Retry", "Fail", "Panic", "Reply", "Guard")
	const large = maxShadowBytes / 16
	if n := runBasket(t, exported, 0, all...) + runBasket(t, unexported, 0, all...); n != 0 {
		t.Errorf("a short history was loaded %d more times", n)
	}
	if n := runBasket(t, unexported, large, "Add", "Refuse"); n != 0 {
		t.Errorf("an unmodified state was loaded %d more times", n)
	}
	if runBasket(t, unexported, large, all...) == 0 {
		t.Error("a long history without snapshots stayed in memory")
	}
}
