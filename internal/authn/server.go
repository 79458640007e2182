package authn

import (
	"context"
	"log/slog"
	"sync"
	"time"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/admin"
	"github.com/gesta-db/gesta/internal/authz"
	"github.com/gesta-db/gesta/internal/clock"
	"github.com/gesta-db/gesta/internal/resource"
)

// Store keeps tokens, blocks and rules; the meta group does.
type Store interface {
	// Refresh waits until what was changed anywhere before the call is seen here.
	Refresh(ctx context.Context) error
	// Declared lists the resources of a kind; the channel is closed when they, or what Access gives, are others.
	Declared(kind string) (all []resource.Resource, change uint64, changed <-chan struct{})
	Access() authz.State
	ChangeAccess(ctx context.Context, c authz.Change) error
}

// Issuers know whose the tokens of other issuers are.
type Issuers interface {
	// Set has what is declared hold.
	Set(declared []resource.Resource)
	// Identify gives the identity that a token proves, without where it comes from, and a text that tells the token from all others. The
	// error is unauthenticated, or unavailable. Without wait, nothing is waited for.
	Identify(ctx context.Context, t authz.Token, wait bool) (who *authz.Identity, id string, err error)
	// Tick is to be called every second or so.
	Tick()
}

// Answer is that of another node.
type Answer struct {
	Node string
	Body []byte
	Err  error
}

// Options is what a Server is made of.
type Options struct {
	Store Store
	// Known reports whether the state of the cluster has come here.
	Known func() bool
	Judge *authz.Judge
	Clock clock.Clock
	// Own says by what a token is that of this node's admin; empty: it is not.
	Own func(authz.Token) string
	// Issuers are those of other tokens than the cluster's own.
	Issuers Issuers
	// Self is this node's name; Others asks all other members the same, which answer by AnswerPeer.
	Self   string
	Others func(ctx context.Context, method string, body []byte) []Answer
	// Ran: this node ran before this process, and does not know whom it would have refused then.
	Ran bool
	// Obstacles says what of this node speaks against closing the cluster.
	Obstacles func() []string
	// Unproved says what this node lacks to prove itself to the others once the cluster is closed; empty: nothing. It may be nil.
	Unproved func() string
	// MayChange refuses a caller who may not say who may do what, also while the cluster is open.
	MayChange func(who admin.Caller) error
	// Refused hears what was refused in a closed cluster, gathered by caller and minute.
	Refused func(authz.Refusal)
	Logger  *slog.Logger
}

// Server is the service Access, and finds out who callers are.
type Server struct {
	gestav1.UnimplementedAccessServer
	Options

	known  identities
	lookup lookup
	began  time.Time
	// setting is held while a policy is made and set, so that an older one never takes the place of a newer.
	setting sync.Mutex
}

// New makes one. It holds callers to nothing before Update or Run.
func New(o Options) *Server { return &Server{Options: o, began: o.Clock.Now()} }

// tickEvery is how often it is looked whose time is over.
const tickEvery = time.Second

// Run keeps the policy as it is declared, ends what is over, and reports refusals, until ctx ends.
func (s *Server) Run(ctx context.Context) {
	tick := time.NewTicker(tickEvery)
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
				again = !s.Judge.Policy().Unknown
			}
		}
	}
}

func (s *Server) tick() {
	s.Issuers.Tick()
	for _, r := range s.Judge.Tick(s.Clock.Now()) {
		if s.Judge.Policy().Closed {
			s.Refused(r)
		}
	}
}

// Update has what is declared hold here. The channel is closed when that is something else.
func (s *Server) Update() (changed <-chan struct{}) {
	s.setting.Lock()
	defer s.setting.Unlock()
	rules, _, changed := s.Store.Declared(resource.KindAccess)
	issuers, _, _ := s.Store.Declared(resource.KindIssuer)
	s.Issuers.Set(issuers)
	was := s.Judge.Policy()
	facts := s.Store.Access().Facts(resource.Rules(rules))
	facts.Issuers = resource.IssuerIDs(issuers)
	p := authz.NewPolicy(facts)
	if p.Unknown = !s.Known(); p.Same(was) {
		return changed
	}
	s.logOvergrants(was.Rules, p.Rules)
	s.Judge.Tick(s.Clock.Now())
	if s.Judge.Set(p); p.Closed != was.Closed {
		s.Logger.Info("access control mode changed", "closed", p.Closed)
	}
	return changed
}
