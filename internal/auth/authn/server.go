package authn

import (
	"context"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"time"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/admin"
	"github.com/gesta-db/gesta/internal/authz"
	"github.com/gesta-db/gesta/internal/base/clock"
	"github.com/gesta-db/gesta/internal/peer"
	"github.com/gesta-db/gesta/internal/resource"
)

// Store persists tokens, blocks and rules. The meta group implements it.
type Store interface {
	// Refresh waits until every change committed on any node before the call is visible on this node.
	Refresh(ctx context.Context) error
	// Resources returns the resources of a kind. The channel is closed when they or the result of Access change.
	Resources(kind string) (all []resource.Resource, change uint64, changed <-chan struct{})
	Access() authz.State
	ChangeAccess(ctx context.Context, c authz.Change) error
}

// Issuers authenticates tokens from external OIDC issuers.
type Issuers interface {
	// Set replaces the configured issuers.
	Set(applied []resource.Resource)
	// Identify returns the identity for a token, without Addr and Program, and an ID that is unique to the token.
	// Errors are Unauthenticated or Unavailable. If wait is false, it does not wait for keys to be fetched.
	Identify(ctx context.Context, t authz.Token, wait bool) (caller *authz.Identity, id string, err error)
	// Tick must be called about once a second.
	Tick()
}

// Options configures a Server.
type Options struct {
	Store Store
	// StateLoaded reports whether this node has loaded the cluster's state.
	StateLoaded func() bool
	Enforcer    *authz.Enforcer
	Clock       clock.Clock
	// AdminTokenSource returns a description of the authentication method if the token is this node's admin token, and
	// "" otherwise.
	AdminTokenSource func(authz.Token) string
	// Issuers authenticates tokens that the cluster did not issue.
	Issuers Issuers
	// NodeID is this node's ID. CallPeers sends a request to all other members.
	NodeID    string
	CallPeers peer.Broadcaster
	// Restarted is set if the node has been restarted, and has therefore lost its record of earlier denials.
	Restarted bool
	// EnforcementBlockers returns this node's reasons against enabling enforced mode.
	EnforcementBlockers func() []string
	// MissingPeerCredentials returns the credentials that this node would lack to authenticate to its peers in enforced
	// mode, or "" if it has them. It may be nil.
	MissingPeerCredentials func() string
	// AuthorizeChange returns an error if the caller may not change access control. It also applies in permissive mode.
	AuthorizeChange func(caller admin.Caller) error
	// OnDenial receives the denials in enforced mode, aggregated by caller and minute.
	OnDenial func(authz.Denial)
	Logger   *slog.Logger
}

// Server authenticates callers and implements the Access service.
type Server struct {
	gestav1.UnimplementedAccessServer
	Options

	identities identityCache
	lookup     coalescer
	started    time.Time
	// updateMu is held while a policy is built and installed, so that an older policy never replaces a newer one.
	updateMu sync.Mutex
}

// New returns a Server. No policy is enforced until Update or Run is called.
func New(o Options) *Server { return &Server{Options: o, started: o.Clock.Now()} }

// tickInterval is how often credentials are checked for expiry.
const tickInterval = time.Second

// Run keeps the policy up to date, revokes grants with expired credentials, and reports denials until ctx ends.
func (s *Server) Run(ctx context.Context) {
	tick := time.NewTicker(tickInterval)
	defer tick.Stop()
	for {
		changed := s.Update()
		for again := true; again; {
			select {
			case <-ctx.Done():
				return
			case <-changed:
				again = false
			case <-tick.C:
				s.tick()
				again = !s.Enforcer.Policy().NotLoaded
			}
		}
	}
}

func (s *Server) tick() {
	s.Issuers.Tick()
	for _, r := range s.Enforcer.Tick(s.Clock.Now()) {
		if s.Enforcer.Policy().Enforced {
			s.OnDenial(r)
		}
	}
}

// workerTopics returns authz.PolicySpec.Workers. A Kafka-backed topic is operated as a source of the same name, unless
// a source with that name is declared.
func workerTopics(all []resource.Resource) map[string][]string {
	workers := map[string][]string{}
	var applied []resource.Resource
	for i := range all {
		switch r := &all[i]; r.Kind {
		case resource.KindSubscription, resource.KindSource:
			applied = append(applied, *r)
		case resource.KindTopic:
			if t, err := r.Topic(); err == nil && t.Kafka != nil {
				workers[authz.SourceTarget+r.Name] = []string{r.Name}
			}
		}
	}
	maps.Copy(workers, resource.WorkerTopics(applied))
	return workers
}

// Update installs the stored policy on this node. The returned channel is closed when the stored policy changes.
func (s *Server) Update() (changed <-chan struct{}) {
	s.updateMu.Lock()
	defer s.updateMu.Unlock()
	rules, _, changed := s.Store.Resources(resource.KindAccess)
	issuers, _, _ := s.Store.Resources(resource.KindIssuer)
	s.Issuers.Set(issuers)
	previous := s.Enforcer.Policy()
	spec := s.Store.Access().PolicySpec(resource.Rules(rules))
	spec.Issuers = resource.IssuerIDs(issuers)
	if slices.ContainsFunc(spec.Rules, func(r authz.Rule) bool { return r.LimitsOperate() }) {
		all, _, _ := s.Store.Resources("")
		spec.Workers = workerTopics(all)
	}
	p := authz.NewPolicy(spec)
	if p.NotLoaded = !s.StateLoaded(); p.Equal(previous) {
		return changed
	}
	s.logOvergrants(previous.Rules, p.Rules)
	s.Enforcer.Tick(s.Clock.Now())
	if s.Enforcer.Set(p); p.Enforced != previous.Enforced {
		s.Logger.Info("access control mode changed", "closed", p.Enforced)
	}
	return changed
}

// AwaitKnown waits, for a limited time, until a joining node has received the access-control state. After a timeout,
// startup continues and the node denies reads and writes until the state arrives.
func (s *Server) AwaitKnown(ctx context.Context, timeout time.Duration) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	tick := time.NewTicker(10 * time.Millisecond)
	defer tick.Stop()
	for !s.StateLoaded() {
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		}
	}
	s.Update()
}
