package importcmd

import (
	"context"
	"errors"
	"time"

	"github.com/gesta-db/gesta/client"
	"github.com/gesta-db/gesta/internal/cli/command"
)

// The deadline of an attempt doubles from minAttemptTimeout, so that a slow handler eventually has enough time.
const (
	minAttemptTimeout = 2 * time.Second
	maxAttemptTimeout = time.Minute
)

// execute executes a command, and retries it for the given time. It cannot leave that to the client, which would also
// wait for a build that declares all fields of the command, as an application must during a rollout.
func (im *importer) execute(c client.Command, timeout time.Duration) (client.Outcome, error) {
	end := time.Now().Add(timeout)
	mayHaveExecuted := false
	for limit := minAttemptTimeout; ; limit = min(2*limit, maxAttemptTimeout) {
		ctx, cancel := context.WithTimeout(im.inFlightCtx, min(limit, time.Until(end)))
		outcome, err := im.server.Execute(ctx, c)
		outcome.Repeated = outcome.Repeated && !mayHaveExecuted // it repeats this import's own attempt
		mayHaveExecuted = mayHaveExecuted || client.CodeOf(err) == client.CodeUnknownOutcome
		isRetried := isTransient(err) && im.ctx.Err() == nil
		if isRetried {
			<-ctx.Done() // the client fails at once if only a proxy responds
		}
		cancel()
		if c.Strict && detail(err, "fields") == "undeclared" { // such a handler receives all fields
			im.fieldsUndeclared.Store(true)
			c.Strict = false
			continue
		}
		if !isRetried || time.Until(end) < minAttemptTimeout/4 {
			return outcome, err
		}
		im.noteWait(err)
	}
}

// noteWait reports why the import is waiting, unless it has made no progress since the last such note.
func (im *importer) noteWait(cause error) {
	im.count(func(t *Totals) {
		if im.waitNotedAt != t.Lines+1 && client.CodeOf(cause) == client.CodeUnavailable {
			im.waitNotedAt = t.Lines + 1
			_, message := command.CodeOf(cause)
			im.app.NoteAbove(im.progress, "gesta: retrying: %s", message)
		}
	})
}

// The reasons for which the server waits for another build.
const (
	reasonNoFittingBuild = "no_fitting_build" // the command would lose a field
	reasonUnreadable     = "unreadable"       // no build reads the entity's events
)

// isTransient reports whether a request that failed with err may succeed later, with the same application.
func isTransient(err error) bool {
	switch client.CodeOf(err) {
	case client.CodeBusy, client.CodeNoLeader, client.CodeUnavailable, client.CodeUnknownOutcome:
		reason := detail(err, "reason")
		return reason != reasonNoFittingBuild && reason != reasonUnreadable
	}
	return false
}

// detail returns a detail of a server's error, or "".
func detail(err error, name string) string {
	if e, ok := errors.AsType[*client.Error](err); ok {
		return e.Details[name]
	}
	return ""
}
