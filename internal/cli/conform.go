package cli

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/client/conformance"
	"github.com/gesta-db/gesta/internal/errs"
)

type conformCmd struct {
	Script  []string      `name:"script" sep:"none" placeholder:"FILE" help:"Test script to run instead of the built-in scripts, which use the account entity kind. Repeatable."`
	Timeout time.Duration `name:"timeout" default:"10s" placeholder:"DURATION" help:"Time limit for each step (default 10s)."`
	Command []string      `arg:"" name:"command" passthrough:"" help:"Handler executable and its arguments."`
}

// Help returns the detailed help for gesta conform.
func (conformCmd) Help() string {
	return `Starts a handler written in any language, sends it recorded gesta.v1.Runtime protocol messages, and checks its responses. The handler
must connect to the address in GESTA_ADDR and reconnect whenever the connection closes. The built-in scripts use the account entity
kind described in docs/guides/testing-handlers.md. The exit code is 1 if a response differs from the script.

Example:

    gesta conform -- python3 handler.py`
}

func (c *conformCmd) Run(a *app) error {
	scripts, err := c.scripts()
	if err != nil {
		return err
	}
	server, err := conformance.New()
	if err != nil {
		return errs.New(errs.Internal, "cannot start the conformance server: %w", err)
	}
	defer server.Close()
	server.Timeout = c.Timeout
	ctx, stop := context.WithCancel(a.ctx)
	defer stop()
	ended, err := c.start(ctx, a, server.Addr())
	if err != nil {
		return err
	}
	err = c.runScripts(ctx, a, server, scripts, ended)
	stop()
	<-ended
	return err
}

// scripts returns the scripts named by --script, or the built-in ones.
func (c *conformCmd) scripts() ([]conformance.Script, error) {
	if len(c.Script) == 0 {
		return conformance.Scripts()
	}
	var all []conformance.Script
	for _, name := range c.Script {
		text, err := readFile(name)
		if err != nil {
			return nil, err
		}
		s, err := conformance.Parse(strings.TrimSuffix(filepath.Base(name), ".txt"), string(text))
		if err != nil {
			return nil, errs.New(errs.Invalid, "%w", err)
		}
		all = append(all, s)
	}
	return all, nil
}

// start starts the handler process, which is interrupted when ctx is done. The returned channel is closed when the
// process exits.
func (c *conformCmd) start(ctx context.Context, a *app, addr string) (ended chan struct{}, err error) {
	words := c.Command
	if len(words) > 0 && words[0] == "--" {
		words = words[1:]
	}
	if len(words) == 0 {
		return nil, errs.New(errs.Invalid, "missing handler command; usage: gesta conform -- COMMAND")
	}
	cmd := exec.CommandContext(ctx, words[0], words[1:]...)
	cmd.Env = append(os.Environ(), "GESTA_ADDR="+addr)
	cmd.Stdout, cmd.Stderr = a.Err, a.Err
	cmd.Cancel = func() error { return cmd.Process.Signal(os.Interrupt) }
	cmd.WaitDelay = c.Timeout
	if err := cmd.Start(); err != nil {
		return nil, errs.New(errs.NotFound, "cannot start the handler: %w", err)
	}
	ended = make(chan struct{})
	go func() {
		defer close(ended)
		_ = cmd.Wait() // the handler's own output explains any failure
	}()
	return ended, nil
}

// runScripts runs the scripts in order, and stops at the first failure or when the handler exits.
func (c *conformCmd) runScripts(ctx context.Context, a *app, server *conformance.Server, scripts []conformance.Script, ended <-chan struct{}) error {
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	go func() {
		select {
		case <-ended:
			stop()
		case <-ctx.Done():
		}
	}()
	for _, s := range scripts {
		if err := server.Play(ctx, s); err != nil {
			if a.ctx.Err() != nil {
				return a.ctx.Err()
			}
			return &client.Error{Code: client.CodeInternal, Message: "conformance test failed: " + err.Error()}
		}
		a.note("ok  %s", s.Name)
	}
	return nil
}
