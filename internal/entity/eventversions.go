package entity

import (
	"context"
	"strings"
	"time"

	"github.com/gesta-db/gesta/internal/base/errs"
)

// Before a handler may serve a kind, the event versions in the kind's topic are compared with those that its build
// reads. An unreadable event that a handler produced indicates a faulty deployment, so the build is rejected,
// unless it is an old replica that restarts during a rollout, or has AllowUnreadable for a rollback. An
// unreadable event that was appended directly says nothing about the build, and blocks only its own entity.

// findUnreadable returns the event versions in the topic of kind k that its handler cannot read: those that handlers
// produced, and those that were appended directly. It confirms the former, because their events may be gone.
func (d *Dispatcher) findUnreadable(ctx context.Context, k *KindConfig) (missing, appendedDirectly []eventVersion, err error) {
	missing, appendedDirectly, err = d.compareVersions(ctx, k, false)
	if len(missing) > 0 {
		return d.compareVersions(ctx, k, true)
	}
	return nil, appendedDirectly, err
}

// compareVersions is one pass of findUnreadable; see versionIndex.versionsOf.
func (d *Dispatcher) compareVersions(
	ctx context.Context, k *KindConfig, confirmed bool,
) (missing, appendedDirectly []eventVersion, err error) {
	seen, err := d.versions.versionsOf(ctx, k, confirmed)
	if err != nil {
		return nil, nil, err
	}
	for v, byHandler := range seen {
		switch {
		case k.canLoad([]byte(v.typ), v.version):
		case byHandler:
			missing = append(missing, v)
		default:
			appendedDirectly = append(appendedDirectly, v)
		}
	}
	return missing, appendedDirectly, nil
}

// checkReadable returns an error that lists the event versions which earlier handlers produced and handler h cannot
// read. Unreadable events that were appended directly are only logged.
func (d *Dispatcher) checkReadable(ctx context.Context, k *KindConfig, h *Hello) error {
	if k.Events == nil {
		return nil
	}
	tolerates := func(missing []eventVersion) bool {
		return k.AllowUnreadable || d.core.directory.isRestart(newProfile(k), missing, d.clock.Now())
	}
	missing, appendedDirectly, err := d.compareVersions(ctx, k, false)
	if len(missing) > 0 && !tolerates(missing) { // only a refusal waits for the confirmation
		missing, appendedDirectly, err = d.compareVersions(ctx, k, true)
	}
	if err != nil {
		return err
	}
	if len(appendedDirectly) > 0 {
		d.cfg.Logger.Warn("entity topic contains directly appended events that this build cannot read, so it cannot load the affected entities; if they were written by mistake, add them to the handler's ignored events", "kind", k.Name, "build", h.Build, "events", formatVersions(appendedDirectly))
	}
	if len(missing) == 0 {
		return nil
	}
	unreadable := formatVersions(missing)
	if tolerates(missing) {
		k.unreadable = unreadable
		return nil
	}
	return errUnreadableEvents(k, h, unreadable)
}

func errUnreadableEvents(k *KindConfig, h *Hello, unreadable string) error {
	return errs.New(errs.Unsupported, "entity kind %s has events that the handler (build %q of %s) cannot read: %s; declare their versions and handle them in fold, add them to the ignored events, or run a build that reads them; to roll back and let the entities with such events fail, set the kind option allow_unreadable", k.Name, h.Build, h.Service, unreadable).
		With("kind", k.Name).With("unreadable", unreadable)
}

// unreadableScanInterval is the delay between the scans of watchUnreadable.
const unreadableScanInterval = 10 * time.Second

// watchUnreadable tracks the stored events that an attached process cannot read, until ctx is done. It scans while there
// are any, since a migration can make them readable, and while another build may write some. It continues for
// restartWindow after that, because a build leaves the fleet before its last decisions are stored.
func (d *Dispatcher) watchUnreadable(ctx context.Context, b *binding) {
	unreadable := b.conf.unreadable
	var scanUntil time.Time
	for ctx.Err() == nil {
		changed := d.DeploymentChanged()
		if unreadable != "" || d.core.directory.fleet(b.conf.Name).mayWriteUnreadable(b.profile) {
			scanUntil = d.clock.Now().Add(restartWindow)
		}
		var nextScan <-chan time.Time
		if d.clock.Now().Before(scanUntil) {
			missing, _, err := d.findUnreadable(ctx, b.conf) // after an error, the next scan resumes
			if found := formatVersions(missing); err == nil && found != unreadable {
				unreadable = found
				d.runOnLoop(func(c *Core) { c.setUnreadable(b, found) })
			}
			nextScan = time.After(unreadableScanInterval)
		}
		select {
		case <-changed:
		case <-nextScan:
		case <-ctx.Done():
		}
	}
}

// setUnreadable records the stored events that a process cannot read, and reports them to the other nodes.
func (p *handlerPool) setUnreadable(b *binding, unreadable string) {
	if b.attachment.draining { // it may have left during the scan
		return
	}
	b.process.Unreadable = unreadable
	p.updateFleet(b.kind)
	p.publishReport()
}

// warnRollbackLimits logs the events that attached builds cannot read, and sends a new handler the same warning.
func (p *handlerPool) warnRollbackLimits(b *binding) {
	const remedy = "once an entity has such an event, the queries of a build that cannot read it may omit its rows, " +
		"and its commands fail unless a build that reads it is attached; " +
		"deploy a build that reads an event before one that writes it"
	limits := strings.Join(b.kind.fleet.rollbackLimits(), "; ")
	if limits == "" {
		return
	}
	a := b.attachment
	p.cfg.Logger.Warn("a rollback is limited; "+remedy, "kind", b.kind.name, "limits", limits, "process", a.name)
	a.frame.Warnings = append(a.frame.Warnings, "a rollback of entity kind "+b.kind.name+" is limited: "+limits+"; "+remedy)
	p.out.markDirty(a)
}
