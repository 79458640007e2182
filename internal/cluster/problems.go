package cluster

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/cluster/meta"
	"github.com/gesta-db/gesta/internal/health"
)

// clockSkewWarning is the clock difference that is a problem. It is below maxClockSkew, so that an operator can act
// before the node gives up leadership.
const clockSkewWarning = maxClockSkew / 2

// Problems returns the problems of the members, the groups and the local replicas, as this node sees them. A replica
// that is further behind than maxLag is a problem.
func (h *Host) Problems(maxLag time.Duration) []health.Problem {
	if _, err := h.roster.openedMeta(); err != nil {
		return nil
	}
	nodes := h.Nodes()
	return slices.Concat(downProblems(nodes), clockProblems(nodes), h.quorumProblems(nodes), h.lagProblems(nodes, maxLag), h.replicaProblems())
}

func downProblems(nodes []Node) (problems []health.Problem) {
	for _, n := range nodes {
		if n.Unresponsive {
			reason := cmp.Or(strings.Join(n.Problems(), "; "), "it sends no heartbeats")
			problems = append(problems, health.Problem{Code: health.NodeDown, Subject: n.Member.Node, Since: n.ReportedAt, Cause: "node " + n.Member.Node + " is not responding: " + reason})
		}
	}
	return problems
}

// clockProblems reports this node if its clock differs from those of most of the peers that it has measured.
func clockProblems(nodes []Node) []health.Problem {
	var self string
	var differences []string
	measured := 0
	for _, n := range nodes {
		switch {
		case n.Self:
			self = n.Member.Node
		case n.hasClockOffset():
			measured++
			if offset := n.Link.ClockOffset; offset.Abs()-n.Link.RoundTrip/2 > clockSkewWarning {
				direction := "behind"
				if offset < 0 {
					direction = "ahead of"
				}
				differences = append(differences, fmt.Sprintf("%s %s %s", offset.Abs().Round(100*time.Millisecond), direction, n.Member.Node))
			}
		}
	}
	if 2*len(differences) <= measured {
		return nil
	}
	return []health.Problem{{Code: health.ClockSkew, Subject: self, Transient: true, Cause: "the clock of node " + self + " is " + strings.Join(differences, " and ")}}
}

// quorumProblems reports the groups that cannot commit, cannot survive a failure, or lack replicas.
func (h *Host) quorumProblems(nodes []Node) (problems []health.Problem) {
	add := func(code health.Code, number uint32, format string, args ...any) {
		problems = append(problems, health.Problem{Code: code, Subject: strconv.Itoa(int(number)), Transient: true, Cause: groupName(number) + " " + fmt.Sprintf(format, args...)})
	}
	if h.roster.IsSingleNode() { // it sends no health reports, from which the views derive
		for _, g := range h.groupTracker.local() {
			if g.status.Leader == 0 {
				add(health.NoLeader, g.number, "has no leader")
			}
		}
		return problems
	}
	for _, v := range h.Groups() {
		shard, _ := h.roster.meta.Shard(v.Number)
		switch {
		case v.Leader == "":
			add(health.NoLeader, v.Number, "has no leader%s", describeAbsent(shard, nodes))
			continue
		case v.FailureTolerance < 0:
			add(health.NoLeader, v.Number, "cannot commit: %s", v.describeVoters())
		case v.FailureTolerance == 0 && len(v.Voters) > 1:
			add(health.QuorumAtRisk, v.Number, "loses its quorum if another node fails: %s", v.describeVoters())
		}
		if len(shard.Replicas) < shard.Factor {
			add(health.UnderReplicated, v.Number, "has %d of %d replicas, because a node was removed or too few have joined", len(shard.Replicas), shard.Factor)
		}
		for _, n := range nodes {
			name := n.Member.Node
			if slices.Contains(shard.Replicas, n.Member.Replica) && !slices.Contains(v.Voters, name) && (n.Unresponsive || !slices.Contains(v.Learners, name)) {
				add(health.UnderReplicated, v.Number, "is waiting for its replica on node %s", name)
			}
		}
	}
	return problems
}

// describeAbsent returns a suffix that names the unresponsive nodes of a shard. The zero shard is the meta group.
func describeAbsent(shard meta.Shard, nodes []Node) string {
	var absent []string
	for _, n := range nodes {
		if n.Unresponsive && (shard.Number == metaGroup || slices.Contains(shard.Replicas, n.Member.Replica)) {
			absent = append(absent, n.Member.Node)
		}
	}
	if len(absent) == 0 {
		return ""
	}
	return "; not responding: " + strings.Join(absent, ", ")
}

// describeVoters lists a group's voters, and those that cannot help to commit.
func (v *GroupView) describeVoters() string {
	text := "its voters are " + strings.Join(v.Voters, ", ")
	if len(v.Unresponsive) > 0 {
		text += "; not responding: " + strings.Join(v.Unresponsive, ", ")
	}
	if len(v.Lagging) > 0 {
		text += "; not storing new entries: " + strings.Join(v.Lagging, ", ")
	}
	return text
}

// replicaSubject returns the subject of a replica's problems.
func replicaSubject(node string, number uint32) string { return fmt.Sprintf("%s/%d", node, number) }

// lagProblems reports the lagging replicas of the groups that this node leads. It omits the replicas of unresponsive
// nodes, which would repeat one problem for every shard.
func (h *Host) lagProblems(nodes []Node, maxLag time.Duration) (problems []health.Problem) {
	for _, l := range h.Lags() {
		i := slices.IndexFunc(nodes, func(n Node) bool { return n.Member.Node == l.Node })
		if l.Time < maxLag || i < 0 || nodes[i].Unresponsive {
			continue
		}
		cause := fmt.Sprintf("the replica of %s on node %s is %d entries behind its leader", groupName(l.Group), l.Node, l.Entries)
		if nodes[i].isDiskFull() {
			cause += "; the node's disk is full"
		}
		problems = append(problems, health.Problem{Code: health.ReplicaLagging, Subject: replicaSubject(l.Node, l.Group), Since: h.o.Clock.Now().Add(-l.Time), Cause: cause})
	}
	return problems
}

// replicaProblems reports the local replicas that are stopped, corrupt or stalled.
func (h *Host) replicaProblems() (problems []health.Problem) {
	self := h.o.Self.Node
	add := func(number uint32, p health.Problem) {
		p.Subject, p.Cause = replicaSubject(self, number), fmt.Sprintf("the replica of %s on node %s %s", groupName(number), self, p.Cause)
		problems = append(problems, p)
	}
	stopped := func(number uint32) {
		if err := h.replicaSet.Stopped(number); errs.CodeOf(err) == errs.Corrupt {
			add(number, health.Problem{Code: health.ReplicaCorrupt, Cause: "has stopped: " + err.Error()})
		} else if err != nil {
			add(number, health.Problem{Code: health.ReplicaStopped, Cause: "has stopped: " + err.Error()})
		}
	}
	stopped(metaGroup)
	for _, s := range h.roster.meta.Shards() {
		stopped(s.Number)
	}
	for number, s := range h.replicaSet.hosted() {
		if err := s.scrubber.Corruption(); err != nil {
			add(number, health.Problem{Code: health.ReplicaCorrupt, Cause: "is corrupt: " + err.Error()})
		}
		switch e := s.Status().Rejection; {
		case e == nil:
		case e.Code == errs.NoSpace:
			problems = append(problems, health.Problem{Code: health.DiskFull, Subject: self, Cause: e.Message})
		default:
			add(number, health.Problem{Code: health.ReplicaStalled, Transient: true, Cause: "rejects appends: " + e.Message})
		}
	}
	for _, s := range h.stalls.stalled() {
		add(s.group, health.Problem{Code: health.ReplicaStalled, Since: s.since, Transient: true, Cause: "applies no entries: " + s.cause})
	}
	return problems
}
