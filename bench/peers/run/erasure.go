package main

import (
	"context"
	"errors"
	"fmt"
	"strconv"

	"github.com/gesta-db/gesta/bench/peers/internal/gesta"
	"github.com/gesta-db/gesta/bench/peers/internal/report"
)

// keep measures the cost of deleting events from segments, and the space that remains in use.
func (b *bench) keep(ctx context.Context) error {
	settings := fmt.Sprintf("%d MiB rewritten, %d updates", b.rewritten, b.updates)
	return b.section(ctx, report.Keep, settings, func(ctx context.Context, s *section) error {
		if !gesta.Supports(ctx, b.binary, "--dir", "bench", "keep") {
			return errors.New("this version does not support gesta bench keep --dir")
		}
		return s.measureErasure(ctx)
	})
}

func (s *section) measureErasure(ctx context.Context) error {
	var f struct {
		Rounds []struct {
			Copy       float64 `json:"copy_mib_per_second"`
			Rewrite    float64 `json:"rewrite_mib_per_second"`
			Appends    float64 `json:"appends_per_second"`
			AppendsP99 float64 `json:"appends_p99_ms"`
			During     float64 `json:"beside_per_second"`
			DuringP99  float64 `json:"beside_p99_ms"`
		}
		Segments float64
		Touched  float64 `json:"segments_rewritten_for_one"`
		Updates  float64 `json:"updates_per_second"`
		Newest   float64 `json:"newest_bytes"`
		Left     float64 `json:"left_bytes"`
		Open     float64 `json:"open_ms"`
	}
	c, err := gesta.BenchKeep(ctx, s.binary, s.data, "--mib", strconv.Itoa(s.rewritten), "--events", strconv.Itoa(s.updates))
	if err != nil {
		return err
	}
	if err := s.decodeOutput(c, &f); err != nil {
		return err
	}
	for i, r := range f.Rounds {
		s.record(i+1, "copy", r.Copy)
		s.record(i+1, "rewrite", r.Rewrite)
		s.record(i+1, "alone", r.Appends)
		s.record(i+1, "alone p99", r.AppendsP99)
		s.record(i+1, "concurrent", r.During)
		s.record(i+1, "concurrent p99", r.DuringP99)
	}
	s.record(1, "segments", f.Segments)
	s.record(1, "touched", f.Touched)
	s.record(1, "updates", f.Updates)
	s.record(1, "newest", f.Newest/mib)
	s.record(1, "left", f.Left/mib)
	s.record(1, "open", f.Open/1000)
	return nil
}
