package gateway

import (
	"context"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/admin"
	"github.com/gesta-db/gesta/internal/authz"
	"github.com/gesta-db/gesta/internal/event"
)

// Admin returns the registry of admin API servers. Register servers before the first call arrives, for example with
// gestav1.RegisterClusterServer(g.Admin(), …). Requests reach a server already authorized and with their page size
// validated; admin.CallerOf returns the caller.
func (g *Gateway) Admin() *admin.Servers { return &g.admin }

// registerAdminServers registers the admin API services that this package implements.
func (g *Gateway) registerAdminServers(o *Options) {
	gestav1.RegisterTopicsServer(&g.admin, topicsServer{
		topics: &g.topicManager, log: o.Log, auth: o.Authorizer, limits: o.Limits, clock: o.Clock, retention: o.Retention,
		nodes: g.entityRouter.nodes,
	})
	gestav1.RegisterCursorsServer(&g.admin, cursorsServer{
		cursors: o.Cursors, catalog: o.Topics, log: o.Log, admission: &g.admission, auth: o.Authorizer,
	})
	if o.Entities != nil {
		gestav1.RegisterHandlersServer(&g.admin, handlersServer{
			entities: &g.entityService, router: &g.entityRouter, auth: o.Authorizer,
			self: o.Identity.NodeID, otherMembers: o.Entities.OtherMembers,
		})
	}
	gestav1.RegisterNodeServer(&g.admin, nodeServer{gateway: g, catalog: o.Topics, log: o.Log, clock: o.Clock})
}

// Call authorizes, audits and serves an admin API call. A blocking call, such as a consumer's pull, is canceled when
// the caller loses its permission.
func (g *Gateway) Call(ctx context.Context, caller Caller, c *admin.Call, request proto.Message) (proto.Message, error) {
	grant, err := g.auth.Grant(caller, c.Permission, c.Topic(request))
	if err != nil {
		return nil, err
	}
	defer grant.Release()
	if err := applyPageLimit(request); err != nil {
		return nil, err
	}
	ctx, end := grant.WithContext(admin.WithCaller(ctx, caller))
	defer end()
	response, err := g.Audit().Call(ctx, caller, c, request, func(ctx context.Context) (proto.Message, error) {
		return g.admin.Serve(event.WithCaller(ctx, event.Caller{Subject: caller.Subject()}), c, request)
	})
	if err != nil && grant.Err() != nil {
		return nil, grant.Err()
	}
	g.listener.adminCallDone(ctx, err)
	return response, g.disclose(ctx, caller, response, err)
}

// Identify authenticates the credentials that a caller presented to a server.
func (g *Gateway) Identify(ctx context.Context, c authz.Credential) (*authz.Identity, error) {
	if g.authenticator == nil {
		return &authz.Identity{Addr: c.Addr, Program: c.Program}, nil
	}
	identity, err := g.authenticator.Identify(ctx, c)
	if c.HasAuthorization() {
		g.listener.authenticationDone(ctx, err)
	}
	return identity, err
}

// Allow authorizes an action for which the gateway has no method of its own.
func (g *Gateway) Allow(caller Caller, action Action, topic []byte) error {
	return g.auth.Authorize(caller, action, topic)
}

// Sees reports whether the caller may perform the action. Use it instead of Allow to decide whether an item appears in
// a response.
func (g *Gateway) Sees(caller Caller, action Action, topic []byte) bool {
	return g.auth.IsAllowed(caller, action, topic)
}

// WouldAllow reports whether an action would be allowed in enforced mode.
func (g *Gateway) WouldAllow(caller Caller, action Action, topic []byte) bool {
	return g.auth.WouldAllow(caller, action, topic)
}

// Grant authorizes a long-lived call. The call must end when the grant is revoked, and must release the grant.
func (g *Gateway) Grant(caller Caller, action Action, topic []byte) (*authz.Grant, error) {
	return g.auth.Grant(caller, action, topic)
}

// AdminConn returns a connection for the generated admin API clients. Calls on it run as the given caller.
func (g *Gateway) AdminConn(caller Caller) admin.Conn {
	return func(ctx context.Context, c *admin.Call, request proto.Message) (proto.Message, error) {
		return g.Call(ctx, caller, c, request)
	}
}

// applyPageLimit validates the request's limit field, if it has one, and replaces zero with the default page size.
func applyPageLimit(request proto.Message) error {
	q, ok := request.(interface{ GetLimit() uint32 })
	if !ok {
		return nil
	}
	n, err := pageSize(q.GetLimit())
	if err != nil {
		return err
	}
	m := request.ProtoReflect()
	m.Set(m.Descriptor().Fields().ByName("limit"), protoreflect.ValueOfUint32(uint32(n)))
	return nil
}
