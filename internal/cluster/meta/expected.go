package meta

import (
	"context"
	"maps"
	"time"

	"github.com/gesta-db/gesta/internal/base/errs"
)

// maxExpected limits the nodes that can be waiting to join at once.
const maxExpected = 64

// ExpectedNode is a node that has been added to the cluster but has not joined yet.
type ExpectedNode struct {
	Node  string    `json:"node"`
	Peer  string    `json:"peer"` // HOST:PORT at which the other nodes reach it
	Added time.Time `json:"added"`
}

// AddExpectedNode adds a node that will join later. It returns errs.Exists if the name or the address is taken.
func (m *Meta) AddExpectedNode(ctx context.Context, node, peer string) error {
	return m.propose(ctx, command{Expect: &ExpectedNode{Node: node, Peer: peer, Added: m.o.Clock.Now().UTC()}})
}

// addExpectedNode records a node that will join later, unless its name or address is taken.
func (s *state) addExpectedNode(e *ExpectedNode) error {
	if _, known := s.Members[e.Node]; known {
		return errs.New(errs.Exists, "node %s is already a member of the cluster", e.Node).With("node", e.Node)
	}
	if owner := s.nodeAt(e.Peer); owner != "" && owner != e.Node {
		return errs.New(errs.Exists, "address %s is already used by node %s; use the new node's address, or remove the existing node first", e.Peer, owner).With("node", owner)
	}
	if _, again := s.Expected[e.Node]; !again && len(s.Expected) >= maxExpected {
		return errs.New(errs.TooLarge, "%d nodes registered with gesta cluster add are waiting to join, which is the fixed limit; start or remove them", len(s.Expected)).With("limit", "expected_nodes")
	}
	if s.Expected = maps.Clone(s.Expected); s.Expected == nil {
		s.Expected = map[string]ExpectedNode{}
	}
	s.Expected[e.Node] = *e
	return nil
}

// nodeAt returns the member or expected node that has an address.
func (s *state) nodeAt(peer string) string {
	for _, o := range s.Members {
		if o.Peer == peer {
			return o.Node
		}
	}
	for _, o := range s.Expected {
		if o.Peer == peer {
			return o.Node
		}
	}
	return ""
}

// clearExpected removes a node from the expected nodes, because it has joined or was removed.
func (s *state) clearExpected(node string) {
	if _, ok := s.Expected[node]; ok {
		s.Expected = maps.Clone(s.Expected)
		delete(s.Expected, node)
	}
}
