package readside

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"

	"github.com/gesta-db/gesta/internal/compat/chiefofstate"
	"github.com/gesta-db/gesta/internal/compat/chiefofstate/codec"
	"github.com/gesta-db/gesta/internal/compat/chiefofstate/cospb"
)

const (
	maxResponseBytes = 1 << 20
	maxErrorBytes    = 200 // bytes of an error response to report
	maxIdleConns     = 64  // idle connections kept for reuse
)

// httpHandler implements handler over HTTP with JSON.
type httpHandler struct {
	client *http.Client
	base   string
}

func newHTTPHandler(at chiefofstate.Handler) *httpHandler {
	client, base := at.Client(maxIdleConns)
	return &httpHandler{client, base}
}

func (h *httpHandler) close() { h.client.CloseIdleConnections() }

func (h *httpHandler) handle(ctx context.Context, q *cospb.HandleReadSideRequest, headers []header) (bool, error) {
	body, err := codec.MarshalJSON(q)
	if err != nil {
		return false, eventFailure("unreadable", err.Error())
	}
	post, err := http.NewRequestWithContext(ctx, http.MethodPost, h.base+"/v1/readside/handle", bytes.NewReader(body))
	if err != nil {
		return false, eventFailure("address", err.Error())
	}
	post.Header.Set("Content-Type", "application/json")
	post.Header.Set("User-Agent", "gesta")
	for _, one := range headers {
		post.Header.Set(one.name, one.value)
	}
	resp, err := h.client.Do(post)
	if err != nil {
		return false, transientFailure("connection", err)
	}
	defer resp.Body.Close()
	text, err := io.ReadAll(io.LimitReader(resp.Body, maxResponseBytes))
	if err != nil {
		return false, transientFailure("connection", err)
	}
	return parseResponse(resp.StatusCode, text)
}

// parseResponse interprets an HTTP response. Only 200 is a success. Statuses that typically come from a proxy mean that
// the handler is unreachable.
func parseResponse(code int, text []byte) (successful bool, err error) {
	switch code {
	case http.StatusOK:
		r := &cospb.HandleReadSideResponse{}
		if err := codec.UnmarshalJSON(text, r); err != nil {
			return false, eventFailure("unreadable", "cannot decode response: "+err.Error())
		}
		return r.GetSuccessful(), nil
	case http.StatusTooManyRequests, http.StatusBadGateway, http.StatusServiceUnavailable, http.StatusGatewayTimeout:
		return false, transientFailure(fmt.Sprint(code), errors.New(http.StatusText(code)))
	}
	return false, eventFailure(fmt.Sprint(code), fmt.Sprintf("%d %s: %.*s", code, http.StatusText(code), maxErrorBytes, text))
}

// reachable sends "OPTIONS *", which no handler can mistake for an event, and reports whether any response arrives.
func (h *httpHandler) reachable(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, http.MethodOptions, h.base, nil)
	if err != nil {
		return false
	}
	req.URL.Opaque, req.Close = "*", true
	resp, err := h.client.Do(req)
	if err != nil {
		return false
	}
	_ = resp.Body.Close()
	return true
}
