package chaos

import (
	"bufio"
	"context"
	"fmt"
	"math/rand/v2"
	"net"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/gesta-db/gesta/client"
)

// socket returns the path of a faulty node's control socket.
func (n *node) socket() string { return filepath.Join(filepath.Dir(n.data), n.name+".control") }

// fault sends a command to a faulty node's control socket. See test/chaos/faulty for the commands.
func (n *node) fault(format string, values ...any) {
	n.t.Helper()
	line := fmt.Sprintf(format, values...)
	n.timeline.logf("%s: %s", n.name, line)
	conn, err := net.DialTimeout("unix", n.socket(), time.Second)
	if err != nil {
		n.t.Errorf("cannot send to %s the command %q: %v", n.name, line, err)
		return
	}
	defer conn.Close()
	fmt.Fprintln(conn, line)
	if reply, err := bufio.NewReader(conn).ReadString('\n'); err != nil || reply != "ok\n" {
		n.t.Errorf("%s rejected %q: %s %v", n.name, line, strings.TrimSpace(reply), err)
	}
}

// faults are the scenarios that require a faulty cluster.
var faults = []scenario{
	{name: "the leader's disk is slow", maxDowntime: 4 * time.Second, do: func(r *round, _ *rand.Rand) { r.slowDisk(r.c.leader(), 300*time.Millisecond) }},
	{name: "a follower's disk is slow", maxDowntime: 2 * time.Second, do: func(r *round, _ *rand.Rand) { r.slowDisk(r.c.follower(), 300*time.Millisecond) }},
	{name: "the leader's disk hangs", maxDowntime: 4 * time.Second, do: func(r *round, _ *rand.Rand) { r.slowDisk(r.c.leader(), 5*time.Second) }},
	{name: "a follower's disk hangs", maxDowntime: 2 * time.Second, do: func(r *round, _ *rand.Rand) { r.slowDisk(r.c.follower(), 5*time.Second) }},
	{name: "the leader cannot sync", maxDowntime: 8 * time.Second, do: func(r *round, _ *rand.Rand) { r.failSync(r.c.leader(), 1) }},
	{name: "a follower cannot sync", maxDowntime: 4 * time.Second, do: func(r *round, _ *rand.Rand) { r.failSync(r.c.follower(), 1) }},
	{name: "the leader cannot sync its meta group", maxDowntime: 8 * time.Second, do: func(r *round, _ *rand.Rand) { r.failSync(r.c.leader(), 0) }},
	{name: "the leader's clock is an hour ahead", maxDowntime: 4 * time.Second, do: func(r *round, _ *rand.Rand) { r.skewClock(r.c.leader(), "clock 1h") }},
	{name: "the leader's clock is ten minutes behind", maxDowntime: 4 * time.Second, do: func(r *round, _ *rand.Rand) { r.skewClock(r.c.leader(), "clock -10m") }},
	{name: "a follower's clock is an hour ahead", maxDowntime: 2 * time.Second, do: func(r *round, _ *rand.Rand) {
		n, led := r.c.follower(), r.c.leader()
		n.fault("clock 1h")
		runFor(r.faultDuration())
		if r.c.leader() != led {
			r.t.Errorf("%s lost leadership although its clock is correct", led.name)
		}
		n.fault("clock 0s")
	}},
	{name: "the leader's clock drifts", maxDowntime: 4 * time.Second, do: func(r *round, _ *rand.Rand) { r.skewClock(r.c.leader(), "drift 900000") }},
}

// slowDisk delays every sync on a node for the duration of the fault.
func (r *round) slowDisk(n *node, by time.Duration) {
	n.fault("delay sync * %v", by)
	n.fault("delay syncdir * %v", by)
	runFor(r.faultDuration())
	n.fault("heal")
}

// failSync fails one sync of a Raft group on a node, checks that the node reports the group as stopped, and restarts
// the node. Group 0 is the meta group, which writes only when the metadata changes.
func (r *round) failSync(n *node, group uint32) {
	dir, stopped := "shards/0001", "shard 1 stopped"
	if group == 0 {
		dir, stopped = "meta", "meta group stopped"
	}
	n.fault("fail sync %s/%s/* EIO 1", n.data, dir)
	if group == 0 {
		r.applyChange("change the meta group's state", func(ctx context.Context) error { return r.all.DrainNode(ctx, n.name, false) })
	}
	r.eventually(n.name+" reports: "+stopped, func() error {
		status, body, err := n.get("/ready")
		if err != nil {
			return err
		}
		if status == 200 || !strings.Contains(body, stopped) {
			return fmt.Errorf("status %d: %s", status, body)
		}
		return nil
	})
	r.eventually("other nodes report the stopped replica on "+n.name, func() error { return r.c.reportsStopped(n, group) })
	r.awaitAppends(200, "without the replica of "+n.name)
	n.stop()
	r.c.start(n)
}

// skewClock skews the leader's clock and checks that the node transfers its leadership.
func (r *round) skewClock(n *node, how string) {
	n.fault("%s", how)
	began := time.Now()
	r.eventually(n.name+" gives up leadership because of its clock", func() error {
		if leader := r.c.leader(); leader == n {
			return fmt.Errorf("%s leads", n.name)
		}
		return nil
	})
	r.summary += fmt.Sprintf(" handed over in %v;", time.Since(began).Round(time.Millisecond))
	r.awaitAppends(200, "while the clock is wrong")
	n.fault("clock 0s")
}

// reportsStopped returns an error unless another node reports that n's replica of a group has stopped.
func (c *cluster) reportsStopped(n *node, group uint32) error {
	other := c.nodes[(slices.Index(c.nodes, n)+1)%len(c.nodes)]
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	cl, err := client.New(client.Options{Addrs: []string{other.addr()}, TLS: c.keys.config()})
	if err != nil {
		return err
	}
	defer cl.Close()
	s, err := cl.Cluster(ctx)
	for _, m := range s.Nodes {
		if m.NodeID != n.name {
			continue
		}
		for _, r := range m.Replicas {
			if r.Shard == group && r.Stopped != "" {
				return nil
			}
		}
		return fmt.Errorf("%s reports: %+v", other.name, m)
	}
	return err
}
