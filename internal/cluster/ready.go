package cluster

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"
)

// firstShard is the number of the shard that every cluster begins with.
const firstShard = 1

// unservedAfter is how long a node that has started waits for a group without a leader, once another group has shown that leaders can be
// found: an election takes about a second.
const unservedAfter = 5 * time.Second

// arrival is what a node that starts has yet to catch up with.
type arrival struct {
	behind map[uint32]bool // groups whose replica here has not had everything yet
	since  time.Time       // when the first of them had
}

// arrive waits, on its own, until each replica here has once had everything that was committed. Until then the node is not ready, so that
// nobody who restarts one node after another stops the next while appends need what this one lacks.
func (h *Host) arrive() {
	numbers := append(slices.Collect(maps.Keys(h.locals())), metaGroup)
	if _, founded := h.meta.Shard(firstShard); !founded {
		numbers = append(numbers, firstShard) // which is still to come
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, number := range numbers {
		h.arrival.behind[number] = true
		h.running.Go(func() { h.follow(number) })
	}
}

func (h *Host) follow(number uint32) {
	done, caught := h.caughtUp(number)
	for !done {
		select {
		case <-h.context.Done():
			return
		case <-time.After(lookEvery):
		}
		done, caught = h.caughtUp(number)
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	delete(h.arrival.behind, number)
	if caught && h.arrival.since.IsZero() {
		h.arrival.since = h.o.Clock.Now()
	}
}

// caughtUp waits until a group's replica here has everything that was committed when it was asked. Nothing waits for one that has moved
// away, has stopped, or does not vote: no append needs it.
func (h *Host) caughtUp(number uint32) (done, caught bool) {
	if number == metaGroup {
		caught = h.meta.Refresh(h.context) == nil
		running, _ := h.meta.Ready()
		return caught || !running, caught
	}
	sh, known := h.meta.Shard(number)
	if known && !slices.Contains(sh.Replicas, h.id.Replica) {
		return true, false
	}
	s := h.Local(number)
	if s == nil {
		return h.Stopped(number) != nil, false
	}
	if !slices.Contains(s.Status().Conf.Voters, h.id.Replica) {
		return true, false
	}
	caught = s.Barrier(h.context) == nil
	return caught || h.Local(number) == s && !s.Running(), caught
}

// Ready reports whether this node can take calls, and why not. It is about this node alone: a shard that nobody leads is none of its reasons,
// or no node would be left to serve the others.
func (h *Host) Ready() (bool, []string) {
	m, err := h.ready()
	if err != nil {
		return false, []string{err.Error()}
	}
	if why := h.continued(); len(why) > 0 {
		return false, why
	}
	var why []string
	switch {
	case h.Alone():
		why = h.troubles() // nobody else serves what is not served here
	case h.cutOff():
		why = append(why, h.whyCutOff(m.Size()))
	default:
		why = append(h.awaited(), h.lame()...)
		if o, known := m.Member(h.id.Replica); known && o.Peer != h.o.Self.Peer { // the next node that restarts would look for it where it was
			why = append(why, "new peer address "+h.o.Self.Peer+" is not registered with the leader yet")
		}
	}
	return len(why) == 0, why
}

// continued tells of members that gesta recover made clusters of their own. Theirs took over from this one, so clients belong there.
func (h *Host) continued() (why []string) {
	for _, id := range h.others() {
		if node := h.name(id); h.o.Transport.Seceded(id) {
			why = append(why, fmt.Sprintf("node %s was split into a new cluster by gesta recover. Stop this node and join it to that cluster with an empty data directory; to keep this cluster instead, stop node %s and remove it here (gesta cluster remove %s)", node, node, node))
		}
	}
	return why
}

// troubles tells what is wrong with the groups here.
func (h *Host) troubles() (why []string) {
	if err := h.meta.Stopped(); err != nil {
		why = append(why, fmt.Sprintf("meta group stopped: %v", err))
	}
	for _, s := range h.locals() {
		_, reasons := s.Ready()
		why = append(why, reasons...)
	}
	h.mu.RLock()
	for number, s := range h.stopped {
		why = append(why, fmt.Sprintf("shard %d stopped: %v", number, s.why))
	}
	h.mu.RUnlock()
	slices.Sort(why)
	return slices.Compact(why)
}

// lame tells of groups that others serve while the replica here is stopped: who restarts or replaces one node after another shall not go on.
func (h *Host) lame() (why []string) {
	leaders := *h.leaders.Load()
	groups := []uint32{metaGroup}
	for _, sh := range h.meta.Shards() {
		groups = append(groups, sh.Number)
	}
	for _, number := range groups {
		if err := h.Stopped(number); err != nil && leaders[number] != 0 {
			why = append(why, fmt.Sprintf("%s stopped on this node: %v", groupName(number), err))
		}
	}
	return why
}

// awaited tells of the groups that this node has yet to catch up with.
func (h *Host) awaited() (why []string) {
	h.mu.RLock()
	behind, since := slices.Sorted(maps.Keys(h.arrival.behind)), h.arrival.since
	h.mu.RUnlock()
	unserved := !since.IsZero() && h.o.Clock.Now().Sub(since) > unservedAfter
	for _, number := range behind {
		if leader, open := h.leaderOf(number); leader != 0 || !open || !unserved {
			why = append(why, "node is still catching up with "+groupName(number))
		}
	}
	return why
}

// leaderOf is who leads a group by the replica here, if that is open.
func (h *Host) leaderOf(number uint32) (leader uint64, open bool) {
	if number == metaGroup {
		return h.meta.Status().Leader, true
	}
	s := h.Local(number)
	if s == nil {
		return 0, false
	}
	return s.Leader(), true
}

// whyCutOff names the cause, and what to do.
func (h *Host) whyCutOff(size int) string {
	answers := false
	var causes []string
	for _, n := range h.Nodes() {
		switch {
		case n.Self:
		case n.Link.Reason != "":
			causes = append(causes, fmt.Sprintf("%s at %s: %s", n.Member.Node, n.Link.Addr, n.Link.Reason))
		default:
			answers = answers || h.reached(n.Member.Replica)
		}
	}
	if answers {
		return fmt.Sprintf("other nodes are reachable but cannot connect to this node at %s; check its --peer-advertise, its certificate and the network, and see their status for details", h.o.Self.Peer)
	}
	why := fmt.Sprintf("no leader, and too few of the cluster's %d nodes are reachable; start them, or check the network", size)
	if len(causes) > 0 {
		why += " (" + strings.Join(causes, "; ") + ")"
	}
	return why
}

// cutOff tells that calls can go nowhere from here: this node hears no leader of any group, nor most nodes, among which there would soon be one.
func (h *Host) cutOff() bool {
	leaders := slices.Collect(maps.Values(*h.leaders.Load()))
	for _, g := range h.groups() {
		leaders = append(leaders, g.status.Leader)
	}
	if slices.ContainsFunc(leaders, h.hears) {
		return false
	}
	others, near := h.others(), 1
	for _, id := range others {
		if h.hears(id) {
			near++
		}
	}
	return 2*near <= len(others)+1
}
