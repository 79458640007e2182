package webhook

import (
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"sync"
	"testing"
	"time"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/base/clock"
	"github.com/gesta-db/gesta/internal/base/limits"
	"github.com/gesta-db/gesta/internal/entity"
	"github.com/gesta-db/gesta/internal/event"
)

// emptyLog has no events, and cannot be written.
type emptyLog struct{ entity.Log }

func (emptyLog) Prepare(context.Context, string) error { return nil }

func (emptyLog) Load(context.Context, event.LoadSpec) (event.LoadResult, error) {
	return event.LoadResult{}, nil
}

func (emptyLog) Versions(context.Context, string, string, func([]byte, uint32, []byte)) (string, error) {
	return "", nil
}

// dispatcherFor returns a dispatcher to which a webhook for the kind k is attached.
func dispatcherFor(t *testing.T, url string, inFlight int) *entity.Dispatcher {
	lim := limits.Default()
	configs, err := Parse(fmt.Appendf(nil, `{"handlers": [{"url": %q, "in_flight": %d, "timeout": "5m", "service": "s",
		"kinds": [{"name": "k", "timeout": "300s"}]}]}`, url, inFlight), &lim)
	if err != nil {
		t.Fatal(err)
	}
	log := slog.New(slog.DiscardHandler)
	d := entity.Open(entity.Config{Limits: lim, Logger: log, Listener: &entity.Listener{}}, emptyLog{}, clock.System())
	t.Cleanup(d.Close)
	attached := make(chan error, 1)
	attach := func(ctx context.Context, m *gestav1.Hello, h entity.Handler) (*entity.Attached, *gestav1.Welcome, error) {
		hello, _ := entity.ReadHello(m, &lim) // Parse has validated it
		a, err := d.Attach(ctx, hello, h)
		attached <- err
		return a, nil, err
	}
	var serving sync.WaitGroup
	serving.Go(func() { Serve(t.Context(), configs[0], attach, log) })
	t.Cleanup(serving.Wait)
	if err := <-attached; err != nil {
		t.Fatal(err)
	}
	return d
}

func TestInFlightCountsRequests(t *testing.T) {
	const inFlight = 4
	batches := make(chan int, inFlight)
	hanging := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		var q struct{ Commands []any }
		if err := json.NewDecoder(r.Body).Decode(&q); err != nil {
			t.Error(err)
		}
		batches <- len(q.Commands)
		<-t.Context().Done()
	}))
	t.Cleanup(hanging.Close)
	d := dispatcherFor(t, hanging.URL, inFlight)
	for hung := range inFlight {
		command := entity.Request{Kind: "k", Key: fmt.Sprint(hung), Command: "C"}
		var calls []*entity.Call
		for range 2 * inFlight {
			calls = append(calls, &entity.Call{Request: command, Received: time.Now(), Done: func(*entity.Call) {}})
		}
		d.Execute(calls)
		select {
		case size := <-batches:
			if size != inFlight-hung { // a batch is as large as the remaining credit
				t.Fatalf("with %d hung requests, the next has %d commands", hung, size)
			}
		case <-time.After(30 * time.Second):
			t.Fatalf("%d hung requests block another entity", hung)
		}
	}
}
