package candidate

import (
	"context"
	"errors"
	"iter"
	"maps"
	"math"
	"net"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/keepalive"
	"google.golang.org/grpc/status"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/base/limits"
	"github.com/gesta-db/gesta/internal/entity"
)

// maxAttempts limits how often a task is sent. A handler on a busy machine can miss a health check and reconnect.
const maxAttempts = 3

// Server accepts the attachments of a program, which has one for each of its services and worker processes.
type Server struct {
	gestav1.UnimplementedRuntimeServer
	gestav1.UnimplementedBuildsServer
	grpc       *grpc.Server
	timeout    time.Duration
	fail       context.CancelCauseFunc
	lastTaskID atomic.Uint64

	mu           sync.Mutex
	hellos       map[string]*gestav1.Hello // by kind
	attached     []*attachment
	declarations []*gestav1.BuildDeclaration
	changed      chan struct{}   // closed and replaced when a handler attaches or a build starts
	folding      map[string]bool // the entities with a task in flight
}

// Serve accepts a candidate on l until Stop is called. The other parameters are those of Start.
func Serve(l net.Listener, timeout time.Duration, fail context.CancelCauseFunc) *Server {
	s := &Server{
		timeout: timeout, fail: fail,
		hellos: map[string]*gestav1.Hello{}, changed: make(chan struct{}), folding: map[string]bool{},
	}
	s.grpc = grpc.NewServer(
		grpc.MaxRecvMsgSize(math.MaxInt32), // the real server's limit for states is configurable
		grpc.KeepaliveEnforcementPolicy(keepalive.EnforcementPolicy{MinTime: time.Second, PermitWithoutStream: true}),
		grpc.UnknownServiceHandler(func(any, grpc.ServerStream) error {
			return status.Error(codes.Unimplemented, "a rehearsal only accepts handlers; "+
				"make other calls after start, or skip them if GESTA_REHEARSAL is set")
		}),
	)
	gestav1.RegisterRuntimeServer(s.grpc, s)
	gestav1.RegisterBuildsServer(s.grpc, s)
	go func() { _ = s.grpc.Serve(l) }() // returns on Stop
	return s
}

// Stop closes the listener and all connections.
func (s *Server) Stop() { s.grpc.Stop() }

// Attach implements gesta.v1.Runtime.
func (s *Server) Attach(stream gestav1.Runtime_AttachServer) error {
	first, err := stream.Recv()
	if err != nil {
		return err
	}
	lim := limits.Default()
	if _, err := entity.ReadHello(first.Hello, &lim); err != nil {
		s.fail(errs.New(errs.Internal, "a server would refuse the candidate: %w", err))
		return status.Error(codes.InvalidArgument, err.Error())
	}
	welcome := &gestav1.Welcome{Protocol: entity.Protocol, NodeId: "rehearsal", Process: "candidate"}
	welcome.Limits = &gestav1.HandlerLimits{
		EventBytes: uint64(lim.EventBytes), CommitBytes: uint64(lim.CommitBytes), CommitEvents: uint32(lim.CommitEvents),
		StateBytes: uint64(lim.StateBytes), ReplyBytes: uint64(lim.ReplyBytes),
	}
	if err := stream.Send(&gestav1.ServerFrame{Welcome: welcome}); err != nil {
		return err
	}
	a := newAttachment(first.Hello, s.timeout)
	s.add(a)
	return a.serve(stream)
}

func (s *Server) add(a *attachment) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.attached = append(slices.DeleteFunc(s.attached, (*attachment).hasEnded), a)
	for _, k := range a.hello.Kinds {
		s.hellos[k.Name] = a.hello
	}
	s.notify()
}

// notify wakes the callers of await. The caller must hold s.mu.
func (s *Server) notify() {
	close(s.changed)
	s.changed = make(chan struct{})
}

// await waits until done returns true or the timeout expires. It calls done with s.mu held.
func (s *Server) await(ctx context.Context, timeout time.Duration, done func() bool) error {
	expired := time.After(timeout)
	for {
		s.mu.Lock()
		ok := done()
		changed := s.changed
		s.mu.Unlock()
		if ok {
			return nil
		}
		select {
		case <-changed:
		case <-expired:
			return nil
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
}

// Kinds returns the Hello of each kind that has attached. It waits up to timeout for the expected ones, and fails if
// the program has not arrived. The result is empty for a started build that serves nothing.
func (s *Server) Kinds(ctx context.Context, expected []string, timeout time.Duration) (map[string]*gestav1.Hello, error) {
	deadline := time.Now().Add(s.timeout)
	err := s.await(ctx, timeout, func() bool {
		return !slices.ContainsFunc(expected, func(kind string) bool { return s.hellos[kind] == nil })
	})
	if err != nil {
		return nil, err
	}
	var hellos map[string]*gestav1.Hello
	var hasArrived bool
	err = s.await(ctx, time.Until(deadline), func() bool {
		hellos = maps.Clone(s.hellos)
		hasArrived = s.hasArrived()
		return hasArrived
	})
	if err == nil && !hasArrived {
		err = errs.New(errs.Internal, "the candidate did not attach within %v; "+
			"make it connect to GESTA_ADDR without TLS, or increase --candidate-timeout", s.timeout)
	}
	return hellos, err
}

// Fold sends the parts of an entity's task, and returns the result. If the candidate reconnects, it iterates again.
func (s *Server) Fold(ctx context.Context, kind, key string, parts iter.Seq2[*gestav1.Task, error]) (*gestav1.Result, error) {
	name := kind + "/" + key
	s.mu.Lock()
	s.folding[name] = true
	s.mu.Unlock()
	defer func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		delete(s.folding, name)
	}()
	for range maxAttempts {
		a, err := s.attachmentFor(ctx, kind)
		if err != nil {
			return nil, err
		}
		if a == nil {
			break
		}
		r, err := a.fold(ctx, s.lastTaskID.Add(1), parts)
		if errors.Is(err, errTimeout) {
			return nil, errs.New(errs.Internal, "the candidate did not respond for %v%s; "+
				"check fold for an endless loop, or increase --candidate-timeout", s.timeout, s.describeInterrupted())
		}
		if !errors.Is(err, errDetached) {
			return r, err
		}
	}
	return nil, errs.New(errs.Internal, "the candidate disconnected%s; check whether fold crashes it", s.describeInterrupted())
}

// attachmentFor waits for an attachment that serves a kind. It returns nil after the timeout.
func (s *Server) attachmentFor(ctx context.Context, kind string) (found *attachment, err error) {
	err = s.await(ctx, s.timeout, func() bool {
		for _, a := range s.attached {
			if a.serves(kind) && !a.hasEnded() {
				found = a
			}
		}
		return found != nil
	})
	return found, err
}

// describeInterrupted returns a clause that names the entities in flight, or nothing if there are none.
func (s *Server) describeInterrupted() string {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.folding) == 0 {
		return ""
	}
	return " while folding " + strings.Join(slices.Sorted(maps.Keys(s.folding)), ", ")
}
