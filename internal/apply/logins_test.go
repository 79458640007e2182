package apply

import (
	"context"
	"errors"
	"log/slog"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/gesta-db/gesta/internal/connector/login"
	"github.com/gesta-db/gesta/internal/peer"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/subscription"
)

// onePeer is the Nodes of a cluster with one other node.
type onePeer struct{ mux peer.Mux }

func (*onePeer) Peers() []string             { return []string{"other"} }
func (p *onePeer) Sender(string) peer.Sender { return p.mux.Serve }

// rejectedSink counts its logins, which all fail.
type rejectedSink struct {
	subscription.Sink
	account *login.Account
	logins  atomic.Int32
}

func (s *rejectedSink) Account() *login.Account { return s.account }
func (*rejectedSink) Close()                    {}

func (s *rejectedSink) Reach(ctx context.Context) error {
	_, err := login.Connect(ctx, s.account, func(context.Context) (int32, error) {
		return s.logins.Add(1), errors.New("access denied")
	})
	return err
}

func TestLargeApplySendsAWrongPasswordOnce(t *testing.T) {
	d := declaration(t, "{kind: subscription, name: s, topic: orders, to: {postgres: {url: 'postgres://db/shop', table: t}}}")
	planned := &change{Declaration: d, Effect: creation(d)}
	synctest.Test(t, func(t *testing.T) {
		sink := &rejectedSink{account: login.NewRegistry().Account(login.Credential{}, error.Error)}
		open := func(*resource.Subscription) (subscription.OpenedSink, error) {
			return subscription.OpenedSink{Sink: sink}, nil
		}
		nodes := &onePeer{}
		trySink := func(ctx context.Context, spec *resource.Subscription, timeout time.Duration) ([]string, error) {
			return subscription.CheckSink(ctx, open, spec, timeout)
		}
		s := New(Options{Nodes: nodes, Logger: slog.New(slog.DiscardHandler), TrySink: trySink})
		s.ServePeers(&nodes.mux)
		var checks []*connectivityCheck
		for range 6 * checkConcurrency {
			checks = append(checks, &connectivityCheck{change: planned, connection: &connection{}})
		}
		for applies := int32(1); applies <= 2; applies++ {
			s.connectivity.runChecks(t.Context(), checks, nil)
			if got := sink.logins.Load(); got != applies {
				t.Fatalf("%d logins after %d applies, want one for each", got, applies)
			}
		}
	})
}
