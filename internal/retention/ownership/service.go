package ownership

import (
	"cmp"
	"context"
	"crypto/rand"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/admin"
	"github.com/gesta-db/gesta/internal/authz"
	"github.com/gesta-db/gesta/internal/base/clock"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/limits"
	"github.com/gesta-db/gesta/internal/base/notice"
	"github.com/gesta-db/gesta/internal/base/retry"
	"github.com/gesta-db/gesta/internal/cluster/meta"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/filter"
	"github.com/gesta-db/gesta/internal/health"
	"github.com/gesta-db/gesta/internal/peer"
	"github.com/gesta-db/gesta/internal/resource"
	"github.com/gesta-db/gesta/internal/retention"
	"github.com/gesta-db/gesta/internal/retention/receipt"
	"github.com/gesta-db/gesta/internal/router"
)

const (
	// maxRequestIDs is the number of an owner's requests whose retries are recognized.
	maxRequestIDs = 16
	// finishTimeout is how long a request waits for the worker, and finishPollInterval how often it checks.
	finishTimeout      = 5 * time.Second
	finishPollInterval = 25 * time.Millisecond
)

// Eraser erases streams and events. retention.Erasures implements it.
type Eraser interface {
	Erase(context.Context, *gestav1.EraseRequest) (*gestav1.EraseResponse, error)
	Receipts(ctx context.Context, topic string, parts []receipt.Part, outputs []string) ([]*gestav1.Erasure, error)
	Deletions(ctx context.Context, topic string) (retention.Deletions, error)
	CopiesOf(ctx context.Context, topic string, erased bool) retention.Copies
	UpdatedViews(ctx context.Context, topic string, views []string, marks map[uint32]receipt.RemovalMark) []string
	SinkWarnings(topic string) []notice.Notice
	Unshipped(ctx context.Context, requested time.Time) ([]receipt.Holder, []notice.Notice)
	ExpediteTopic(ctx context.Context, topic string, now bool) (retention.Deletions, error)
	RescheduleCopies(ctx context.Context, topic string, keys []string) []receipt.Holder
	HasExternalSource(topic string) bool
	RewoundSources(topic string, restoring bool) []string
	PendingReimports(ctx context.Context, topic string, earlier []string) ([]string, error)
	CheckTopic(ctx context.Context, topic string) error
}

// Options holds the dependencies of a Service.
type Options struct {
	Meta     *meta.Meta
	Router   *router.Router
	Erasures Eraser
	Losses   retention.Losses
	Schemas  func() event.SchemaView
	// NewestRemoval returns a shard's newest removal, including every one that precedes the call.
	NewestRemoval func(ctx context.Context, shard uint32) (receipt.RemovalMark, error)
	Authorize     func(caller admin.Caller, action authz.Action, topic []byte) error
	CallPeers     peer.Broadcaster
	Limits        *limits.Limits
	Clock         clock.Clock
	Health        *health.Registry
	// TypeConflict describes how an entry conflicts with the declared types, as in "reads data.by, which…", or returns "".
	TypeConflict func(resource.OwnedTopic) string
}

// Service implements the gRPC service Owners. It works on any node.
type Service struct {
	gestav1.UnimplementedOwnersServer
	Options
	language func() *filter.Language
	wake     chan struct{}
	leader   atomic.Pointer[router.LeaderHandle] // nil unless this node leads the first shard
}

// New returns a Service. Requests are executed by RunOnLeader.
func New(o Options) *Service {
	language := sync.OnceValue(func() *filter.Language { return filter.NewValues(false) })
	return &Service{Options: o, language: language, wake: make(chan struct{}, 1)}
}

// EraseOwner stores a request to erase an owner's streams, or previews it.
func (s *Service) EraseOwner(ctx context.Context, q *gestav1.EraseOwnerRequest) (*gestav1.EraseOwnerResponse, error) {
	if err := cmp.Or(s.checkNames(q.GetOwnership(), q.GetOwner()), event.CheckID(q.GetId(), s.Limits)); err != nil {
		return nil, err
	}
	searches, err := s.authorizedSearches(ctx, q.GetOwnership())
	if err != nil {
		return nil, err
	}
	for _, one := range searches {
		if err := s.Erasures.CheckTopic(ctx, one.Topic); err != nil && errs.CodeOf(err) != errs.NotFound {
			return nil, err
		}
	}
	if q.GetDryRun() {
		preview, err := s.preview(ctx, q.GetOwnership(), q.GetOwner(), searches)
		return &gestav1.EraseOwnerResponse{Erasure: preview}, err
	}
	r, err := s.submit(ctx, q, searches)
	for errs.CodeOf(err) == errs.Conflict {
		r, err = s.submit(ctx, q, searches)
	}
	if err != nil {
		return nil, err
	}
	return &gestav1.EraseOwnerResponse{Erasure: s.receipt(ctx, s.awaitWorker(ctx, r))}, nil
}

// GetOwnerErasure returns an owner's receipt, even if the ownership has been deleted.
func (s *Service) GetOwnerErasure(
	ctx context.Context, q *gestav1.GetOwnerErasureRequest,
) (*gestav1.GetOwnerErasureResponse, error) {
	if err := s.checkNames(q.GetOwnership(), q.GetOwner()); err != nil {
		return nil, err
	}
	r, err := s.loadRecord(ctx, recordKey(q.GetOwnership(), q.GetOwner()))
	if err != nil {
		return nil, err
	}
	denial := s.authorize(ctx, r.Topics...)
	if r.revision > 0 && denial == nil {
		return &gestav1.GetOwnerErasureResponse{Erasure: s.receipt(ctx, r)}, nil
	}
	// The ownership's error comes first, so that a caller without permission does not learn who has been erased.
	_, err = s.authorizedSearches(ctx, q.GetOwnership())
	missing := errs.New(errs.NotFound, "no erasure is recorded for owner %s/%s; "+
		"if a restore has discarded the request, repeat it", q.GetOwnership(), q.GetOwner())
	return nil, cmp.Or[error](err, denial, missing.With("owner", q.GetOwner()))
}

func (s *Service) checkNames(ownership, owner string) error {
	if ownership == "" || strings.Contains(ownership, "/") || event.CheckKey(ownership, s.Limits) != nil {
		return errs.New(errs.Invalid, "%.80q is not the name of an ownership; see gesta get ownership", ownership).
			With("field", "ownership")
	}
	if owner == "" {
		return errs.New(errs.Invalid, "the owner's ID is required").With("field", "owner")
	}
	if err := event.CheckKey(owner, s.Limits); err != nil {
		return errs.New(errs.CodeOf(err), "the owner's ID must be a valid key: %v", err).With("field", "owner")
	}
	return nil
}

// authorizedSearches returns a search for each topic of an ownership, if the caller may erase them all.
func (s *Service) authorizedSearches(ctx context.Context, name string) (all []search, err error) {
	if err := s.Meta.Refresh(ctx); err != nil {
		return nil, err
	}
	r, exists := s.Meta.Resource(resource.KindOwnership, name)
	if !exists {
		return nil, errs.New(errs.NotFound, "ownership %s does not exist; apply a resource of kind ownership first", name).
			With("ownership", name)
	}
	body, err := resource.Parse(r.Kind, r.Version().Spec)
	if err != nil {
		return nil, err
	}
	for _, t := range body.(*resource.Ownership).Topics {
		if err := s.authorize(ctx, t.Topic); err != nil {
			return nil, err
		}
		all = append(all, search{OwnedTopic: t})
	}
	return all, nil
}

func (s *Service) authorize(ctx context.Context, topics ...string) error {
	for _, topic := range topics {
		if err := s.Authorize(admin.CallerOf(ctx), authz.Erase, []byte(topic)); err != nil {
			return err
		}
	}
	return nil
}

// submit stores a request, unless it is a duplicate, and returns the owner's record.
func (s *Service) submit(ctx context.Context, q *gestav1.EraseOwnerRequest, searches []search) (*record, error) {
	r, err := s.loadRecord(ctx, recordKey(q.GetOwnership(), q.GetOwner()))
	if err != nil {
		return nil, err
	}
	if err := s.authorize(ctx, r.Topics...); err != nil {
		return nil, err
	}
	if slices.Contains(r.IDs, q.GetId()) {
		return r, nil
	}
	if r.revision == 0 {
		r = &record{Ownership: q.GetOwnership(), Owner: q.GetOwner(), Series: rand.Text()}
	}
	if q.GetId() != "" {
		r.IDs = append(r.IDs[max(0, len(r.IDs)+1-maxRequestIDs):], q.GetId())
	}
	for _, one := range searches {
		if !slices.Contains(r.Topics, one.Topic) {
			r.Topics = append(r.Topics, one.Topic)
		}
	}
	now := q.GetNow() || (r.Request.Now && !r.Request.Finished) // a promised deadline is never postponed
	r.retainDeletions(searches)
	s.recordReimports(r, searches)
	r.Request = request{Time: s.Clock.Now().UTC(), Now: now, Searches: searches}
	if now {
		r.Request.Unscheduled = r.Stored
	}
	if s.Meta.AuditPolicy() != nil {
		r.Request.Subject = event.CallerOf(ctx).Subject
	}
	return r, s.sendToLeader(ctx, r)
}

// awaitWorker waits briefly until a request is finished, and returns the newest known record.
func (s *Service) awaitWorker(ctx context.Context, r *record) *record {
	ctx, cancel := withinDeadline(ctx, finishTimeout)
	defer cancel()
	for !r.Request.Finished && retry.Sleep(ctx, finishPollInterval) == nil {
		if newer, err := s.loadRecord(ctx, recordKey(r.Ownership, r.Owner)); err == nil {
			r = newer
		}
	}
	return r
}

// withinDeadline is like context.WithTimeout, but leaves half of the caller's time for the response.
func withinDeadline(ctx context.Context, timeout time.Duration) (context.Context, context.CancelFunc) {
	if deadline, limited := ctx.Deadline(); limited {
		timeout = min(timeout, time.Until(deadline)/2)
	}
	return context.WithTimeout(ctx, timeout)
}
