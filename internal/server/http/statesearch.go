package http

import (
	"cmp"
	"net/http"
	"slices"
	"sync"
	"time"

	gestav1 "github.com/gesta-db/gesta/api/gesta/v1"
	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/gateway"
)

// concurrentSearchStates is the number of states that a search requests at a time. It is small, because the handlers
// also have commands to decide.
const concurrentSearchStates = 4

// foundEntity is an entity whose state contains the searched text.
type foundEntity struct {
	Key      string     `json:"key"`
	Revision uint64     `json:"revision"`
	Match    *textMatch `json:"match"`
}

// stateSearchPage is one page of a search in the states of a kind.
type stateSearchPage struct {
	Entities []foundEntity `json:"entities"`
	Next     string        `json:"next,omitempty"`
	Scan     struct {
		Examined    uint64 `json:"examined"`
		Opaque      uint64 `json:"opaque,omitempty"`
		Unavailable uint64 `json:"unavailable,omitempty"`
		Reason      string `json:"reason,omitempty"`
	} `json:"scan"`
}

// searchStates searches the current states of one page of a kind's entities, in the order of their keys.
func (srv *Server) searchStates(w http.ResponseWriter, c *call) error {
	began := time.Now()
	q, err := parseQuery(c.Request, "text", "after", "limit", "max_scan_ms")
	if err != nil {
		return err
	}
	limit, err := q.pageLimit(gateway.DefaultPageSize)
	if err != nil {
		return err
	}
	timeout, err := parseScanTimeout(q)
	if err != nil {
		return err
	}
	if err := event.CheckKey(q.text("after"), c.gw.Limits()); err != nil {
		return invalidField("after", "after: %w", err)
	}
	// The list starts after the empty key at the earliest, which no entity has.
	list, err := gestav1.NewTopicsClient(c.gw.AdminConn(c.caller)).ListStreams(c.Context(), &gestav1.ListStreamsRequest{
		Topic: c.path[0], After: q.text("after"), HasAfter: true, Limit: uint32(limit),
	})
	if err != nil {
		return err
	}
	finder, err := parseText(q)
	if err != nil {
		return err
	}
	reserved := srv.responseReservation()
	if err := reserved.reserve(c.Context(), c.gw.Limits().EventBytes, srv.opts.Settings.ReadTimeout); err != nil {
		return err
	}
	defer reserved.free()

	page, last, more := stateSearchPage{Entities: []foundEntity{}}, "", list.GetMore()
	for group := range slices.Chunk(list.GetStreams(), concurrentSearchStates) {
		if last != "" && time.Since(began) > timeout {
			more = true
			break
		}
		states, failed := make([]gateway.States, len(group)), make([]error, len(group))
		var all sync.WaitGroup
		for i, s := range group {
			all.Go(func() {
				at := &gateway.StatesQuery{Kind: c.path[0], Key: s.GetKey(), From: s.GetRevision(), To: s.GetRevision(), HasRoom: func(int) bool { return true }}
				states[i], failed[i] = srv.entities(c).States(c.Context(), c.caller, at)
			})
		}
		all.Wait()
		for i, s := range group {
			if failed[i] != nil && errs.CodeOf(failed[i]) != errs.NotFound { // the stream may have been deleted since it was listed
				return failed[i]
			}
			for _, state := range states[i].States {
				page.add(finder, s.GetKey(), state)
			}
			last = s.GetKey()
		}
	}
	if page.Scan.Opaque = finder.opaque; more {
		page.Next = withParam(c, "after", last)
	}
	w.Header().Set("Cache-Control", "no-store")
	respond(w, http.StatusOK, page)
	return nil
}

// add searches the state of one entity. A deleted entity has none.
func (p *stateSearchPage) add(finder *textFinder, key string, s gateway.RevisionState) {
	if s.Origin == gateway.OriginUnavailable {
		p.Scan.Unavailable, p.Scan.Reason = p.Scan.Unavailable+1, cmp.Or(p.Scan.Reason, s.Reason)
	}
	if state := stateOf(s.State); state != nil {
		p.Scan.Examined++
		if m := finder.inPayload("state", state.Data, state.DataBase64); m != nil {
			p.Entities = append(p.Entities, foundEntity{Key: key, Revision: s.Revision, Match: m})
		}
	}
}
