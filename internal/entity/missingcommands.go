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

// A process is checked when it attaches, and then at every missingCommandInterval. The first minMissingCommandSearches
// find what the previous build creates during a rolling deployment. They continue only while commands are missing.
const (
	missingCommandInterval    = time.Minute
	minMissingCommandSearches = 12
)

// missingCommandRetryInterval is the delay after a failed search, as when a shard has no leader.
const missingCommandRetryInterval = 5 * time.Second

// watchMissingCommands tracks the commands that a process lacks and that pending timers or actions use. It returns early
// when ctx is done.
func (d *Dispatcher) watchMissingCommands(ctx context.Context, a *Attachment) {
	for searches := 1; ; searches++ {
		lacksAny := false
		for _, b := range a.bindings {
			if b.conf.Commands == nil {
				continue
			}
			missing, ok := d.findMissingCommands(ctx, b.conf)
			if !ok {
				return
			}
			lacksAny = lacksAny || len(missing) > 0
			d.runOnLoop(func(c *Core) { c.setMissingCommands(b, missing) })
		}
		if !lacksAny && searches >= minMissingCommandSearches || retry.Sleep(ctx, missingCommandInterval) != nil {
			return
		}
	}
}

// findMissingCommands returns the commands in use that a build lacks. It retries until ctx is done, and then returns
// false.
func (d *Dispatcher) findMissingCommands(ctx context.Context, k *KindConfig) (missing []string, ok bool) {
	for attempt := 1; ; attempt++ {
		missing, err := d.cfg.PendingCommands(ctx, k.Name, func(command string) bool {
			_, supported := k.command(command)
			return !supported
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

// setMissingCommands records the result of a search, and warns about the commands that the previous one did not find.
func (p *handlerPool) setMissingCommands(b *binding, missing []string) {
	if b.attachment.draining { // it may have left during the search
		return
	}
	added := slices.DeleteFunc(slices.Clone(missing), func(command string) bool { return slices.Contains(b.missing, command) })
	if b.missing = missing; len(added) > 0 {
		p.warnMissingCommands(b.attachment, b.kind.name, added)
	}
	p.notifyMissingCommands(b.kind)
}

// notifyMissingCommands reports the commands in use that none of a kind's handlers supports to the listener.
func (p *handlerPool) notifyMissingCommands(k *kind) {
	notify := p.cfg.Listener.MissingCommands
	if notify == nil {
		return
	}
	var missing []string
	for _, b := range k.bindings {
		missing = append(missing, b.missing...)
	}
	slices.Sort(missing)
	notify(k.name, joinTruncated(slices.DeleteFunc(slices.Compact(missing), k.fleet.supports)))
}

// warnMissingCommands logs that a process lacks commands of a kind that are in use, and sends it the same warning.
func (p *handlerPool) warnMissingCommands(a *Attachment, kind string, commands []string) {
	const remedy = "they are parked if no other build accepts them; declare the commands again, or end them with gesta timers cancel and gesta actions abandon"
	names := joinTruncated(commands)
	p.cfg.Logger.Warn("the handler lacks commands that pending timers or actions use; "+remedy, "kind", kind, "commands", names, "service", a.hello.Service, "build", a.hello.Build, "process", a.name)
	a.frame.Warnings = append(a.frame.Warnings, fmt.Sprintf("this build of entity kind %s lacks commands that pending timers or actions use: %s; %s", kind, names, remedy))
	p.out.markDirty(a)
}
