package readside

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"

	"github.com/gesta-db/gesta/internal/compat/chiefofstate"
	"github.com/gesta-db/gesta/internal/compat/chiefofstate/cospb"
	"github.com/gesta-db/gesta/internal/compat/chiefofstate/jsonwire"
)

const (
	mostAnswer = 1 << 20
	mostTold   = 200 // bytes of an error response to report
	kept       = 64  // idle connections kept for reuse
)

// httpHandler implements handler over HTTP with JSON.
type overHTTP struct {
	client *http.Client
	base   string
}

func newOverHTTP(at chiefofstate.Handler) *overHTTP {
	client, base := at.Client(kept)
	return &overHTTP{client, base}
}

func (h *overHTTP) close() { h.client.CloseIdleConnections() }

func (h *overHTTP) handle(ctx context.Context, q *cospb.HandleReadSideRequest, headers []header) (bool, error) {
	body, err := jsonwire.Marshal(q)
	if err != nil {
		return false, refused("unreadable", err.Error())
	}
	post, err := http.NewRequestWithContext(ctx, http.MethodPost, h.base+"/v1/readside/handle", bytes.NewReader(body))
	if err != nil {
		return false, refused("address", err.Error())
	}
	post.Header.Set("Content-Type", "application/json")
	post.Header.Set("User-Agent", "gesta")
	for _, one := range headers {
		post.Header.Set(one.name, one.value)
	}
	answer, err := h.client.Do(post)
	if err != nil {
		return false, away("connection", err)
	}
	defer answer.Body.Close()
	text, err := io.ReadAll(io.LimitReader(answer.Body, mostAnswer))
	if err != nil {
		return false, away("connection", err)
	}
	return judge(answer.StatusCode, text)
}

// parseResponse interprets an HTTP response. Only 200 is a success. Statuses that typically come from a proxy mean that
// the handler is unreachable.
func judge(code int, text []byte) (successful bool, err error) {
	switch code {
	case http.StatusOK:
		r := &cospb.HandleReadSideResponse{}
		if err := jsonwire.Unmarshal(text, r); err != nil {
			return false, refused("unreadable", "cannot decode response: "+err.Error())
		}
		return r.GetSuccessful(), nil
	case http.StatusTooManyRequests, http.StatusBadGateway, http.StatusServiceUnavailable, http.StatusGatewayTimeout:
		return false, away(fmt.Sprint(code), errors.New(http.StatusText(code)))
	}
	return false, refused(fmt.Sprint(code), fmt.Sprintf("%d %s: %.*s", code, http.StatusText(code), mostTold, text))
}

// reachable sends "OPTIONS *", which no handler can mistake for an event, and reports whether any response arrives.
func (h *overHTTP) answers(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(ctx, probeFor)
	defer cancel()
	ask, err := http.NewRequestWithContext(ctx, http.MethodOptions, h.base, nil)
	if err != nil {
		return false
	}
	ask.URL.Opaque, ask.Close = "*", true
	answer, err := h.client.Do(ask)
	if err != nil {
		return false
	}
	_ = answer.Body.Close()
	return true
}
