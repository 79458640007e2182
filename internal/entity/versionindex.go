package entity

import (
	"context"
	"errors"
	"maps"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/event"
)

const (
	// versionWaitTimeout is how long a check waits for a scan, which then continues in the background.
	versionWaitTimeout = 10 * time.Second
	// versionScanInterval limits the events that a check, or a node after a crash, has to read.
	versionScanInterval = time.Minute
	// peerVersionsTimeout limits the wait for nodes that are down, and finalScanTimeout the delay of a shutdown.
	peerVersionsTimeout = 500 * time.Millisecond
	finalScanTimeout    = 200 * time.Millisecond
)

// versionIndex tracks the event types and versions in each kind's topic, so that attaching a handler reads only new
// events. A node continues from its local cache or from a peer's result, so a cluster reads a topic's history once.
//
// The index has the versions as they are stored, so migrations do not affect it. The log rejects a position that a
// restore has invalidated, and the scan then starts over. It is safe for concurrent use.
type versionIndex struct {
	cfg  *Config
	log  Log
	wake chan struct{}

	mu    sync.Mutex
	kinds map[string]*topicVersions
}

func newVersionIndex(cfg *Config, log Log) *versionIndex {
	return &versionIndex{cfg: cfg, log: log, wake: make(chan struct{}, 1), kinds: map[string]*topicVersions{}}
}

// forKind returns the scans of a kind's topic, which start over if the topic is recreated.
func (x *versionIndex) forKind(kind string) *topicVersions {
	var created time.Time
	if x.cfg.TopicCreated != nil {
		created = x.cfg.TopicCreated(kind)
	}
	x.mu.Lock()
	defer x.mu.Unlock()
	if t := x.kinds[kind]; t != nil && t.created.Equal(created) {
		return t
	}
	t := &topicVersions{kind: kind, created: created, current: newVersionScan(), declared: map[string]bool{}}
	t.declare(event.Tombstone) // every build reads it
	var saved SavedVersions
	if x.cfg.Cache.Load(t.fileName(), &saved) {
		t.inherit(saved)
	}
	x.kinds[kind] = t
	return t
}

// versionsOf returns the versions in the topic of a build's kind. Unless confirmed is set, they may include some whose
// events were removed before this process started.
func (x *versionIndex) versionsOf(ctx context.Context, k *KindConfig, confirmed bool) (versionSet, error) {
	ctx, cancel := context.WithTimeout(ctx, versionWaitTimeout)
	defer cancel()
	for {
		t := x.forKind(k.Name)
		s := t.scan(confirmed)
		err := s.step(ctx, x.log, k.Name)
		r := s.result()
		t.declareBuild(k.Events, k.Ignored)
		for v := range r.seen {
			if k.canLoad([]byte(v.typ), v.version) { // a migration may name the type
				t.declare(v.typ)
			}
		}
		x.wakeUp()
		if err != nil && ctx.Err() != nil {
			return nil, errStillScanning(k.Name, r.events)
		}
		if !errors.Is(err, ErrMoreEvents) {
			return r.seen, err
		}
	}
}

func errStillScanning(kind string, events uint64) error {
	return errs.New(errs.Unavailable, "still scanning the events of entity kind %s to find out which schema versions "+
		"the handler must read (%d so far); attach again shortly", kind, events).
		With("reason", reasonScanning).With("kind", kind).With("events", strconv.FormatUint(events, 10))
}

func (x *versionIndex) wakeUp() {
	select {
	case x.wake <- struct{}{}:
	default:
	}
}

// run advances and saves the scans until ctx is done. It includes the kinds that only other nodes serve, because their
// handlers may move here.
func (x *versionIndex) run(ctx context.Context, handlers *directory) {
	tick := time.NewTicker(versionScanInterval)
	defer tick.Stop()
	for isDue := false; ctx.Err() == nil; {
		fleets := handlers.current.Load()
		for kind, f := range fleets.byKind {
			for _, p := range f.profiles {
				if p.Events != nil {
					x.forKind(kind).declareBuild(p.Events, p.Ignored)
				}
			}
		}
		x.advanceAll(ctx, isDue)
		isDue = false
		select {
		case <-tick.C:
			isDue = true
		case <-fleets.changed:
		case <-x.wake:
		case <-ctx.Done():
		}
	}
	final, cancel := context.WithTimeout(context.WithoutCancel(ctx), finalScanTimeout)
	defer cancel()
	x.advanceAll(final, true)
}

// advanceAll takes one step of each scan that is behind or, if isDue is set, of every scan. It saves the results.
func (x *versionIndex) advanceAll(ctx context.Context, isDue bool) {
	x.mu.Lock()
	kinds := slices.Sorted(maps.Keys(x.kinds))
	x.mu.Unlock()
	for _, kind := range kinds {
		x.advance(ctx, x.forKind(kind), isDue)
	}
}

func (x *versionIndex) advance(ctx context.Context, t *topicVersions, isDue bool) {
	for _, s := range t.openScans() {
		if !isDue && !s.result().isBehind {
			continue
		}
		err := s.step(ctx, x.log, t.kind) // a failure is retried when it is due, and reported by the next check
		if errs.CodeOf(err) == errs.NotFound {
			x.remove(t)
			return
		}
		if errors.Is(err, ErrMoreEvents) {
			x.wakeUp()
		}
	}
	if t.scan(false).result().isBehind {
		x.inheritFromPeers(ctx, t)
	}
	if saved := t.export(); saved.Position != "" && saved.Position != t.savedPosition && !t.created.IsZero() {
		x.cfg.Cache.Store(t.fileName(), saved)
		t.savedPosition = saved.Position
	}
}

func (x *versionIndex) inheritFromPeers(ctx context.Context, t *topicVersions) {
	if x.cfg.PeerVersions == nil {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, peerVersionsTimeout)
	defer cancel()
	for _, saved := range x.cfg.PeerVersions(ctx, t.kind) {
		t.inherit(saved)
	}
}

// remove discards the scans of a topic that does not exist.
func (x *versionIndex) remove(t *topicVersions) {
	x.mu.Lock()
	defer x.mu.Unlock()
	if x.kinds[t.kind] == t {
		delete(x.kinds, t.kind)
		x.cfg.Cache.Remove(t.fileName())
	}
}

// SavedVersions returns this node's result for a peer's Config.PeerVersions.
func (d *Dispatcher) SavedVersions(kind string) SavedVersions {
	return d.versions.forKind(kind).export()
}
