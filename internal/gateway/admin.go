package gateway

import (
	"context"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/admin"
	"github.com/gesta-db/gesta/internal/authz"
)

// Admin takes the servers of the admin API, before the first call comes: gestav1.RegisterClusterServer(g.Admin(), …). Their calls are
// allowed and bounded when they get them; admin.CallerOf tells them who asks.
func (g *Gateway) Admin() *admin.Servers { return &g.admin }

func (g *Gateway) openAdmin() {
	gestav1.RegisterTopicsServer(&g.admin, topicsServer{gate: g})
	gestav1.RegisterCursorsServer(&g.admin, cursorsServer{gate: g})
	gestav1.RegisterNodeServer(&g.admin, nodeServer{gate: g})
	if g.cluster != nil {
		gestav1.RegisterClusterServer(&g.admin, g.cluster)
	}
}

// Call answers a call of the admin API. One that waits, such as a consumer's, ends with the caller's right.
func (g *Gateway) Call(ctx context.Context, who Caller, c *admin.Call, request proto.Message) (proto.Message, error) {
	grant, err := g.auth.Grant(who, c.Needs, c.Topic(request))
	if err != nil {
		return nil, err
	}
	defer grant.Release()
	if err := boundPage(request); err != nil {
		return nil, err
	}
	if err := checkRequest(request); err != nil {
		return nil, err
	}
	ctx, end := grant.While(admin.WithCaller(ctx, who))
	defer end()
	answer, err := g.admin.Serve(ctx, c, request)
	if err != nil && grant.Err() != nil {
		return nil, grant.Err()
	}
	return answer, err
}

// Identify finds out who a caller is by what it has shown at a door.
func (g *Gateway) Identify(ctx context.Context, c authz.Credential) (*authz.Identity, error) {
	if g.who == nil {
		return &authz.Identity{Addr: c.Addr, Program: c.Program}, nil
	}
	return g.who.Identify(ctx, c)
}

// Allow says whether a caller may do something for which the gateway has no call.
func (g *Gateway) Allow(who Caller, action Action, topic []byte) error {
	return g.auth.Authorize(who, action, topic)
}

// Sees is Allow for what an answer leaves out when the caller may not see it.
func (g *Gateway) Sees(who Caller, action Action, topic []byte) bool {
	return g.auth.Sees(who, action, topic)
}

// Grant is Allow for a call that stays open: it ends when the grant does, and releases it.
func (g *Gateway) Grant(who Caller, action Action, topic []byte) (*authz.Grant, error) {
	return g.auth.Grant(who, action, topic)
}

// As returns a connection for the generated clients of the admin API: its calls are those of who.
func (g *Gateway) As(who Caller) admin.Conn {
	return func(ctx context.Context, c *admin.Call, request proto.Message) (proto.Message, error) {
		return g.Call(ctx, who, c, request)
	}
}

// boundPage bounds how many elements of a list are asked for, in a field `limit`, and sets the default.
func boundPage(request proto.Message) error {
	q, ok := request.(interface{ GetLimit() uint32 })
	if !ok {
		return nil
	}
	n, err := page(q.GetLimit())
	if err != nil {
		return err
	}
	m := request.ProtoReflect()
	m.Set(m.Descriptor().Fields().ByName("limit"), protoreflect.ValueOfUint32(uint32(n)))
	return nil
}
