package main

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"time"

	"github.com/gesta-db/gesta/bench/peers/internal/gesta"
	"github.com/gesta-db/gesta/bench/peers/internal/load"
	"github.com/gesta-db/gesta/bench/peers/internal/peer"
	"github.com/gesta-db/gesta/bench/peers/internal/report"
)

func (b *bench) cluster(ctx context.Context) error {
	settings := fmt.Sprintf("%d rounds of %v after %v, %d failovers, %d MiB caught up", b.rounds, b.measure, b.warmup, b.failovers, b.catchUp)
	return b.section(ctx, report.Cluster, settings, func(ctx context.Context, s *section) error {
		for round := range b.rounds {
			for _, of := range []struct {
				what string
				work func(context.Context, int) error
			}{{"three nodes", s.threeNodes}, {"etcd with three nodes", s.threeEtcds}, {"one node", s.oneNode}} {
				if err := s.try(ctx, of.what, func(ctx context.Context) error { return of.work(ctx, round+1) }); err != nil {
					return err
				}
			}
		}
		if err := s.try(ctx, "failover", s.failover); err != nil {
			return err
		}
		if err := s.try(ctx, "partitions", s.partitions); err != nil {
			return err
		}
		if err := s.try(ctx, "catching up alone", s.catchesUpAlone); err != nil {
			return err
		}
		return s.try(ctx, "catching up", s.catchesUp)
	})
}

// clustered runs work against a new cluster with the given number of nodes.
func (s *section) clustered(ctx context.Context, nodes int, work func(context.Context, *gesta.Cluster) error) error {
	dir, done, err := s.fresh()
	if err != nil {
		return err
	}
	defer done()
	c, err := gesta.StartCluster(ctx, s.binary, dir, nodes)
	if err != nil {
		return err
	}
	defer c.Stop()
	return work(ctx, c)
}

// appended is the output of gesta bench append.
type appended struct {
	Rate    float64 `json:"events_per_second"`
	P99     float64 `json:"p99_ms"`
	PauseMs float64 `json:"longest_pause_ms"`
	Failed  uint64  `json:"failed"`
	First   string  `json:"first_error"`
}

func (s *section) appends(ctx context.Context, addrs string, callers int, more ...string) (a appended, err error) {
	err = s.ask(ctx, addrs, &a, append([]string{"append", "--concurrency", strconv.Itoa(callers), "--size", "256", "--warmup", s.warmup.String(), "--duration", s.bench.measure.String()}, more...)...)
	if err == nil && a.Failed > 0 {
		err = fmt.Errorf("%d appends failed; first error: %s", a.Failed, a.First)
	}
	return a, err
}

func (s *section) threeNodes(ctx context.Context, round int) error {
	return s.clustered(ctx, 3, func(ctx context.Context, c *gesta.Cluster) error {
		for _, callers := range []int{64, 256} {
			a, err := s.appends(ctx, c.Addrs(), callers)
			if err != nil {
				return err
			}
			s.value(round, fmt.Sprintf("gesta %d", callers), a.Rate)
			s.value(round, fmt.Sprintf("gesta %d p99", callers), a.P99)
		}
		return nil
	})
}

func (s *section) oneNode(ctx context.Context, round int) error {
	return s.serving(ctx, func(ctx context.Context, server *gesta.Server) error {
		a, err := s.appends(ctx, server.GRPC, 256)
		if err != nil {
			return err
		}
		s.value(round, "single 256", a.Rate)
		return nil
	})
}

// threeEtcds measures a three-member etcd cluster with 64 callers and then with all callers.
func (s *section) threeEtcds(ctx context.Context, round int) error {
	if !s.peers {
		return nil
	}
	dir, done, err := s.fresh()
	if err != nil {
		return err
	}
	defer done()
	p, err := peer.OpenEtcdCluster(ctx, peer.Setup{Tools: s.tools, Dir: dir, Callers: 256})
	if err != nil {
		return err
	}
	defer p.Close()
	callers, acknowledged := p.Callers(), uint64(0)
	for _, n := range []int{64, 256} {
		r, err := load.Drive(ctx, callers[:n], load.Time{Warmup: s.warmup, Duration: s.bench.measure})
		if err != nil {
			return err
		}
		acknowledged += r.Acknowledged
		s.value(round, fmt.Sprintf("etcd %d", n), r.Rate)
	}
	kept, err := p.Kept(ctx)
	if err == nil && kept != acknowledged {
		err = fmt.Errorf("etcd acknowledged %d writes but stored %d", acknowledged, kept)
	}
	return err
}

// failover repeatedly kills the leader under load.
func (s *section) failover(ctx context.Context) error {
	return s.clustered(ctx, 3, func(ctx context.Context, c *gesta.Cluster) error {
		for round := range s.failovers {
			if err := s.killLeader(ctx, c, round+1); err != nil {
				return err
			}
		}
		return nil
	})
}

const (
	beforeKill = 1200 * time.Millisecond // measured from the start of the load
	afterKill  = 3 * time.Second
)

func (s *section) killLeader(ctx context.Context, c *gesta.Cluster, round int) error {
	load, err := gesta.Bench(ctx, s.binary, c.Addrs(), "append", "--concurrency", "16", "--warmup", "300ms", "--duration", (beforeKill + afterKill).String())
	if err != nil {
		return err
	}
	leader := 0
	if err = pause(ctx, beforeKill); err == nil {
		leader, err = c.Leader(ctx)
	}
	if err != nil {
		load.Stop()
		return err
	}
	c.Nodes[leader].Kill()
	s.tell("killed", fmt.Sprintf("n%d", leader+1))
	var a appended
	if err := s.take(load, &a); err != nil {
		return err
	}
	s.value(round, "failover", a.PauseMs/1000)
	if a.Failed > 0 {
		s.tell("failed appends", fmt.Sprintf("%d; first error: %s", a.Failed, a.First))
	}
	if err := c.Restart(ctx, leader); err != nil {
		return err
	}
	return s.level(ctx, c)
}

// level waits until every node has caught up with the leader.
func (s *section) level(ctx context.Context, c *gesta.Cluster) error {
	ctx, cancel := context.WithTimeoutCause(ctx, time.Minute, fmt.Errorf("the nodes did not catch up within a minute"))
	defer cancel()
	for pause(ctx, 100*time.Millisecond) == nil {
		least, most := 1e18, 0.0
		for _, n := range c.Nodes {
			m, _ := n.Metrics(ctx) // a node that does not respond counts as behind
			least, most = min(least, m["gesta_shard_last_offset"]), max(most, m["gesta_shard_last_offset"])
		}
		if least == most && most > 0 {
			return nil
		}
	}
	return context.Cause(ctx)
}

// partitions compares a topic with eight partitions and a topic with one, in turn.
func (s *section) partitions(ctx context.Context) error {
	if !gesta.Has(ctx, s.binary, "--partitions", "topics", "create") {
		s.skip("this version does not support partitioned topics")
		return nil
	}
	return s.clustered(ctx, 3, func(ctx context.Context, c *gesta.Cluster) error {
		if err := s.idleShards(ctx, c, "idle cpu 1", "idle writes 1"); err != nil {
			return err
		}
		for range 7 { // in addition to the cluster's initial shard
			if _, err := c.Nodes[0].Do(ctx, "shards", "add"); err != nil {
				return err
			}
		}
		if err := s.idleShards(ctx, c, "idle cpu 8", "idle writes"); err != nil {
			return err
		}
		for round := range s.rounds {
			for _, n := range []string{"1", "8"} {
				a, err := s.appends(ctx, c.Addrs(), 256, "--partitions", n)
				if err != nil {
					return err
				}
				s.value(round+1, "partitions "+n, a.Rate)
			}
		}
		return nil
	})
}

// settle is the time allowed for new shards to open on all nodes, preallocate their first segments, and balance their
// leaders.
const settle = 12 * time.Second

// idleShards measures the cost of idle shards, summed over all nodes, in each round.
func (s *section) idleShards(ctx context.Context, c *gesta.Cluster, cpu, writes string) error {
	if err := pause(ctx, settle); err != nil {
		return err
	}
	m := meter{servers: c.Pids(), writes: func(ctx context.Context) (all gesta.Writes, err error) {
		for _, n := range c.Nodes {
			w, err := n.Writes(ctx)
			if err != nil {
				return all, err
			}
			all.Count, all.Seconds = all.Count+w.Count, all.Seconds+w.Seconds
		}
		return all, nil
	}}
	for round := range s.rounds {
		from := m.read(ctx)
		if err := pause(ctx, s.idle); err != nil {
			return err
		}
		u := between(from, m.read(ctx))
		s.value(round+1, cpu, 100*u.ServerCores/float64(len(c.Nodes)))
		s.value(round+1, writes, u.Writes)
	}
	return nil
}

// catchesUp measures a third node joining a two-node cluster with an existing log, under append load.
func (s *section) catchesUp(ctx context.Context) error {
	write, err := s.plainWrite()
	if err != nil {
		return err
	}
	s.value(1, "plain write", write)
	return s.clustered(ctx, 2, func(ctx context.Context, c *gesta.Cluster) error {
		if err := s.fillLog(ctx, c); err != nil {
			return err
		}
		load, err := gesta.Bench(ctx, s.binary, c.Addrs(), "append", "--concurrency", "64", "--duration", "10m", "--no-verify")
		if err != nil {
			return err
		}
		defer load.Stop()
		return s.joins(ctx, c)
	})
}

// restBefore is the time without appends after which a cluster considers itself idle for catch-up purposes.
const restBefore = 20 * time.Second

// catchesUpAlone measures a third node joining an idle two-node cluster with an existing log.
func (s *section) catchesUpAlone(ctx context.Context) error {
	return s.clustered(ctx, 2, func(ctx context.Context, c *gesta.Cluster) error {
		if err := s.fillLog(ctx, c); err != nil {
			return err
		}
		if err := pause(ctx, restBefore); err != nil {
			return err
		}
		leader, err := c.Leader(ctx)
		if err != nil {
			return err
		}
		_, bytes, took, err := s.join(ctx, c, c.Nodes[leader])
		if err != nil {
			return err
		}
		s.value(1, "catch-up alone", bytes/mib/took.Seconds())
		return nil
	})
}

// plainWrite returns the disk's write rate in MiB/s, for a file as large as the log to be copied. A smaller file would
// measure the burst rate, which on many disks is several times higher.
func (s *section) plainWrite() (float64, error) {
	path := filepath.Join(s.data, "plain")
	defer os.Remove(path)
	f, err := os.Create(path)
	if err != nil {
		return 0, err
	}
	defer f.Close()
	chunk := make([]byte, mib)
	for i := range chunk {
		chunk[i] = byte(i * 7)
	}
	began := time.Now()
	for range s.catchUp {
		if _, err := f.Write(chunk); err != nil {
			return 0, err
		}
	}
	err = f.Sync()
	return float64(s.catchUp) / time.Since(began).Seconds(), err
}

func (s *section) fillLog(ctx context.Context, c *gesta.Cluster) error {
	for {
		var a appended
		if err := s.ask(ctx, c.Addrs(), &a, "append", "--batch", "1000", "--in-flight", "8", "--warmup", "0s", "--duration", "1s", "--no-verify"); err != nil {
			return err
		}
		m, err := c.Nodes[0].Metrics(ctx)
		if err != nil || m["gesta_shard_log_bytes"] >= float64(s.catchUp*mib) {
			return err
		}
		s.tell("filling", fmt.Sprintf("%.0f MiB", m["gesta_shard_log_bytes"]/mib))
	}
}

// joins measures the append rate before a node joins and while it catches up.
func (s *section) joins(ctx context.Context, c *gesta.Cluster) error {
	if err := pause(ctx, 2*s.warmup); err != nil {
		return err
	}
	leader, err := c.Leader(ctx)
	if err != nil {
		return err
	}
	before, err := s.paced(ctx, c.Nodes[leader], func() error { return pause(ctx, s.bench.measure) })
	if err != nil {
		return err
	}
	meanwhile, bytes, took, err := s.join(ctx, c, c.Nodes[leader])
	if err != nil {
		return err
	}
	s.value(1, "log caught up", bytes/mib)
	s.value(1, "catch-up", bytes/mib/took.Seconds())
	s.value(1, "appends before", before)
	s.value(1, "appends meanwhile", meanwhile)
	return nil
}

// join adds a node and waits until it has caught up. It returns the append rate during that time, the bytes copied and
// the duration, measured from the first byte.
func (s *section) join(ctx context.Context, c *gesta.Cluster, leader *gesta.Server) (appends, bytes float64, took time.Duration, err error) {
	node, err := c.Join(ctx, s.binary)
	if err != nil {
		return 0, 0, 0, err
	}
	if _, err := s.until(ctx, node, "gesta_shard_log_bytes", func(context.Context) (float64, error) { return 1, nil }); err != nil {
		return 0, 0, 0, err
	}
	began := time.Now()
	appends, err = s.paced(ctx, leader, func() (err error) {
		bytes, err = s.until(ctx, node, "gesta_shard_last_offset", func(ctx context.Context) (float64, error) {
			m, err := leader.Metrics(ctx)
			return m["gesta_shard_last_offset"], err
		})
		return err
	})
	return appends, bytes, time.Since(began), err
}

// paced returns the number of events per second that a node received while work ran.
func (s *section) paced(ctx context.Context, n *gesta.Server, work func() error) (float64, error) {
	from, err := n.Metrics(ctx)
	if err != nil {
		return 0, err
	}
	began := time.Now()
	if err := work(); err != nil {
		return 0, err
	}
	to, err := n.Metrics(ctx)
	return (to["gesta_shard_last_offset"] - from["gesta_shard_last_offset"]) / time.Since(began).Seconds(), err
}

// lookAgain is the polling interval for metrics. Each scrape costs a node a few milliseconds of CPU time.
const lookAgain = 250 * time.Millisecond

// until waits for a node's metric to reach the current value of wanted, and returns the size of its log in bytes.
func (s *section) until(ctx context.Context, n *gesta.Server, metric string, wanted func(context.Context) (float64, error)) (float64, error) {
	ctx, cancel := context.WithTimeoutCause(ctx, 2*time.Minute, fmt.Errorf("the new node did not catch up within two minutes"))
	defer cancel()
	for pause(ctx, lookAgain) == nil {
		want, err := wanted(ctx)
		if err != nil {
			return 0, err
		}
		if m, err := n.Metrics(ctx); err == nil && m[metric] >= want {
			return m["gesta_shard_log_bytes"], nil
		}
	}
	return 0, context.Cause(ctx)
}
