package candidate

import (
	"slices"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
)

// StartBuild implements gesta.v1.Builds. It applies nothing, and never reports that the build is ready.
func (s *Server) StartBuild(q *gestav1.StartBuildRequest, stream gestav1.Builds_StartBuildServer) error {
	if q.Declaration == nil {
		return status.Error(codes.InvalidArgument, "declaration is missing")
	}
	s.declare(q.Declaration)
	if err := stream.Send(&gestav1.StartBuildResponse{Rehearsal: true}); err != nil {
		return err
	}
	<-stream.Context().Done()
	return nil
}

func (s *Server) declare(d *gestav1.BuildDeclaration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	isEqual := func(known *gestav1.BuildDeclaration) bool { return proto.Equal(known, d) }
	if !slices.ContainsFunc(s.declarations, isEqual) {
		s.declarations = append(s.declarations, d)
		s.notify()
	}
}

// Declarations returns the distinct builds that the program has started, in that order.
func (s *Server) Declarations() []*gestav1.BuildDeclaration {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Clone(s.declarations)
}

// hasArrived reports whether the program has attached or started, and has attached every kind that it has announced.
// The caller must hold s.mu.
func (s *Server) hasArrived() bool {
	isMissing := func(k *gestav1.EntityKind) bool { return s.hellos[k.Name] == nil }
	for _, d := range s.declarations {
		if d.Serves && slices.ContainsFunc(d.Kinds, isMissing) {
			return false
		}
	}
	return len(s.hellos) > 0 || len(s.declarations) > 0
}
