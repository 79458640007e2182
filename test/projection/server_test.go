package projection

import (
	"context"
	"testing"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/node"
	"github.com/gesta-db/gesta/test/testkit"
)

// server is a single node that can be restarted on the same address.
type server struct {
	t      *testing.T
	config node.Config
	node   *node.Node
	writer *client.Client
}

func newServer(t *testing.T) *server {
	t.Helper()
	s := &server{t: t, config: node.DefaultConfig()}
	s.config.Data, s.config.GRPC, s.config.HTTP = t.TempDir(), testkit.FreeAddr(t), "127.0.0.1:0"
	s.config.Limits.CommitBytes, s.config.Limits.CommitEvents, s.config.Limits.SegmentBytes = 2<<20, 256, 16<<20
	s.start()
	t.Cleanup(s.stop)
	s.writer = s.client()
	return s
}

func (s *server) start() {
	var err error
	if s.node, err = node.Start(s.t.Context(), s.config); err != nil {
		s.t.Fatal(err)
	}
}

// stop closes the node without waiting for its clients.
func (s *server) stop() {
	ctx, cancel := context.WithCancel(context.Background())
	cancel()
	if err := s.node.Close(ctx); err != nil {
		s.t.Error(err)
	}
}

func (s *server) client() *client.Client {
	s.t.Helper()
	c, err := client.New(client.Options{Addrs: []string{s.config.GRPC}, Timeout: testkit.Timeout})
	if err != nil {
		s.t.Fatal(err)
	}
	s.t.Cleanup(func() { c.Close() })
	return c
}

// fill appends n events to the stream t/a, each in its own commit.
func (s *server) fill(n int) {
	s.t.Helper()
	for range n {
		if _, err := s.writer.Append(s.t.Context(), client.Append{Topic: "t", Key: "a", Events: []client.Event{{Type: "T"}}}); err != nil {
			s.t.Fatal(err)
		}
	}
}
