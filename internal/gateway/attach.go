package gateway

import (
	"context"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/entity"
)

// Attach registers a handler for the kinds in hello. The handler is detached when ctx ends or when the caller loses a
// permission that it needs.
func (es *entityService) Attach(ctx context.Context, caller Caller, hello *gestav1.Hello, h entity.Handler) (*entity.Attached, *gestav1.Welcome, error) {
	return es.AttachWithTicket(ctx, caller, hello, nil, h)
}

// AttachWithTicket is like Attach, but registers a secondary attachment unless ticket is nil.
func (es *entityService) AttachWithTicket(
	ctx context.Context, caller Caller, hello *gestav1.Hello, ticket []byte, h entity.Handler,
) (*entity.Attached, *gestav1.Welcome, error) {
	if es.dispatcher == nil {
		return nil, nil, errNoEntities()
	}
	if err := es.admission.admit(); err != nil {
		return nil, nil, err
	}
	read, err := entity.ReadHello(hello, es.limits)
	if err != nil {
		return nil, nil, err
	}
	read.Ticket = ticket
	grants, err := es.grantKinds(caller, read.Kinds)
	if err != nil {
		return nil, nil, err
	}
	a, err := es.attach(ctx, read, h)
	if err != nil {
		releaseAll(grants)
		return nil, nil, err
	}
	if caller.Identity == nil || caller.Identity.Server { // this caller's permission cannot be revoked
		releaseAll(grants)
	} else {
		go es.watchGrants(ctx, caller, grants, a, h)
	}
	l := es.limits
	return a, &gestav1.Welcome{
		Protocol: entity.Protocol, NodeId: es.identity.NodeID, ClusterId: es.identity.ClusterID, ServerVersion: es.identity.Version, Process: a.Name,
		Limits: &gestav1.HandlerLimits{EventBytes: uint64(l.EventBytes), CommitBytes: uint64(l.CommitBytes), CommitEvents: uint32(l.CommitEvents), StateBytes: uint64(l.StateBytes), ReplyBytes: uint64(l.ReplyBytes)},
	}, nil
}

// attach registers an authorized handler, and informs the other nodes.
func (es *entityService) attach(ctx context.Context, hello *entity.Hello, h entity.Handler) (*entity.Attached, error) {
	if hello.Ticket == nil {
		if err := es.admitProcess(ctx, hello); err != nil {
			return nil, err
		}
	}
	a, err := es.dispatcher.Attach(ctx, hello, h)
	if err == nil && es.router.reports != nil {
		es.router.reports.push(ctx)
	}
	return a, err
}

// admitProcess prepares the cluster for a new process, unless another service already serves one of its kinds, or its
// start is not applied yet.
func (es *entityService) admitProcess(ctx context.Context, hello *entity.Hello) error {
	if err := es.router.checkService(ctx, hello); err != nil {
		return err
	}
	if hello.Started && es.starter != nil {
		if err := es.starter.AdmitHandler(ctx, hello); err != nil {
			return err
		}
	}
	kinds := hello.ActionKinds()
	if len(kinds) == 0 {
		return nil
	}
	if es.enableActions == nil {
		return errs.New(errs.Unsupported, "this node does not support actions; remove sends from the handler's kinds").With("field", "sends")
	}
	return es.enableActions(ctx, kinds)
}
