package benchcmd

import (
	"context"
	"fmt"
	"os"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/cli/bench"
	"github.com/gesta-db/gesta/internal/cli/command"
	"github.com/gesta-db/gesta/internal/cli/display"
	"github.com/gesta-db/gesta/internal/cli/localcluster"
)

type benchFailoverCmd struct {
	command.OutputFlag `embed:""`

	Kills int    `name:"kills" placeholder:"N" help:"Number of times to kill the leader (default 20)."`
	Dir   string `name:"dir" placeholder:"DIR" help:"Directory for the servers' data, kept after the run (default: a temporary directory that is removed)."`
}

// benchNodes lets the failover benchmark kill and restart the nodes of a local cluster.
type benchNodes struct{ *localcluster.Fleet }

func (b benchNodes) Kill(node string) error {
	n, err := b.Find(node)
	if err != nil {
		return err
	}
	return b.Fleet.Kill(n)
}

func (b benchNodes) Start(ctx context.Context, node string) error {
	n, err := b.Find(node)
	if err != nil {
		return err
	}
	if err := b.Fleet.Start(n); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, localcluster.ReadyTimeout)
	defer cancel()
	return b.WaitReady(ctx, n)
}

func (c *benchFailoverCmd) Run(a *command.App) error {
	if err := notNegative("kills", c.Kills); err != nil {
		return err
	}
	dir := c.Dir
	if dir == "" {
		var err error
		if dir, err = os.MkdirTemp("", "gesta-bench-"); err != nil {
			return errs.New(errs.NoSpace, "cannot create a temporary directory for the servers: %w", err)
		}
		defer os.RemoveAll(dir)
	}
	const anyPort = "127.0.0.1:0"
	f, err := localcluster.New(localcluster.Options{Program: a.Program, Args: []string{"--log-level", "error"}, Dir: dir, Nodes: 3, GRPC: anyPort, HTTP: anyPort, Peer: anyPort})
	if err != nil {
		return errs.New(errs.Invalid, "%w", err)
	}
	defer f.Close(a.Ctx)
	ready, cancel := context.WithTimeout(a.Ctx, localcluster.ReadyTimeout)
	defer cancel()
	if err := f.StartAll(ready); err != nil {
		return errs.New(errs.Unavailable, "%w", err)
	}
	return runBench(a, command.Remote{Addr: f.Addrs(), Timeout: localcluster.ReadyTimeout}, c.OutputFlag, func(t bench.Target) (any, bool, []string, error) {
		r, err := bench.Failover(a.Ctx, bench.FailoverConfig{Target: t, Nodes: benchNodes{f}, Kills: c.Kills})
		return r, r.Verified, []string{
			"write downtime", fmt.Sprintf("p50 %.2f s, max of %d failovers %.2f s", r.P50, len(r.Gaps), r.Worst),
			"failed calls", display.Thousands(r.Failed),
			"verified", fmt.Sprintf("%s: %s acknowledged, %s read back, %s duplicated", yesNo(r.Verified), display.Thousands(r.Acknowledged), display.Thousands(r.Found), display.Thousands(r.Duplicates))}, err
	})
}
