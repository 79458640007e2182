package entity

import (
	"crypto/sha256"
	"fmt"
	"sync"
	"time"
)

// SavedVersions is the result of a topic's scan, as the local cache and the peer protocol encode it. It includes every
// version that a handler has produced up to Position, and possibly some whose events are gone. It names only types that
// a build has declared, because any other could be data of an erased event.
type SavedVersions struct {
	Created  time.Time      `json:"created"` // of the topic
	Position string         `json:"position"`
	CaughtUp time.Time      `json:"caught_up"`
	Versions []savedVersion `json:"versions"`
}

type savedVersion struct {
	Type      string `json:"type"`
	Version   uint32 `json:"version"`
	ByHandler bool   `json:"by_handler"`
}

// topicVersions holds the scans of a kind's topic. It is safe for concurrent use.
type topicVersions struct {
	kind    string
	created time.Time

	mu      sync.Mutex
	current *versionScan
	// confirming, if not nil, reads the whole topic, and then replaces an inherited current scan. Meanwhile, that one
	// continues to admit the builds that read all its versions.
	confirming *versionScan
	declared   map[string]bool // the event types that may be saved

	savedPosition string // used only by the goroutine of versionIndex.run
}

// fileName returns the name in the local cache. File systems may ignore the case of a topic's name.
func (t *topicVersions) fileName() string {
	sum := sha256.Sum256([]byte(t.kind))
	return fmt.Sprintf("versions-%x", sum[:16])
}

// scan returns the scan that answers a check. With confirmed, it is not an inherited one.
func (t *topicVersions) scan(confirmed bool) *versionScan {
	t.mu.Lock()
	defer t.mu.Unlock()
	if !confirmed || !t.current.isInherited {
		return t.current
	}
	if t.confirming == nil {
		t.confirming = newVersionScan()
	}
	return t.confirming
}

// openScans promotes a confirming scan that has finished, and returns the scans that remain.
func (t *topicVersions) openScans() []*versionScan {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.confirming != nil {
		if t.confirming.result().caughtUp.IsZero() {
			return []*versionScan{t.current, t.confirming}
		}
		t.current, t.confirming = t.confirming, nil
		t.savedPosition = ""
	}
	return []*versionScan{t.current}
}

func (t *topicVersions) declare(typ string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.declared[typ] = true
}

func (t *topicVersions) declareBuild(events map[string]EventType, ignored map[string][]uint32) {
	for typ := range events {
		t.declare(typ)
	}
	for typ := range ignored {
		t.declare(typ)
	}
}

// inherit continues from a saved scan of the same topic, if that is more recent than the current one.
func (t *topicVersions) inherit(saved SavedVersions) {
	t.mu.Lock()
	defer t.mu.Unlock()
	own := t.current.result()
	// An inherited scan has no position once the log has rejected it. The peer may still have the same one.
	isNew := own.position == "" && !t.current.isInherited
	isAhead := isNew || saved.CaughtUp.After(own.caughtUp)
	if !isAhead || saved.Position == "" || !saved.Created.Equal(t.created) {
		return
	}
	s := newVersionScan()
	s.isInherited = true
	s.latest.position = saved.Position
	s.latest.caughtUp = saved.CaughtUp
	for _, v := range saved.Versions {
		s.latest.seen[eventVersion{v.Type, v.Version}] = v.ByHandler
		t.declared[v.Type] = true
	}
	t.current = s
}

// export returns the current result. It is zero if it would have to name a type that no build has declared.
func (t *topicVersions) export() SavedVersions {
	t.mu.Lock()
	defer t.mu.Unlock()
	r := t.current.result()
	saved := SavedVersions{Created: t.created, Position: r.position, CaughtUp: r.caughtUp}
	for v, byHandler := range r.seen {
		if t.declared[v.typ] {
			saved.Versions = append(saved.Versions, savedVersion{v.typ, v.version, byHandler})
		} else if byHandler {
			return SavedVersions{}
		}
	}
	return saved
}
