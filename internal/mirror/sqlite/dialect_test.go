package sqlite

import (
	"database/sql"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"testing"

	"github.com/gesta-db/gesta/internal/event/tabledef"
	"github.com/gesta-db/gesta/internal/mirror"
	"github.com/gesta-db/gesta/internal/mirror/mirrortest"
	"github.com/gesta-db/gesta/internal/resource"
	sink "github.com/gesta-db/gesta/internal/subscription/sink/sqlite"
	"github.com/gesta-db/gesta/internal/subscription/sink/sqlsink/sqlsinktest"
)

// target drives the mirror dialect directly.
type target struct {
	dialect
	t     *testing.T
	files *sink.Files
	// db is a connection that is independent of the dialect.
	db *sql.DB
}

var definition = &resource.Subscription{To: &resource.To{SQLite: &resource.SQLite{File: "copy.db", Table: resource.Table{Mirror: true}}}}

func newTarget(t *testing.T, schema string) *target {
	x := &target{t: t, files: &sink.Files{Dir: t.TempDir()}}
	x.dialect = x.open()
	t.Cleanup(x.Close)
	s, err := x.Connect(t.Context())
	x.must(err)
	defer s.Release()
	x.must(x.CreateRecords(t.Context(), s))
	_, err = s.Conn.ExecContext(t.Context(), "pragma synchronous = off; "+schema)
	x.must(err)
	x.db, err = sql.Open("sqlite", filepath.Join(x.files.Dir, definition.To.SQLite.File)+"?_dqs=0&_pragma=busy_timeout(10000)&_pragma=synchronous(off)")
	x.must(err)
	t.Cleanup(func() { _ = x.db.Close() })
	return x
}

// open returns a new dialect for the target's file.
func (x *target) open() dialect {
	d, err := x.files.OpenDialect(definition)
	x.must(err)
	return dialect{d}
}

func (x *target) must(err error) {
	x.t.Helper()
	if err != nil {
		x.t.Fatal(err)
	}
}

func (x *target) commit(f func(s *sink.Session) error) error {
	s, err := x.Connect(x.t.Context())
	x.must(err)
	defer s.Release()
	x.must(s.Begin(x.t.Context()))
	if err := f(s); err != nil {
		return err
	}
	return s.Commit(x.t.Context())
}

func (x *target) expect(query, want string) {
	x.t.Helper()
	if got := sqlsinktest.Rows(x.t, x.db, query); got != want {
		x.t.Errorf("%s:\n%s, want\n%s", query, got, want)
	}
}

// describe marks a table as mirrored, and returns its description.
func (x *target) describe(name string) (t *mirror.Table) {
	x.t.Helper()
	x.must(x.commit(func(s *sink.Session) (err error) {
		x.must(x.SaveRecord(x.t.Context(), s, name, []byte("{}")))
		t, err = x.Describe(x.t.Context(), s, mirror.Name{Table: name})
		return err
	}))
	return t
}

func (x *target) alter(table string, step mirror.Step) error {
	t := x.describe(table)
	return x.commit(func(s *sink.Session) error { return x.Alter(x.t.Context(), s, t, step) })
}

// rows returns rows that have only a table's first column.
func (x *target) rows(table string, source *tabledef.Type, values ...string) *mirror.Rows {
	t := x.describe(table)
	r := &mirror.Rows{Table: t, Engine: tabledef.Postgres, Columns: []mirror.Field{{Column: t.Columns[0], Source: source}}, Keys: len(t.Key)}
	for _, v := range values {
		r.Values = append(r.Values, tabledef.Row{tabledef.Value(v)})
	}
	return r
}

func (x *target) read(s *sink.Session, r *mirror.Rows, keys *mirror.Rows) (values []string) {
	x.t.Helper()
	q := &mirror.Query{Table: r.Table, Engine: r.Engine, Columns: r.Columns, Keys: keys}
	x.must(x.Read(x.t.Context(), s, q, func(_ int, row tabledef.Row) error {
		values = append(values, string(row[0]))
		return nil
	}))
	return values
}

func TestMirrorConformance(t *testing.T) {
	mirrortest.Run(t, func(t *testing.T) *mirrortest.Database {
		x := newTarget(t, "drop table gesta_tables; drop table gesta_cursors; drop table gesta_deleted; drop table gesta_columns")
		return mirrortest.NewDatabase(t, x.db, func(resource.Table) mirror.Dialect[*sink.Session] { return x.open() })
	})
}

func TestMirrorValuesRoundTrip(t *testing.T) {
	x, ctx := newTarget(t, ""), t.Context()
	for i, c := range []struct {
		source tabledef.Type
		values []string
		stored string
	}{
		{tabledef.Type{Kind: tabledef.Bool}, []string{"false", "true"}, "0; 1"},
		{tabledef.Type{Kind: tabledef.Int, Bits: 64}, []string{"-9223372036854775808", "0"}, "-9223372036854775808; 0"},
		{tabledef.Type{Kind: tabledef.Int, Bits: 64, Unsigned: true}, []string{"7", "18446744073709551615"}, "7; '18446744073709551615'"},
		{tabledef.Type{Kind: tabledef.Year}, []string{`"0000"`, "2026"}, "0; 2026"},
		{tabledef.Type{Kind: tabledef.Decimal, Precision: 10, Scale: 2}, []string{"3.00", "12.50", `"NaN"`}, "3; 12.5; 'NaN'"},
		{tabledef.Type{Kind: tabledef.Decimal}, []string{"0.25", "100", "0.12345678901234567", `"Infinity"`}, "0.25; 100; '0.12345678901234567'; 'Infinity'"},
		{tabledef.Type{Kind: tabledef.Decimal, Precision: 30, Scale: 8}, []string{"0.00000001", "1000000000000000000000.00000000"}, ""},
		{tabledef.Type{Kind: tabledef.Float, Bits: 64}, []string{`"-Infinity"`, "5e-324", "0.30000000000000004", `"NaN"`}, ""},
		{tabledef.Type{Kind: tabledef.Text}, []string{`""`, `"007"`, `"7"`, `"A"`, `"a"`, `"a\u0000b"`, `"a "`}, ""},
		{tabledef.Type{Kind: tabledef.Text, Length: 3, Padded: true}, []string{`"a  "`}, "'a  '"},
		{tabledef.Type{Kind: tabledef.Bytes}, []string{`"\\x"`, `"\\x00ff"`}, "X''; X'00FF'"},
		{tabledef.Type{Kind: tabledef.UUID}, []string{`"5b30857f-0bfa-48b5-ac0b-5c64e28078d1"`}, ""},
		{tabledef.Type{Kind: tabledef.Date}, []string{`"0000-00-00"`, `"0044-03-15 BC"`, `"infinity"`}, ""},
		{tabledef.Type{Kind: tabledef.Time, Scale: 6}, []string{`"01:02:03.4"`, `"24:00:00"`}, ""},
		{tabledef.Type{Kind: tabledef.TimestampTZ, Scale: 6}, []string{`"2026-01-31T12:00:00Z"`, `"2026-01-31T12:00:00.5Z"`, `"infinity"`},
			"'2026-01-31 12:00:00'; '2026-01-31 12:00:00.5'; 'infinity'"},
		{tabledef.Type{Kind: tabledef.JSON}, []string{`"null"`, "1.10", "null"}, `'"null"'; '1.10'; 'null'`},
		{tabledef.Type{Kind: tabledef.JSONText}, []string{`"{\"a\": 1}"`}, `'{"a": 1}'`},
		{tabledef.Type{Kind: tabledef.Array}, []string{`"[3:4]={1,2}"`, "[1,null]"}, ""},
	} {
		types, err := x.ColumnTypes(ctx, nil, &tabledef.Table{Columns: []tabledef.Column{{Type: c.source}}})
		x.must(err)
		for _, key := range [][]string{{`a"b`}, nil} {
			table := &mirror.Table{Name: mirror.Name{Table: fmt.Sprint("t", i, "_", len(key))}, Key: key,
				Columns: []*mirror.Column{{Name: `a"b`, Type: types[0]}}}
			x.must(x.commit(func(s *sink.Session) error { return x.CreateTable(ctx, s, table) }))
			r, own := x.rows(table.Name.Table, &c.source, c.values...), x.rows(table.Name.Table, nil)
			x.must(x.commit(func(s *sink.Session) error {
				x.must(x.Insert(ctx, s, r))
				if key != nil {
					x.must(x.Upsert(ctx, s, r))
				} else {
					for _, v := range x.read(s, own, nil) {
						own.Values = append(own.Values, tabledef.Row{tabledef.Value(v)})
					}
					x.must(errors.Join(x.Insert(ctx, s, own), x.DeleteOne(ctx, s, r)))
				}
				if all, byKey := x.read(s, r, nil), x.read(s, r, r); len(all) != len(c.values) || !slices.Equal(byKey, c.values) {
					t.Errorf("%s: read %q and %q, want %q", table.Name, all, byKey, c.values)
				}
				return nil
			}))
			if c.stored != "" {
				x.expect(`select quote("a""b") from `+table.Name.Table+` order by "a""b"`, c.stored)
			}
		}
	}
}

func TestMirrorRejectsValuesThatWouldChange(t *testing.T) {
	x := newTarget(t, `create table n (v numeric); create table r (v real);
		create table folding (v text collate nocase primary key); insert into folding values ('a')`)
	for _, r := range []*mirror.Rows{
		x.rows("n", &tabledef.Type{Kind: tabledef.Text}, `"007"`),
		x.rows("n", &tabledef.Type{Kind: tabledef.Decimal}, "0.12345678901234567891"),
		x.rows("r", &tabledef.Type{Kind: tabledef.Int}, "9007199254740993"),
		x.rows("folding", &tabledef.Type{Kind: tabledef.Text}, `"A"`),
	} {
		write := x.Insert
		if r.Keys > 0 {
			write = x.Upsert
		}
		var invalid *mirror.ValueError
		if err := x.commit(func(s *sink.Session) error { return write(t.Context(), s, r) }); !errors.As(err, &invalid) {
			t.Errorf("%s in table %s: %v", r.Values[0][0], r.Table.Name, err)
		}
	}
}

func TestMirrorAlterKeepsUserObjects(t *testing.T) {
	x := newTarget(t, `create table "T t" (id integer not null on conflict fail primary key desc, -- the key (
			[a] varchar(9) default 'not null' check (a is not null) collate nocase, b text not null unique, c,
			twice as (id * 2), constraint both unique (b, c)) without rowid;
		create index by_a on "T t" (lower(a)); create index by_c on "T t" (c);
		create view v as select a from "T t"; create table log (a);
		create trigger logged after insert on "T t" begin insert into log values (new.a); end;
		insert into "T t" values (1, '01', 'x', 1), (2, '1', 'y', 2)`)
	id := x.describe("T t").ID
	for _, step := range []mirror.Step{
		{Op: mirror.DropNotNull, Column: "b"}, {Op: mirror.SetNotNull, Column: "a"}, {Op: mirror.DropKey},
		{Op: mirror.AddKey, Names: []string{"a"}}, {Op: mirror.RenameColumn, Column: "a", To: "z"},
		{Op: mirror.RetypeColumn, Column: "c", Type: "text"}, {Op: mirror.ResetColumn, Column: "b", Type: untyped},
		{Op: mirror.AddColumn, Column: "d", Type: "date"},
	} {
		x.must(x.alter("T t", step))
	}
	if err := x.alter("T t", mirror.Step{Op: mirror.RetypeColumn, Column: "z", Type: "integer"}); !errors.Is(err, mirror.ErrConversion) {
		t.Errorf("a conversion that makes keys equal: %v", err)
	}
	x.expect(`select id, z, b, quote(c), twice from "T t" order by id`, "1 | 01 | null | '1' | 2; 2 | 1 | null | '2' | 4")
	if table := x.describe("T t"); table.ID != id || !slices.Equal(table.Key, []string{"z"}) || len(table.Unique) != 2 {
		t.Errorf("%+v", table)
	}
	x.must(x.alter("T t", mirror.Step{Op: mirror.DropColumn, Column: "b"}))
	x.must(x.alter("T t", mirror.Step{Op: mirror.DropColumn, Column: "c"}))
	x.expect(`insert into "T t" (id) values (3) returning z`, "not null")
	x.expect("select count(*) from v union all select count(*) from log", "3; 3")
	x.expect("select name from sqlite_schema where name like 'by_%'", "by_a")
}

func TestMirrorSuspendsOnlyInterferingTriggers(t *testing.T) {
	x := newTarget(t, `create table t (id integer primary key, n); create table other (id references t on delete cascade);
		create table own (id); insert into other values (1);
		create trigger a after insert on t begin update or ignore "T" set n = 1; end;
		create trigger b after insert on t begin insert into own select count(*) from other; end;
		create trigger c after insert on own begin delete from other; end;
		create trigger d before insert on t begin select raise(ignore); end`)
	x.describe("other")
	r := x.rows("t", &tabledef.Type{Kind: tabledef.Int}, "1")
	for _, result := range []error{errors.ErrUnsupported, nil} { // rolls back, then commits
		err := x.commit(func(s *sink.Session) error {
			return errors.Join(x.Upsert(t.Context(), s, r), x.Clear(t.Context(), s, r.Table), x.Insert(t.Context(), s, r), result)
		})
		if !errors.Is(err, result) {
			t.Fatal(err)
		}
		x.expect("select name from sqlite_schema where type = 'trigger' order by 1", "a; b; c; d")
	}
	x.expect("select * from t, other, own", "1 | null | 1 | 1; 1 | null | 1 | 1")
}
