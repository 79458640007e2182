package runner

import (
	"errors"
	"log/slog"
	"strings"
	"testing"

	"github.com/gesta-db/gesta/api/eventwire"
	"github.com/gesta-db/gesta/internal/subscription/lane"
)

func TestFirstFilterErrorIsLogged(t *testing.T) {
	var out strings.Builder
	where, pipeline := &condition{}, Pipeline{totals: new(totals)}
	pipeline.Spec.Where = where
	w := &worker{pipeline: pipeline, core: lane.NewCore(lane.Settings{}), logger: slog.New(slog.NewTextHandler(&out, nil))}
	for offset := range uint64(3) {
		w.count()
		where.recordError(&eventwire.View{Offset: 7 + offset, Type: []byte("Paid")}, errors.New("payload value"))
	}
	if got := out.String(); strings.Count(got, "\n") != 1 || !strings.HasSuffix(got, "types=[Paid] last_offset=7\n") || strings.Contains(got, "payload") {
		t.Errorf("logged %q", got)
	}
}
