package view

import (
	"context"

	"github.com/gesta-db/gesta/internal/event/coverage"
	"github.com/gesta-db/gesta/internal/event/fallback"
)

// takeover is the definition with which a table's source has replaced one of another name, or the zero value.
type takeover struct {
	Offset uint64 `json:"offset"`
	Time   int64  `json:"time"`
}

func lastTakeover(versions []tableVersion) takeover {
	for i := len(versions) - 1; i > 0; i-- {
		if versions[i].Source != versions[i-1].Source {
			return takeover{versions[i].offset, versions[i].recorded}
		}
	}
	return takeover{}
}

// watchTakeover updates table.hasForeignRows for a layout, which may be nil.
func (r *runner) watchTakeover(ctx context.Context, t *table, l *layout) error {
	if l == nil || l.Takeover.Offset == 0 || t.coverage == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, readTimeout)
	defer cancel()
	isRecorded, err := t.coverage.WasRecording(ctx, t.plan.topic, l.Source, l.Takeover.Time)
	if err != nil {
		return err
	}
	if isRecorded {
		t.hasForeignRows.Store(false)
		return nil
	}
	search := &t.lanes[r.shard].foreignRow
	if search.Takeover != l.Takeover.Offset {
		*search = fallback.ForeignRow{Topic: t.plan.topic, Source: l.Source, Takeover: l.Takeover.Offset}
	}
	found, err := search.Find(ctx, r.log, r.readerSince(r.mark.Removal))
	if err == nil {
		t.hasForeignRows.Store(found)
	}
	return err
}

// checkTakeover returns a finding if the table has rows at an offset that an unrecorded takeover has left, or nil.
func (t *table) checkTakeover(l *layout, offset uint64) *coverage.Uncovered {
	if !t.hasForeignRows.Load() || offset < l.Takeover.Offset {
		return nil
	}
	return &coverage.Uncovered{Span: coverage.Span{Reason: coverage.ForeignRows}}
}
