package entity

import (
	"context"
	"sync"

	"github.com/gesta-db/gesta/internal/errs"
	"github.com/gesta-db/gesta/internal/event"
)

// Before a build of a handler may serve a kind, what the kind's topic holds is compared with what the build reads. An
// event that a handler decided, and this build does not read, is a mistake in the deploy: the build is refused. One
// that somebody else appended says nothing about the build: it stops its own entity alone.

// versions keeps which events each kind's topic holds.
type versions struct {
	mu    sync.Mutex
	kinds map[string]*held
}

// held is what one topic holds. Its lock is held while the topic is read.
type held struct {
	mu   sync.Mutex
	seen map[version]bool // whether a handler has decided any
	upTo string           // the position up to which the topic was read
}

type version struct {
	typ     string
	version uint32
}

func (v *versions) of(kind string) *held {
	v.mu.Lock()
	defer v.mu.Unlock()
	if v.kinds == nil {
		v.kinds = map[string]*held{}
	}
	h := v.kinds[kind]
	if h == nil {
		h = &held{seen: map[version]bool{}}
		v.kinds[kind] = h
	}
	return h
}

func (h *held) add(typ []byte, v uint32, e []byte) {
	if h.seen[version{string(typ), v}] { // without allocating
		return
	}
	h.seen[version{string(typ), v}] = event.Caused(e)
}

// readable refuses a handler that cannot read what handlers of its kind have decided, and says what.
func (d *Dispatcher) readable(ctx context.Context, k *KindConfig, h *Hello) error {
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
		case k.passes([]byte(v.typ), v.version):
		case decided:
			missing = append(missing, v)
		default:
			strays = append(strays, v)
		}
	}
	if len(strays) > 0 {
		d.cfg.Logger.Warn("entity topic contains directly appended events that this build cannot read, so it cannot load the affected entities; if they were written by mistake, add them to the handler's ignored events", "kind", k.Name, "build", h.Build, "events", listed(strays))
	}
	if len(missing) == 0 {
		return nil
	}
	unreadable := listed(missing)
	return errs.New(errs.Unsupported, "entity kind %s has events that build %q of %s cannot read: %s; declare their versions and handle them in fold, add them to the ignored events, or run a build that reads them", k.Name, h.Build, h.Service, unreadable).
		With("kind", k.Name).With("unreadable", unreadable)
}
