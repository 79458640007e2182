package sqlite

import (
	"context"
	"slices"
	"strings"

	"github.com/gesta-db/gesta/internal/connector/sqllex"
	"github.com/gesta-db/gesta/internal/connector/sqltable/sqlitetable"
	"github.com/gesta-db/gesta/internal/mirror"
	sink "github.com/gesta-db/gesta/internal/subscription/sink/sqlite"
)

// SuspendTriggers drops the triggers that could make a mirrored table differ from its source. Commit recreates them, so
// other connections never see them missing. Other triggers, such as those that maintain a full-text index, still fire.
// Foreign keys are never enforced on the file's connection.
func (dialect) SuspendTriggers(ctx context.Context, s *sink.Session, _ []*mirror.Table) error {
	if s.Suspended != nil {
		return nil
	}
	s.Suspended = []string{}
	triggers, err := queryStrings(ctx, s, "select name, sql, tbl_name from sqlite_schema where type = 'trigger' order by rowid")
	if len(triggers) == 0 {
		return err
	}
	names, err := queryStrings(ctx, s, "select name from gesta_tables")
	if err != nil {
		return err
	}
	mirrored := func(table string) bool {
		return slices.ContainsFunc(names, func(row []string) bool { return strings.EqualFold(row[0], table) })
	}
	for _, trigger := range triggers {
		if interferes(sqllex.SQLite.Scan(trigger[1]), mirrored(trigger[2]), mirrored) {
			if err := s.Exec(ctx, "drop trigger "+sqlitetable.Quote(trigger[0])); err != nil {
				return err
			}
			s.Suspended = append(s.Suspended, trigger[1])
		}
	}
	return nil
}

// interferes reports whether a trigger writes to a mirrored table, or skips a write to one.
func interferes(trigger sqllex.Tokens, onMirrored bool, mirrored func(string) bool) bool {
	body := trigger[trigger.Find("begin"):]
	for i, t := range body {
		table := i + 1
		switch {
		case t.Is("raise") && body.At(i+2).Is("ignore") && onMirrored:
			return true
		case t.Is("update") && body.At(i+1).Is("or"):
			table = i + 3
		case t.Is("update") && !body.At(i-1).Is("do"), t.Is("into"), t.Is("from") && body.At(i-1).Is("delete"):
		default:
			continue
		}
		if mirrored(body.At(table).Text) {
			return true
		}
	}
	return false
}
