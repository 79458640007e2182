package main

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"time"

	"github.com/gesta-db/gesta/bench/peers/internal/gesta"
	"github.com/gesta-db/gesta/bench/peers/internal/peer"
	"github.com/gesta-db/gesta/bench/peers/internal/relay"
	"github.com/gesta-db/gesta/bench/peers/internal/report"
)

// linkDelay is the one-way delay of the relay. With timer slack and wake-ups, a round trip takes about 1 ms.
const linkDelay = 375 * time.Microsecond

// production compares three nodes with replicated PostgreSQL, over links with the latency between availability zones.
func (b *bench) production(ctx context.Context) error {
	settings := fmt.Sprintf("%d rounds of %v after a %v warm-up", b.rounds, b.measure, b.warmup)
	return b.section(ctx, report.Production, settings, compareProduction)
}

// compareProduction starts the relay and the servers for bench/callbench, which measures them.
func compareProduction(ctx context.Context, s *section) error {
	ctx, stopRelay := context.WithCancel(ctx)
	defer stopRelay()
	network := relay.Start(ctx, linkDelay)
	echo, err := network.Echo(ctx)
	if err != nil {
		return err
	}
	dir, done, err := s.tempDir()
	if err != nil {
		return err
	}
	defer done()
	cluster, err := gesta.StartLinkedCluster(ctx, s.binary, dir, 3, network.Link)
	if err != nil {
		return err
	}
	defer cluster.Stop()
	cmd := exec.CommandContext(ctx, filepath.Join(s.tools, "callbench"), "production",
		"-addr", cluster.Addrs(), "-echo", echo, "-relay-pid", fmt.Sprint(os.Getpid()),
		"-rounds", fmt.Sprint(s.rounds), "-warmup", s.warmup.String(), "-duration", s.bench.measure.String())
	if !s.peers {
		return s.recordOutput(cmd)
	}

	s.installPostgres(ctx)
	postgres, err := peer.OpenReplicated(ctx, peer.Setup{Dir: dir, Callers: 64}, network)
	if err != nil {
		return err
	}
	defer postgres.Close()
	s.printProgress("loading", "accounts")
	cmd.Args = append(cmd.Args, "-postgres", postgres.URL)
	if err := s.recordOutput(cmd); err != nil {
		return err
	}
	return postgres.CheckStandbys(ctx)
}
