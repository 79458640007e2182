package entitycmd

import (
	"context"
	"fmt"
	"log/slog"

	"github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/client/conformance"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/limits"
	"github.com/gesta-db/gesta/internal/cli/command"
	"github.com/gesta-db/gesta/internal/entity/handler/webhook"
)

// runWebhooks runs the scripts against each HTTP handler in the configuration file, and stops at the first failure.
func (c *ConformCmd) runWebhooks(a *command.App, scripts []conformance.Script) error {
	configs, err := readWebhooks(c.Webhooks)
	if err != nil {
		return err
	}
	log := slog.New(slog.NewTextHandler(a.Err, nil))
	passed := false
	for _, config := range configs {
		config.Timeout = c.Timeout
		h := conformance.Stateless{Hello: config.Hello, Execute: func(ctx context.Context, task *gestav1.Task) (*gestav1.Result, error) {
			return webhook.Execute(ctx, config, task, log)
		}}
		for _, s := range scripts {
			switch skipped, err := h.Play(a.Ctx, s); {
			case a.Ctx.Err() != nil:
				return a.Ctx.Err()
			case err != nil:
				return conformanceFailure(err.Error())
			case skipped != "":
				a.Note("skipped  %s: %s", s.Name, skipped)
			default:
				a.Note("ok  %s", s.Name)
				passed = true
			}
		}
	}
	if !passed {
		return errs.New(errs.Invalid, "no script applies to the handlers in %s; the built-in scripts need the kind account", c.Webhooks)
	}
	return nil
}

// readWebhooks parses a file in the format of gesta serve --webhooks.
func readWebhooks(file string) ([]webhook.Config, error) {
	text, err := command.ReadFile(file)
	if err != nil {
		return nil, err
	}
	lim := limits.Default()
	configs, err := webhook.Parse(text, &lim)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", file, err)
	}
	return configs, nil
}
