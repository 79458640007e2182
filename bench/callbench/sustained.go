package main

import (
	"context"
	"fmt"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/gesta-db/gesta/client"
)

// samplesPerRound is how often the lag and the memory are read in each round.
const samplesPerRound = 20

// measureSustained runs the mixed workload in consecutive rounds, and does not wait for the view in between.
func measureSustained(ctx context.Context, c config) error {
	gesta, b, err := openGestaBank(ctx, c.addr, "", c.accounts)
	if err != nil {
		return err
	}
	for round := 1; round <= c.rounds; round++ {
		var results map[string]float64
		var highest peaks
		var g errgroup.Group
		g.Go(func() (err error) {
			results, err = mixed(ctx, c, b)
			return err
		})
		g.Go(func() error { return highest.watch(ctx, gesta.db, c.duration) })
		if err := g.Wait(); err != nil {
			return err
		}
		results["lag "] = float64(highest.lagEvents)
		results["memory "] = float64(highest.memoryBytes) / (1 << 20)
		if err := recordAll(round, "mixed", results); err != nil {
			return err
		}
	}
	return b.verify(ctx)
}

// peaks holds the highest values that any node has reported.
type peaks struct{ lagEvents, memoryBytes uint64 }

// watch takes samples for somewhat less than d, so that it never delays the next round.
func (p *peaks) watch(ctx context.Context, db *client.Client, d time.Duration) error {
	ticker := time.NewTicker(d / (samplesPerRound + 1))
	defer ticker.Stop()
	for range samplesPerRound {
		<-ticker.C
		if err := p.sample(ctx, db); err != nil {
			return err
		}
	}
	return nil
}

func (p *peaks) sample(ctx context.Context, db *client.Client) error {
	cluster, err := db.Cluster(ctx)
	if err != nil {
		return err
	}
	views, _, err := db.Views(ctx, "accounts")
	if err != nil {
		return err
	}
	if len(views) != len(cluster.Nodes) {
		return fmt.Errorf("%d of %d nodes reported the view's lag", len(views), len(cluster.Nodes))
	}
	for _, n := range cluster.Nodes {
		p.memoryBytes = max(p.memoryBytes, n.MemoryBytes)
	}
	for _, v := range views {
		p.lagEvents = max(p.lagEvents, v.LagEvents)
	}
	return nil
}
