package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"slices"
	"strings"
	"time"
)

// roundTripProbe is how long the relay's round trip is measured in each round.
const roundTripProbe = 100 * time.Millisecond

// workload is a kind of call, made by a number of concurrent callers.
type workload struct {
	name    string
	callers int
	call    func(b *bank, ctx context.Context, caller int) error
}

var workloads = []workload{
	{"commands", 1, (*bank).command}, {"commands", maxCallers, (*bank).command},
	{"transactions", 1, (*bank).transfer}, {"transactions", maxCallers, (*bank).transfer},
	{"queries", 1, (*bank).query}, {"queries", maxCallers, (*bank).query},
}

// measureProduction runs each workload against the systems in turn, in reverse order in even rounds.
func measureProduction(ctx context.Context, c config) error {
	banks, err := openBanks(ctx, c)
	if err != nil {
		return err
	}
	for round := 1; round <= c.rounds; round++ {
		if err := measureRoundTrip(ctx, round, c.echo); err != nil {
			return err
		}
		for _, w := range workloads {
			for _, b := range banks {
				if err := w.measure(ctx, c, round, b); err != nil {
					return fmt.Errorf("%s: %w", w.label(b), err)
				}
			}
		}
		slices.Reverse(banks)
	}
	return nil
}

func openBanks(ctx context.Context, c config) ([]*bank, error) {
	gesta, err := openGesta(ctx, c.addr)
	if err != nil {
		return nil, err
	}
	banks := []*bank{{store: gesta}}
	if c.postgres != "" {
		postgres, err := openPostgres(ctx, c.postgres)
		if err != nil {
			return nil, err
		}
		banks = append(banks, &bank{store: postgres, suffix: " postgres"})
	}
	for _, b := range banks {
		if err := b.prime(ctx); err != nil {
			return nil, err
		}
	}
	return banks, nil
}

func (w workload) label(b *bank) string { return fmt.Sprintf("%s %d%s", w.name, w.callers, b.suffix) }

// measure records the workload's rate and latency, and the share of a core that the relay used meanwhile.
func (w workload) measure(ctx context.Context, c config, round int, b *bank) error {
	start := time.Now()
	before, err := cpuTime(c.relayPid)
	if err != nil {
		return err
	}
	r, err := repeat(ctx, w.callers, c.warmup, c.duration, func(ctx context.Context, caller int) error {
		return w.call(b, ctx, caller)
	})
	if err != nil {
		return err
	}
	after, err := cpuTime(c.relayPid)
	if err != nil {
		return err
	}
	relayPercent := 100 * (after - before).Seconds() / time.Since(start).Seconds()
	if err := b.verify(ctx); err != nil {
		return err
	}
	label := w.label(b)
	return errors.Join(
		record(round, label, r.Rate), record(round, "p99 "+label, r.P99), record(round, "relay "+label, relayPercent))
}

// measureRoundTrip records the median time that a byte takes to an echo server and back.
func measureRoundTrip(ctx context.Context, round int, addr string) error {
	conn, err := net.Dial("tcp", addr)
	if err != nil {
		return err
	}
	defer conn.Close()
	message := []byte{0}
	r, err := repeat(ctx, 1, 0, roundTripProbe, func(context.Context, int) error {
		if _, err := conn.Write(message); err != nil {
			return err
		}
		_, err := io.ReadFull(conn, message)
		return err
	})
	if err != nil {
		return err
	}
	return record(round, "round trip", r.P50)
}

// cpuTime returns the CPU time that a process has used, without that of its children.
func cpuTime(pid int) (time.Duration, error) {
	const tick = 10 * time.Millisecond
	raw, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
	if err != nil {
		return 0, err
	}
	_, afterName, _ := strings.Cut(string(raw), ") ")
	fields := strings.Fields(afterName)
	var user, system int64
	_, err = fmt.Sscan(fields[11]+" "+fields[12], &user, &system)
	return time.Duration(user+system) * tick, err
}

func record(round int, name string, v float64) error {
	return json.NewEncoder(os.Stdout).Encode(map[string]any{"round": round, "what": name, "value": v})
}
