package sim

import (
	"fmt"
	"strings"

	"github.com/gesta-db/gesta/internal/replica"
)

// describe formats the state of every node and every waiting client.
func (w *simulation) describe() string {
	var b strings.Builder
	fmt.Fprintf(&b, "at step %d, faults stopped %v, links cut %v, %d messages in flight\n", w.step, w.faultsStopped, w.cut, len(w.net))
	for _, n := range w.nodes {
		b.WriteString(n.describe())
	}
	if w.cfg.Members {
		fmt.Fprintf(&b, "desired members %v, leader %d, unfit %v\n", w.desired.replicas, w.desired.leader, w.desired.unfit)
	}
	for i, c := range w.clients {
		if c.current != nil {
			fmt.Fprintf(&b, "client %d waits for node %d: %s\n", i, c.current.at, c.current)
		}
	}
	return b.String()
}

func (n *node) describe() string {
	if n.shard == nil {
		return fmt.Sprintf("node %d is down, asleep until step %d, gone %v\n", n.id, n.downUntil, n.removed)
	}
	st, conf := n.shard.Status(), n.shard.Conf()
	last, _ := n.shard.LastStored()
	text := fmt.Sprintf("node %d: %s, stored %d, writes waiting %d\n    group as of entry %d: %s", n.id, describe(st.Status), last, len(n.pending), n.shard.ConfIndex(), describeConf(conf))
	if d := n.shard.VotingRestriction(); d.UpTo > 0 {
		text += fmt.Sprintf("; doubt up to %d, waits for %v", d.UpTo, d.Unreported)
	}
	for _, m := range n.shard.Members() {
		text += fmt.Sprintf("\n    sees %+v", m)
	}
	if n.offer != nil {
		text += fmt.Sprintf("\n    was offered the log up to entry %d", n.offer.Index)
	}
	return text + "\n"
}

func describe(s replica.Status) string {
	return fmt.Sprintf("%s of term %d, led by %d, last %d, commit %d, applied %d", s.Role, s.Term, s.Leader, s.Last, s.Commit, s.Applied)
}

func describeConf(c replica.Conf) string {
	text := fmt.Sprintf("voters %v, learners %v", c.Voters, c.Learners)
	if len(c.VotersOutgoing) > 0 {
		text += fmt.Sprintf(", joint with voters %v, to be learners %v", c.VotersOutgoing, c.LearnersNext)
	}
	return text
}

// describe formats the state of every node in the meta group.
func (c *metaSim) describe() string {
	var b strings.Builder
	fmt.Fprintf(&b, "faults stopped %v, links cut %v, %d messages and %d calls in flight\n", c.faultsStopped, c.cut, len(c.net), len(c.calls))
	for _, s := range c.nodes {
		if s.meta == nil {
			fmt.Fprintf(&b, "node %d is down\n", s.id)
			continue
		}
		st := s.meta.Status()
		fmt.Fprintf(&b, "node %d: %s, writes waiting %d, %s\n", s.id, describe(st.Status), s.meta.PendingWrites(), describeConf(st.Conf))
	}
	for i, k := range c.clients {
		if k.current != nil {
			fmt.Fprintf(&b, "clerk %d waits for node %d: %s\n", i, k.at.id, k.current)
		}
	}
	return b.String()
}
