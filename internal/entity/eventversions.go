package entity

import (
	"context"
	"strings"
	"sync"
	"time"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/longlock"
	"github.com/gesta-db/gesta/internal/event"
)

// Before a handler may serve a kind, the event versions in the kind's topic are compared with those that its build
// reads. An unreadable event that a handler produced indicates a faulty deployment, so the build is rejected,
// unless it is an old replica that restarts during a rollout, or has AllowUnreadable for a rollback. An
// unreadable event that was appended directly says nothing about the build, and blocks only its own entity.

// versionIndex caches the event types and versions that occur in each kind's topic, so that attaching a handler scans
// only new events. It is safe for concurrent use.
type versionIndex struct {
	mu    sync.Mutex
	kinds map[string]*topicVersions
}

// topicVersions holds the event versions of one topic. mu is held while the topic is scanned.
type topicVersions struct {
	created   time.Time // of the topic; immutable
	mu        longlock.Mutex
	seen      map[eventVersion]bool // true if a handler produced such an event
	scannedTo string                // the position up to which the topic has been scanned
}

// eventVersion identifies an event type at one schema version.
type eventVersion struct {
	typ     string
	version uint32
}

// forKind returns the cached versions of a kind's topic. They start empty, and again if the topic is recreated.
func (v *versionIndex) forKind(kind string, created time.Time) *topicVersions {
	v.mu.Lock()
	defer v.mu.Unlock()
	if v.kinds == nil {
		v.kinds = map[string]*topicVersions{}
	}
	t := v.kinds[kind]
	if t == nil || !t.created.Equal(created) {
		t = &topicVersions{created: created, seen: map[eventVersion]bool{}}
		v.kinds[kind] = t
	}
	return t
}

// add records that the topic has an event of type typ and version v. e is the encoded event, which shows whether a
// handler produced it. The caller must hold t.mu.
func (t *topicVersions) add(typ []byte, v uint32, e []byte) {
	if t.seen[eventVersion{string(typ), v}] { // this lookup does not allocate
		return
	}
	t.seen[eventVersion{string(typ), v}] = event.HasCausationID(e)
}

// findUnreadable scans the topic of kind k, and returns the event versions that its handler cannot read: those that
// handlers produced, and those that were appended directly.
func (d *Dispatcher) findUnreadable(ctx context.Context, k *KindConfig) (missing, appendedDirectly []eventVersion, err error) {
	var created time.Time
	if d.cfg.TopicCreated != nil {
		created = d.cfg.TopicCreated(k.Name)
	}
	topic := d.versions.forKind(k.Name, created)
	topic.mu.Lock()
	defer topic.mu.Unlock()
	upTo, err := d.log.Versions(ctx, k.Name, topic.scannedTo, topic.add)
	topic.scannedTo = upTo
	if err != nil {
		return nil, nil, err
	}
	for v, byHandler := range topic.seen {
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
	missing, appendedDirectly, err := d.findUnreadable(ctx, k)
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
	if k.AllowUnreadable || d.core.directory.isRestart(newProfile(k), missing, d.clock.Now()) {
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
	const remedy = "entities with such events fail unless a build that reads them is attached; " +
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
