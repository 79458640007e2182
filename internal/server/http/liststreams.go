package http

import (
	"net/http"
	"time"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/admin"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/gateway"
)

// stream describes one stream in a list response.
type stream struct {
	Key          string    `json:"key"`
	Revision     uint64    `json:"revision"`
	Offset       uint64    `json:"offset"`
	RecordedTime time.Time `json:"recorded_time"`
	Events       string    `json:"events"`
}

type streamList struct {
	Streams []stream `json:"streams"`
	Next    string   `json:"next,omitempty"`
}

func (srv *Server) listStreams(w http.ResponseWriter, c *call) error {
	q, err := parseQuery(c.Request, "prefix", "after", "limit")
	if err != nil {
		return err
	}
	limit, err := q.page(gateway.DefaultPageSize)
	if err != nil {
		return err
	}
	for _, name := range []string{"prefix", "after"} {
		if err := event.CheckKey(q.text(name), c.gw.Limits()); err != nil {
			return invalidField(name, "%s: %w", name, err)
		}
	}
	found, err := gestav1.NewTopicsClient(c.gw.As(c.caller)).ListStreams(c.Context(), &gestav1.ListStreamsRequest{
		Topic: c.path[0], Prefix: q.text("prefix"), After: q.text("after"), HasAfter: q.has("after"), Limit: uint32(limit),
	})
	if err != nil {
		return err
	}
	list := streamList{Streams: make([]stream, len(found.GetStreams()))}
	for i, s := range found.GetStreams() {
		list.Streams[i] = stream{Key: s.GetKey(), Revision: s.GetRevision(), Offset: s.GetOffset(), RecordedTime: s.GetRecordedTime().AsTime(),
			Events: streamPath([]byte(c.path[0]), []byte(s.GetKey()))}
	}
	if last, more := admin.Last(found); more {
		list.Next = setNextLink(w, c, last)
	}
	respond(w, http.StatusOK, list)
	return nil
}
