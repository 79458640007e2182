package constraint

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/resource"
)

// Store holds resources. The meta group implements it.
type Store interface {
	// Refresh waits until all changes that were committed before the call are visible on this node.
	Refresh(ctx context.Context) error
	ResourceVersion() uint64
	Resources(kind string) (all []resource.Resource, change uint64, changed <-chan struct{})
}

// Service holds a node's compiled constraints, and the backfills of the shards that it leads. It is safe for concurrent
// use.
type Service struct {
	store     Store
	compileMu sync.Mutex
	compiled  atomic.Pointer[catalog]
	backfills sync.Map // topic → *backfill
}

// catalog holds the constraints at one resource version, by topic.
type catalog struct {
	change    uint64
	resources map[string][]resource.Resource
	sets      map[string]*Set
}

// New returns the Service for the constraints in a store.
func New(store Store) *Service {
	s := &Service{store: store}
	s.compiled.Store(&catalog{})
	return s
}

// Of returns the current constraints of a topic.
func (s *Service) Of(topic string) *Set { return s.current().sets[topic] }

// current returns the catalog, and compiles the constraints that have changed.
func (s *Service) current() *catalog {
	if c := s.compiled.Load(); c.change == s.store.ResourceVersion() {
		return c
	}
	s.compileMu.Lock()
	defer s.compileMu.Unlock()
	all, change, _ := s.store.Resources(resource.KindUnique)
	all = slices.SortedFunc(slices.Values(all), func(a, b resource.Resource) int { return cmp.Compare(a.ID, b.ID) })
	was := s.compiled.Load()
	c := &catalog{change: change, resources: map[string][]resource.Resource{}, sets: map[string]*Set{}}
	for _, r := range all {
		topic := resource.ManagedTopic(r.Kind, r.Version().Spec)
		c.resources[topic] = append(c.resources[topic], r)
	}
	for topic, resources := range c.resources {
		c.sets[topic] = was.sets[topic]
		if !slices.EqualFunc(resources, was.resources[topic], isSameVersion) {
			c.sets[topic] = NewSet(resources...)
		}
	}
	s.compiled.Store(c)
	return c
}

func isSameVersion(a, b resource.Resource) bool {
	return a.ID == b.ID && a.Name == b.Name && a.Version().Change == b.Version().Change
}

// backfillOf returns the backfill of a topic, or nil unless it runs on this node.
func (s *Service) backfillOf(topic string) *backfill {
	found, _ := s.backfills.Load(topic)
	b, _ := found.(*backfill)
	return b
}

// Check extends the schema validation of a commit, which must have just run; see "The fence" in the package comment.
func (s *Service) Check(commit *event.Commit, checked *event.SchemaCheck) {
	sets := s.current().sets
	for i := 0; i < commit.NumChecked() && checked.Err == nil; i++ {
		a := commit.Checked(i)
		set := sets[string(a.Topic)]
		switch {
		case a.Claims == nil && (set == nil || len(a.Events) == 0 || a.Deletes()):
		case a.Claims == nil || a.Claims.Set != set.identity():
			checked.Err = event.ConstraintsChanged(a)
		case len(a.Events) > 0 && a.Expect.Revision > 0 && !s.backfillOf(set.topic).covers(set, a.Key):
			checked.Done = s.deferViolation(a, checked.Done)
		}
	}
}

// deferViolation returns a SchemaCheck.Done that turns a violation by an entity into a retry, and requests the entity's
// backfill. next may be nil.
func (s *Service) deferViolation(a *event.Append, next func(*event.Call)) func(*event.Call) {
	return func(call *event.Call) {
		if next != nil {
			next(call)
		}
		if !event.IsNotUnique(call.Err) {
			return
		}
		if details := errs.As(call.Err).Details; details["topic"] == string(a.Topic) && details["key"] == string(a.Key) {
			call.Err = event.ConstraintsChanged(a)
			s.backfillOf(string(a.Topic)).expedite(string(a.Key))
		}
	}
}
