package http

import (
	"cmp"
	"encoding/json"
	"net/http"

	"github.com/gesta-db/gesta/internal/base/errs"
	"github.com/gesta-db/gesta/internal/entity"
	"github.com/gesta-db/gesta/internal/gateway"
)

// transactionRequest is the body of a transaction.
type transactionRequest struct {
	ID       string            `json:"id"`
	Commands []json.RawMessage `json:"commands"`
}

// transactionResponse is the response to a transaction.
type transactionResponse struct {
	Results  []commandResult `json:"results"`
	Position string          `json:"position"`
	Repeated bool            `json:"repeated"`
}

// commandResult is the result of a command in a transactionResponse.
type commandResult struct {
	Kind     string       `json:"kind"`
	Key      string       `json:"key"`
	Revision uint64       `json:"revision"`
	Events   int          `json:"events"`
	Reply    *payloadJSON `json:"reply,omitempty"`
}

// transact serves a transaction.
func (srv *Server) transact(w http.ResponseWriter, c *call) error {
	var body transactionRequest
	return srv.withObject(w, c, &body, "data", func() error {
		t, err := body.transaction(c)
		if err != nil {
			return err
		}
		return srv.runTransaction(w, c, t)
	})
}

// runTransaction executes a parsed transaction and writes its results.
func (srv *Server) runTransaction(w http.ResponseWriter, c *call, t *gateway.Transaction) error {
	if err := srv.entities(c).Transact(c.Context(), c.caller, t); err != nil {
		return err
	}
	r := transactionResponse{Results: make([]commandResult, len(t.Results)), Position: t.Position.String(), Repeated: t.Repeated}
	for i, one := range t.Results {
		r.Results[i] = commandResult{Kind: t.Commands[i].Kind, Key: t.Commands[i].Key, Revision: one.Revision, Events: one.Events}
		if one.Reply != nil {
			r.Results[i].Reply = newPayloadJSON(*one.Reply, 0)
		}
	}
	respond(w, http.StatusOK, r)
	return nil
}

// transaction combines the body with the request's headers. Metadata in the headers applies to every command.
func (body *transactionRequest) transaction(c *call) (*gateway.Transaction, error) {
	_, queryErr := parseQuery(c.Request)
	key, keyErr := idempotencyKey(c.Header)
	condition, conditionErr := headerCondition(c.Header)
	shared, metadataErr := metadataOf(c.Header)
	if err := cmp.Or(queryErr, keyErr, conditionErr, metadataErr); err != nil {
		return nil, err
	}
	if condition.given {
		return nil, invalidField("If-Match", "If-Match and If-None-Match apply to a single entity; set each command's expected_revision in the body")
	}
	if key != "" && body.ID != "" && key != body.ID {
		return nil, invalidField("id", "Idempotency-Key and id differ; set only one")
	}
	t := &gateway.Transaction{Transaction: entity.Transaction{ID: cmp.Or(body.ID, key)}, JSON: true}
	for i, object := range body.Commands {
		command := &entity.Call{}
		t.Commands = append(t.Commands, command)
		switch err := parseCommandObject(object, shared, &command.Request); {
		case err == nil:
		case errs.As(err).Details["field"] == "body": // the command's names may not have been parsed
			return nil, err
		default:
			return nil, t.CommandError(i, err)
		}
	}
	return t, nil
}
