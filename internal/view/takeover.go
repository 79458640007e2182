package view

import (
	"context"
	"slices"

	"github.com/gesta-db/gesta/api/position"
	"github.com/gesta-db/gesta/internal/event/coverage"
	"github.com/gesta-db/gesta/internal/event/fallback"
)

// takeover is the definition with which a table's source has replaced one of another name.
type takeover struct {
	Source string `json:"source"`
	Offset uint64 `json:"offset"`
	Time   int64  `json:"time"`
}

func takeoversOf(versions []tableVersion) (all []takeover) {
	for i := len(versions) - 1; i > 0; i-- {
		if versions[i].Source != versions[i-1].Source {
			all = append(all, takeover{versions[i].Source, versions[i].offset, versions[i].recorded})
		}
	}
	return all
}

// watchTakeover updates table.hasForeignRows for a layout, which may be nil.
func (r *runner) watchTakeover(ctx context.Context, t *table, l *layout) error {
	if l == nil || len(l.Takeovers) == 0 || t.coverage == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, readTimeout)
	defer cancel()
	last := l.Takeovers[0]
	isRecorded, err := t.coverage.WasRecording(ctx, t.plan.topic, l.Source, last.Time)
	if err != nil {
		return err
	}
	if isRecorded {
		t.hasForeignRows.Store(false)
		return nil
	}
	search := &t.lanes[r.shard].foreignRow
	if search.Takeover != last.Offset {
		*search = fallback.ForeignRow{Topic: t.plan.topic, Source: l.Source, Takeover: last.Offset}
	}
	found, err := search.Find(ctx, r.log, r.readerSince(r.mark.Removal))
	if err == nil {
		t.hasForeignRows.Store(found)
	}
	return err
}

// checkTakeover returns a finding if the table has rows at an offset that an unrecorded takeover has left, or nil.
func (t *table) checkTakeover(l *layout, offset uint64) *coverage.Uncovered {
	if !t.hasForeignRows.Load() || len(l.Takeovers) == 0 || offset < l.Takeovers[0].Offset {
		return nil
	}
	return &coverage.Uncovered{Span: coverage.Span{Reason: coverage.ForeignRows}}
}

// checkPastTakeover is like checkTakeover, but also finds the rows that have been replaced or deleted since.
func (t *table) checkPastTakeover(ctx context.Context, l *layout, at position.Position) (*coverage.Uncovered, error) {
	i := slices.IndexFunc(l.Takeovers, func(o takeover) bool { return o.Offset <= at.Offset })
	if i < 0 {
		return nil, nil
	}
	last := l.Takeovers[i]
	isRecorded, err := t.coverage.WasRecording(ctx, t.plan.topic, last.Source, last.Time)
	if err != nil || isRecorded {
		return nil, err
	}
	search := fallback.ForeignRow{Topic: t.plan.topic, Source: last.Source, Takeover: last.Offset}
	found, err := t.coverage.HadForeignRows(ctx, search, at)
	if err != nil || !found {
		return nil, err
	}
	return &coverage.Uncovered{Span: coverage.Span{Reason: coverage.ForeignRows}, Source: last.Source}, nil
}
