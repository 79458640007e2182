package grpc

import (
	"context"
	"errors"
	"io"
	"slices"
	"strings"
	"testing"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/reflect/protoregistry"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/admin"
	"github.com/gesta-db/gesta/internal/authz"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/limits"
	"github.com/gesta-db/gesta/internal/gateway"
	"github.com/gesta-db/gesta/internal/gateway/gatewaytest"
	"github.com/gesta-db/gesta/internal/server/rpc"
)

// requiredPermissions lists the permissions of the calls that are not in the admin API's table. A call in neither fails the test.
var requiredPermissions = map[string]authz.Action{
	gestav1.Log_Append_FullMethodName:             authz.Append,
	gestav1.Log_AppendStream_FullMethodName:       authz.Append,
	gestav1.Log_Read_FullMethodName:               authz.Read,
	gestav1.Log_Head_FullMethodName:               authz.Read,
	gestav1.Lookups_LookupStream_FullMethodName:   authz.Read,
	gestav1.Entities_Transact_FullMethodName:      authz.Execute,
	gestav1.Entities_Execute_FullMethodName:       authz.Execute,
	gestav1.Entities_ExecuteStream_FullMethodName: authz.Execute,
	gestav1.Entities_Delete_FullMethodName:        authz.Execute,
	gestav1.Entities_State_FullMethodName:         authz.Read,
	gestav1.Queries_Query_FullMethodName:          authz.Discover,
	gestav1.Builds_StartBuild_FullMethodName:      authz.Discover,
	gestav1.Runtime_Attach_FullMethodName:         authz.Serve,
	gestav1.Subscriptions_Consume_FullMethodName:  authz.Consume,
}

// requests holds valid requests for calls that validate before they authorize.
var requests = map[string]proto.Message{
	gestav1.Log_Append_FullMethodName:        request("orders", "k"),
	gestav1.Log_AppendStream_FullMethodName:  &gestav1.AppendStreamRequest{Calls: []*gestav1.AppendCall{{Request: request("orders", "k")}}},
	gestav1.Log_Read_FullMethodName:          &gestav1.ReadRequest{Scope: &gestav1.ReadRequest_Topic{Topic: "orders"}},
	gestav1.Log_Head_FullMethodName:          &gestav1.HeadRequest{Stream: &gestav1.StreamRef{Topic: "orders", Key: "k"}},
	gestav1.Entities_Transact_FullMethodName: &gestav1.TransactRequest{Commands: []*gestav1.TransactionCommand{{Kind: "orders", Key: "k", Command: "c"}}},
	gestav1.Entities_Execute_FullMethodName:  &gestav1.ExecuteRequest{Kind: "orders", Key: "k", Command: "c"},
	gestav1.Entities_ExecuteStream_FullMethodName: &gestav1.ExecuteStreamRequest{Calls: []*gestav1.ExecuteCall{
		{Request: &gestav1.ExecuteRequest{Kind: "orders", Key: "k", Command: "c"}}}},
	gestav1.Lookups_LookupStream_FullMethodName: &gestav1.LookupStreamRequest{Calls: []*gestav1.LookupCall{
		{Request: &gestav1.LookupCall_Read{Read: &gestav1.ReadRequest{Scope: &gestav1.ReadRequest_Topic{Topic: "orders"}}}}}},
	gestav1.Entities_Delete_FullMethodName:       &gestav1.DeleteRequest{Kind: "orders", Key: "k", Id: "i"},
	gestav1.Entities_State_FullMethodName:        &gestav1.StateRequest{Kind: "orders", Key: "k"},
	gestav1.Subscriptions_Consume_FullMethodName: &gestav1.ConsumeRequest{Name: "orders", Max: proto.Uint32(1)},
}

// permissionsByCall returns the required permission of each call in the gesta.v1 descriptors.
func permissionsByCall() map[string]authz.Action {
	all := map[string]authz.Action{}
	protoregistry.GlobalFiles.RangeFilesByPackage("gesta.v1", func(f protoreflect.FileDescriptor) bool {
		for i := range f.Services().Len() {
			s := f.Services().Get(i)
			for j := range s.Methods().Len() {
				name := "/" + string(s.FullName()) + "/" + string(s.Methods().Get(j).Name())
				if c := admin.CallOf(name); c != nil {
					all[name] = c.Permission
				} else {
					all[name] = requiredPermissions[name]
				}
			}
		}
		return true
	})
	return all
}

// roleAllows is the model: it reports whether a role, whose only rule grants one action on everything, has the needed
// permission. A role without a rule is an authenticated caller, and no role is an anonymous one.
func roleAllows(role string, needed authz.Action) bool {
	switch needed {
	case authz.GetIdentity:
		return true
	case authz.Discover:
		return role != "stranger"
	case authz.Describe:
		return slices.Contains([]string{"read", "append", "execute", "serve", "observe", "admin", "erase", "manage_views"}, role)
	case authz.ManageResources, authz.RebuildViews:
		return role == "manage_views" || role == "admin" || role == needed.String()
	case authz.UseCursors:
		return role == "read" || role == "admin"
	}
	return role == "admin" || role == needed.String()
}

// Each call is allowed for exactly the roles that have its permission.
func TestEveryCallAgainstEveryRole(t *testing.T) {
	roles := append(authz.Actions(), "known", "stranger")
	var rules []authz.Rule
	for _, name := range authz.Actions() {
		rule := authz.Rule{Name: name, Subjects: []string{"token:" + name}, Actions: []authz.Action{authz.ParseAction(name)}}
		if name != "operate" { // a scope would limit it
			rule.Topics, rule.Subscriptions = []string{"*"}, []string{"*"}
		}
		rules = append(rules, rule)
	}
	f := enforcedWithAllServices(t, gatewaytest.NewEnforcingGuard(rules...))
	for name, needed := range permissionsByCall() {
		if needed == 0 {
			// otherwise the server does not implement it
			if err := f.call(testContext(t), name); status.Code(err) != codes.Unimplemented {
				t.Errorf("no permission is defined for %s; add it to internal/admin/calls.go or to this test", name)
			}
			continue
		}
		for _, role := range roles {
			ctx := testContext(t)
			if role != "stranger" {
				ctx = withAuthorization(ctx, "Bearer "+role)
			}
			err := f.call(ctx, name)
			refused := errs.CodeOf(err) == errs.Forbidden || errs.CodeOf(err) == errs.Unauthenticated
			if refused == roleAllows(role, needed) {
				t.Errorf("%s by %s, which needs %s: %v", name, role, needed, err)
			}
		}
	}
}

// enforcedWithAllServices returns a fixture in enforced mode with every service. Allowed calls mostly find no data.
func enforcedWithAllServices(t *testing.T, guard *gatewaytest.Guard) *fixture {
	t.Helper()
	l := limits.Default()
	e := &remoteNode{received: make(chan string, 1000), release: make(chan struct{})}
	close(e.release)
	f := &fixture{shard: gatewaytest.NewShard(), topics: gatewaytest.NewTopics("orders"), limits: &l, served: make(chan error, 1)}
	f.gw = gateway.New(gateway.Options{
		Log: gatewaytest.Log(f.topics, f.shard), Topics: f.topics, Cursors: gatewaytest.NewCursors(), Limits: &l,
		Identity: gateway.Identity{NodeID: "n1", ClusterID: "c1", Version: "v1"}, Authorizer: guard, Authenticator: guard,
		Entities: &gateway.EntityOptions{Placement: e, Nodes: e},
	})
	t.Cleanup(func() { f.gw.CloseEntities(); e.tasks.Wait() })
	f.serve(t, Options{
		Attach: func(caller gateway.Caller, _ *Frames) error { return f.gw.Allow(caller, authz.Serve, []byte("orders")) },
		Consume: func(c *Consumer) error {
			_, err := c.Recv()
			return err
		},
	})
	return f
}

// call invokes a method with its entry in requests, or an empty request about orders, and returns the first response's
// error.
func (f *fixture) call(ctx context.Context, name string) error {
	d, err := protoregistry.GlobalFiles.FindDescriptorByName(protoreflect.FullName(strings.ReplaceAll(name[1:], "/", ".")))
	if err != nil {
		return err
	}
	method := d.(protoreflect.MethodDescriptor)
	q, resp := requests[name], newMessage(method.Output())
	if q == nil {
		q = newMessage(method.Input())
		for _, field := range []protoreflect.Name{"topic", "name"} {
			if f := method.Input().Fields().ByName(field); f != nil && f.Kind() == protoreflect.StringKind {
				q.ProtoReflect().Set(f, protoreflect.ValueOfString("orders"))
			}
		}
	}
	s, err := f.conn.NewStream(ctx, &grpc.StreamDesc{ClientStreams: true, ServerStreams: true}, name)
	if err == nil {
		err = errors.Join(s.SendMsg(q), s.CloseSend())
	}
	if err == nil || errors.Is(err, io.EOF) {
		err = s.RecvMsg(resp)
	}
	if err == nil || errors.Is(err, io.EOF) {
		return firstReplyError(resp)
	}
	if e, ok := rpc.FromStatus(err); ok {
		return e
	}
	return err
}

func newMessage(d protoreflect.MessageDescriptor) proto.Message {
	t, err := protoregistry.GlobalTypes.FindMessageByName(d.FullName())
	if err != nil {
		panic(err)
	}
	return t.New().Interface()
}

// firstReplyError returns the error of the first reply on a call stream.
func firstReplyError(resp proto.Message) error {
	var e *gestav1.Error
	switch a := resp.(type) {
	case *gestav1.AppendStreamResponse:
		e = a.GetReplies()[0].GetError()
	case *gestav1.LookupStreamResponse:
		e = a.GetReplies()[0].GetError()
	case *gestav1.ExecuteStreamResponse:
		e = a.GetReplies()[0].GetError()
	}
	if e == nil {
		return nil
	}
	return errs.New(errs.Code(e.GetCode()), "%s", e.GetMessage())
}
