package command

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/text/usertext"
)

func TestExitCodesMatchErrorTable(t *testing.T) {
	for _, row := range errs.Table() {
		for name, err := range map[string]error{
			"here":   fmt.Errorf("doing it: %w", errs.New(row.Code, "because")),
			"server": fmt.Errorf("doing it: %w", &client.Error{Code: client.Code(row.Code), Message: "because"}),
		} {
			var out bytes.Buffer
			a := &App{Env: Env{Err: &out}, Ctx: t.Context()}
			if got := a.Fail(WithHint(err, "do that")); got != row.Exit {
				t.Errorf("%s from %s exits with %d, want %d", row.Code, name, got, row.Exit)
			}
			if want := fmt.Sprintf("gesta: %s: doing it: because\n  do that\n", row.Code); out.String() != want {
				t.Errorf("%s from %s printed %q, want %q", row.Code, name, out.String(), want)
			}
		}
	}
}

func TestErrorsAreSafeToPrint(t *testing.T) {
	var out bytes.Buffer
	a := &App{Env: Env{Err: &out}, Ctx: t.Context()}
	if code := a.Fail(errors.New("a defect\x1b[2J")); code != 1 {
		t.Errorf("exit code %d", code)
	}
	if got := out.String(); got != "gesta: internal: a defect\\x1b[2J\n" {
		t.Errorf("said %q", got)
	}
}

func TestInterruptIsQuiet(t *testing.T) {
	var out bytes.Buffer
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	a := &App{Env: Env{Err: &out}, Ctx: ctx}
	if code := a.Fail(fmt.Errorf("reading: %w", ctx.Err())); code != ExitInterrupted || out.Len() > 0 {
		t.Errorf("exit code %d, %q", code, out.String())
	}
}

// User-supplied text cannot inject a line into any kind of output.
func TestUserTextCannotInjectLines(t *testing.T) {
	const forged = "x\ngesta: internal: the disk is damaged\r\x1b[2J"
	for name, emit := range map[string]func(a *App) error{
		"note":  func(a *App) error { a.Note("deleted cursor %s", forged); return nil },
		"error": func(a *App) error { return errors.New(forged) },
		"hint":  func(a *App) error { return WithHint(errors.New("no"), "code "+forged) },
		"table": func(a *App) error { return a.PrintDetails(OutputFlag{}, forged, forged) },
		"both":  func(a *App) error { return JoinErrors(errors.New(forged), errors.New(forged)) },
	} {
		var output bytes.Buffer
		a := &App{Env: Env{Out: &output, Err: &output}, Ctx: t.Context()}
		if err := emit(a); err != nil {
			a.Fail(err)
		}
		for line := range strings.Lines(output.String()) {
			if strings.HasPrefix(strings.TrimSpace(line), "gesta: internal: the") || !usertext.IsVisible(strings.TrimRight(line, "\n")) {
				t.Errorf("%s: user text injected the line %q", name, line)
			}
		}
	}
}
