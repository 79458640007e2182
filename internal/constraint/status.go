package constraint

import (
	"context"
	"slices"
	"time"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/text/suggest"
	"github.com/gesta-db/gesta/internal/health"
	"github.com/gesta-db/gesta/internal/peer"
	"github.com/gesta-db/gesta/internal/resource"
)

// The states of a constraint; see gesta.v1.ConstraintStatus.
const (
	Building = "building"
	Valid    = "valid"
	Violated = "violated"
	Unknown  = "unknown"
)

// statusTimeout limits the wait for the leader of a constraint's shard.
const statusTimeout = 3 * time.Second

var methodStatus = peer.NewMethod[*gestav1.ConstraintStatus, *gestav1.ConstraintStatus]("constraint.status")

// Server implements the Constraints service.
type Server struct {
	gestav1.UnimplementedConstraintsServer
	Service *Service
	// LeaderOf returns the node that leads a topic's shard.
	LeaderOf func(topic string) peer.Sender
	// MayRead reports whether the caller of a call may read a topic.
	MayRead func(ctx context.Context, topic string) bool
	// Warnings describes the conflicts between a constraint and the declared types.
	Warnings func(name string) []string
}

// ServePeers registers the request that ListConstraints sends to leaders.
func (s *Server) ServePeers(mux *peer.Mux) { methodStatus.Handle(mux, s.Service.status) }

// ListConstraints returns the status of one constraint or of all.
func (s *Server) ListConstraints(ctx context.Context, q *gestav1.ListConstraintsRequest) (*gestav1.ListConstraintsResponse, error) {
	if err := s.Service.store.Refresh(ctx); err != nil {
		return nil, err
	}
	all, _, _ := s.Service.store.Resources(resource.KindUnique)
	list := &gestav1.ListConstraintsResponse{}
	var names []string
	for _, r := range all {
		names = append(names, r.Name)
		if q.GetName() == "" || q.GetName() == r.Name {
			status := s.Status(ctx, &r)
			status.Warnings = s.Warnings(r.Name)
			list.Constraints = append(list.Constraints, status)
		}
	}
	if name := q.GetName(); name != "" && len(list.Constraints) == 0 {
		return nil, errs.New(errs.NotFound, "unique constraint %.128s not found%s", name, suggest.DidYouMean(name, names))
	}
	return list, nil
}

// Status returns the status of a constraint, without the keys that the caller may not read.
func (s *Server) Status(ctx context.Context, r *resource.Resource) *gestav1.ConstraintStatus {
	topic := resource.ManagedTopic(r.Kind, r.Version().Spec)
	unknown := &gestav1.ConstraintStatus{Name: r.Name, Topic: topic, State: Unknown}
	status, err := methodStatus.Send(ctx, s.LeaderOf(topic).WithTimeout(statusTimeout), unknown)
	if err != nil {
		unknown.Reason = "the leader of the topic's shard did not report: " + errs.As(err).Message
		return unknown
	}
	if !s.MayRead(ctx, topic) {
		status.FailedKeys = nil
		status.Duplicates = nil
	}
	return status
}

// status completes the status of a constraint whose shard this node leads.
func (s *Service) status(ctx context.Context, status *gestav1.ConstraintStatus) (*gestav1.ConstraintStatus, error) {
	if err := s.store.Refresh(ctx); err != nil {
		return nil, err
	}
	errStarting := errs.New(errs.Unavailable, "it has not loaded the constraint yet; retry")
	b := s.backfillOf(status.GetTopic())
	if b == nil {
		return nil, errStarting
	}
	set, progress, loaded := b.target()
	i := slices.IndexFunc(set.all(), func(c constraint) bool { return c.name == status.GetName() })
	if !loaded || i < 0 {
		return nil, errStarting
	}
	status.CheckedEntities = progress.Checked
	if !slices.Contains(progress.Built, set.constraints[i].version) {
		status.State = Building
		status.Reason = b.failureText(progress)
		if status.Reason != "" { // otherwise they have not been retried yet
			status.FailedEntities = uint64(len(progress.Failed))
			status.FailedKeys = progress.Failed[:min(len(progress.Failed), maxListed)]
		}
		return status, nil
	}
	groups, err := b.findDuplicates(ctx, set.constraints[i].prefix)
	status.State = Valid
	for _, keys := range groups {
		status.State = Violated
		status.Reason = "existing entities share a value; change, delete or erase all but one of each group"
		status.Duplicates = append(status.Duplicates, &gestav1.DuplicateGroup{Keys: keys})
	}
	return status, err
}

// failureText describes why the last step of the pass with the given progress failed, or returns "".
func (b *backfill) failureText(progress checkpoint) string {
	failure := b.recording.Err()
	b.mu.Lock()
	defer b.mu.Unlock()
	if failure == nil || (len(b.progress.Failed) > 0 && len(progress.Failed) == 0) { // a new pass is about to start
		return ""
	}
	return errs.As(failure).Message
}

// Problems is the health check that reports the constraints that are violated or that fail for some entities, in the
// shards that this node leads.
func (s *Service) Problems() (problems []health.Problem) {
	for topic := range s.current().sets {
		if b := s.backfillOf(topic); b != nil {
			problems = append(problems, b.problems()...)
		}
	}
	return problems
}

func (b *backfill) problems() (problems []health.Problem) {
	set, progress, _ := b.target()
	failure := b.failureText(progress)
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, c := range set.all() {
		switch isBuilt := slices.Contains(progress.Built, c.version); {
		case isBuilt && len(b.duplicates[c.prefix].groups) > 0:
			cause := "existing entities share a value of unique constraint " + c.name
			problems = append(problems, health.Problem{Code: health.UniqueViolated, Subject: c.name, Cause: cause})
		case !isBuilt && failure != "" && len(progress.Failed) > 0:
			problems = append(problems, stalledProblem(c.name, failure))
		}
	}
	return problems
}

// reportStall attributes a stall of the backfill to the constraints that wait for it, if any do.
func (b *backfill) reportStall(stall health.Problem) (problems []health.Problem) {
	set, progress, _ := b.target()
	for _, c := range set.all() {
		if !slices.Contains(progress.Built, c.version) {
			p := stalledProblem(c.name, stall.Cause)
			p.Since = stall.Since
			problems = append(problems, p)
		}
	}
	// A pass that only releases the values of a deleted constraint can wait for a handler indefinitely.
	awaitsHandler := set != nil && b.States.Basis(b.topic) == "" && errs.CodeOf(b.recording.Err()) == errs.Unavailable
	if len(problems) == 0 && !awaitsHandler {
		return []health.Problem{stall}
	}
	return problems
}

func stalledProblem(name, reason string) health.Problem {
	cause := "unique constraint " + name + " does not cover all existing entities yet: " + reason
	return health.Problem{Code: health.UniqueStalled, Subject: name, Cause: cause}
}
