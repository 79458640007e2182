package writehandler

import (
	"bytes"
	"context"
	"encoding/base64"
	"errors"
	"io"
	"net/http"
	"os"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"github.com/gesta-db/gesta/internal/compat/chiefofstate"
	"github.com/gesta-db/gesta/internal/compat/chiefofstate/codec"
	"github.com/gesta-db/gesta/internal/compat/chiefofstate/cospb"
)

const (
	// maxResponseBytes allows for two base64-encoded messages of 4 MiB plus the enclosing JSON.
	maxResponseBytes = 16 << 20
	// maxErrorRunes limits how much of an error response is passed on to clients.
	maxErrorRunes = 200
	maxIdleConns  = 1024 // idle connections kept for reuse
)

// httpClient implements Client over HTTP with JSON.
type httpClient struct {
	client *http.Client
	base   string
}

func newHTTPClient(w *chiefofstate.WriteSide) *httpClient {
	client, base := w.Client(maxIdleConns)
	return &httpClient{client, base + "/v1/writeside/"}
}

func (h *httpClient) Close() error {
	h.client.CloseIdleConnections()
	return nil
}

func (h *httpClient) HandleCommand(
	ctx context.Context, q *cospb.HandleCommandRequest, headers, trace []*cospb.Header,
) (*cospb.HandleCommandResponse, error) {
	r := &cospb.HandleCommandResponse{}
	return r, h.post(ctx, "command", "handleCommand", mergeHeaders(headers, trace), q, r)
}

func (h *httpClient) HandleEvent(
	ctx context.Context, q *cospb.HandleEventRequest, trace []*cospb.Header,
) (*cospb.HandleEventResponse, error) {
	r := &cospb.HandleEventResponse{}
	return r, h.post(ctx, "event", "handleEvent", trace, q, r)
}

// post sends q and decodes the response into r. kind names the handler in error messages.
func (h *httpClient) post(ctx context.Context, kind, path string, headers []*cospb.Header, q, r proto.Message) error {
	body, err := codec.MarshalJSON(q)
	if err != nil {
		return internalError(kind, "request cannot be built: "+err.Error())
	}
	post, err := http.NewRequestWithContext(ctx, http.MethodPost, h.base+path, bytes.NewReader(body))
	if err != nil {
		return internalError(kind, "request cannot be built: "+err.Error())
	}
	for _, header := range headers {
		post.Header.Add(header.GetKey(), httpHeaderValue(header))
	}
	post.Header.Set("Content-Type", "application/json")
	post.Header.Set("User-Agent", "gesta")
	post.Header["Idempotency-Key"] = nil // not sent; lets net/http retry if an idle connection turns out to be closed
	resp, err := h.client.Do(post)
	if err != nil {
		return internalError(kind, reason(err))
	}
	defer resp.Body.Close()
	text, err := io.ReadAll(io.LimitReader(resp.Body, maxResponseBytes+1))
	switch {
	case err != nil:
		return internalError(kind, "response was interrupted: "+reason(err))
	case resp.StatusCode != http.StatusOK:
		return internalError(kind, "request failed with status "+resp.Status+": "+truncate(text))
	case len(text) > maxResponseBytes:
		return internalError(kind, "response exceeds 16 MiB")
	}
	if err := codec.UnmarshalJSON(text, r); err != nil {
		return internalError(kind, "response cannot be decoded: "+err.Error())
	}
	return nil
}

func internalError(kind, text string) error {
	return status.Error(codes.Internal, "HTTP "+kind+" handler "+text)
}

func reason(err error) string {
	if os.IsTimeout(err) || errors.Is(err, context.DeadlineExceeded) {
		return "did not respond in time"
	}
	return "cannot be reached: " + err.Error()
}

func httpHeaderValue(h *cospb.Header) string {
	if b, ok := h.GetValue().(*cospb.Header_BytesValue); ok {
		return base64.StdEncoding.EncodeToString(b.BytesValue)
	}
	return chiefofstate.SanitizeHeaderValue(h.GetStringValue())
}

// truncate returns the first maxErrorRunes characters of text.
func truncate(text []byte) string {
	r := []rune(string(text[:min(len(text), 4*maxErrorRunes)]))
	return string(r[:min(len(r), maxErrorRunes)])
}
