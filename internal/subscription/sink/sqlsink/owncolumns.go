package sqlsink

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/gesta-db/gesta/internal/connector/sqltable"
	"github.com/gesta-db/gesta/internal/subscription"
)

// If the columns are derived from event fields, only the events show which of them the subscription writes. A rebuild,
// a plan with split and one that reads states record each name in a row of gesta_cursors, outside of all shards, and
// preserve the other columns.
const recordedColumn = "/column/"

// lanesPerShard is the factor with which auxiliaryRow combines a shard and a lane in one number.
const lanesPerShard = 1 << 16

// auxiliaryRow returns the key of a row that belongs to a lane, but is not a checkpoint.
func auxiliaryRow(lane subscription.Lane, suffix string) subscription.Lane {
	return subscription.Lane{Subscription: lane.Subscription + suffix, Number: int(lane.Shard)*lanesPerShard + lane.Number}
}

// replacesFields reports whether a row loses the fields of its earlier item that the current one lacks.
func (p *Plan) replacesFields() bool { return p.split != nil && p.DynamicColumns }

// recordColumns returns a statement that records the key columns and the given ones. Each lane has its own rows, so none
// has to wait.
func (s *Sink[S]) recordColumns(lane subscription.Lane, names []string) string {
	var rows []subscription.Lane
	for _, name := range slices.Concat(s.plan.KeyNames(), names) {
		rows = append(rows, auxiliaryRow(lane, recordedColumn+name))
	}
	return s.cursors.EnsureLanes(rows...)
}

func (s *Sink[S]) whereRecordedColumns(sub string) string {
	return s.whereAuxiliary(sub + recordedColumn)
}

// whereAuxiliary returns the clause that selects the auxiliary rows whose names have a prefix.
func (s *Sink[S]) whereAuxiliary(prefix string) string {
	return fmt.Sprintf(" where shard = 0 and substr(subscription, 1, %d) = %s", utf8.RuneCountInString(prefix), s.syntax.Text(prefix))
}

// recordedColumns returns the names that the lanes of a subscription have recorded.
func (s *Sink[S]) recordedColumns(ctx context.Context, c S, sub string) ([]string, error) {
	return s.auxiliaryNames(ctx, c, sub+recordedColumn)
}

// auxiliaryNames returns what follows a prefix in the names of auxiliary rows.
func (s *Sink[S]) auxiliaryNames(ctx context.Context, c S, prefix string) (names []string, err error) {
	rows, err := c.Select(ctx, "select distinct subscription from "+s.cursors.cursors+s.whereAuxiliary(prefix))
	for _, row := range rows {
		names = append(names, strings.TrimPrefix(row[0], prefix))
	}
	return names, err
}

// recordNewColumns records the columns of a batch if one of them is new, and returns the names that were recorded before.
func (s *Sink[S]) recordNewColumns(ctx context.Context, c S, w *Work) ([]string, error) {
	names, err := s.recordedColumns(ctx, c, w.Lane.Subscription)
	isNew := func(name string) bool { return !slices.Contains(names, name) }
	if err == nil && slices.ContainsFunc(w.Batch.Columns, isNew) {
		err = c.Exec(ctx, s.recordColumns(w.Lane, w.Batch.Columns))
	}
	return names, err
}

// startRecording makes a subscription's first record. If it has made progress without any, as in an older release, it
// may have written every column.
func (s *Sink[S]) startRecording(ctx context.Context, c S, lane subscription.Lane) error {
	// one query, because another lane may record its columns and make progress meanwhile
	rows, err := s.cursors.read(ctx, c, s.whereRecordedColumns(lane.Subscription)+" or subscription = "+s.syntax.Text(lane.Subscription))
	if err != nil {
		return err
	}
	started := false
	for other, row := range rows {
		if other.Subscription != lane.Subscription {
			return nil
		}
		started = started || len(row.Cursor) > 0
	}
	var names []string
	if started {
		t, err := s.dialect.Describe(ctx, c, s.plan.Table)
		if err != nil {
			return err
		}
		for _, f := range t.Columns {
			names = append(names, f.Name)
		}
	}
	return c.Exec(ctx, s.recordColumns(lane, names))
}

// ownColumns returns the updatable columns of a batch's table that the subscription has written or is about to write.
func (s *Sink[S]) ownColumns(ctx context.Context, c S, w *Work) ([]*Field, error) {
	names, err := s.recordedColumns(ctx, c, w.Lane.Subscription)
	written := w.Table.named(append(names, w.Batch.Columns...))
	return slices.DeleteFunc(sqltable.Updatable(w.Table.Columns), func(f *Field) bool { return f.Generated || !slices.Contains(written, f) }), err
}
