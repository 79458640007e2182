package compat

import (
	"context"
	"fmt"
	"sync/atomic"
	"testing"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/cli/localcluster"
	"github.com/gesta-db/gesta/test/testkit"
)

// mixedFleet serves one kind during a rolling upgrade, with a process of the released client and one of the current.
type mixedFleet struct {
	db           *client.Client
	stopReleased func()
	decisions    atomic.Int64 // of the current client
	rounds       uint64
}

const mixedFleetKeys = 32

// number is the state, the command and the event of scaledhandler.go.txt.
type number struct{ N int }

func startMixedFleet(t *testing.T, ctx context.Context, program string, f *localcluster.Fleet) *mixedFleet {
	m := &mixedFleet{db: dial(t, f.Addrs()...), stopReleased: startScaledHandler(t, program, 1, f.Addrs()...)}
	kind := &client.Entity[number, number, number]{
		Kind: "scaled", StateVersion: 1, SnapshotEvery: 2,
		Commands: client.Commands[number]{"Add": {}},
		Events:   client.Events[number]{"Added": {0: {}}},
		Decide: func(_, c number, _ *client.About) (client.Decision[number], error) {
			m.decisions.Add(1)
			return client.Decision[number]{Events: []number{c}}, nil
		},
		Fold: func(s, e number) number { return number{s.N + e.N} },
	}
	stop, err := m.db.StartServing(ctx, client.Service{Name: "scaled", Kinds: []client.Kind{kind}})
	must(t, err)
	t.Cleanup(stop)
	return m
}

// write sends a command to every entity.
func (m *mixedFleet) write(t *testing.T, ctx context.Context) {
	payload, err := client.PayloadOf(number{1})
	must(t, err)
	m.rounds++
	for key := range mixedFleetKeys {
		o, err := m.db.Execute(ctx, client.Command{Kind: "scaled", Key: fmt.Sprint(key), Name: "Add", Payload: payload})
		if err != nil || o.Revision != m.rounds {
			t.Fatalf("scaled/%d has revision %d (%v), want %d", key, o.Revision, err, m.rounds)
		}
	}
}

// checkBothServe waits until each process decides some of the commands.
func (m *mixedFleet) checkBothServe(t *testing.T, ctx context.Context) {
	until(t, ctx, "both clients serve entities", func() bool {
		m.decisions.Store(0)
		m.write(t, ctx)
		return m.decisions.Load() > 0 && m.decisions.Load() < mixedFleetKeys
	})
}

// checkFollowsLeader stops the released client. The process that attached before the upgrade must then follow the leader.
func (m *mixedFleet) checkFollowsLeader(t *testing.T, ctx context.Context, f *localcluster.Fleet) {
	m.stopReleased()
	topic, err := m.db.Topic(ctx, "scaled")
	must(t, err)
	for _, n := range f.Nodes()[:2] {
		decided := func() float64 { return testkit.Metric(t, n.HTTP, "gesta_command_seconds_count") }
		until(t, ctx, "the entities run on "+n.ID, func() bool {
			_ = m.db.TransferShard(ctx, topic.Shard, n.ID) // retried until it has taken effect
			before := decided()
			m.write(t, ctx)
			return decided() >= before+mixedFleetKeys
		})
	}
}
