package client

import (
	"context"
	"log/slog"
	"math/rand/v2"
	"time"
)

const (
	// maxOutageBackoff is the longest delay between attempts during an outage, and thus the longest delay after the
	// server returns.
	maxOutageBackoff = 2 * time.Second
	// outageResetInterval is how long there must be no failure before the next one counts as a new outage.
	outageResetInterval = 10 * time.Second
)

// outage tracks backoff and logging for a caller that is waiting for a server, such as a reader with Follow, a handler
// or a lane.
type outage struct {
	attempts    int
	lastAttempt time.Time // end of the last attempt
	logged      string    // last logged message
}

// failed records a failed attempt. It logs the first failure of an outage as a warning, and later ones at debug level.
func (o *outage) failed(log *slog.Logger, message string, cause error) {
	level := slog.LevelDebug
	if o.attempts == 0 || time.Since(o.lastAttempt) > outageResetInterval || message != o.logged {
		o.attempts, o.logged, level = 0, message, slog.LevelWarn
	}
	log.Log(context.Background(), level, message, "reason", reasonOf(cause))
	o.attempts, o.lastAttempt = o.attempts+1, time.Now()
}

// wait records a failed attempt and sleeps with exponential backoff. It returns ctx.Err() if ctx is done first.
func (o *outage) wait(ctx context.Context, log *slog.Logger, message string, cause error) error {
	o.failed(log, message, cause)
	d := min(minBackoff<<min(o.attempts-1, 16), maxOutageBackoff)
	err := sleep(ctx, d/2+rand.N(d/2))
	o.lastAttempt = time.Now()
	return err
}
