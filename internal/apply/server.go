package apply

import (
	"context"

	"google.golang.org/protobuf/types/known/timestamppb"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/admin"
	"github.com/gesta-db/gesta/internal/authz"
	"github.com/gesta-db/gesta/internal/errs"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/resource"
)

// Store keeps what is declared; the meta group does.
type Store interface {
	// Refresh waits until what was changed anywhere before the call is seen here.
	Refresh(ctx context.Context) error
	// Declared lists a kind, or all, in the order of their names, and gives the number of the newest change.
	Declared(kind string) (all []resource.Resource, change uint64, changed <-chan struct{})
	Resource(kind, name string) (resource.Resource, bool)
	// Plan says what Declare would do now.
	Plan(a resource.Application) (effects []resource.Effect, change uint64, err error)
	Declare(ctx context.Context, a resource.Application) (effects []resource.Effect, change uint64, err error)
	Withdraw(ctx context.Context, kind, name string, expect *uint64) error
}

// Log is the events that there are.
type Log interface {
	// Shards lists the shards by their numbers.
	Shards() []uint32
	// Read reads them, wherever they are led.
	Read(ctx context.Context, spec event.ReadSpec) (event.Reader, error)
	// Topics yields the topics, with how many events they have.
	Topics(yield func(name string, events uint64) bool)
	// DeleteTopic deletes a topic that has no events.
	DeleteTopic(ctx context.Context, who admin.Caller, name string) error
}

// Options is what a Server is made of.
type Options struct {
	Store Store
	Log   Log
	// MayReach refuses a caller who may not declare what reaches another system.
	MayReach func(who admin.Caller) error
	// Judge looks at the rules of access as they will be, and gives what a person should know of those that are declared. It refuses what would
	// shut out who declares them, without force. Nil: nobody looks.
	Judge func(who admin.Caller, rules, declared []authz.Rule, force bool) (notes map[string][]string, err error)
	// Try opens a subscription's receiver, or what a source reads, here, and looks whether it would do. It gives what a
	// person should know although it works. The error is invalid for what the declaration says.
	// Events are read as by says; nil: as is declared now.
	Try func(ctx context.Context, r *resource.Resource, by event.Reading) (notes []string, err error)
	// RemoveSource has a source stand still, and drops what it has made in the other system.
	RemoveSource func(ctx context.Context, name string) error
	// Enter waits until a change of schemas is in the logs of the shards, and gives the positions from which on it holds, and the shards of which
	// that is not known. Nil: nobody waits.
	Enter func(ctx context.Context, change uint64) (from string, left []uint32)
	// Serves names the service that has a handler for a kind; empty: none has. Nil: nobody knows.
	Serves func(kind string) string
	// Writes names the state that the newest handler of a kind writes; empty: none is known. Nil: nobody knows.
	Writes func(kind string) (state string, version uint32)
	// Removes says what the rule of a topic would remove now. Nil: nobody knows.
	Removes func(ctx context.Context, topic string, k *resource.Keep) (Removal, error)
	// Taken waits a little until subscriptions and sources run as they are declared; nil: nobody waits.
	Taken func(ctx context.Context)
	// Self is this node's name among Nodes.
	Self  string
	Nodes Nodes
}

// Server is the service Resources.
type Server struct {
	gestav1.UnimplementedResourcesServer
	Options
	store Store
	log   Log
}

// New makes one.
func New(o Options) *Server { return &Server{Options: o, store: o.Store, log: o.Log} }

// ListResources lists what is declared.
func (s *Server) ListResources(ctx context.Context, q *gestav1.ListResourcesRequest) (*gestav1.ListResourcesResponse, error) {
	if q.GetKind() != "" {
		if err := resource.CheckKind(q.GetKind()); err != nil {
			return nil, err
		}
	}
	if err := s.store.Refresh(ctx); err != nil {
		return nil, err
	}
	all, change, _ := s.store.Declared(q.GetKind())
	list := &gestav1.ListResourcesResponse{Change: change}
	for i := range all {
		if resource.CheckName(all[i].Kind, all[i].Name) == nil { // others are the server's own, and cannot be declared again
			list.Resources = append(list.Resources, message(&all[i]))
		}
	}
	return list, nil
}

func message(r *resource.Resource) *gestav1.Resource {
	v := r.Version()
	return &gestav1.Resource{
		Kind: r.Kind, Name: r.Name, Change: v.Change, Time: timestamppb.New(v.Time), Actor: v.Actor, Paused: r.Paused,
		SpecJson: resource.Hide(r.Kind, v.Spec),
	}
}

// find gives a resource as the last change that was answered left it.
func (s *Server) find(ctx context.Context, kind, name string) (resource.Resource, error) {
	if err := resource.CheckKind(kind); err != nil {
		return resource.Resource{}, err
	}
	if err := s.store.Refresh(ctx); err != nil {
		return resource.Resource{}, err
	}
	r, ok := s.store.Resource(kind, name)
	if !ok {
		all, _, _ := s.store.Declared(kind)
		var names []string
		for i := range all {
			names = append(names, all[i].Name)
		}
		hint := resource.Nearest(name, names)
		if _, undeclared := s.topicsWith(nil)[name]; undeclared && kind == resource.KindTopic {
			hint = ": the topic was created implicitly by an append; see `gesta topics`"
		}
		return r, errs.New(errs.NotFound, "%s resource %s not found%s", kind, name, hint).With(kind, name)
	}
	return r, nil
}

// GetResource gives one.
func (s *Server) GetResource(ctx context.Context, q *gestav1.GetResourceRequest) (*gestav1.GetResourceResponse, error) {
	r, err := s.find(ctx, q.GetKind(), q.GetName())
	if err != nil {
		return nil, err
	}
	return &gestav1.GetResourceResponse{Resource: message(&r)}, nil
}

// ListResourceVersions lists the versions of one, the newest first.
func (s *Server) ListResourceVersions(ctx context.Context, q *gestav1.ListResourceVersionsRequest) (*gestav1.ListResourceVersionsResponse, error) {
	r, err := s.find(ctx, q.GetKind(), q.GetName())
	if err != nil {
		return nil, err
	}
	list := &gestav1.ListResourceVersionsResponse{}
	for i := len(r.Versions) - 1; i >= 0; i-- {
		v := &r.Versions[i]
		m := &gestav1.ResourceVersion{Change: v.Change, Time: timestamppb.New(v.Time), Actor: v.Actor, SpecJson: resource.Hide(r.Kind, v.Spec)}
		if i > 0 {
			m.Differences = differences(r.Kind, r.Versions[i-1].Spec, v.Spec)
		}
		list.Versions = append(list.Versions, m)
	}
	return list, nil
}

func differences(kind string, was, now []byte) (all []*gestav1.ResourceDifference) {
	for _, d := range resource.Differences(kind, was, now) {
		all = append(all, &gestav1.ResourceDifference{Field: d.Field, WasJson: d.Was, NowJson: d.Now})
	}
	return all
}

// DeleteResource forgets one.
func (s *Server) DeleteResource(ctx context.Context, q *gestav1.DeleteResourceRequest) (*gestav1.DeleteResourceResponse, error) {
	r, err := s.find(ctx, q.GetKind(), q.GetName())
	if err == nil && r.Kind == resource.KindSchema && !q.GetForce() {
		err = s.judgeDeletion(ctx, &r)
	}
	if err != nil {
		return nil, err
	}
	if q.GetKind() == resource.KindTopic { // its declaration goes with it
		return &gestav1.DeleteResourceResponse{}, s.log.DeleteTopic(ctx, admin.CallerOf(ctx), q.GetName())
	}
	if err := s.withoutRule(ctx, q); err != nil {
		return nil, err
	}
	if err := s.clear(ctx, q); err != nil {
		return nil, err
	}
	return &gestav1.DeleteResourceResponse{}, s.store.Withdraw(ctx, q.GetKind(), q.GetName(), q.Expect)
}

// clear drops what a resource that is to be deleted has made in another system.
func (s *Server) clear(ctx context.Context, q *gestav1.DeleteResourceRequest) error {
	_, change, _ := s.store.Declared(q.GetKind())
	if q.GetKind() != resource.KindSource || q.GetForce() || q.Expect != nil && q.GetExpect() != change {
		return nil
	}
	if err := s.RemoveSource(ctx, q.GetName()); err != nil {
		return errs.New(errs.CodeOf(err), "source %s was paused but not deleted: %w. Pass --force to delete it anyway and leave "+
			"its upstream objects in place", q.GetName(), err)
	}
	return nil
}

// GetResourceSchema describes what can be declared.
func (s *Server) GetResourceSchema(_ context.Context, q *gestav1.GetResourceSchemaRequest) (*gestav1.GetResourceSchemaResponse, error) {
	schema, err := resource.Schema(q.GetKind())
	return &gestav1.GetResourceSchemaResponse{SchemaJson: schema}, err
}
