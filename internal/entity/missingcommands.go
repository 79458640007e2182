package entity

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/gesta-db/gesta/internal/base/retry"
)

// A timer or an action can outlive the build that created it. A build that lacks its command is accepted, because the
// removal may be deliberate, but it is warned. The search runs in the background, so that it never delays an attachment.

// missingCommandDelays are the delays before each search. The later ones find what the previous build has created during
// a rolling deployment.
var missingCommandDelays = []time.Duration{0, time.Minute, 10 * time.Minute}

// missingCommandRetryInterval is the delay after a failed search, as when a shard has no leader.
const missingCommandRetryInterval = 5 * time.Second

// watchMissingCommands warns a process once about each command that it lacks and that pending timers or actions use. It
// returns early when ctx is done.
func (d *Dispatcher) watchMissingCommands(ctx context.Context, a *Attachment) {
	warned := make([][]string, len(a.hello.Kinds))
	for _, delay := range missingCommandDelays {
		if retry.Sleep(ctx, delay) != nil {
			return
		}
		for i := range a.hello.Kinds {
			k := &a.hello.Kinds[i]
			if k.Commands == nil {
				continue
			}
			missing, ok := d.findMissingCommands(ctx, k, warned[i])
			if !ok {
				return
			}
			if warned[i] = append(warned[i], missing...); len(missing) > 0 {
				d.runOnLoop(func(c *Core) { c.warnMissingCommands(a, k.Name, missing) })
			}
		}
	}
}

// findMissingCommands returns the commands in use that a build lacks, except the known ones. It retries until ctx is
// done, and then returns false.
func (d *Dispatcher) findMissingCommands(ctx context.Context, k *KindConfig, known []string) (missing []string, ok bool) {
	for attempt := 1; ; attempt++ {
		missing, err := d.cfg.PendingCommands(ctx, k.Name, func(command string) bool {
			_, supported := k.command(command)
			return !supported && !slices.Contains(known, command)
		})
		if err == nil {
			return missing, true
		}
		if retry.Sleep(ctx, missingCommandRetryInterval) != nil {
			return nil, false
		}
		if attempt == 3 { // the first failures are usually an election
			d.cfg.Logger.Warn("cannot check whether the handler has the commands of pending timers and actions; retrying", "kind", k.Name, "error", err)
		}
	}
}

// warnMissingCommands logs that a process lacks commands of a kind that are in use, and sends it the same warning.
func (p *handlerPool) warnMissingCommands(a *Attachment, kind string, commands []string) {
	if a.draining { // it may have left during the search
		return
	}
	const remedy = "they are parked if no other build accepts them; declare the commands again, or end them with gesta timers cancel and gesta actions abandon"
	names := joinTruncated(commands)
	p.cfg.Logger.Warn("the handler lacks commands that pending timers or actions use; "+remedy, "kind", kind, "commands", names, "service", a.hello.Service, "build", a.hello.Build, "process", a.name)
	a.frame.Warnings = append(a.frame.Warnings, fmt.Sprintf("this build of entity kind %s lacks commands that pending timers or actions use: %s; %s", kind, names, remedy))
	p.out.markDirty(a)
}
