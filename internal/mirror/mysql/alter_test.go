package mysql

import (
	"errors"
	"strings"
	"testing"

	"github.com/gesta-db/gesta/internal/connector/sqltable/mysqltable"
	"github.com/gesta-db/gesta/internal/mirror"
	sink "github.com/gesta-db/gesta/internal/subscription/sink/mysql"
)

func TestMirrorAlterKeepsAttributes(t *testing.T) {
	forEachTarget(t, func(t *testing.T, x *target) {
		x.exec(`create table t (id int not null auto_increment primary key,
			a varchar(9) collate latin1_bin default 'not null' comment 'null, (x', hidden int invisible,
			at timestamp not null default current_timestamp on update current_timestamp, doc json,
			twice int as (hidden * 2), b int, c int, unique (b, c), index by_a (a));
			insert into t (a, at, doc, b, c) values ('x', '2020-01-01', '1', 1, 1), ('y', '2020-01-01', '2', 1, 2)`)
		create := func() string { return x.rows("show create table t") }
		before := create()
		for _, column := range []string{"a", "doc"} {
			x.must(x.alter("t", mirror.Step{Op: mirror.SetNotNull, Column: column}))
			if !x.describe("t").Column(column).NotNull {
				t.Errorf("%s is nullable", column)
			}
			x.must(x.alter("t", mirror.Step{Op: mirror.DropNotNull, Column: column}))
		}
		for _, step := range []mirror.Step{
			{Op: mirror.RetypeColumn, Column: "id", Type: "bigint"}, {Op: mirror.RetypeColumn, Column: "id", Type: "int"},
			{Op: mirror.RetypeColumn, Column: "hidden", Type: "bigint"}, {Op: mirror.RetypeColumn, Column: "hidden", Type: "int"},
			{Op: mirror.DropNotNull, Column: "at"}, {Op: mirror.SetNotNull, Column: "at"},
		} {
			x.must(x.alter("t", step))
		}
		if err := x.alter("t", mirror.Step{Op: mirror.RetypeColumn, Column: "a", Type: "int"}); !errors.Is(err, mirror.ErrConversion) {
			t.Errorf("converting text to a number: %v", err)
		}
		if after := create(); after != before {
			t.Errorf("%s\nbecame\n%s", before, after)
		}
		x.must(x.alter("t", mirror.Step{Op: mirror.ResetColumn, Column: "a", Type: "int"}))
		x.must(x.alter("t", mirror.Step{Op: mirror.ResetColumn, Column: "doc", Type: "point"}))
		x.must(x.alter("t", mirror.Step{Op: mirror.DropColumn, Column: "c"}))
		x.expect("select a, year(at), doc, b from t", "null | 2020 | null | 1; null | 2020 | null | 1")
		x.must(x.alter("t", mirror.Step{Op: mirror.DropKey}))
		if after := create(); !strings.Contains(after, "by_a") || strings.Contains(after, "PRIMARY") {
			t.Error(after)
		}
	})
}

func TestMirrorRetypesAcrossLimits(t *testing.T) {
	forEachTarget(t, func(t *testing.T, x *target) {
		x.exec("create table t (id varchar(9) primary key, a varchar(9), u varchar(9) unique, index by_a (a, id)); insert into t values ('a', 'b', 'c')")
		text := " collate " + mysqltable.BinaryCollation[x.maria]
		for _, to := range []string{"longtext", "varchar(900)", "varchar(20)"} {
			for _, column := range []string{"id", "a", "u"} {
				x.must(x.alter("t", mirror.Step{Op: mirror.RetypeColumn, Column: column, Type: to + text}))
			}
			if table := x.describe("t"); len(table.Key) != 1 || mysqltable.DetailOf(table).ExactKey != (to == "varchar(20)") {
				t.Errorf("%s: key %q, %+v", to, table.Key, table.Detail)
			}
		}
		x.expect("select * from t", "a | b | c")
		if create := x.rows("show create table t"); !strings.Contains(create, "by_a") {
			t.Error(create)
		}
	})
}

func TestMirrorSchemaLockSurvivesDDL(t *testing.T) {
	forEachTarget(t, func(t *testing.T, x *target) {
		ctx := t.Context()
		tryLock := func() error {
			return x.commit(func(s *sink.Session) error {
				x.must(s.Run(ctx, "set lock_wait_timeout = 1"))
				return x.d.LockSchema(ctx, s)
			})
		}
		err := x.commit(func(s *sink.Session) error {
			x.must(x.d.LockSchema(ctx, s))
			x.must(x.d.SaveRecord(ctx, s, "intent", []byte("{}")))
			x.must(runDDL(ctx, s, "create table t (id int)"))
			x.must(x.d.SaveRecord(ctx, s, "result", []byte("{}")))
			return tryLock()
		})
		if err == nil {
			t.Error("two sessions held the lock")
		}
		x.expect("select name from gesta_tables", "intent")
		x.must(tryLock())
	})
}

func TestMirrorKeepsWidenedColumns(t *testing.T) {
	onBoth(t, func(t *testing.T, d *database) {
		db := d.mirrorSuite(t)
		db.LengthenAfter("alter table t modify a varchar(200), modify b varchar(200), modify c text, modify d varchar(30)")
		db.Expect("select column_type from information_schema.columns where table_schema = database() and table_name = 't' "+
			"and ordinal_position > 1 order by ordinal_position", "varchar(200); varchar(200); text; varchar(40); varchar(40)")
	})
}
