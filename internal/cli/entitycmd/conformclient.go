package entitycmd

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/client/conformance"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/cli/command"
)

// runClient starts a client driver and runs the client scripts against it.
func (c *ConformCmd) runClient(a *command.App) error {
	scripts, err := loadScripts(c.Script, conformance.ClientScripts, conformance.ParseClient)
	if err != nil {
		return err
	}
	ctx, stop := context.WithCancel(a.Ctx)
	defer stop()
	cmd, err := c.command(ctx, a)
	if err != nil {
		return err
	}
	in, err := cmd.StdinPipe()
	if err != nil {
		return err
	}
	out, err := cmd.StdoutPipe()
	if err != nil {
		return err
	}
	if err := cmd.Start(); err != nil {
		return errs.New(errs.NotFound, "cannot start the driver: %w", err)
	}
	driver := conformance.NewDriver(in, out)
	driver.Timeout = c.Timeout
	err = playClientScripts(a, driver, scripts)
	in.Close()
	defer time.AfterFunc(c.Timeout, stop).Stop()
	if exit := cmd.Wait(); err == nil && exit != nil {
		return conformanceFailure("the driver did not exit with status 0 at the end of its input: " + exit.Error())
	}
	return err
}

// playClientScripts runs all scripts concurrently, because several wait for the client's timers. It reports them in
// order.
func playClientScripts(a *command.App, driver *conformance.Driver, scripts []conformance.ClientScript) error {
	var missing sync.Map // the feature for which a script was skipped, by its name
	driver.OnSkip = func(s conformance.ClientScript, feature string) { missing.Store(s.Name, feature) }
	outcomes := make([]chan error, len(scripts))
	for i, s := range scripts {
		outcomes[i] = make(chan error, 1)
		go func() { outcomes[i] <- driver.Play(a.Ctx, s) }()
	}
	failed := 0
	for i, s := range scripts {
		err := <-outcomes[i]
		feature, skipped := missing.Load(s.Name)
		switch {
		case a.Ctx.Err() != nil:
		case err != nil:
			failed++
			a.Note("FAIL  %v", err)
		case skipped:
			a.Note("skipped  %s: the driver does not report the feature %s", s.Name, feature)
		default:
			a.Note("ok  %s", s.Name)
		}
	}
	if a.Ctx.Err() != nil || failed == 0 {
		return a.Ctx.Err()
	}
	return conformanceFailure(fmt.Sprintf("%d of %d scripts did not pass", failed, len(scripts)))
}

func conformanceFailure(reason string) error {
	return &client.Error{Code: client.CodeInternal, Message: "conformance test failed: " + reason}
}
