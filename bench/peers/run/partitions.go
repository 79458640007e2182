package main

import (
	"context"
	"fmt"
	"strconv"

	"github.com/gesta-db/gesta/bench/peers/internal/gesta"
	"github.com/gesta-db/gesta/bench/peers/internal/report"
)

// partitions compares a topic with eight partitions and a topic with one, in turn.
func (b *bench) partitions(ctx context.Context) error {
	settings := fmt.Sprintf("%d rounds of %v after a %v warm-up", b.rounds, b.measure, b.warmup)
	return b.section(ctx, report.Partitions, settings, func(ctx context.Context, s *section) error {
		return s.withCluster(ctx, 3, s.partitionRounds)
	})
}

func (s *section) partitionRounds(ctx context.Context, c *gesta.Cluster) error {
	if err := addShards(ctx, c, 8); err != nil {
		return err
	}
	if err := sleep(ctx, shardStartupDelay); err != nil {
		return err
	}
	for round := range s.rounds {
		err := alternate(round, []func() error{
			func() error { return s.partitionedAppends(ctx, c, round+1, 1) },
			func() error { return s.partitionedAppends(ctx, c, round+1, 8) },
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// partitionedAppends measures the rate of appends to a topic, and the size of their entries.
func (s *section) partitionedAppends(ctx context.Context, c *gesta.Cluster, round, partitions int) error {
	n := strconv.Itoa(partitions)
	var result appendOutput
	used, err := costOf(ctx, c.Nodes, func() (err error) {
		result, err = s.appends(ctx, c.Addrs(), 256, "--partitions", n)
		return err
	})
	if err != nil {
		return err
	}
	s.record(round, "partitions "+n, result.Rate)
	s.record(round, "entry "+n, used.events/used.entries)
	return nil
}

// addShards adds shards to a new cluster, which has one, until it has the given number.
func addShards(ctx context.Context, c *gesta.Cluster, total int) error {
	for range total - 1 {
		if _, err := c.Nodes[0].RunJSON(ctx, "shards", "add"); err != nil {
			return err
		}
	}
	return nil
}
