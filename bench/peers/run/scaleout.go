package main

import (
	"context"
	"fmt"
	"strconv"
	"time"

	"github.com/gesta-db/gesta/bench/peers/internal/gesta"
	"github.com/gesta-db/gesta/bench/peers/internal/process"
	"github.com/gesta-db/gesta/bench/peers/internal/report"
)

const (
	shardsPerNode   = 4
	callersPerShard = 16
	replicas        = 3
)

// scaleOut measures what an event and an idle node cost as a cluster grows.
func (b *bench) scaleOut(ctx context.Context) error {
	settings := fmt.Sprintf("%d rounds of %v after a warm-up", b.rounds, b.measure)
	return b.section(ctx, report.ScaleOut, settings, func(ctx context.Context, s *section) error {
		for round := range b.rounds {
			var sizes []func() error
			for _, nodes := range report.ClusterSizes {
				sizes = append(sizes, func() error {
					return s.withCluster(ctx, nodes, func(ctx context.Context, c *gesta.Cluster) error {
						return s.clusterCosts(ctx, c, round+1)
					}, smallSegments...) // all replicas preallocate their files on one disk
				})
			}
			if err := alternate(round, sizes); err != nil {
				return err
			}
		}
		return nil
	})
}

// clusterCosts adds shards to a new cluster, and measures it first idle and then with appends to every shard.
func (s *section) clusterCosts(ctx context.Context, c *gesta.Cluster, round int) error {
	nodes, shards := float64(len(c.Nodes)), shardsPerNode*len(c.Nodes)
	record := func(key string, v float64) { s.record(round, fmt.Sprint(key, " ", len(c.Nodes)), v) }
	for range shards - 1 {
		if _, err := c.Nodes[0].RunJSON(ctx, "shards", "add"); err != nil {
			return err
		}
	}
	if err := sleep(ctx, shardStartupDelay); err != nil {
		return err
	}
	idle, err := costOf(ctx, c, func() error { return sleep(ctx, s.idle) })
	if err != nil {
		return err
	}
	var memory int64
	for _, pid := range c.Pids() {
		memory += process.AnonRSS(pid)
	}
	record("idle cpu", 100*idle.cpu/idle.seconds/nodes)
	record("idle messages", idle.messages/idle.seconds/nodes)
	record("idle memory", float64(memory)/mib/nodes)

	load := func() error {
		_, err := s.appends(ctx, c.Addrs(), callersPerShard*shards, "--partitions", strconv.Itoa(shards), "--no-verify")
		return err
	}
	if err := load(); err != nil { // creates the topic and grows the heaps
		return err
	}
	busy, err := costOf(ctx, c, load)
	if err != nil {
		return err
	}
	record("cpu", 1e6*busy.cpu/busy.events)
	record("messages", busy.messages/busy.events)
	record("bytes", busy.bytes/busy.events)
	return nil
}

// cost is what all nodes of a cluster did in an interval. cpu is in seconds.
type cost struct{ seconds, cpu, events, messages, bytes float64 }

// costOf measures a cluster while work runs. The CPU time excludes the requests for metrics.
func costOf(ctx context.Context, c *gesta.Cluster, work func() error) (total cost, err error) {
	addCounters := func(sign float64) error {
		for _, n := range c.Nodes {
			total.seconds += sign * float64(time.Now().UnixMicro()) / 1e6 / float64(len(c.Nodes))
			m, err := n.Metrics(ctx)
			if err != nil {
				return err
			}
			total.events += sign * m["gesta_shard_last_offset"] / replicas
			total.messages += sign * m["gesta_peer_messages_sent_total"]
			total.bytes += sign * m["gesta_peer_sent_bytes_total"]
		}
		return nil
	}
	if err := addCounters(-1); err != nil {
		return total, err
	}
	servers := meter{servers: c.Pids()}
	from := servers.read(ctx)
	if err := work(); err != nil {
		return total, err
	}
	total.cpu = (servers.read(ctx).server - from.server).Seconds()
	err = addCounters(1)
	return total, err
}
