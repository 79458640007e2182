package entity

import (
	"context"
	"sync"

	"github.com/gesta-db/gesta/internal/errs"
	"github.com/gesta-db/gesta/internal/event"
)

// Before a handler may serve a kind, the event versions in the kind's topic are compared with those that its build
// reads. An unreadable event that a handler produced indicates a faulty deployment, so the build is rejected. An
// unreadable event that was appended directly says nothing about the build, and blocks only its own entity.

// versionIndex caches the event versions in each kind's topic.
type versionIndex struct {
	mu    sync.Mutex
	kinds map[string]*topicVersions
}

// topicVersions holds the event versions of one topic. mu is held while the topic is scanned.
type topicVersions struct {
	mu   sync.Mutex
	seen map[version]bool // true if a handler produced such an event
	upTo string           // the position up to which the topic has been scanned
}

type version struct {
	typ     string
	version uint32
}

func (v *versionIndex) of(kind string) *topicVersions {
	v.mu.Lock()
	defer v.mu.Unlock()
	if v.kinds == nil {
		v.kinds = map[string]*topicVersions{}
	}
	h := v.kinds[kind]
	if h == nil {
		h = &topicVersions{seen: map[version]bool{}}
		v.kinds[kind] = h
	}
	return h
}

func (h *topicVersions) add(typ []byte, v uint32, e []byte) {
	if h.seen[version{string(typ), v}] { // this lookup does not allocate
		return
	}
	h.seen[version{string(typ), v}] = event.Caused(e)
}

// checkReadable rejects a handler that cannot read events produced by earlier handlers of its kind, and lists them.
func (d *Dispatcher) checkReadable(ctx context.Context, k *KindConfig, h *Hello) error {
	if k.Events == nil {
		return nil
	}
	held := d.seen.of(k.Name)
	held.mu.Lock()
	defer held.mu.Unlock()
	upTo, err := d.log.Versions(ctx, k.Name, held.upTo, held.add)
	if held.upTo = upTo; err != nil {
		return err
	}
	var missing, strays []version
	for v, decided := range held.seen {
		switch {
		case k.canLoad([]byte(v.typ), v.version):
		case decided:
			missing = append(missing, v)
		default:
			strays = append(strays, v)
		}
	}
	if len(strays) > 0 {
		d.cfg.Logger.Warn("entity topic contains directly appended events that this build cannot read, so it cannot load the affected entities; if they were written by mistake, add them to the handler's ignored events", "kind", k.Name, "build", h.Build, "events", formatVersions(strays))
	}
	if len(missing) == 0 {
		return nil
	}
	unreadable := formatVersions(missing)
	return errs.New(errs.Unsupported, "entity kind %s has events that build %q of %s cannot read: %s; declare their versions and handle them in fold, add them to the ignored events, or run a build that reads them", k.Name, h.Build, h.Service, unreadable).
		With("kind", k.Name).With("unreadable", unreadable)
}
