package readside

import (
	"context"
	"errors"
	"sync"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/errs/wiretext"
	"github.com/gesta-db/gesta/internal/compat/chiefofstate/cospb"
	"github.com/gesta-db/gesta/internal/resource"
)

// management implements ReadSideManagerService. Its shard numbers are tags, which correspond to lanes.
type management struct {
	cospb.UnimplementedReadSideManagerServiceServer
	server  Registrar
	timeout time.Duration // per call; a cluster without a quorum does not respond, and clients may set no deadline
}

// managementTimeout bounds a management call. A pause waits for the sinks, and a skip waits for the current handler
// call.
const managementTimeout = 30 * time.Second

// errUnknownTag is the error that Chief of State returns for a tag that is out of range.
var errUnknownTag = status.Error(codes.Unknown, "Application error processing RPC")

func (m *management) subscriptions(ctx context.Context) gestav1.SubscriptionsClient {
	return gestav1.NewSubscriptionsClient(m.server.Gateway().AdminConn(m.server.Caller(ctx)))
}

// target is the read side or lane that a call addresses.
type target struct {
	found bool    // the read side is defined and enabled, and has the tag
	lane  *uint32 // nil means all lanes
	err   error   // set if found is false
}

// lookup resolves the target of a call. A nil tag selects all lanes.
func (m *management) lookup(ctx context.Context, id string, tag *uint64) (t target, err error) {
	resources := gestav1.NewResourcesClient(m.server.Gateway().AdminConn(m.server.Caller(ctx)))
	r, err := resources.GetResource(ctx, &gestav1.GetResourceRequest{Kind: resource.KindSubscription, Name: id})
	if err != nil && errs.CodeOf(err) != errs.NotFound {
		return t, internalError(err)
	}
	spec := parseReadSide(r.GetResource())
	switch {
	case err != nil || spec == nil || spec.Disabled:
		return target{err: status.Errorf(codes.Internal, "read side %q is not defined or not enabled", id)}, nil
	case tag == nil:
		return target{found: true}, nil
	case *tag >= uint64(spec.Lanes):
		return target{err: errUnknownTag}, nil
	}
	lane := uint32(*tag)
	return target{found: true, lane: &lane}, nil
}

// find is like lookup, but returns an error if the target does not exist.
func (m *management) find(ctx context.Context, id string, tag *uint64) (lane *uint32, err error) {
	t, err := m.lookup(ctx, id, tag)
	if err == nil {
		err = t.err
	}
	return t.lane, err
}

// internalError converts an error that has no Chief of State equivalent to INTERNAL.
func internalError(err error) error {
	if errors.Is(err, context.DeadlineExceeded) {
		return status.Error(codes.Internal, "timed out waiting for the cluster; see gesta status for the cause, and retry")
	}
	return status.Error(codes.Internal, errs.As(err).Message)
}

func (m *management) offsets(ctx context.Context, id string, tag *uint64) ([]*cospb.ReadSideOffset, error) {
	ctx, cancel := context.WithTimeout(ctx, m.timeout)
	defer cancel()
	lane, err := m.find(ctx, id, tag)
	if err != nil {
		return nil, err
	}
	list, err := m.subscriptions(ctx).ListSubscriptions(ctx, &gestav1.ListSubscriptionsRequest{Name: id, Lane: lane})
	if err != nil {
		return nil, internalError(err)
	}
	var all []*cospb.ReadSideOffset
	for _, l := range list.GetLanes() {
		if l.GetLagUnknown() && l.GetPosition() == "" { // no node has reported the lane, so its offset would appear as 0
			return nil, status.Errorf(codes.Internal, "the offsets of read side %q are unavailable because the shard has no reachable leader; retry", id)
		}
		all = append(all, &cospb.ReadSideOffset{ClusterShardNumber: uint64(l.GetLane()), Offset: l.GetNewestHandled()})
	}
	return all, nil
}

// GetLatestOffset returns the offsets of all tags.
func (m *management) GetLatestOffset(ctx context.Context, q *cospb.GetLatestOffsetRequest) (*cospb.GetLatestOffsetResponse, error) {
	all, err := m.offsets(ctx, q.GetReadSideId(), nil)
	return &cospb.GetLatestOffsetResponse{Offsets: all}, err
}

// GetLatestOffsetByShard returns the offset of one tag.
func (m *management) GetLatestOffsetByShard(ctx context.Context, q *cospb.GetLatestOffsetByShardRequest) (*cospb.GetLatestOffsetByShardResponse, error) {
	all, err := m.offsets(ctx, q.GetReadSideId(), &q.ClusterShardNumber)
	if err != nil || len(all) == 0 {
		return nil, err
	}
	return &cospb.GetLatestOffsetByShardResponse{Offsets: all[0]}, nil
}

func (m *management) restart(ctx context.Context, id string, tag *uint64) (bool, error) {
	ctx, cancel := context.WithTimeout(ctx, m.timeout)
	defer cancel()
	lane, err := m.find(ctx, id, tag)
	if err != nil {
		return false, err
	}
	_, err = m.subscriptions(ctx).RestartSubscription(ctx, &gestav1.RestartSubscriptionRequest{Name: id, From: "start", Lane: lane})
	if err != nil {
		return false, internalError(err)
	}
	return true, nil
}

// RestartReadSide redelivers all events.
func (m *management) RestartReadSide(ctx context.Context, q *cospb.RestartReadSideRequest) (*cospb.RestartReadSideResponse, error) {
	done, err := m.restart(ctx, q.GetReadSideId(), nil)
	return &cospb.RestartReadSideResponse{Successful: done}, err
}

// RestartReadSideByShard redelivers all events of one tag.
func (m *management) RestartReadSideByShard(ctx context.Context, q *cospb.RestartReadSideByShardRequest) (*cospb.RestartReadSideByShardResponse, error) {
	done, err := m.restart(ctx, q.GetReadSideId(), &q.ClusterShardNumber)
	return &cospb.RestartReadSideByShardResponse{Successful: done}, err
}

func (m *management) pause(ctx context.Context, id string, tag *uint64, paused bool) (bool, error) {
	ctx, cancel := context.WithTimeout(ctx, m.timeout)
	defer cancel()
	lane, err := m.find(ctx, id, tag)
	if err != nil {
		return false, err
	}
	_, err = m.subscriptions(ctx).PauseSubscription(ctx, &gestav1.PauseSubscriptionRequest{Name: id, Paused: paused, Lane: lane})
	if err != nil {
		return false, internalError(err)
	}
	return true, nil
}

// PauseReadSide pauses all tags.
func (m *management) PauseReadSide(ctx context.Context, q *cospb.PauseReadSideRequest) (*cospb.PauseReadSideResponse, error) {
	done, err := m.pause(ctx, q.GetReadSideId(), nil, true)
	return &cospb.PauseReadSideResponse{Successful: done}, err
}

// PauseReadSideByShard pauses one tag.
func (m *management) PauseReadSideByShard(ctx context.Context, q *cospb.PauseReadSideByShardRequest) (*cospb.PauseReadSideByShardResponse, error) {
	done, err := m.pause(ctx, q.GetReadSideId(), &q.ClusterShardNumber, true)
	return &cospb.PauseReadSideByShardResponse{Successful: done}, err
}

// ResumeReadSide resumes all tags.
func (m *management) ResumeReadSide(ctx context.Context, q *cospb.ResumeReadSideRequest) (*cospb.ResumeReadSideResponse, error) {
	done, err := m.pause(ctx, q.GetReadSideId(), nil, false)
	return &cospb.ResumeReadSideResponse{Successful: done}, err
}

// ResumeReadSideByShard resumes one tag.
func (m *management) ResumeReadSideByShard(ctx context.Context, q *cospb.ResumeReadSideByShardRequest) (*cospb.ResumeReadSideByShardResponse, error) {
	done, err := m.pause(ctx, q.GetReadSideId(), &q.ClusterShardNumber, false)
	return &cospb.ResumeReadSideByShardResponse{Successful: done}, err
}

// skip skips the failing event of each selected lane that has one, and waits for completion. As in Chief of State, an
// unknown read side or tag is not an error.
func (m *management) skip(ctx context.Context, id string, tag *uint64) (bool, error) {
	ctx, cancel := context.WithTimeout(ctx, m.timeout)
	defer cancel()
	t, err := m.lookup(ctx, id, tag)
	switch {
	case err != nil:
		return false, err
	case !t.found:
		return true, nil
	case t.lane != nil:
		return m.skipIn(ctx, id, *t.lane)
	}
	return m.skipAll(ctx, id)
}

// skipAll skips the events that the handler rejected. It ignores lanes whose handler is unreachable, because the event
// is not known to be at fault. An event that crashes the handler must be skipped by its tag.
func (m *management) skipAll(ctx context.Context, id string) (bool, error) {
	list, err := m.subscriptions(ctx).ListSubscriptions(ctx, &gestav1.ListSubscriptionsRequest{Name: id})
	if err != nil {
		return false, internalError(err)
	}
	failures := make([]error, len(list.GetLanes()))
	var asked sync.WaitGroup
	for i, l := range list.GetLanes() {
		if !wiretext.IsHandlerUnreachable(l.GetLastError()) {
			asked.Go(func() { _, failures[i] = m.skipIn(ctx, id, l.GetLane()) })
		}
	}
	asked.Wait()
	for _, err := range failures {
		if err != nil {
			return false, err
		}
	}
	return true, nil
}

func (m *management) skipIn(ctx context.Context, id string, lane uint32) (bool, error) {
	_, err := m.subscriptions(ctx).SkipEvent(ctx, &gestav1.SkipEventRequest{Name: id, Lane: &lane})
	if err != nil && errs.CodeOf(err) != errs.NotFound {
		return false, internalError(err)
	}
	return true, nil
}

// SkipOffset skips the failing event of every tag.
func (m *management) SkipOffset(ctx context.Context, q *cospb.SkipOffsetRequest) (*cospb.SkipOffsetResponse, error) {
	done, err := m.skip(ctx, q.GetReadSideId(), nil)
	return &cospb.SkipOffsetResponse{Successful: done}, err
}

// SkipOffsetByShard skips the failing event of one tag.
func (m *management) SkipOffsetByShard(ctx context.Context, q *cospb.SkipOffsetByShardRequest) (*cospb.SkipOffsetByShardResponse, error) {
	done, err := m.skip(ctx, q.GetReadSideId(), &q.ClusterShardNumber)
	return &cospb.SkipOffsetByShardResponse{Successful: done}, err
}
