package login

import (
	"context"
	"crypto/pbkdf2"
	"crypto/sha256"
	"encoding/hex"
	"sync"
	"time"

	"github.com/gesta-db/gesta/internal/peer"
)

const (
	// retention is how long the state of an unused credential is kept. It exceeds every retry delay.
	retention = time.Hour
	// peerTimeout limits how long an unresponsive peer delays a login.
	peerTimeout = time.Second
	// idIterations makes it as expensive to guess a password from an ID as from a SCRAM exchange.
	idIterations = 4096
)

// Credential is everything that determines whether a server accepts a login.
type Credential struct {
	// Account identifies the server and the user, and Secret holds the password or token.
	Account, Secret string
}

// id returns the name by which nodes refer to the credential.
func (c Credential) id() string {
	salt := sha256.Sum256([]byte(c.Account))
	key, _ := pbkdf2.Key(sha256.New, c.Secret, salt[:], idIterations, 16) // fails only for invalid lengths
	return hex.EncodeToString(key)
}

// Registry holds the login states of a node. It is safe for concurrent use.
type Registry struct {
	mu        sync.Mutex
	others    peer.Broadcaster // nil before Join
	threshold time.Duration
	entries   map[Credential]*entry
	byID      map[string]*entry
}

// entry is a credential's state and turn. Registry.mu guards it.
type entry struct {
	state
	id          string
	usedAt      time.Time
	acceptedAt  time.Time // the last successful login of this node
	consultedAt time.Time // when the peers last agreed to a login
	turn        *Attempt  // nil if no login is in progress
}

// NewRegistry returns the registry of a node without peers.
func NewRegistry() *Registry {
	return &Registry{threshold: time.Minute, entries: map[Credential]*entry{}, byID: map[string]*entry{}}
}

// Join empties the registry, and connects it to the peers of a node that is starting. threshold is the node's stall
// threshold.
func (r *Registry) Join(mux *peer.Mux, others peer.Broadcaster, threshold time.Duration) {
	methodExchange.Handle(mux, r.serveExchange)
	r.mu.Lock()
	defer r.mu.Unlock()
	r.others, r.threshold = others, threshold
	clear(r.entries)
	clear(r.byID)
}

// update calls f with a credential's entry while the registry is locked.
func (r *Registry) update(c Credential, f func(*entry)) {
	r.mu.Lock()
	defer r.mu.Unlock()
	e := r.entries[c]
	if e == nil {
		r.evict()
		e = &entry{id: c.id(), state: state{threshold: r.threshold, roles: map[*Watch]role{}}}
		r.entries[c], r.byID[e.id] = e, e
	}
	e.usedAt = time.Now()
	f(e)
}

// evict drops the entries of unused credentials, such as expired tokens.
func (r *Registry) evict() {
	for c, e := range r.entries {
		if len(e.roles) == 0 && time.Since(e.usedAt) > retention {
			delete(r.entries, c)
			delete(r.byID, e.id)
		}
	}
}

// report is one node's knowledge of a credential.
type report struct {
	ID      string
	Verdict verdict
	// Age is the time since the verdict, which does not depend on the nodes' clocks.
	Age time.Duration
	// Claimed is set while the node logs in, or asks its peers for the turn.
	Claimed bool
	// SinceAccepted is the time since the node's last successful login.
	SinceAccepted time.Duration
}

var methodExchange = peer.NewMethod[report, report]("logins.exchange")

func (e *entry) report() report {
	claimed := e.turn != nil && e.turn.claimed && time.Now().Before(e.turn.expires)
	return report{
		ID: e.id, Verdict: e.shared, Age: time.Since(e.shared.at), Claimed: claimed, SinceAccepted: time.Since(e.acceptedAt),
	}
}

func (e *entry) receive(r report) {
	r.Verdict.at = time.Now().Add(-r.Age)
	e.merge(r.Verdict)
}

// serveExchange merges a peer's report, and returns this node's.
func (r *Registry) serveExchange(_ context.Context, theirs report) (report, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	e := r.byID[theirs.ID]
	if e == nil { // this node asks its peers before its first login
		return report{}, nil
	}
	e.receive(theirs)
	return e.report(), nil
}

// exchange sends this node's report to the peers, and merges and returns theirs.
func (r *Registry) exchange(ctx context.Context, c Credential) []report {
	var ours report
	var others peer.Broadcaster
	r.update(c, func(e *entry) { ours, others = e.report(), r.others })
	if others == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, peerTimeout)
	defer cancel()
	all := methodExchange.Collect(ctx, others, ours)
	for _, theirs := range all {
		r.update(c, func(e *entry) { e.receive(theirs) })
	}
	return all
}
