package sim

import (
	"fmt"
	"slices"
	"time"

	pb "go.etcd.io/raft/v3/raftpb"
)

// ReadStats counts the responses to followers' ReadIndex requests, in groups with several voters.
type ReadStats struct {
	// Direct responses were sent on receipt of the request, and the others after a round of heartbeats.
	Direct, AfterRound int
}

// count counts the responses among the messages that a node sent when it received m.
func (s *ReadStats) count(m *pb.Message, sent []*pb.Message) {
	for _, response := range sent {
		switch {
		case response.GetType() != pb.MsgReadIndexResp:
		case m.GetType() == pb.MsgReadIndex:
			s.Direct++
		default:
			s.AfterRound++
		}
	}
}

// readChecker checks that each ReadIndex response covers the entries that any node had applied when the request was
// sent. Unlike the check of the clients' history, it finds a stale response that is lost or concerns another stream.
type readChecker struct {
	applied  uint64            // the highest index that any node has applied
	required map[string]uint64 // per request context, the value of applied when the request was first sent
}

// observe checks the messages that a node sends.
func (c *readChecker) observe(sent []*pb.Message) error {
	if c.required == nil {
		c.required = map[string]uint64{}
	}
	for _, m := range sent {
		if m.GetType() != pb.MsgReadIndex && m.GetType() != pb.MsgReadIndexResp {
			continue
		}
		context := string(m.GetEntries()[0].GetData())
		required, known := c.required[context]
		if !known {
			c.required[context] = c.applied
		}
		if m.GetType() == pb.MsgReadIndexResp && m.GetIndex() < required {
			return staleRead(m.GetTo(), m.GetIndex(), required)
		}
	}
	return nil
}

func staleRead(node, index, required uint64) error {
	return fmt.Errorf("a read on node %d was confirmed at entry %d, but began after entry %d", node, index, required)
}

// read starts a read barrier, and calls served if it succeeds. Unlike a client's reads, any number can be in flight.
func (w *simulation) read(n *node, served func()) error {
	if n.shard == nil {
		return nil
	}
	required := w.reads.applied
	n.shard.Barrier(w.now.Add(n.skew+time.Minute), func(err error) {
		if err != nil {
			return
		}
		if applied := n.shard.Status().Applied; applied < required {
			w.failed = staleRead(n.id, applied, required)
		}
		served()
	})
	return w.advance(n)
}

// metaRead is a request for the meta group's commit index.
type metaRead struct {
	index    <-chan uint64
	required uint64
}

// read requests the commit index on a node.
func (c *metaSim) read(s *metaNode) error {
	if s.meta == nil {
		return nil
	}
	s.reads = append(s.reads, metaRead{index: s.meta.RequestCommitIndex(), required: c.reads.applied})
	return c.advance(s)
}

// checkReads checks and removes the node's completed reads.
func (s *metaNode) checkReads() (err error) {
	s.reads = slices.DeleteFunc(s.reads, func(r metaRead) bool {
		select {
		case index := <-r.index:
			if index < r.required {
				err = staleRead(s.id, index, r.required)
			}
			return true
		default:
			return false
		}
	})
	return err
}
