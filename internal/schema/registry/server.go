package registry

import (
	"cmp"
	"context"
	"slices"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/timestamppb"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/errs"
	"github.com/gesta-db/gesta/internal/event"
)

// Server is the service Schemas. A node answers for the shards that it leads, and asks the others for theirs.
type Server struct {
	gestav1.UnimplementedSchemasServer
	book   *Book
	log    Events
	others func(ctx context.Context, method string, body []byte) [][]byte
	// Described gives what handlers at this node say of the events of a topic; nil: there are none.
	Described func(topic string) []*gestav1.DescribedEvent
}

// NewServer makes one. others asks all other nodes the same, which answer by AnswerPeer.
func NewServer(b *Book, log Events, others func(ctx context.Context, method string, body []byte) [][]byte) *Server {
	return &Server{book: b, log: log, others: others}
}

// AnswerPeer says what did not fit here; handled is false for any other question.
func (s *Server) AnswerPeer(_ context.Context, method string, body []byte) (answer []byte, handled bool, err error) {
	switch method {
	case gestav1.Schemas_ListSchemas_FullMethodName:
		answer, err = proto.Marshal(&gestav1.ListSchemasResponse{Schemas: s.book.status()})
		return answer, true, err
	case gestav1.Schemas_DescribeEvents_FullMethodName:
		var q gestav1.DescribeEventsRequest
		if err = proto.Unmarshal(body, &q); err == nil {
			answer, err = proto.Marshal(&gestav1.DescribeEventsResponse{Events: s.described(q.GetTopic())})
		}
		return answer, true, err
	}
	return nil, false, nil
}

func (s *Server) described(topic string) []*gestav1.DescribedEvent {
	if s.Described == nil {
		return nil
	}
	return s.Described(topic)
}

// DescribeEvents gives the messages that handlers of any node have described.
func (s *Server) DescribeEvents(ctx context.Context, q *gestav1.DescribeEventsRequest) (*gestav1.DescribeEventsResponse, error) {
	if err := event.CheckTopic(q.GetTopic()); err != nil {
		return nil, errs.As(err).With("field", "topic")
	}
	all := &gestav1.DescribeEventsResponse{Events: s.described(q.GetTopic())}
	body, err := proto.Marshal(q)
	if err != nil {
		return nil, err
	}
	for _, answer := range s.others(ctx, gestav1.Schemas_DescribeEvents_FullMethodName, body) {
		var there gestav1.DescribeEventsResponse
		if proto.Unmarshal(answer, &there) != nil {
			continue
		}
		for _, e := range there.GetEvents() {
			if !slices.ContainsFunc(all.GetEvents(), func(known *gestav1.DescribedEvent) bool { return known.GetType() == e.GetType() }) {
				all.Events = append(all.Events, e)
			}
		}
	}
	slices.SortFunc(all.GetEvents(), func(a, b *gestav1.DescribedEvent) int { return cmp.Compare(a.GetType(), b.GetType()) })
	return all, nil
}

// status lists what did not fit, by schema.
func (b *Book) status() (all []*gestav1.SchemaStatus) {
	for _, t := range b.Tallies() {
		if len(all) == 0 || all[len(all)-1].GetName() != t.Schema || all[len(all)-1].GetTopic() != t.Topic {
			all = append(all, &gestav1.SchemaStatus{Name: t.Schema, Topic: t.Topic, Type: t.Type})
		}
		last := all[len(all)-1]
		last.Misfits = append(last.Misfits, &gestav1.SchemaMisfit{
			Version: t.Version, Field: t.Field, Rule: t.Rule, Written: t.Written, Refused: t.Refused, LastPosition: t.Last, LastTime: timestamppb.New(t.Time),
		})
	}
	return all
}

// ListSchemas lists the schemas that are declared, with what all nodes have counted.
func (s *Server) ListSchemas(ctx context.Context, q *gestav1.ListSchemasRequest) (*gestav1.ListSchemasResponse, error) {
	if err := s.book.store.Refresh(ctx); err != nil {
		return nil, err
	}
	list := &gestav1.ListSchemasResponse{}
	counted := s.book.status()
	for _, body := range s.others(ctx, gestav1.Schemas_ListSchemas_FullMethodName, nil) {
		var there gestav1.ListSchemasResponse
		if proto.Unmarshal(body, &there) == nil {
			counted = append(counted, there.GetSchemas()...)
		}
	}
	for _, c := range s.book.Contracts() {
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
	return list, nil
}

// addTo puts what a node has counted with the schema that it is about. What no schema describes, and what is no longer
// declared, stands alone.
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

// merge adds what one node has counted to what others have.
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

// Contracts lists the schemas that are declared, in the order of their names.
func (b *Book) Contracts() (all []*Contract) {
	for _, t := range b.current().topics {
		for name, c := range t.types {
			if name == c.Spec.Type {
				all = append(all, c)
			}
		}
	}
	slices.SortFunc(all, func(a, b *Contract) int { return cmp.Compare(a.Name, b.Name) })
	return all
}
