package ownership

import (
	"context"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/peer"
	"github.com/gesta-db/gesta/internal/router"
)

// Only a shard's leader can write to a system topic, so other nodes send it their requests.

// submission is a record with a new request, and the revision that it replaces.
type submission struct {
	Record   record
	Revision uint64
}

var methodSubmit = peer.NewMethod[submission, peer.Empty]("owners/submit")

// ServePeers registers the handlers for other nodes' requests.
func (s *Service) ServePeers(mux *peer.Mux) { methodSubmit.Handle(mux, s.handleSubmit) }

func (s *Service) handleSubmit(ctx context.Context, q submission) (peer.Empty, error) {
	q.Record.revision = q.Revision
	err := s.save(ctx, &q.Record, nil)
	select {
	case s.wake <- struct{}{}:
	default:
	}
	return peer.Empty{}, err
}

// sendToLeader has the leader store a record and wake its worker.
func (s *Service) sendToLeader(ctx context.Context, r *record) error {
	q := submission{*r, r.revision}
	_, err := s.handleSubmit(ctx, q)
	if errs.CodeOf(err) != errs.NoLeader {
		return err
	}
	for _, result := range methodSubmit.Broadcast(ctx, s.CallPeers, q) {
		switch errs.CodeOf(result.Err) {
		case errs.NoLeader, errs.Unavailable:
		case errs.UnknownOutcome: // that node may be the leader, unless another one responds as such
			err = result.Err
		default:
			return result.Err
		}
	}
	return err
}

func errNoLeader() error {
	return errs.New(errs.NoLeader, "shard %d has no leader to store the erasure of an owner; retry", router.FirstShard)
}
