package entitytest

import (
	"slices"
	"testing"
	"time"

	"github.com/gesta-db/gesta/client"
)

func TestTransact(t *testing.T) {
	w := NewWorld(t)
	steps := script{
		"act": act(client.Send("b", "k", "Step", step{"sent"}), client.Timer("t", startTime.Add(time.Hour), "Step", step{"fired"})),
		"count": func(state []string, _ *client.About) (client.Decision[string], error) {
			return client.Decision[string]{Reply: len(state)}, nil
		},
		"reject": func([]string, *client.About) (client.Decision[string], error) {
			return client.Decision[string]{}, client.Reject("no", "never").With("why", "because")
		},
		"delete": func([]string, *client.About) (client.Decision[string], error) {
			return client.Decision[string]{Delete: true}, nil
		},
	}
	a, b := Add(w, scripted("a", steps)), Add(w, scripted("b", steps))
	early := a.Command("k", step{"count"})
	early.Expect = client.None()
	for code, last := range map[client.Code][]client.Command{
		client.CodeRejected: {a.Command("k", step{"count"}), b.Command("k", step{"reject"})},
		client.CodeGone:     {b.Command("k", step{"delete"}), b.Command("k", step{"count"})},
		client.CodeConflict: {b.Command("k", step{"count"}), early},
	} {
		_, err := w.Transact(a.Command("k", step{"act"}), last[0], last[1])
		if i, _ := client.FailedCommand(err); client.CodeOf(err) != code || i != 2 {
			t.Errorf("got %v for command %d, want %s", err, i, code)
		}
		if w.Advance(0); len(a.Events("k"))+len(b.Events("k"))+len(a.Timers("k")) > 0 {
			t.Fatalf("after %s, the world has changed", code)
		}
	}
	result, err := w.Transact(a.Command("k", step{"act"}), a.Command("k", step{"count"}), b.Command("k", step{"count"}))
	if err != nil || result.Results[0].Events != 1 || result.Results[1].Revision != 1 || string(result.Results[1].Reply.Data) != "1" || string(result.Results[2].Reply.Data) != "0" {
		t.Fatalf("got %+v, %v", result, err)
	}
	if !slices.Equal(b.Events("k"), []string{"sent@0s"}) || len(a.Timers("k")) != 1 {
		t.Errorf("the actions led to %q and %v", b.Events("k"), a.Timers("k"))
	}
}
