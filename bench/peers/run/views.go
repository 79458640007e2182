package main

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"

	"github.com/gesta-db/gesta/bench/peers/internal/gesta"
	"github.com/gesta-db/gesta/bench/peers/internal/peer"
	"github.com/gesta-db/gesta/bench/peers/internal/report"
)

func (b *bench) views(ctx context.Context) error {
	settings := fmt.Sprintf("%d rows, %d events, %d rounds", b.viewRows, b.viewEvents, b.rounds)
	return b.section(ctx, report.Views, settings, func(ctx context.Context, s *section) error {
		if err := s.try(ctx, "queries", func(ctx context.Context) error { return s.queries(ctx) }); err != nil {
			return err
		}
		return s.try(ctx, "appends without views", s.appendsAgainstRelease)
	})
}

// reports keeps its previous results without Pagila's data, which is not part of the repository.
func (b *bench) reports(ctx context.Context) error {
	if b.pagila == "" {
		fmt.Fprintln(os.Stderr, "skipping the reports on Pagila; pass its data with --pagila")
		return nil
	}
	return b.section(ctx, report.Pagila, fmt.Sprintf("%d rounds", b.rounds), func(ctx context.Context, s *section) error {
		return s.try(ctx, "reports", func(ctx context.Context) error { return s.queries(ctx, "-pagila", b.pagila) })
	})
}

func (b *bench) history(ctx context.Context) error {
	settings := fmt.Sprintf("%d events, %d rounds", b.viewRows, b.rounds)
	return b.section(ctx, report.History, settings, func(ctx context.Context, s *section) error {
		return s.try(ctx, "history", func(ctx context.Context) error { return s.queries(ctx, "-history") })
	})
}

// queries starts the servers for bench/viewbench, which loads and measures them. The flags select the workload.
func (s *section) queries(ctx context.Context, flags ...string) error {
	dir, done, err := s.tempDir()
	if err != nil {
		return err
	}
	defer done()
	url := ""
	if s.peers {
		s.installPostgres(ctx)
		postgres, err := peer.OpenPostgresDatabase(ctx, peer.Setup{Dir: dir, Callers: 64}, "")
		if err != nil {
			return err
		}
		defer postgres.Close()
		url = postgres.URL
	}
	return s.withServer(ctx, func(ctx context.Context, large *gesta.Server) error {
		return s.withServer(ctx, func(ctx context.Context, small *gesta.Server) error {
			cmd := exec.CommandContext(ctx, filepath.Join(s.tools, "viewbench"), "-large", large.GRPC, "-pid", fmt.Sprint(large.Pid()),
				"-small", small.GRPC, "-postgres", url, "-dir", dir, "-rows", fmt.Sprint(s.viewRows), "-events", fmt.Sprint(s.viewEvents),
				"-rounds", fmt.Sprint(s.rounds), "-warmup", s.warmup.String(), "-measure", s.bench.measure.String())
			cmd.Args = append(cmd.Args, "-small-pid", fmt.Sprint(small.Pid()))
			cmd.Args = append(cmd.Args, flags...)
			s.printProgress("loading", s.Settings)
			return errors.Join(s.recordOutput(cmd), exitError(large), exitError(small))
		})
	})
}

// recordOutput runs a program, and records each result as the program prints it.
func (s *section) recordOutput(cmd *exec.Cmd) error {
	var stderr strings.Builder
	cmd.Stderr = &stderr
	out, err := cmd.StdoutPipe()
	if err == nil {
		err = cmd.Start()
	}
	if err != nil {
		return err
	}
	for lines := bufio.NewScanner(out); lines.Scan(); {
		var v report.Value
		if err = errors.Join(err, json.Unmarshal(lines.Bytes(), &v)); err == nil {
			s.record(v.Round, v.Key, v.Value)
		}
	}
	if err = errors.Join(err, cmd.Wait()); err != nil {
		return fmt.Errorf("%w: %s", err, strings.TrimSpace(stderr.String()))
	}
	return nil
}

// appendsAgainstRelease compares appends without views or conditions with those of the last release.
func (s *section) appendsAgainstRelease(ctx context.Context) error {
	old := filepath.Join(s.tools, "gesta-"+report.LastRelease)
	if _, err := os.Stat(old); err != nil {
		s.skip("release " + report.LastRelease + " has not been built")
		return nil
	}
	return s.withServer(ctx, func(ctx context.Context, current *gesta.Server) error {
		return s.withBinary(ctx, old, func(ctx context.Context, earlier *gesta.Server) (err error) {
			for round := 1; round <= s.rounds && err == nil; round++ {
				measure := func(label string, server *gesta.Server) func() error {
					return func() error {
						a, err := s.appends(ctx, server.GRPC, 64)
						if err == nil {
							s.record(round, label, a.Rate)
						}
						return err
					}
				}
				err = alternate(round, []func() error{measure("appends", current), measure("appends before", earlier)})
			}
			return err
		})
	})
}
