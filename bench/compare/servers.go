package main

import (
	"context"
	"os"
	"time"

	"github.com/gesta-db/gesta/internal/cli/localcluster"
)

// sampleTimeout keeps a build that hangs from using the whole budget.
const sampleTimeout = time.Minute

// target runs the servers of one build. They start with the first sample and serve one path until stop is called.
type target struct {
	binary, scratch string
	short           bool

	servers *localcluster.Fleet // nil while stopped
	dir     string
	addrs   []string
	samples int             // taken so far
	ctx     context.Context // of the current sample
}

// sample measures a path once.
func (t *target) sample(ctx context.Context, p *path) (float64, error) {
	ctx, cancel := context.WithTimeout(ctx, sampleTimeout)
	defer cancel()
	if t.servers == nil {
		if err := t.start(ctx, p); err != nil {
			return 0, err
		}
	}
	t.ctx = ctx
	t.samples++
	return p.measure(t)
}

func (t *target) start(ctx context.Context, p *path) (err error) {
	if t.dir, err = os.MkdirTemp(t.scratch, p.name); err != nil {
		return err
	}
	const anyPort = "127.0.0.1:0"
	servers, err := localcluster.New(localcluster.Options{Program: t.binary, Args: []string{"--log-level", "error"}, Dir: t.dir, Nodes: p.nodes,
		GRPC: anyPort, HTTP: anyPort, Peer: anyPort})
	if err != nil {
		return err
	}
	t.servers = servers
	err = servers.StartAll(ctx)
	t.addrs = servers.Addrs()
	return err
}

// stop kills the servers and deletes their data.
func (t *target) stop() {
	if t.servers == nil {
		return
	}
	expired, cancel := context.WithCancel(context.Background())
	cancel()
	t.servers.Close(expired)
	t.servers = nil
	os.RemoveAll(t.dir)
}
