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
	"github.com/gesta-db/gesta/internal/compat/chiefofstate/cospb"
	"github.com/gesta-db/gesta/internal/compat/chiefofstate/jsonwire"
)

const (
	// maxResponseBytes allows for two base64-encoded messages of 4 MiB plus the enclosing JSON.
	mostAnswer = 16 << 20
	// maxErrorRunes limits how much of an error response is passed on to clients.
	mostTold    = 200
	connections = 1024 // idle connections kept for reuse
)

// httpHandler implements Handler over HTTP with JSON.
type overHTTP struct {
	client *http.Client
	base   string
}

func newHTTP(w *chiefofstate.WriteSide) *overHTTP {
	client, base := w.Client(connections)
	return &overHTTP{client, base + "/v1/writeside/"}
}

func (h *overHTTP) Close() error {
	h.client.CloseIdleConnections()
	return nil
}

func (h *overHTTP) HandleCommand(
	ctx context.Context, q *cospb.HandleCommandRequest, headers, trace []*cospb.Header,
) (*cospb.HandleCommandResponse, error) {
	r := &cospb.HandleCommandResponse{}
	return r, h.post(ctx, "command", "handleCommand", merged(headers, trace), q, r)
}

func (h *overHTTP) HandleEvent(
	ctx context.Context, q *cospb.HandleEventRequest, trace []*cospb.Header,
) (*cospb.HandleEventResponse, error) {
	r := &cospb.HandleEventResponse{}
	return r, h.post(ctx, "event", "handleEvent", trace, q, r)
}

// post sends q and decodes the response into r. kind names the handler in error messages.
func (h *overHTTP) post(ctx context.Context, what, path string, headers []*cospb.Header, q, r proto.Message) error {
	body, err := jsonwire.Marshal(q)
	if err != nil {
		return internal(what, "request cannot be built: "+err.Error())
	}
	post, err := http.NewRequestWithContext(ctx, http.MethodPost, h.base+path, bytes.NewReader(body))
	if err != nil {
		return internal(what, "request cannot be built: "+err.Error())
	}
	for _, one := range headers {
		post.Header.Add(one.GetKey(), textOf(one))
	}
	post.Header.Set("Content-Type", "application/json")
	post.Header.Set("User-Agent", "gesta")
	post.Header["Idempotency-Key"] = nil // not sent; lets net/http retry if an idle connection turns out to be closed
	answer, err := h.client.Do(post)
	if err != nil {
		return internal(what, reason(err))
	}
	defer answer.Body.Close()
	text, err := io.ReadAll(io.LimitReader(answer.Body, mostAnswer+1))
	switch {
	case err != nil:
		return internal(what, "response was interrupted: "+reason(err))
	case answer.StatusCode != http.StatusOK:
		return internal(what, "request failed with status "+answer.Status+": "+beginning(text))
	case len(text) > mostAnswer:
		return internal(what, "response exceeds 16 MiB")
	}
	if err := jsonwire.Unmarshal(text, r); err != nil {
		return internal(what, "response cannot be decoded: "+err.Error())
	}
	return nil
}

func internal(what, text string) error {
	return status.Error(codes.Internal, "HTTP "+what+" handler "+text)
}

func reason(err error) string {
	if os.IsTimeout(err) || errors.Is(err, context.DeadlineExceeded) {
		return "did not respond in time"
	}
	return "cannot be reached: " + err.Error()
}

func textOf(h *cospb.Header) string {
	if b, ok := h.GetValue().(*cospb.Header_BytesValue); ok {
		return base64.StdEncoding.EncodeToString(b.BytesValue)
	}
	return chiefofstate.Plain(h.GetStringValue())
}

// truncate returns the first maxErrorRunes characters of text.
func beginning(text []byte) string {
	r := []rune(string(text[:min(len(text), 4*mostTold)]))
	return string(r[:min(len(r), mostTold)])
}
