package entity

import (
	"slices"
	"sync"
	"time"

	"github.com/gesta-db/gesta/internal/base/errs"
)

// A state version promises that the same events always result in the same state. A changed fold, a reused version, a
// changed state type and a corrected migration all break that promise, and no declaration shows it. An audit therefore
// has a handler recompute a sample of the states that were computed earlier under its version (auditrun.go).

const (
	// auditTick is how often the auditor looks for work. A change must last for one tick, so that a burst of
	// attachments causes one audit, and does not compete with it.
	auditTick = 5 * time.Second
	// auditInterval is the time between audits of a kind in use. Each has a new sample.
	auditInterval = 10 * time.Minute
	// staleAuditInterval replaces auditInterval while a stale state is reported.
	staleAuditInterval = time.Minute
	// auditSuspension is the pause after an audit that may have harmed its handler.
	auditSuspension = time.Hour
)

// StaleState describes a state that an attached build no longer computes from the entity's events.
type StaleState struct {
	Kind string
	EntityRevision
	Version uint32
	Build   string
	// Origin describes the state, such as "the snapshot". It does not quote data.
	Origin string
	// Converted is set if the difference comes from old_states, and not from a changed fold.
	Converted bool
}

// EntityRevision identifies an event of a kind's topic.
type EntityRevision struct {
	Key      string
	Revision uint64
}

// auditInputs is what determines the states of one version. The fleet is included because a build that has left may
// have stored snapshots since the last audit.
type auditInputs struct {
	binding    *binding // the newest local handler of the version
	fleet      *fleet
	migrations Migrations
	// hasPrimary is set if the version has a primary attachment here. Other nodes leave the snapshots to such a node, and
	// audit only the states that they have delivered.
	hasPrimary bool
}

// auditTarget is a state version that a local handler writes.
type auditTarget struct {
	auditInputs
	inUse bool // the kind has entities in memory, or may have some on another node
}

// auditRecord holds the schedule of one state version.
type auditRecord struct {
	seen, audited  auditInputs // at the previous tick, and at the last audit
	nextAt         time.Time
	mustRepeat     bool // the last audit failed or found a stale state
	suspendedUntil time.Time
}

// isDue reports whether an audit should start.
func (r *auditRecord) isDue(t auditTarget, now time.Time) bool {
	switch {
	case t.auditInputs != r.seen, now.Before(r.suspendedUntil):
		return false
	case t.auditInputs != r.audited:
		return true
	}
	return (t.inUse || r.mustRepeat) && !now.Before(r.nextAt)
}

// auditor runs one audit at a time, on its own goroutine.
type auditor struct {
	records map[stateVersion]*auditRecord
	stale   sync.Map // stateVersion → *StaleState
}

// auditLoop audits the state versions of the local handlers until Close.
func (d *Dispatcher) auditLoop() {
	d.auditor.records = map[stateVersion]*auditRecord{}
	for {
		select {
		case <-d.stop:
			return
		case <-time.After(auditTick):
		}
		targets := askLoop(d, (*Core).auditTargets)
		for version, r := range d.auditor.records {
			if targets[version].binding == nil && d.clock.Now().After(r.suspendedUntil) {
				delete(d.auditor.records, version)
			}
		}
		for version, target := range targets {
			d.auditIfDue(version, target)
		}
	}
}

// auditIfDue audits a state version if its schedule requires it, and records the result.
func (d *Dispatcher) auditIfDue(version stateVersion, target auditTarget) {
	r := d.auditor.records[version]
	if r == nil {
		r = &auditRecord{}
		d.auditor.records[version] = r
	}
	due := r.isDue(target, d.clock.Now())
	r.seen = target.auditInputs
	if !due {
		return
	}
	stored, _ := d.auditor.stale.Load(version)
	previous, _ := stored.(*StaleState)
	run := auditRun{d: d, auditInputs: target.auditInputs, budget: maxAuditEvents}
	stale, err := run.findStaleState(previous)
	r.audited = target.auditInputs
	r.mustRepeat = (stale != nil && !stale.Converted) || err != nil
	r.nextAt = d.clock.Now().Add(auditInterval)
	switch {
	case err != nil:
		d.cfg.Logger.Debug("cannot check the snapshots; retrying later", "kind", version.kind, "error", err)
		if mayHaveHarmedHandler(err) {
			r.suspendedUntil = d.clock.Now().Add(auditSuspension)
		}
	case stale == nil:
		d.auditor.stale.Delete(version)
	case stale.Converted: // it may last indefinitely, so it causes no further audits
		d.auditor.stale.Store(version, stale)
	default:
		d.auditor.stale.Store(version, stale)
		r.nextAt = d.clock.Now().Add(staleAuditInterval)
	}
}

// mayHaveHarmedHandler reports whether an audit's error means that its handler crashed or hung.
func mayHaveHarmedHandler(err error) bool {
	reason := errs.As(err).Details["reason"]
	return reason == ReasonHandlerLost || reason == "handler_timeout"
}

// isAuditable reports whether a handler may be asked for states that no caller needs. An HTTP handler must opt in,
// because each call may be billed, and it need not answer tasks without commands.
func (b *binding) isAuditable() bool {
	return !b.foldsOnce && (!b.alwaysStateless || b.conf.CheckReplay)
}

// auditTargets returns the state versions that can be audited on this node.
func (c *Core) auditTargets() map[stateVersion]auditTarget {
	targets := map[stateVersion]auditTarget{}
	for name, k := range c.entities.kinds {
		for _, b := range k.bindings {
			if b.isAuditable() {
				version := stateVersion{name, b.conf.Version}
				hasPrimary := targets[version].hasPrimary || b.process.Primary == 0
				inputs := auditInputs{b, k.fleet, b.conf.currentMigrations(), hasPrimary}
				targets[version] = auditTarget{inputs, len(k.entities) > 0 || k.fleet.hasSecondaries}
			}
		}
	}
	c.folds.delivered.expire(targets, c.now)
	return targets
}

// StaleStates returns a stale state of each version that a handler on this node writes, if an audit has found one.
func (d *Dispatcher) StaleStates() (all []StaleState) {
	for _, found := range d.auditor.stale.Range {
		stale := found.(*StaleState)
		f := d.core.directory.fleet(stale.Kind)
		isLocalWriter := func(p *profile) bool {
			return p.Version == stale.Version && slices.ContainsFunc(f.processes, func(proc process) bool {
				return proc.node == localNode && proc.Profile == p.ID
			})
		}
		if slices.ContainsFunc(f.profiles, isLocalWriter) {
			all = append(all, *stale)
		}
	}
	return all
}
