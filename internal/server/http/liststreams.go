package http

import (
	"net/http"
	"time"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/admin"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/gateway"
)

// streamSummary describes one stream in a list response.
type streamSummary struct {
	Key          string    `json:"key"`
	Revision     uint64    `json:"revision"`
	Offset       uint64    `json:"offset"`
	RecordedTime time.Time `json:"recorded_time"`
	Events       string    `json:"events"`
}

// streamList is one page of streams. Next is the URL of the next page, if there is one.
type streamList struct {
	Streams []streamSummary `json:"streams"`
	Next    string          `json:"next,omitempty"`
}

// listStreams returns one page of a topic's streams.
func (srv *Server) listStreams(w http.ResponseWriter, c *call) error {
	q, err := parseQuery(c.Request, "prefix", "after", "limit")
	if err != nil {
		return err
	}
	limit, err := q.pageLimit(gateway.DefaultPageSize)
	if err != nil {
		return err
	}
	for _, name := range []string{"prefix", "after"} {
		if err := event.CheckKey(q.text(name), c.gw.Limits()); err != nil {
			return invalidField(name, "%s: %w", name, err)
		}
	}
	found, err := gestav1.NewTopicsClient(c.gw.AdminConn(c.caller)).ListStreams(c.Context(), &gestav1.ListStreamsRequest{
		Topic: c.path[0], Prefix: q.text("prefix"), After: q.text("after"), HasAfter: q.has("after"), Limit: uint32(limit),
	})
	if err != nil {
		return err
	}
	list := streamList{Streams: make([]streamSummary, len(found.GetStreams()))}
	for i, s := range found.GetStreams() {
		list.Streams[i] = streamSummary{Key: s.GetKey(), Revision: s.GetRevision(), Offset: s.GetOffset(), RecordedTime: s.GetRecordedTime().AsTime(),
			Events: streamPath([]byte(c.path[0]), []byte(s.GetKey()))}
	}
	if last, more := admin.LastListItem(found); more {
		list.Next = setNextLink(w, c, last)
	}
	respond(w, http.StatusOK, list)
	return nil
}
