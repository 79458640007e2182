package warninglog

import (
	"fmt"
	"log/slog"
	"strings"
	"testing"
)

func TestFullLogStillReportsNewWarnings(t *testing.T) {
	var out strings.Builder
	var log Log
	logger := slog.New(slog.NewTextHandler(&out, nil))
	for i := range 3 * capacity {
		warning := fmt.Sprint("view v", i)
		log.Report(t.Context(), logger, Response{Warnings: []string{warning, warning}})
	}
	if lines := strings.Count(out.String(), "\n"); lines != 3*capacity || len(log.logged) > capacity {
		t.Errorf("logged %d and remembered %d, want %d and at most %d", lines, len(log.logged), 3*capacity, capacity)
	}
}
