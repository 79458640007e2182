package integration

import (
	"context"
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/test/testcluster"
)

// slowEntityLoad describes the calls that wait for slow entities.
type slowEntityLoad struct {
	entities      int
	padding       int
	states        bool
	transactions  bool
	inFlightBytes int64 // of the node; with a low limit, the server's admission applies before the client's
}

// send makes call i, for the entity with the given key. A deposit of 0 hangs.
func (l slowEntityLoad) send(ctx context.Context, db *client.Client, i int, key string, deposit int) (err error) {
	command := paddedDeposit("vault", key, deposit, l.padding)
	command.ReturnState = l.states
	if l.transactions {
		partner := paddedDeposit("vault", fmt.Sprint("partner", i), 1, 0)
		_, err = db.Transact(ctx, client.Transaction{Commands: []client.Command{partner, command}})
	} else {
		_, err = db.Execute(ctx, command)
	}
	return err
}

func TestSlowEntitiesDoNotDelayTheirKind(t *testing.T) {
	for name, load := range map[string]slowEntityLoad{
		"one entity":                {entities: 1, padding: 60_000},
		"several entities":          {entities: 10, padding: 60_000},
		"states":                    {entities: 1, states: true},
		"transactions":              {entities: 1, padding: 60_000, transactions: true},
		"low limit":                 {entities: 1, padding: 60_000, inFlightBytes: 4 << 20},
		"transactions at low limit": {entities: 1, padding: 60_000, transactions: true, inFlightBytes: 4 << 20},
	} {
		t.Run(name, func(t *testing.T) { testcluster.Run(t, load.run) })
	}
}

func (l slowEntityLoad) run(t *testing.T) {
	config := testcluster.DefaultConfig(t)
	if l.inFlightBytes > 0 {
		config.Limits.InFlightBytes = l.inFlightBytes
	}
	n := testcluster.NewNode(t, config)
	n.Start()
	hung := make(chan struct{})
	attachService(t, n, client.Service{Name: "vaults", Kinds: []client.Kind{blockingKind(hung)}})
	db := n.Client()
	ctx := testcluster.Context(t)
	var calls sync.WaitGroup
	defer calls.Wait()
	defer close(hung)
	const backlog = 80
	for i := range backlog {
		calls.Go(func() {
			if err := l.send(ctx, db, i, fmt.Sprint("slow", i%l.entities), 0); err != nil {
				t.Errorf("call %d for a slow entity: %v, want success", i, err)
			}
		})
	}
	<-time.After(100 * time.Millisecond)
	soon, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	if err := l.send(soon, db, backlog, "healthy", 1); err != nil {
		t.Errorf("the call for another entity: %v, want success", err)
	}
}
