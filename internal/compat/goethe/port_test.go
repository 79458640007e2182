package goethe

import (
	"log/slog"
	"testing"

	"github.com/gesta-db/gesta/internal/compat/goethe/goethepb"
	"github.com/gesta-db/gesta/internal/node"
	"github.com/gesta-db/gesta/test/testcluster"
	"github.com/gesta-db/gesta/test/testkit"
)

func TestPortOpensWhenTheClusterCanServe(t *testing.T) {
	testcluster.Run(t, func(t *testing.T) {
		c := testcluster.New(t, "n1", "n2", "n3")
		c.Start()
		c.Crash()
		n, addr, port := c.Node("n1"), testkit.Addr(t), node.NewDelayedPort(slog.New(slog.DiscardHandler))
		newServer := func(p *node.Components) node.Server {
			server := New(p.RPC(), NewMetrics(false))
			server.OpenPort = port.Open
			return server
		}
		api := node.ExtraServer{Name: "goethe", Addr: addr, Port: port, New: newServer}
		n.Options = append(n.Options, node.WithServer(api))
		isOpen := func() bool {
			conn, err := testkit.Dialer(t)(t.Context(), addr)
			return err == nil && conn.Close() == nil
		}
		c.Launch("n1")
		if isOpen() {
			t.Fatal("the port is open without a quorum")
		}
		c.Launch("n2", "n3")
		c.Await("the port is open", isOpen)
		producer := &client{GoetheClient: goethepb.NewGoetheClient(testcluster.DialGRPC(t, addr))}
		producer.produce(t, "orders", "first")
	})
}
