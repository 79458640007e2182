package command

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/base/retry"
)

const (
	// explainDelay is how long a request runs before its cause is sought. Most requests complete sooner, and cost nothing.
	explainDelay = 200 * time.Millisecond
	// explainInterval is how often the cause is sought afterward. For example, gesta timers advance needs a handler only
	// once a timer has fired.
	explainInterval = time.Second
)

// ExplainWait prints what a slow request is waiting for, once, if standard error is a terminal. It calls cause until that
// returns a text, or until the caller calls stop. cause ignores errors, because the request reports its own.
func (a *App) ExplainWait(cause func(context.Context) string) (stop func()) {
	if !a.ErrTerminal {
		return func() {}
	}
	// The SQL shell continues after Ctrl-C has canceled a.Ctx.
	ctx, cancel := context.WithCancel(context.WithoutCancel(a.Ctx))
	done := make(chan struct{})
	go func() {
		defer close(done)
		for delay := explainDelay; retry.Sleep(ctx, delay) == nil; delay = explainInterval {
			if text := cause(ctx); text != "" && ctx.Err() == nil {
				a.Note("gesta: waiting for %s", text)
				return
			}
		}
	}()
	return func() {
		cancel()
		<-done
	}
}

// ExplainHandlerWait is ExplainWait for a request that needs the handlers of some entity kinds.
func (a *App) ExplainHandlerWait(server *client.Client, kinds ...string) (stop func()) {
	return a.ExplainWait(func(ctx context.Context) string { return MissingHandlers(ctx, server, kinds) })
}

// MissingHandlers returns the cause for ExplainWait if some of the entity kinds have no handler, and otherwise "".
func MissingHandlers(ctx context.Context, server *client.Client, kinds []string) string {
	served, unreachable, err := server.Kinds(ctx, "")
	if err != nil || len(unreachable) > 0 { // the handler may be attached to an unreachable node
		return ""
	}
	missing := slices.DeleteFunc(slices.Compact(slices.Sorted(slices.Values(kinds))), func(kind string) bool {
		return slices.ContainsFunc(served, func(k client.ServedKind) bool { return k.Name == kind })
	})
	if len(missing) == 0 {
		return ""
	}
	return "a handler for " + strings.Join(missing, ", ") + " to attach; is your application running?"
}
