package apply

import (
	"context"
	"encoding/json"
	"errors"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/gesta-db/gesta/internal/admin"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/peer"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/schema/registry"
	"github.com/gesta-db/gesta/internal/subscription"
)

// noPeers is the Nodes of a single node.
type noPeers struct{}

func (noPeers) Peers() []string           { return nil }
func (noPeers) Sender(string) peer.Sender { return nil }

func TestSlowDatabaseIsUnavailable(t *testing.T) {
	d := declaration(t, "{kind: subscription, name: s, topic: orders, to: {postgres: {url: 'postgres://db/shop', table: t}}}")
	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Hour)
	defer cancel()
	for failure, want := range map[error]errs.Code{
		context.DeadlineExceeded: errs.Unavailable, &subscription.Failure{TimedOut: true}: errs.Unavailable, errors.New("no such table"): errs.Invalid,
	} {
		s := New(Options{Store: sourceStore{}, Nodes: noPeers{}, Logger: slog.New(slog.DiscardHandler),
			AuthorizeExternal: func(admin.Caller) error { return nil },
			TrySink: func(_ context.Context, _ *resource.Subscription, timeout time.Duration) ([]string, error) {
				if timeout < 9*time.Hour || timeout >= 10*time.Hour {
					t.Errorf("the check's timeout is %s", timeout)
				}
				return nil, errs.New(errs.Unavailable, "%w", failure)
			}})
		for force, want := range map[bool]errs.Code{false: want, true: ""} {
			p := planOf(t, s.store, creation(d))
			p.force = force
			err := s.connectivity.checkAll(ctx, p)
			if (err == nil) != (want == "") || err != nil && errs.CodeOf(err) != want {
				t.Errorf("%v, force %t: got %v, want code %q", failure, force, err, want)
			}
		}
	}
}

func TestCheckThatIgnoresItsTimeout(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
		defer cancel()
		s := New(Options{Logger: slog.New(slog.DiscardHandler), TrySource: func(context.Context, *resource.Resource, event.SchemaView, time.Duration) ([]string, error) {
			<-ctx.Done()
			return nil, nil
		}})
		if o := s.connectivity.checkLocal(ctx, &resource.Resource{Kind: resource.KindSource}, nil, time.Second); !o.Slow || ctx.Err() != nil {
			t.Errorf("got %+v, %v; want a timeout before the caller's", o, ctx.Err())
		}
	})
}

func TestCheckRequestIsAResource(t *testing.T) {
	body, err := json.Marshal(checkRequest{Resource: resource.Resource{Name: "s"}, Timeout: time.Minute})
	var older resource.Resource
	var current checkRequest
	if errors.Join(err, json.Unmarshal(body, &older), json.Unmarshal(body, &current)) != nil || older.Name != "s" || current.Timeout != time.Minute {
		t.Errorf("%s was read as %+v and %+v", body, older, current)
	}
}

// oneShard is a newestLog with a single shard.
type oneShard struct{ *newestLog }

func (oneShard) Shards() []uint32 { return []uint32{1} }

func TestMisspelledStateField(t *testing.T) {
	d := declaration(t, `{kind: subscription, name: s, topic: prices, with_state: true,
		to: {sqlite: {file: f, table: t, upsert: {id: key}, columns: {a: state.total, b: state.totl, c: data.nte}}}}`)
	for failure, want := range map[error]string{nil: "data.nte state.totl", errors.New("no handler"): "data.nte"} {
		s := subscriptionChecker{log: oneShard{&newestLog{key: "a", event: &event.Event{ID: "1", Type: "Price", Data: []byte(`{"note": 1}`)}}},
			stateAfter: func(context.Context, string, string, uint64, *uint32) (*event.State, error) {
				state := new(event.State)
				state.Data = []byte(`{"total": 1}`)
				return state, failure
			}}
		notes, err := s.runTrial(t.Context(), d, d.Body.(*resource.Subscription), registry.SchemaViewOf(nil), false)
		var missing []string
		for _, note := range notes {
			_, field, _ := strings.Cut(strings.TrimSuffix(note, ", which is missing from all of them"), " is ")
			missing = append(missing, field)
		}
		if err != nil || strings.Join(missing, " ") != want {
			t.Errorf("got %q, %v; want warnings for %s", notes, err, want)
		}
	}
}
