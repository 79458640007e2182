package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/gesta-db/gesta/client"
)

// nextLeader is the follower that becomes the leader, and is then killed.
const nextLeader = "n2"

// measureLeaderChanges measures commands during a transfer of leadership, and during the crash of the new leader. All
// entities are in memory before each change. A failed command fails the benchmark.
func measureLeaderChanges(ctx context.Context, c config) error {
	if c.killPid <= 0 {
		return errors.New("-kill-pid is required")
	}
	process, err := os.FindProcess(c.killPid)
	if err != nil {
		return err
	}
	gesta, b, err := openGestaBank(ctx, c.addr, "", c.accounts)
	if err != nil {
		return err
	}
	if err := measureChange(ctx, c, b, "steady", func() error { return nil }); err != nil {
		return err
	}
	transfer := func() error { return gesta.db.TransferShard(ctx, 1, nextLeader) }
	if err := measureChange(ctx, c, b, "transfer", transfer); err != nil {
		return err
	}
	cluster, err := gesta.db.Cluster(ctx)
	if err != nil {
		return err
	}
	transferred := func(g client.ClusterGroup) bool { return g.Shard == 1 && g.Leader == nextLeader }
	if !slices.ContainsFunc(cluster.Groups, transferred) {
		return fmt.Errorf("%s did not become the leader within %v", nextLeader, c.duration)
	}
	if err := b.prime(ctx); err != nil {
		return err
	}
	return measureChange(ctx, c, b, "crash", process.Kill)
}

// measureChange calls change at the end of the warm-up, and records the rate and latency of commands from then on.
func measureChange(ctx context.Context, c config, b *bank, name string, change func() error) error {
	var g errgroup.Group
	g.Go(func() error {
		time.Sleep(c.warmup)
		return change()
	})
	r, err := repeat(ctx, maxCallers, c.warmup, c.duration, b.command)
	if err := errors.Join(err, g.Wait(), b.verify(ctx)); err != nil {
		return fmt.Errorf("%s: %w", name, err)
	}
	return recordAll(c.round, name, map[string]float64{"": r.Rate, "slowest ": r.Slowest})
}
