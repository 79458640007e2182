package main

import (
	"encoding/json"
	"errors"
	"log/slog"
	"net/http"

	"github.com/gesta-db/gesta/client"
)

// api has a method for each route.
type api struct{ db *client.Client }

func routes(db *client.Client) http.Handler {
	a := api{db}
	mux := http.NewServeMux()
	mux.Handle("POST /tickets/{key}", respond(http.StatusCreated, a.sell))
	mux.Handle("GET /tickets", respond(http.StatusOK, a.list))
	return http.MaxBytesHandler(mux, 1<<20)
}

func (a api) sell(r *http.Request) (any, error) {
	var command Sell
	body := json.NewDecoder(r.Body)
	body.DisallowUnknownFields()
	if err := body.Decode(&command); err != nil {
		return nil, &client.Error{Code: client.CodeInvalid, Message: "cannot decode the body: " + err.Error()}
	}
	outcome, err := tickets.Send(r.Context(), a.db, r.PathValue("key"), command, r.Header.Get("Idempotency-Key"))
	return map[string]any{"revision": outcome.Revision}, err
}

func (a api) list(r *http.Request) (any, error) {
	query := client.Query{SQL: "select key, seat, cents, status from sales order by key limit 100"}
	result, err := a.db.Query(r.Context(), query)
	if err != nil {
		return nil, err
	}
	var sales []struct {
		Key    string `json:"key"`
		Seat   string `json:"seat"`
		Cents  int    `json:"cents"`
		Status string `json:"status"`
	}
	err = result.Decode(&sales)
	return sales, err
}

// respond returns a handler that writes a route's result as JSON with the given status, or else its error.
func respond(success int, route func(*http.Request) (any, error)) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		status := success
		body, err := route(r)
		if err != nil {
			status, body = describe(err)
		}
		w.Header().Set("Content-Type", "application/json")
		w.WriteHeader(status)
		if err := json.NewEncoder(w).Encode(body); err != nil {
			slog.Warn("cannot write the response", "error", err)
		}
	}
}

// describe returns the response to an error. It logs the errors that are not the caller's mistake.
func describe(err error) (status int, body map[string]string) {
	if rejection := client.RejectionOf(err); rejection != nil {
		return http.StatusConflict, map[string]string{"code": rejection.Code, "message": rejection.Message}
	}
	if e, ok := errors.AsType[*client.Error](err); ok && (e.Code == client.CodeInvalid || e.Code == client.CodeTooLarge) {
		return http.StatusBadRequest, map[string]string{"code": string(e.Code), "message": e.Message}
	}
	slog.Error("request failed", "error", err)
	return http.StatusInternalServerError, map[string]string{"code": string(client.CodeOf(err))}
}
