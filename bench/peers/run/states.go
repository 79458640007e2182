package main

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"

	"github.com/gesta-db/gesta/bench/peers/internal/gesta"
	"github.com/gesta-db/gesta/bench/peers/internal/report"
)

// states measures views of states and past states.
func (b *bench) states(ctx context.Context) error {
	entities := max(b.viewRows/20, 1)
	settings := fmt.Sprintf("%d entities, %d rounds, a warm-up of %v for past states", entities, b.rounds, 3*b.warmup)
	return b.section(ctx, report.States, settings, func(ctx context.Context, s *section) error {
		err := s.try(ctx, "views of states", func(ctx context.Context) error { return s.stateViews(ctx, entities) })
		if err != nil {
			return err
		}
		return s.try(ctx, "past states", s.pastStates)
	})
}

// stateViews starts a server and a Python handler for bench/viewbench.
func (s *section) stateViews(ctx context.Context, entities int) error {
	python := application{program: "application-python"}
	if _, err := os.Stat(filepath.Join(s.tools, python.program)); err != nil {
		s.skip("views of states: bench/run has not installed " + python.program)
		return nil
	}
	return s.withServer(ctx, func(ctx context.Context, server *gesta.Server) error {
		handler, err := s.startProgram(ctx, python.program, "handler", "--addr", server.GRPC)
		if err != nil {
			return err
		}
		defer handler.Stop()
		return s.recordOutput(exec.CommandContext(ctx, filepath.Join(s.tools, "viewbench"), "-states",
			"-large", server.GRPC, "-pid", fmt.Sprint(server.Pid()), "-rows", fmt.Sprint(entities),
			"-rounds", fmt.Sprint(s.rounds), "-warmup", s.warmup.String(), "-measure", s.bench.measure.String()))
	})
}

// pastStates compares the latency of past states in short and long streams.
func (s *section) pastStates(ctx context.Context) (err error) {
	for round := 1; round <= s.rounds && err == nil; round++ {
		measure := func(events string) func() error {
			read := func(ctx context.Context, server *gesta.Server) error {
				e, err := s.execute(ctx, server,
					"--cold", events, "--warmup", (3 * s.warmup).String(), "--duration", s.bench.measure.String())
				if err == nil {
					s.record(round, "past "+events, e.P50)
				}
				return err
			}
			return func() error { return s.withServer(ctx, read) }
		}
		err = alternate(round, []func() error{measure("1000"), measure("10000")})
	}
	return err
}
