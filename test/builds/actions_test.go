package builds

import (
	"fmt"
	"math"
	"sync/atomic"
	"testing"
	"time"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/test/testcluster"
)

type amount[N int8 | int32] struct {
	N N `json:"n"`
}

// relayOf returns a kind that answers the amount 0 with a timer and an action, whose amount overflows an int8.
func relayOf[N int8 | int32](received *atomic.Int64) *client.Entity[struct{}, amount[N], struct{}] {
	return &client.Entity[struct{}, amount[N], struct{}]{
		Kind: "relay", Sends: []string{"relay"},
		Commands: client.Commands[amount[N]]{"Add": {}}, Events: client.Events[struct{}]{"Relayed": {0: {}}},
		Fold: func(s, _ struct{}) struct{} { return s },
		Decide: func(_ struct{}, c amount[N], about *client.About) (d client.Decision[struct{}], _ error) {
			if c.N != 0 {
				received.Add(1)
				return d, nil
			}
			large := amount[int32]{math.MaxInt8 + 1}
			d.Events = []struct{}{{}}
			d.Actions = []client.Action{
				client.Timer("", about.Received.Add(time.Second), "Add", large),
				client.Send("relay", "to-"+about.Key, "Add", large),
			}
			return d, nil
		},
	}
}

func TestTimersAndActionsAreRoutedByType(t *testing.T) {
	onCluster(t, func(t *testing.T, c *testcluster.Cluster) {
		const keys = 16
		var received atomic.Int64
		narrow := relayOf[int8](&received)
		db := newProgram(t, c.Node("n1").Addr(), narrow).start(t)
		newProgram(t, c.Node("n2").Addr(), relayOf[int32](&received)).start(t)
		for _, name := range []string{"n1", "n2", "n3"} {
			n := c.Node(name)
			n.Await("both builds are known", func() bool { return len(n.Gateway().Builds("relay")) == 2 })
		}
		for key := range keys {
			_, err := narrow.Send(t.Context(), db, fmt.Sprint(key), amount[int8]{}, "")
			must(t, err)
		}
		c.Node("n1").Await("all timers and actions are decided", func() bool { return received.Load() >= 2*keys })
	})
}
