package conformance

import (
	"context"
	"crypto/tls"
	"fmt"
	"net"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"google.golang.org/genproto/googleapis/rpc/errdetails"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/keepalive"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/peer"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/reflect/protoregistry"
	"google.golang.org/protobuf/types/dynamicpb"
	"google.golang.org/protobuf/types/known/durationpb"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
)

// scriptedMethods maps the method names in scripts to gRPC methods.
var scriptedMethods = map[string]string{
	"Append": gestav1.Log_Append_FullMethodName, "Read": gestav1.Log_Read_FullMethodName, "Head": gestav1.Log_Head_FullMethodName,
	"GetCursor": gestav1.Cursors_GetCursor_FullMethodName, "SetCursor": gestav1.Cursors_SetCursor_FullMethodName,
	"Execute": gestav1.Entities_Execute_FullMethodName, "State": gestav1.Entities_State_FullMethodName,
	"Delete": gestav1.Entities_Delete_FullMethodName, "Consume": gestav1.Subscriptions_Consume_FullMethodName,
	"Attach": gestav1.Runtime_Attach_FullMethodName, "Transact": gestav1.Entities_Transact_FullMethodName,
}

// scriptedClusterID is the cluster ID that the scripted servers report.
const scriptedClusterID = "cluster-1"

// scriptedCluster holds the servers of one script. They answer status calls themselves and queue all other requests.
type scriptedCluster struct {
	servers  map[string]*scriptedServer
	requests chan *request
	members  atomic.Pointer[[]*gestav1.ClusterNode] // the leader first; nil if each server is a single node
	running  sync.WaitGroup
}

// scriptedServer is one node of a scriptedCluster.
type scriptedServer struct {
	name     string
	cluster  *scriptedCluster
	listener *faultyListener
	grpc     *grpc.Server
	older    atomic.Bool // the node predates routing by command fields, and independent calls
}

// startCluster starts the servers. If secure is not nil, they use TLS.
func startCluster(listen func() (net.Listener, error), secure *tls.Config) (*scriptedCluster, error) {
	c := &scriptedCluster{servers: map[string]*scriptedServer{}, requests: make(chan *request, 1024)}
	for _, name := range serverNames {
		l, err := listen()
		if err != nil {
			c.close()
			return nil, err
		}
		s := &scriptedServer{name: name, cluster: c, listener: &faultyListener{Listener: l}}
		options := []grpc.ServerOption{
			grpc.UnknownServiceHandler(s.handle), grpc.MaxRecvMsgSize(maxLine),
			grpc.KeepaliveEnforcementPolicy(keepalive.EnforcementPolicy{MinTime: 5 * time.Second, PermitWithoutStream: true}),
		}
		if secure != nil {
			options = append(options, grpc.Creds(credentials.NewTLS(secure)))
		}
		s.grpc = grpc.NewServer(options...)
		c.servers[name] = s
		c.running.Go(func() { _ = s.grpc.Serve(s.listener) }) // returns on close
	}
	return c, nil
}

func (c *scriptedCluster) close() {
	for _, s := range c.servers {
		s.listener.setMode(true, false)
		s.listener.cut() // Stop would wait for the handshakes of silent connections
		s.grpc.Stop()
	}
	c.running.Wait()
}

func (s *scriptedServer) addr() string { return s.listener.Addr().String() }

// clusterStatus describes the cluster as a real node would.
func (s *scriptedServer) clusterStatus() *gestav1.ClusterStatusResponse {
	members := []*gestav1.ClusterNode{{NodeId: s.name, GrpcAddress: s.addr()}}
	if set := s.cluster.members.Load(); set != nil {
		members = *set
	}
	leader := members[0].GetNodeId()
	group := &gestav1.ClusterGroup{Shard: 1, Leader: leader, Settled: true}
	m := &gestav1.ClusterStatusResponse{ClusterId: scriptedClusterID, NodeId: s.name, Groups: []*gestav1.ClusterGroup{group}}
	for _, n := range members {
		role := "follower"
		if n.GetNodeId() == leader {
			role = "leader"
		}
		group.Voters = append(group.Voters, n.GetNodeId())
		m.Nodes = append(m.Nodes, &gestav1.ClusterNode{
			NodeId: n.GetNodeId(), GrpcAddress: n.GetGrpcAddress(), State: "ready", Connected: true,
			Replicas: []*gestav1.ClusterReplica{{Shard: 1, Term: 1, Leader: leader, Role: role}},
		})
	}
	return m
}

// handle serves a call of any method.
func (s *scriptedServer) handle(_ any, stream grpc.ServerStream) error {
	method, _ := grpc.MethodFromServerStream(stream)
	switch method {
	case gestav1.Cluster_Status_FullMethodName:
		return stream.SendMsg(s.clusterStatus())
	case gestav1.Node_Status_FullMethodName:
		return stream.SendMsg(&gestav1.StatusResponse{NodeId: s.name, ClusterId: scriptedClusterID, Ready: true, Uptime: durationpb.New(time.Hour)})
	}
	c := &serverCall{server: s, stream: stream, actions: make(chan action), ended: make(chan struct{})}
	independent := slices.Contains(metadata.ValueFromIncomingContext(stream.Context(), "gesta-calls"), "independent")
	if method == gestav1.Entities_ExecuteStream_FullMethodName && independent && !s.older.Load() {
		c.cancels = make(chan uint64, cap(s.cluster.requests))
		if err := stream.SetHeader(metadata.Pairs("gesta-calls", "independent")); err != nil {
			return err
		}
	}
	if method == gestav1.Log_AppendStream_FullMethodName || method == gestav1.Entities_ExecuteStream_FullMethodName {
		method, c.batched = strings.TrimSuffix(method, "Stream"), true
		if err := stream.SendHeader(metadata.Pairs("gesta-stream", "accepted")); err != nil {
			return err
		}
	}
	if method == gestav1.Runtime_Attach_FullMethodName && !s.older.Load() {
		if err := stream.SetHeader(metadata.Pairs("gesta-routing", "fields")); err != nil {
			return err
		}
	}
	c.name = method[strings.LastIndex(method, "/")+1:]
	if scriptedMethods[c.name] != method {
		return status.Errorf(codes.Unimplemented, "the conformance server does not implement %s", method)
	}
	d, err := protoregistry.GlobalFiles.FindDescriptorByName(protoreflect.FullName(strings.ReplaceAll(method[1:], "/", ".")))
	if err != nil {
		return err
	}
	c.method = d.(protoreflect.MethodDescriptor)
	return c.serve()
}

// serverCall is a gRPC call in progress. A call of AppendStream or ExecuteStream is presented to scripts as separate
// calls of Append or Execute, so that scripts apply to clients that use either.
type serverCall struct {
	server  *scriptedServer
	stream  grpc.ServerStream
	name    string // as in scripts
	method  protoreflect.MethodDescriptor
	batched bool
	cancels chan uint64 // the IDs of canceled calls; nil unless the calls are independent
	actions chan action
	ended   chan struct{}
}

// action is what a script does with a call: it sends a message, ends the call, or both.
type action struct {
	message proto.Message
	end     bool
	err     error // the status with which the call ends
}

// request is one message from the client.
type request struct {
	*serverCall
	message  proto.Message
	id       uint64 // the call_id in a batch
	deadline bool
}

// serve queues the call's requests and performs the script's actions.
func (c *serverCall) serve() error {
	defer close(c.ended)
	go c.receive()
	for {
		select {
		case <-c.stream.Context().Done(): // the server's deadline may pass before the client's
			return status.FromContextError(c.stream.Context().Err()).Err()
		case a := <-c.actions:
			if a.message != nil {
				if err := c.stream.SendMsg(a.message); err != nil {
					return err
				}
			}
			if a.end {
				return a.err
			}
		}
	}
}

func (c *serverCall) receive() {
	for {
		requests, err := c.next()
		if err != nil {
			return
		}
		for _, q := range requests {
			select {
			case c.server.cluster.requests <- q:
			case <-c.ended:
				return
			}
		}
	}
}

// next returns the requests in the client's next message.
func (c *serverCall) next() (requests []*request, err error) {
	switch {
	case !c.batched:
		_, deadline := c.stream.Context().Deadline()
		q := &request{serverCall: c, message: dynamicpb.NewMessage(c.method.Input()), deadline: deadline}
		return []*request{q}, c.stream.RecvMsg(q.message)
	case c.name == "Append":
		var batch gestav1.AppendStreamRequest
		err = c.stream.RecvMsg(&batch)
		for _, one := range batch.GetCalls() {
			requests = append(requests, &request{c, one.GetRequest(), one.GetCallId(), one.GetTimeout() != nil})
		}
	default:
		var batch gestav1.ExecuteStreamRequest
		err = c.stream.RecvMsg(&batch)
		for _, one := range batch.GetCalls() {
			if one.GetCancel() && c.cancels != nil {
				select {
				case c.cancels <- one.GetCallId():
				case <-c.ended:
				}
				continue
			}
			q := &request{c, one.GetRequest(), one.GetCallId(), one.GetTimeout() != nil}
			if one.GetTransaction() != nil {
				transact := *c
				transact.name = "Transact"
				q.serverCall = &transact
				q.message = one.GetTransaction()
			}
			requests = append(requests, q)
		}
	}
	return requests, err
}

// perform passes an action to the call. It does nothing if the call has ended.
func (c *serverCall) perform(ctx context.Context, a action) error {
	select {
	case c.actions <- a:
	case <-c.ended:
	case <-ctx.Done():
		return fmt.Errorf("the client does not receive the server's messages: %w", context.Cause(ctx))
	}
	return nil
}

// view returns the request as scripts see it.
func (q *request) view() map[string]any {
	v := toJSON(q.message)
	headers := map[string]any{}
	md, _ := metadata.FromIncomingContext(q.stream.Context())
	for name, values := range md {
		headers[name] = strings.Join(values, ", ")
	}
	v["headers"], v["deadline"] = headers, q.deadline
	if p, ok := peer.FromContext(q.stream.Context()); ok {
		if info, ok := p.AuthInfo.(credentials.TLSInfo); ok {
			v["certificate"] = info.State.PeerCertificates[0].Subject.CommonName
		}
	}
	return v
}

// String describes the request for an error message.
func (q *request) String() string {
	return fmt.Sprintf("%s on server %s: %s", q.name, q.server.name, abbreviate(q.view()))
}

// reply returns the action that sends the response described by object.
func (q *request) reply(object any) (action, error) {
	switch {
	case !q.batched:
		m := dynamicpb.NewMessage(q.method.Output())
		return action{message: m, end: !q.method.IsStreamingServer()}, fromJSON(object, m)
	case q.name == "Append":
		m := &gestav1.AppendResponse{}
		return q.appendReply(&gestav1.AppendReply{Outcome: &gestav1.AppendReply_Response{Response: m}}), fromJSON(object, m)
	case q.name == "Transact":
		m := &gestav1.TransactResponse{}
		return q.executeReply(&gestav1.ExecuteReply{Outcome: &gestav1.ExecuteReply_Transaction{Transaction: m}}), fromJSON(object, m)
	}
	m := &gestav1.ExecuteResponse{}
	return q.executeReply(&gestav1.ExecuteReply{Outcome: &gestav1.ExecuteReply_Response{Response: m}}), fromJSON(object, m)
}

// fail returns the action that reports a Gesta error.
func (q *request) fail(code string, details map[string]string) (action, error) {
	e := &gestav1.Error{Code: code, Message: "scripted " + code, Details: details}
	switch {
	case !q.batched:
		s, err := status.New(statusOf(code), e.GetMessage()).WithDetails(&errdetails.ErrorInfo{Domain: "gesta", Reason: code, Metadata: details})
		return action{end: true, err: s.Err()}, err
	case q.name == "Append":
		return q.appendReply(&gestav1.AppendReply{Outcome: &gestav1.AppendReply_Error{Error: e}}), nil
	}
	return q.executeReply(&gestav1.ExecuteReply{Outcome: &gestav1.ExecuteReply_Error{Error: e}}), nil
}

func (q *request) appendReply(r *gestav1.AppendReply) action {
	r.CallId = q.id
	return action{message: &gestav1.AppendStreamResponse{Replies: []*gestav1.AppendReply{r}}}
}

func (q *request) executeReply(r *gestav1.ExecuteReply) action {
	r.CallId = q.id
	return action{message: &gestav1.ExecuteStreamResponse{Replies: []*gestav1.ExecuteReply{r}}}
}

// statusOf returns the gRPC status that accompanies an error code, as in docs/reference/errors.md.
func statusOf(code string) codes.Code {
	switch code {
	case "invalid", "too_large":
		return codes.InvalidArgument
	case "unauthenticated":
		return codes.Unauthenticated
	case "forbidden":
		return codes.PermissionDenied
	case "not_found", "gone":
		return codes.NotFound
	case "exists":
		return codes.AlreadyExists
	case "conflict":
		return codes.Aborted
	case "rejected":
		return codes.FailedPrecondition
	case "busy", "no_space":
		return codes.ResourceExhausted
	case "trimmed":
		return codes.OutOfRange
	case "no_leader", "unavailable":
		return codes.Unavailable
	case "unknown_outcome":
		return codes.DeadlineExceeded
	case "corrupt":
		return codes.DataLoss
	case "unsupported":
		return codes.Unimplemented
	}
	return codes.Internal
}

// parseStatus parses the name of a gRPC status, such as UNAVAILABLE.
func parseStatus(name string) (code codes.Code, err error) {
	err = code.UnmarshalJSON([]byte(`"` + name + `"`))
	return code, err
}
