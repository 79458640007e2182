package registry

import (
	"cmp"
	"context"
	"slices"

	"google.golang.org/protobuf/types/known/timestamppb"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/peer"
)

// Server implements the Schemas gRPC service. A node reports on the shards that it leads and queries the other nodes
// for the rest.
type Server struct {
	gestav1.UnimplementedSchemasServer
	registry  *Registry
	log       Events
	callPeers peer.Broadcaster
	// DescribedEvents returns the event descriptions that the handlers on this node have provided for a topic. It may
	// be nil.
	DescribedEvents func(topic string) []*gestav1.DescribedEvent
}

// NewServer returns a Server.
func NewServer(b *Registry, log Events, others peer.Broadcaster) *Server {
	return &Server{registry: b, log: log, callPeers: others}
}

// The peer methods that return a node's violation counts and event descriptions.
var (
	methodList     = peer.NewMethod[peer.Empty, *gestav1.ListSchemasResponse](gestav1.Schemas_ListSchemas_FullMethodName)
	methodDescribe = peer.NewMethod[*gestav1.DescribeEventsRequest, *gestav1.DescribeEventsResponse](gestav1.Schemas_DescribeEvents_FullMethodName)
)

// ServePeers registers the handlers for other nodes' requests.
func (s *Server) ServePeers(mux *peer.Mux) {
	methodList.Handle(mux, func(context.Context, peer.Empty) (*gestav1.ListSchemasResponse, error) {
		return &gestav1.ListSchemasResponse{Schemas: s.registry.status()}, nil
	})
	methodDescribe.Handle(mux, func(_ context.Context, q *gestav1.DescribeEventsRequest) (*gestav1.DescribeEventsResponse, error) {
		return &gestav1.DescribeEventsResponse{Events: s.describedEvents(q.GetTopic())}, nil
	})
}

func (s *Server) describedEvents(topic string) []*gestav1.DescribedEvent {
	if s.DescribedEvents == nil {
		return nil
	}
	return s.DescribedEvents(topic)
}

// DescribeEvents returns the event messages that the handlers on all nodes have described.
func (s *Server) DescribeEvents(ctx context.Context, q *gestav1.DescribeEventsRequest) (*gestav1.DescribeEventsResponse, error) {
	if err := event.CheckTopic(q.GetTopic()); err != nil {
		return nil, errs.As(err).With("field", "topic")
	}
	all := &gestav1.DescribeEventsResponse{Events: s.describedEvents(q.GetTopic())}
	for _, other := range methodDescribe.Collect(ctx, s.callPeers, q) {
		for _, e := range other.GetEvents() {
			if !slices.ContainsFunc(all.GetEvents(), func(known *gestav1.DescribedEvent) bool { return known.GetType() == e.GetType() }) {
				all.Events = append(all.Events, e)
			}
		}
	}
	slices.SortFunc(all.GetEvents(), func(a, b *gestav1.DescribedEvent) int { return cmp.Compare(a.GetType(), b.GetType()) })
	return all, nil
}

// status returns this node's violation counts, grouped by schema.
func (b *Registry) status() (all []*gestav1.SchemaStatus) {
	for _, t := range b.ViolationCounts() {
		if len(all) == 0 || all[len(all)-1].GetName() != t.Schema || all[len(all)-1].GetTopic() != t.Topic {
			all = append(all, &gestav1.SchemaStatus{Name: t.Schema, Topic: t.Topic, Type: t.Type})
		}
		last := all[len(all)-1]
		last.Misfits = append(last.Misfits, &gestav1.SchemaMisfit{
			Version: t.Version, Field: t.Field, Rule: t.Rule, Written: t.Written, Refused: t.Rejected, LastPosition: t.Last, LastTime: timestamppb.New(t.Time),
		})
	}
	return all
}

// ListSchemas lists the registered schemas with the violation counts of all nodes.
func (s *Server) ListSchemas(ctx context.Context, q *gestav1.ListSchemasRequest) (*gestav1.ListSchemasResponse, error) {
	if err := s.registry.store.Refresh(ctx); err != nil {
		return nil, err
	}
	list := &gestav1.ListSchemasResponse{}
	counted := s.registry.status()
	for _, other := range methodList.Collect(ctx, s.callPeers, peer.Empty{}) {
		counted = append(counted, other.GetSchemas()...)
	}
	for _, c := range s.registry.Schemas() {
		if q.GetName() == "" || q.GetName() == c.Name {
			list.Schemas = append(list.Schemas, &gestav1.SchemaStatus{Name: c.Name, Topic: c.Spec.Topic,
				Type: c.Spec.Type, Mode: c.Spec.Mode, Versions: c.Versions()})
		}
	}
	if q.GetName() != "" && len(list.GetSchemas()) == 0 {
		return nil, errs.New(errs.NotFound, "schema %.80q not found; see `gesta get schema`",
			q.GetName()).With("field", "name")
	}
	for _, c := range counted {
		if q.GetName() == "" || q.GetName() == c.GetName() {
			addTo(list, c)
		}
	}
	for _, status := range list.GetSchemas() {
		c, _ := s.registry.schemaByName(status.GetName()) // nil if it has been deleted
		markFields(c, status.GetTopic(), status.GetMisfits())
	}
	return list, nil
}

// addTo merges one node's counts into the entry of their schema. Counts for event types without a schema, or for
// deleted schemas, get their own entry.
func addTo(list *gestav1.ListSchemasResponse, counted *gestav1.SchemaStatus) {
	i := slices.IndexFunc(list.GetSchemas(), func(s *gestav1.SchemaStatus) bool {
		return s.GetName() == counted.GetName() && s.GetTopic() == counted.GetTopic()
	})
	if i < 0 {
		list.Schemas = append(list.Schemas, counted)
		return
	}
	s := list.GetSchemas()[i]
	for _, m := range counted.GetMisfits() {
		s.Misfits = merge(s.GetMisfits(), m)
	}
}

// merge adds one node's count for a field to the counts of the other nodes.
func merge(all []*gestav1.SchemaMisfit, m *gestav1.SchemaMisfit) []*gestav1.SchemaMisfit {
	i := slices.IndexFunc(all, func(a *gestav1.SchemaMisfit) bool {
		return a.GetVersion() == m.GetVersion() && a.GetField() == m.GetField()
	})
	if i < 0 {
		return append(all, m)
	}
	a := all[i]
	a.Written, a.Refused = a.GetWritten()+m.GetWritten(), a.GetRefused()+m.GetRefused()
	if m.GetLastTime().AsTime().After(a.GetLastTime().AsTime()) {
		a.Rule, a.LastTime, a.LastPosition = m.GetRule(), m.GetLastTime(), cmp.Or(m.GetLastPosition(),
			a.GetLastPosition())
	}
	return all
}

// Schemas returns the registered schemas, sorted by name.
func (b *Registry) Schemas() (all []*Schema) {
	for _, t := range b.current().topics {
		for name, c := range t.types {
			if name == c.Spec.Type {
				all = append(all, c)
			}
		}
	}
	slices.SortFunc(all, func(a, b *Schema) int { return cmp.Compare(a.Name, b.Name) })
	return all
}
