package main

import (
	"context"
	"os"
	"time"

	"github.com/gesta-db/gesta/bench/peers/internal/gesta"
	"github.com/gesta-db/gesta/bench/peers/internal/process"
	"github.com/gesta-db/gesta/bench/peers/internal/report"
)

// meter identifies the processes whose resource usage is measured.
type meter struct {
	servers []int                                       // process IDs
	client  int                                         // process ID; 0 means this process
	writes  func(context.Context) (gesta.Writes, error) // log write statistics; nil if unavailable
}

// reading is the cumulative resource usage at one time.
type reading struct {
	at             time.Time
	server, client time.Duration
	writes         gesta.Writes
}

func (m meter) read(ctx context.Context) reading {
	client := m.client
	if client == 0 {
		client = os.Getpid()
	}
	began := time.Now()
	r := reading{client: process.OwnCPU(client)}
	for _, pid := range m.servers {
		r.server += process.CPU(pid)
	}
	r.at = began.Add(time.Since(began) / 2)
	if m.writes != nil {
		r.writes, _ = m.writes(ctx) // on error, leave the column empty rather than lose the measurement
	}
	return r
}

// watch takes two readings within the measured interval and reports the usage between them.
func (b *bench) watch(ctx context.Context, warmup time.Duration, m meter) <-chan report.Usage {
	use := make(chan report.Usage, 1)
	go func() {
		defer close(use)
		margin := b.measure / 8
		if sleep(ctx, warmup+margin) != nil {
			return
		}
		from := m.read(ctx)
		if sleep(ctx, b.measure-2*margin) != nil {
			return
		}
		use <- usageBetween(from, m.read(ctx))
	}()
	return use
}

func usageBetween(from, to reading) report.Usage {
	took := to.at.Sub(from.at).Seconds()
	u := report.Usage{
		ServerCores: (to.server - from.server).Seconds() / took,
		ClientCores: (to.client - from.client).Seconds() / took,
	}
	if n := to.writes.Count - from.writes.Count; n > 0 {
		u.Writes, u.WriteMs = n/took, (to.writes.Seconds-from.writes.Seconds)/n*1000
	}
	return u
}
