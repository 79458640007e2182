package runner

import (
	"context"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/subscription"
	"github.com/gesta-db/gesta/internal/subscription/subscriptiontest"
)

func jsonState(text string) *event.State {
	of := event.Payload{Type: "order", ContentType: "application/json", Data: []byte(text)}
	return &event.State{Version: 1, Payload: of}
}

// TestEntityStates checks the state that accompanies each event: from a snapshot, folded, or nil after a deletion.
func TestEntityStates(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		log, hook := subscriptiontest.NewMemLog(), &subscriptiontest.MemSink{}
		log.Add("orders", "a", "Paid", 3)
		last := event.Event{ID: "last", Type: "Paid"}
		carrying := event.NewSystem("orders", "a", event.Expect{}, &last, jsonState(`"carried"`))
		if _, err := log.Append(t.Context(), carrying); err != nil {
			t.Fatal(err)
		}
		log.Add("orders", "b", event.Tombstone, 1)
		log.Add("orders", "c", "Paid", 1)
		var served atomic.Bool
		fold := func(_ context.Context, kind, key string, revision uint64, snapshot *event.State) (*event.State, error) {
			switch {
			case snapshot != nil:
				return snapshot, nil
			case !served.Load():
				return nil, errs.New(errs.Unavailable, "no handler serves %s", kind).With("reason", "no_handler")
			case key == "c":
				return nil, errs.New(errs.Gone, "it is deleted")
			}
			return jsonState(fmt.Sprintf(`"%s at %d"`, key, revision)), nil
		}
		w, stop := start(t, ordersPipeline(Pipeline{Sink: hook, State: eachState(fold)}), log)
		defer stop()
		<-time.After(10 * time.Minute)
		s := w.status(t.Context(), 10)
		if s.State != subscription.Retrying || !strings.Contains(s.Reason, "no handler serves orders") || len(s.Held) > 0 {
			t.Fatalf("without a handler: %+v", s)
		}
		served.Store(true)
		<-time.After(time.Minute)
		synctest.Wait()
		got := map[string]string{}
		for i := range hook.Got {
			e := &hook.Got[i]
			got[fmt.Sprintf("%s/%d", e.View.Key, e.View.Revision)] = string(e.StateData())
		}
		want := map[string]string{
			"a/1": `"a at 1"`, "a/2": `"a at 2"`, "a/3": `"a at 3"`, "a/4": `"carried"`, "b/1": "", "c/1": "",
		}
		if fmt.Sprint(got) != fmt.Sprint(want) {
			t.Fatalf("%v, want %v", got, want)
		}
	})
}

// TestLargeEntityStates checks that batches shrink if the states are large.
func TestLargeEntityStates(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		log, hook, limit := subscriptiontest.NewMemLog(), &subscriptiontest.MemSink{}, 0
		log.Add("orders", "a", "Paid", 200)
		large := jsonState(strings.Repeat(" ", 1<<20) + "1")
		fold := func(context.Context, string, string, uint64, *event.State) (*event.State, error) { return large, nil }
		_, stop := start(t, ordersPipeline(Pipeline{Sink: batchCountingSink{hook, &limit}, State: eachState(fold)}), log)
		defer stop()
		<-time.After(time.Hour)
		synctest.Wait()
		if len(hook.Got) != 200 || limit > 32 {
			t.Fatalf("%d events, up to %d at once", len(hook.Got), limit)
		}
	})
}

type batchCountingSink struct {
	*subscriptiontest.MemSink
	limit *int
}

func (c batchCountingSink) Deliver(ctx context.Context, events []subscription.Event) error {
	*c.limit = max(*c.limit, len(events))
	return c.MemSink.Deliver(ctx, events)
}
