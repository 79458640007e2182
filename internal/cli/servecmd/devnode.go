package servecmd

import (
	"context"
	"io"
	"os"
	"path/filepath"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/cli/command"
	"github.com/gesta-db/gesta/internal/cli/localcluster"
	"github.com/gesta-db/gesta/internal/entity"
	"github.com/gesta-db/gesta/internal/node"
)

// devNode is the embedded node of "gesta dev -- COMMAND".
type devNode struct {
	*node.Node
	logFile *os.File
}

// nodeDir returns the data directory of the embedded node. It is next to those of a cluster's nodes.
func (c *DevCmd) nodeDir() string { return filepath.Join(c.Data, "single") }

// nodeLog returns the path of the embedded node's log file.
func (c *DevCmd) nodeLog() string { return c.nodeDir() + ".log" }

// startNode starts the embedded node, and returns when it is ready. Settings that gesta dev does not determine come from
// the environment.
func (c *DevCmd) startNode(a *command.App) (*devNode, error) {
	// The CLI looks for the admin token in gesta-dev, and not in the node's own directory.
	token, err := localcluster.EnsureAdminToken(c.Data)
	if err != nil {
		return nil, errUnwritableData(c.Data, err)
	}
	sources := node.Sources{
		Defaults: map[string]string{"log.format": "text", "admin_token_file": token},
		Env:      a.Environ,
		Flags: map[string]string{
			"data": c.nodeDir(), "grpc": c.GRPC, "http": c.HTTP,
			"refold": "true", "timers-test-clock": "true",
		},
	}
	config, err := node.LoadConfig(sources)
	if err != nil {
		return nil, err
	}
	logFile, err := os.OpenFile(c.nodeLog(), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o644)
	if err != nil {
		return nil, errUnwritableData(c.Data, err)
	}
	var log io.Writer = logFile
	if c.Logs {
		log = io.MultiWriter(logFile, a.Err)
	}
	config.TuneMemory()
	serve := ServeCmd{sources: sources}
	options := serve.options(a, config, config.NewLogger(log))
	options = append(options, node.WithTerminal(func(message string) { a.Note("gesta: %s", message) }))
	if !c.Refold {
		options = append(options, node.WithSampling(entity.DefaultSampleLimits()))
	}
	running, err := node.Start(a.Ctx, config, options...)
	if err != nil {
		_ = logFile.Close()
		return nil, withDataHint(err)
	}
	return &devNode{Node: running, logFile: logFile}, nil
}

// close drains and closes the node. It aborts the requests in flight if ctx is done.
func (n *devNode) close(ctx context.Context) error {
	defer n.logFile.Close()
	return n.Close(ctx)
}

func errUnwritableData(dir string, err error) error {
	return errs.New(errs.Invalid, "cannot write to %s: %w; choose another directory with --data", dir, err).With("field", "data")
}

// withDataHint adds advice to the error for a data directory that is in use.
func withDataHint(err error) error {
	if e := errs.As(err); e.Code != errs.Unavailable || e.Details["file"] == "" {
		return err
	}
	return command.WithHint(err, "another gesta dev may be running here; stop it, or choose another directory with --data")
}
