package http

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"testing"

	"github.com/gesta-db/gesta/internal/base/limits"
	"github.com/gesta-db/gesta/internal/event"
	"github.com/gesta-db/gesta/internal/gateway/gatewaytest"
)

// shortFileShard is a shard whose reads fail with an error that wraps io.EOF.
type shortFileShard struct{ *gatewaytest.Shard }

func (shortFileShard) Read(context.Context, event.ReadSpec) (event.Reader, error) {
	return shortFileReader{}, nil
}

type shortFileReader struct{}

func (shortFileReader) Next(context.Context) (event.Batch, error) {
	return event.Batch{}, fmt.Errorf("reading a file: %w", io.EOF)
}

func (shortFileReader) Close() {}

func TestShortFileFailsRead(t *testing.T) {
	l := limits.Default()
	f := openOver(t, Settings{}, shortFileShard{gatewaytest.NewShard()}, &l, "a")
	for _, format := range []string{"application/json", "application/x-ndjson", "text/event-stream"} {
		t.Run(format, func(t *testing.T) {
			got := f.do(http.MethodGet, "/v1/topics/a/events?limit=3", "", "Accept", format)
			wantProblem(t, got, http.StatusInternalServerError, "internal", "")
		})
	}
}
