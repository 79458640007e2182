//go:build unix

package cli

import (
	"log/slog"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/entity"
	"github.com/gesta-db/gesta/test/testkit"
)

// Package test/edits has the rules. This test checks that the command uses them.
func TestDevKeepsTablesUnlessAskedToRefold(t *testing.T) {
	type tick struct{}
	type count struct{ N int }
	const batch = 250
	counters := &client.Entity[count, tick, tick]{
		Kind: "counter", Commands: client.Commands[tick]{"Tick": {}}, Events: client.Events[tick]{"Ticked": {0: {}}},
		Decide: func(count, tick, *client.About) (client.Decision[tick], error) {
			return client.Decision[tick]{Events: make([]tick, batch)}, nil
		},
		Fold: func(c count, _ tick) count { return count{c.N + 1} },
	}
	p := newProject(t)
	addr := testkit.FreeAddr(t)
	// run returns the output of gesta dev while the application starts, and stores some events.
	run := func(events uint64, flags ...string) string {
		dev := p.dev(slices.Concat(flags, []string{"--grpc", addr, "--", "sh", "-c", "echo waiting; exec sleep 600"})...)
		dev.expect("waiting")
		db, err := client.Start(t.Context(), client.Options{Addrs: []string{addr}, Logger: slog.New(slog.DiscardHandler)},
			client.Service{Name: "clock", Kinds: []client.Kind{counters}},
			client.WithResources("{kind: view, name: counts, topic: counter, with_state: true, columns: {ticks: state.N}}"))
		for stored := uint64(0); err == nil && stored < events; stored += batch {
			_, err = counters.Send(t.Context(), db, "a", tick{}, "")
		}
		if err != nil {
			t.Fatal(err)
		}
		_ = db.Close() // it never fails
		dev.signal(syscall.SIGTERM)
		dev.expectExit(128 + int(syscall.SIGTERM))
		return dev.String()
	}

	run(entity.DefaultSampleLimits().RefoldedEvents + 1)
	const kept = "gesta: counter: 2 sampled states are unchanged; tables kept"
	if output := run(0); !strings.Contains(output, kept) {
		t.Errorf("got the output %q, want %q", output, kept)
	}
	if output := run(0, "--refold"); strings.Contains(output, "sample") {
		t.Errorf("got the output %q, want no sampling with --refold", output)
	}
}
