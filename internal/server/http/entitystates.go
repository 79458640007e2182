package http

import (
	"net/http"
	"strconv"

	"github.com/gesta-db/gesta/internal/gateway"
)

// revisionState is an entity's state after one revision, or the reason why it is not available.
type revisionState struct {
	Revision uint64       `json:"revision"`
	Origin   string       `json:"origin"`
	State    *payloadJSON `json:"state,omitempty"`
	Reason   string       `json:"reason,omitempty"`
}

// statesResponse is the response to a query for a range of revisions.
type statesResponse struct {
	Kind    string          `json:"kind"`
	Key     string          `json:"key"`
	Head    uint64          `json:"head"`
	Handler bool            `json:"handler"`
	States  []revisionState `json:"states"`
	Next    string          `json:"next,omitempty"`
}

// entityStates returns an entity's state after each revision in a range.
func (srv *Server) entityStates(w http.ResponseWriter, c *call) error {
	q, err := parseQuery(c.Request, "from", "to")
	if err != nil {
		return err
	}
	req := &gateway.StatesQuery{Kind: c.path[0], Key: c.path[1]}
	if req.From, err = q.integer("from", 0, 1, maxSafeInteger); err != nil {
		return err
	}
	if req.To, err = q.integer("to", 0, 1, maxSafeInteger); err != nil {
		return err
	}
	reserved := srv.responseReservation()
	if err := reserved.reserve(c.Context(), c.gw.Limits().EventBytes, srv.opts.Settings.ReadTimeout); err != nil {
		return err
	}
	defer reserved.free()
	req.HasRoom = func(bytes int) bool { return bytes < pageBytes && reserved.tryGrow(bytes) }
	found, err := srv.entities(c).States(c.Context(), c.caller, req)
	if err != nil {
		return err
	}
	a := statesResponse{Kind: req.Kind, Key: req.Key, Head: found.Head, Handler: found.Handler, States: []revisionState{}}
	for _, s := range found.States {
		a.States = append(a.States, revisionState{Revision: s.Revision, Origin: s.Origin, State: stateOf(s.State), Reason: s.Reason})
	}
	if found.Next > 0 {
		a.Next = withParam(c, "from", strconv.FormatUint(found.Next, 10), "to", strconv.FormatUint(found.To, 10))
	}
	w.Header().Set("Cache-Control", "no-store")
	respond(w, http.StatusOK, a)
	return nil
}
