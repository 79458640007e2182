package sqlsink

import (
	"context"
	"fmt"
	"slices"

	"github.com/gesta-db/gesta/internal/connector/sqltable"
	"github.com/gesta-db/gesta/internal/subscription"
)

// Merge describes how the rows of a shadow table replace those of its live table.
type Merge struct {
	Live, Shadow *Table
	// Keys match the rows, and Others are the remaining columns to copy. Without keys, all rows are replaced.
	Keys, Others []*Field
	// missing lists the columns that the live table must gain or widen first.
	missing []Definition
}

// planMerge determines the columns to copy.
func (s *Sink[S]) planMerge(live, shadow *Table) *Merge {
	m, r := &Merge{Live: live, Shadow: shadow}, NewRows(s.plan, shadow, s.plan.ColumnNames())
	for _, f := range shadow.Columns {
		has := live.Find(f.Name)
		switch {
		case slices.Contains(r.Keys, f):
			m.Keys = append(m.Keys, f)
		case f.Generated || has != nil && has.Generated:
		case !s.plan.Custom() && !s.plan.DynamicColumns && !slices.Contains(r.Columns, f):
		case live.Managed && (has == nil || 0 < has.Width && has.Width < f.Width):
			m.missing = append(m.missing, Definition{Name: f.Name, Quoted: f.Quoted, Type: f.Type, Comment: f.Comment, Existing: has})
		case has != nil:
			m.Others = append(m.Others, has)
		}
	}
	return m
}

// extendLive adds or widens the live table's columns as the switch requires. In MySQL, that would end its transaction.
func (s *Sink[S]) extendLive(ctx context.Context, c S) error {
	shadow, err := s.describe(ctx, c)
	if err != nil {
		return err
	}
	return s.changeColumns(ctx, c, s.plan.Live, func(live *Table) []Definition { return s.planMerge(live, shadow).missing })
}

// statements returns the statements that make the rows of the live table equal to those of the shadow table.
func (m *Merge) statements(x *Syntax) []string {
	live, shadow, same, columns := m.Live.Quoted, m.Shadow.Quoted, Same(m.Keys), slices.Concat(m.Keys, m.Others)
	insert := fmt.Sprintf("insert into %s (%s) %s select %s from %s as n", live, sqltable.List(columns), x.Overriding, sqltable.Join(columns, "n.{}", ", "), shadow)
	if len(m.Keys) == 0 {
		return []string{"delete from " + live, insert}
	}
	all := []string{fmt.Sprintf(x.Delete+" where not exists (select 1 from %s as n where %s)", live, shadow, same)}
	if set := sqltable.Updatable(m.Others); len(set) > 0 {
		all = append(all, fmt.Sprintf(x.Update, live, shadow, same, sqltable.Join(set, x.Assign, ", "), sqltable.Join(set, x.Differs, " or ")))
	}
	return append(all, fmt.Sprintf("%s where not exists (select 1 from %s as t where %s)", insert, live, same))
}

// merge copies the rows of the i-th shadow table. It returns nil if the live table lacks a column.
func (s *Sink[S]) merge(ctx context.Context, c S, i int, rebuild string) (*Merge, error) {
	live, err := s.dialect.Describe(ctx, c, s.shadow.live[i])
	if err != nil {
		return nil, err
	}
	shadow, err := s.dialect.Describe(ctx, c, s.shadow.shadows[i])
	if err != nil {
		return nil, err
	}
	m := s.planMerge(live, shadow)
	switch {
	case !shadow.Exists || len(m.Keys) != len(s.plan.Keys):
		return nil, &subscription.Failure{Fault: subscription.FaultSink, Message: "table " + shadow.Quoted +
			" or one of its key columns is missing; start the rebuild again"}
	case len(m.missing) > 0:
		return nil, nil
	case s.plan.DynamicColumns:
		names, err := s.recordedColumns(ctx, c, rebuild)
		if err != nil {
			return nil, err
		}
		if written := live.named(names); len(written) > 0 { // an older release records none
			m.Others = slices.DeleteFunc(m.Others, func(f *Field) bool { return !slices.Contains(written, f) })
		}
	}
	if err := s.dialect.BeforeMerge(ctx, c, m); err != nil {
		return nil, err
	}
	return m, c.Exec(ctx, m.statements(s.syntax)...)
}

// switchOver makes the live tables equal to the shadow tables, transfers the checkpoints, retires those of the rebuild
// and commits. It returns false if the switch must be attempted again.
func (s *Sink[S]) switchOver(ctx context.Context, c S, p progress) (done bool, err error) {
	var m *Merge
	for i := range s.shadow.live {
		if m, err = s.merge(ctx, c, i, p.Rebuilt); err != nil || m == nil {
			return false, err
		}
	}
	all, err := s.adoptSpellings(ctx, c, p.Live, p.Rebuilt)
	if err != nil {
		return false, err
	}
	var id TableID
	t, label := s.cursors, s.label(s.plan.Live)
	if !s.plan.Custom() {
		id = m.Live.ID
	}
	if s.plan.Version != "" {
		live := t.VersionMark(label, id)
		all = append(all, fmt.Sprintf("delete from %s where %s = %s", t.deleted, s.syntax.Mark, live),
			t.moveVersions(t.VersionMark(s.label(m.Shadow.Name), m.Shadow.ID), live))
	}
	for lane, row := range p.rows {
		if lane.Subscription == p.Rebuilt && len(row.Cursor) > 0 {
			lane.Subscription = p.Live
			all = append(all, t.EnsureLanes(lane), t.update(row.Cursor, s.syntax.Text(label), id)+t.WhereLane(lane))
		}
	}
	if s.plan.replacesFields() || s.plan.hasStateMembers() {
		names, err := s.recordedColumns(ctx, c, p.Rebuilt)
		if err != nil {
			return false, err
		}
		all = append(all, "delete from "+t.cursors+s.whereRecordedColumns(p.Live), s.recordColumns(subscription.Lane{Subscription: p.Live}, names))
	}
	if s.plan.hasStateMembers() {
		all = append(all, s.markRecorded(p.Live)...)
	}
	if err := c.Exec(ctx, append(all, s.retire(p.Rebuilt, label)...)...); err != nil {
		return false, err
	}
	return true, c.Commit(ctx)
}
