package projection

import (
	"testing"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/test/testcluster"
)

// server is a single node with a client that writes to it.
type server struct {
	*testcluster.Node
	t      *testing.T
	writer *client.Client
}

func newServer(t *testing.T) *server {
	t.Helper()
	n := testcluster.StartNode(t)
	return &server{Node: n, t: t, writer: n.Client()}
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
