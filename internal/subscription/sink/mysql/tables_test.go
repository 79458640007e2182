package mysql

import (
	"fmt"
	"strings"
	"testing"

	"github.com/gesta-db/gesta/internal/subscription"
	"github.com/gesta-db/gesta/internal/subscription/sink/sqlsink/sqlsinktest"
)

func TestColumnTypesAreInferred(t *testing.T) {
	forEachServer(t, func(t *testing.T, db *database) {
		s := open(t, db.url, `{"table": "Order Log", "upsert": {"id": "data.id"}, "columns": {"userId": "data.user", "n": "data.n", "paid": "data.paid", "at": "recorded",
			"rev": "revision", "items": "data.items", "whole": "data", "price": {"value": "data.price", "type": "decimal(8,2)"}, "later": "data.later"}}`)
		// the key's type is unknown until the first event
		db.expect("select count(*) from information_schema.tables where table_schema = database() and table_name = 'Order Log'", "0")
		s.Write(event{"A", "k", `{"id": 7, "user": "Ada", "n": 1, "paid": true, "items": [1], "price": 3.1, "later": null}`})
		s.Write(event{"A", "k", `{"id": 7, "later": "x", "nul": "\u0000\ud800", "n": 1.50}`})
		document := map[bool]string{false: "json", true: "longtext"}[db.mariaDB]
		bigint := map[bool]string{false: "bigint", true: "bigint(20)"}[db.mariaDB]
		db.expect("select column_name, column_type from information_schema.columns where table_schema = database() and table_name = 'Order Log' order by ordinal_position",
			"id | "+bigint+"; at | datetime(6); items | "+document+"; n | decimal(65,2); paid | tinyint(1); price | decimal(8,2); rev | "+bigint+"; userId | longtext; whole | longtext; later | longtext")
		db.expect("select userId, n, later, length(whole), paid from `Order Log`", "Ada | 1.50 | x | 57 | 1")
		s.Write(event{"A", "k", `{"id": 7, "n": 0.125}`}, event{"A", "k", `{"id": 8, "n": 123456789012345678901234567890}`})
		db.expect("select id, cast(n as char) from `Order Log` order by id", "7 | 0.1250; 8 | 123456789012345678901234567890.0000")
		// A dropped column is not recreated.
		db.exec("alter table `Order Log` drop column later")
		s.Reload()
		sqlsinktest.WantFailure(t, s.Try(event{"A", "k", `{"id": 7, "later": "y"}`}), subscription.FaultSink, "1054")
	})
}

func TestRowPerEvent(t *testing.T) {
	forEachServer(t, func(t *testing.T, db *database) {
		s := open(t, db.url, `{"table": "log"}`)
		db.expect("select * from log", "")
		s.Write(event{"A", "k", `{"n": 1.0, "zero": "\u0000"}`}, event{"B", "k", `text`})
		db.expect("select shard, `offset`, topic, `key`, revision, id, type, schema_version, recorded, time, source, content_type, json_extract(tags, '$[1]'), metadata, data from log order by 2",
			`1 | 1 | orders | k | 1 | e1 | A | 0 | 2026-01-02 03:04:05.123456 | null |  |  | "a\"b" | {} | {"n": 1.0, "zero": "\u0000"}; `+
				`1 | 2 | orders | k | 2 | e2 | B | 0 | 2026-01-02 03:04:05.123456 | null |  |  | "a\"b" | {} | "text"`)
	})
}

// TestDeletedStreamsWithCollation checks that a tombstone keeps the rows of a stream whose key differs only in case.
func TestDeletedStreamsWithCollation(t *testing.T) {
	forEachServer(t, func(t *testing.T, db *database) {
		db.exec("create table folded (id varchar(20), line int, n int, primary key (id, line))")
		s := open(t, db.url, `{"table": "folded", "upsert": {"id": "key", "line": "data.line"}, "columns": {"n": "data.n"}}`)
		s.Write(event{"A", "a", `{"line": 1, "n": 1}`}, event{"A", "a", `{"line": 2, "n": 2}`}, event{"A", "A", `{"line": 9, "n": 3}`})
		s.Write(event{"gesta.deleted", "a", ""}, event{"A", "a", `{"line": 2, "n": 5}`})
		db.expect("select id, line, n from folded order by n", "A | 9 | 3; a | 2 | 5")
	})
}

// TestExistingTables checks that the constraints of a user's own table are enforced, and no others.
func TestExistingTables(t *testing.T) {
	forEachServer(t, func(t *testing.T, db *database) {
		sales := db.name + "_sales"
		db.exec("create database " + sales)
		db.exec(`create table ` + sales + `.orders (id bigint primary key, customer varchar(99) not null, total decimal(6,2) default 9.5, note varchar(5), mail varchar(99) unique,
			tags set('a b', 'c'), info json, at datetime(3), token binary(4), raw_ blob, feeling enum('sad', 'ok'), day date, n int, twice int generated always as (n * 2) stored,
			latin varchar(9) character set latin1, flag bit(3), constraint no_x check (total is null or customer <> 'x'))`)
		s := open(t, db.url, `{"table": "`+sales+`.orders", "upsert": {"id": "key"}, "columns": "data"}`)
		db.exec("insert into " + sales + ".orders (id, customer) values (1, 'Ada')")
		s.Write(event{"", "1", `{"total": 1}`}) // customer is NOT NULL, but the row exists
		s.Write(event{"", "2", `{"customer": "Bob's \\ \"", "tags": ["a b", "c"], "info": "text", "at": "2026-01-02T03:04:05.9999999+02:00", "token": "\\x00ff0000",
			"raw_": "\\x00ff", "feeling": "ok", "day": "2026-01-02T03:04:05Z", "n": 1e2, "twice": 7, "latin": "é", "flag": 5}`})
		db.expect("select id, customer, total, note, tags, info, at, hex(token), hex(raw_), feeling, day, n, twice, latin, flag + 0 from "+sales+".orders order by id",
			`1 | Ada | 1.00 | null | null | null | null | null | null | null | null | null | null | null | null; `+
				`2 | Bob's \ " | 9.50 | null | a b,c | "text" | 2026-01-02 01:04:05.999 | 00FF0000 | 00FF | ok | 2026-01-02 | 100 | 200 | é | 5`)
		check := map[bool]string{false: "3819", true: "4025"}[db.mariaDB]
		for _, c := range []struct {
			key, data, code string
			fault           subscription.Fault
		}{
			{"3", `{"total": 1}`, "1364", subscription.FaultEvent}, // a new row requires a customer
			{"3", `{"customer": "x", "total": 1}`, check, subscription.FaultEvent},
			{"3", `{"customer": "c", "note": "too long"}`, "1406", subscription.FaultEvent},
			{"3", `{"customer": null}`, "1048", subscription.FaultEvent},
			{"3", `{"customer": "c", "n": 1.5}`, "", subscription.FaultEvent},
			{"3", `{"customer": "c", "n": "x"}`, "", subscription.FaultEvent},
			{"3", `{"customer": "c", "n": 99999999999}`, "1264", subscription.FaultEvent},
			{"3", `{"customer": "c", "total": "x"}`, "", subscription.FaultEvent},
			{"3", `{"customer": "c", "at": "2026-02-30"}`, "1292", subscription.FaultEvent},
			{"3", `{"customer": "c", "feeling": "so"}`, "", subscription.FaultEvent},
			{"3", `{"customer": "c", "latin": "中"}`, "1366", subscription.FaultEvent},
			{"3", `{"customer": "c\ud800"}`, "", subscription.FaultEvent},
			// a user's table is never altered
			{"3", `{"customer": "c", "other": 1}`, "1054", subscription.FaultUnknown},
			{"3", `{"customer": "c", "` + strings.Repeat("x", 65) + `": 1}`, "", subscription.FaultEvent},
			{"3", `{"customer": "c", "n": 1, "N": 2}`, "", subscription.FaultEvent},
			{"007", `{"customer": "c"}`, "", subscription.FaultEvent},
			{"x", `{"customer": "c"}`, "", subscription.FaultEvent},
		} {
			f := sqlsinktest.WantFailure(t, s.Try(event{"", c.key, c.data}), c.fault, c.code)
			if c.fault == subscription.FaultEvent && c.code != check && f.Column == "" {
				t.Errorf("%s %s: no column is named: %v", c.key, c.data, f)
			}
		}
		// A second unique column is not a key. The conflicting row is left unchanged, for both inserts and updates.
		s.Write(event{"", "2", `{"mail": "b@x"}`})
		sqlsinktest.WantFailure(t, s.Try(event{"", "1", `{"mail": "b@x"}`}), subscription.FaultEvent, "1062")
		sqlsinktest.WantFailure(t, s.Try(event{"", "44", `{"mail": "b@x", "customer": "c"}`}), subscription.FaultEvent, "1062")
		db.expect("select id, mail from "+sales+".orders order by id", "1 | null; 2 | b@x")
	})
}

// TestKeyCollisions checks that one stream never silently overwrites another stream's row.
func TestKeyCollisions(t *testing.T) {
	forEachServer(t, func(t *testing.T, db *database) {
		s := open(t, db.url, `{"table": "made", "upsert": {"id": "key"}, "columns": {"v": "data.v"}}`)
		for i, key := range []string{"a", "A", "ä", "a ", "a\\'", ""} {
			s.Write(event{"", key, fmt.Sprintf(`{"v": %d}`, i)})
		}
		db.expect("select count(*), sum(v) from made", "6 | 15")

		db.exec("create table n (id decimal(9,2) primary key, v int)")
		n := openAs(t, db.url, `{"table": "n", "upsert": {"id": "data.id"}, "columns": {"v": "data.v"}}`, subscription.Lane{Subscription: "n"})
		n.Write(event{"", "", `{"id": 1.50, "v": 1}`}, event{"", "", `{"id": 1.5, "v": 2}`}, event{"", "", `{"id": "1.500", "v": 3}`})
		db.expect("select v from n", "3")

		// If the collation treats two keys as equal, the first is kept and the second is rejected, both in a batch and
		// on its own.
		for _, collation := range []string{"utf8mb4_general_ci", "utf8mb4_bin"} {
			table := "of_" + collation
			db.exec("create table " + table + " (id varchar(9) collate " + collation + " primary key, v int)")
			c := openAs(t, db.url, `{"table": "`+table+`", "upsert": {"id": "key"}, "columns": {"v": "data.v"}, "delete": "type == \"Gone\""}`, subscription.Lane{Subscription: table})
			same := map[string]string{"utf8mb4_general_ci": "A", "utf8mb4_bin": "a "}[collation]
			f := sqlsinktest.WantFailure(t, c.Try(event{"", "a", `{"v": 1}`}, event{"", same, `{"v": 2}`}), subscription.FaultEvent, "")
			if f.Column != "id" || !strings.Contains(f.Message, "_bin") {
				t.Errorf("%+v", f)
			}
			c.Write(event{"", "a", `{"v": 1}`}, event{"", "b", `{"v": 2}`})
			sqlsinktest.WantFailure(t, c.Try(event{"", same, `{"v": 2}`}), subscription.FaultEvent, "")
			c.Write(event{"Gone", same, `{}`}) // another stream's row is not deleted
			db.expect("select id, v from "+table+" order by id", "a | 1; b | 2")
			c.Write(event{"Gone", "a", `{}`})
			db.expect("select id, v from "+table+" order by id", "b | 2")
		}
	})
}

// TestKeyTypes checks that keys of every type match the form in which the server returns them.
func TestKeyTypes(t *testing.T) {
	forEachServer(t, func(t *testing.T, db *database) {
		for kind, keys := range map[string][2]string{
			"datetime(3)": {`"2026-01-02T03:04:05.5"`, `"2026-01-02T05:04:05.500+02:00"`}, "date": {`"2026-01-02"`, `"2026-01-02T03:04:05Z"`},
			"binary(2)": {`"\\x00ff"`, `"\\x00FF"`}, "decimal(9,2)": {"1.5", "1.50"}, "bigint unsigned": {"18446744073709551615", `"18446744073709551615"`},
			"enum('a','b') collate utf8mb4_bin": {`"a"`, `"a"`}, "boolean": {"true", "1"},
		} {
			// w forces a key lookup
			db.exec("drop table if exists t; create table t (id " + kind + " primary key, v int, w int unique, x int)")
			s := openAs(t, db.url, `{"table": "t", "upsert": {"id": "data.id"}, "columns": {"v": "data.v", "x": "data.x"}, "version": "x", "delete": "type == \"Gone\""}`, subscription.Lane{Subscription: kind})
			s.Write(event{"", "", `{"id": ` + keys[0] + `, "v": 1, "x": 5}`})
			s.Write(event{"", "", `{"id": ` + keys[1] + `, "v": 2, "x": 4}`})
			db.expect("select v, x, '"+strings.ReplaceAll(kind, "'", "")+"' from t", "1 | 5 | "+strings.ReplaceAll(kind, "'", ""))
			s.Write(event{"", "", `{"id": ` + keys[1] + `, "v": 3, "x": 6}`})
			db.expect("select v, x from t", "3 | 6")
			s.Write(event{"Gone", "", `{"id": ` + keys[0] + `, "x": 7}`})
			db.expect("select * from t", "")
		}
	})
}

// TestIndexAddedLater checks that a unique index that is added later does not cause another key's row to be updated.
func TestIndexAddedLater(t *testing.T) {
	forEachServer(t, func(t *testing.T, db *database) {
		s := open(t, db.url, `{"table": "t", "upsert": {"id": "key"}, "columns": {"mail": "data.mail"}}`)
		s.Write(event{"", "a", `{"mail":"ann@example.com"}`})
		db.exec("alter table t add unique index by_mail (mail(99))")
		again := event{"", "b", `{"mail":"ann@example.com"}`}
		sqlsinktest.WantFailure(t, s.Try(again), subscription.FaultEvent, "1062")
		s.Reload()
		s.Write(event{"", "a", `{"mail":"a@example.com"}`}, again)
		db.expect("select id, mail from t order by id", "a | a@example.com; b | ann@example.com")
	})
}

// TestLookupsUseIndex checks that no statement scans the whole table.
func TestLookupsUseIndex(t *testing.T) {
	forEachServer(t, func(t *testing.T, db *database) {
		const rows = 5000
		db.exec("create table t (a bigint, b varchar(99), v int, w int unique, primary key (a, b))")
		db.exec("insert into t (a, b) with recursive n(i) as (select 1 union all select i + 1 from n where i < 1000) select x.i + 1000 * y.i, 'k' from n x join n y on y.i <= 5")
		s := open(t, db.url, `{"table": "t", "upsert": {"a": "data.a", "b": "data.b"}, "columns": {"v": "data.v"}, "version": "v", "delete": "type == \"Gone\""}`)
		rowsScanned := func() (n int) {
			t.Helper()
			if err := db.QueryRow("select sum(variable_value) from " + map[bool]string{false: "performance_schema", true: "information_schema"}[db.mariaDB] +
				".global_status where variable_name in ('handler_read_next', 'handler_read_rnd_next')").Scan(&n); err != nil {
				t.Fatal(err)
			}
			return n
		}
		s.Write(event{"", "", `{"a": 1001, "b": "k", "v": 1}`})
		before := rowsScanned()
		s.Write(event{"", "", `{"a": 1001, "b": "k", "v": 2}`})
		s.Write(event{"Gone", "", `{"a": 1001, "b": "k", "v": 3}`})
		s.Write(event{"", "", `{"a": 1002, "b": "k", "v": 2}`}, event{"", "", `{"a": 1003, "b": "k", "v": 2}`}, event{"Gone", "", `{"a": 1004, "b": "k", "v": 2}`})
		if n := rowsScanned() - before; n >= rows {
			t.Errorf("%d rows were scanned", n)
		}
	})
}

// TestUppercaseNames checks that field names match columns regardless of case.
func TestUppercaseNames(t *testing.T) {
	forEachServer(t, func(t *testing.T, db *database) {
		s := open(t, db.url, `{"table": "t", "upsert": {"id": "data.key.ID"}, "columns": "data.after"}`)
		s.Write(event{"RowRead", "7", `{"key": {"ID": 7}, "after": {"ID": 7, "Note": "a"}}`})
		s.Write(event{"RowUpdated", "7", `{"key": {"ID": 7}, "after": {"ID": 7, "NOTE": "b"}}`})
		db.expect("select * from t", "7 | b")
	})
}

// TestKeyOnlyTables checks tables that have only key columns, and very long keys.
func TestKeyOnlyTables(t *testing.T) {
	forEachServer(t, func(t *testing.T, db *database) {
		db.exec("create table others (id varchar(9) primary key, n int unique)")
		for _, table := range []string{"made", "others"} {
			s := openAs(t, db.url, `{"table": "`+table+`", "upsert": {"id": "key"}, "delete": "type == \"Gone\""}`, subscription.Lane{Subscription: table})
			for range 2 {
				s.Write(event{"", "a", `{}`}, event{"", "b", `{}`}, event{"Gone", "b", `{}`})
			}
			db.expect("select id from "+table, "a")
		}
		s := openAs(t, db.url, `{"table": "long", "upsert": {"id": "key"}, "columns": {"v": "data.v"}, "version": "v"}`, subscription.Lane{Subscription: "long"})
		var all []event
		for i := range 2000 {
			all = append(all, event{"", fmt.Sprint(i, strings.Repeat("x", 700)), `{"v": 1}`})
		}
		sqlsinktest.WantFailure(t, s.Try(all...), subscription.FaultSize, "") // exceeds the server's 1 MiB packet limit
		s.Write(all[:1000]...)
	})
}

// A question mark is a parameter unless it is in a string, an identifier or a comment.
func TestParameters(t *testing.T) {
	for statement, want := range map[string]int{
		"select ?, '?', \"?\", `?` -- ?": 1, "select ? --\n, ?": 2, "select ?--?": 2, "select /* ? \n ? */ ? # ?\n, ?;\n": 2, `select 'it''s \'?', ?`: 1,
	} {
		if n := len(splitAtPlaceholders(statement)) - 1; n != want {
			t.Errorf("%q has %d parameters", statement, n)
		}
	}
}

func TestStatements(t *testing.T) {
	forEachServer(t, func(t *testing.T, db *database) {
		db.exec("create table totals (id varchar(9) primary key, total decimal(40,20), info longtext, tags json, at datetime(6), paid boolean)")
		s := open(t, db.url, `{"statements": {
			"Placed": {"sql": "insert into totals values (?, ?, ?, ?, ?, ?); ", "args": ["key", "data.total", "data.info", "tags", "recorded", "data.paid"]},
			"Added": [{"sql": "update totals /* why? */ set total = total -? where id = ? and 'it''s?' <> \"?\\\"?\" -- really?", "args": ["data.n", "key"]},
				{"sql": "update totals set info = null where id = ?", "args": ["key"]}]}}`)
		s.Write(event{"Placed", "a", `{"total": 0.12345678901234567890, "info": "x\\'; drop table totals; -- ?", "paid": true}`}, event{"Other", "a", `{}`},
			event{"Placed", "b", `{"info": {"n": 1}, "paid": false}`}, event{"Added", "a", `{"n": -1}`})
		db.expect("select id, total, info, json_extract(tags, '$[1]'), at, paid from totals order by id",
			`a | 1.12345678901234567890 | null | "a\"b" | 2026-01-02 03:04:05.123456 | 1; b | null | {"n": 1} | "a\"b" | 2026-01-02 03:04:05.123456 | 0`)
		if f := sqlsinktest.WantFailure(t, s.Try(event{"Placed", "a", `{}`}), subscription.FaultEvent, "1062"); !strings.Contains(f.Message, "to.mysql.statements.Placed") {
			t.Error(f.Message)
		}
		sqlsinktest.WantFailure(t, s.Try(event{"Added", "a", `{"n": 1}`}, event{"Placed", "a", `{}`}), subscription.FaultEvent, "1062")
		s.Write(event{"Added", "a", `{"n": 1}`}) // the failed batch was rolled back
		db.expect("select total from totals where id = 'a'", "0.12345678901234567890")
	})
}

func TestReach(t *testing.T) {
	forEachServer(t, func(t *testing.T, db *database) {
		db.exec(`create table t (id int, v int); create table log (id int primary key); create table kept (id int primary key) engine=MyISAM;
			create table audited (id int primary key); create trigger audit after insert on audited for each row insert into kept values (new.id);
			create view seen as select * from log; create table near (id double primary key)`)
		for _, c := range []struct{ declared, code, words string }{
			{orders, "", ""},
			{`{"table": "log2"}`, "", ""},
			{`{"table": "made", "upsert": {"id": "data.id"}, "columns": "data"}`, "", ""},
			{`{"table": "none", "no_create": true}`, "", "create it"},
			{`{"table": "t", "upsert": {"id": "key"}, "columns": {"v": "data.v"}}`, "", "ADD PRIMARY KEY (id)"},
			{`{"table": "log", "upsert": {"id": "key"}, "columns": {"total": "data.v"}}`, "1054", "total"},
			{`{"table": "log", "upsert": {"id": "key"}}`, "", ""},
			{`{"table": "kept", "upsert": {"id": "key"}}`, "", "ENGINE=InnoDB"},
			{`{"table": "audited", "upsert": {"id": "key"}}`, "", "trigger `audit` refers to table `" + db.name + "`.`kept`"},
			{`{"table": "seen", "upsert": {"id": "key"}}`, "", "is a view"},
			{`{"table": "near", "upsert": {"id": "key"}}`, "", "use another column"},
			{`{"table": "nowhere.t", "upsert": {"id": "key"}}`, "", "database `nowhere` does not exist"},
			{`{"statements": {"A": {"sql": "insert into t values (?, ?)", "args": ["key", "data.v"]}}}`, "", ""},
			{`{"statements": {"A": {"sql": "insert into t values (?, ?)", "args": ["key"]}}}`, "", "2 parameters"},
			{`{"statements": {"A": {"sql": "insert into t values ($1, 1)", "args": ["key"]}}}`, "", "one ? for each"},
			{`{"statements": {"A": {"sql": "insert into tt values (1)"}}}`, "1146", "to.mysql.statements.A"},
			{`{"statements": {"A": {"sql": "insert into kept values (1)"}}}`, "", "ENGINE=InnoDB"},
			{`{"statements": {"A": {"sql": "insert into t values (1, 1); drop table t"}}}`, "1064", "drop table"},
			{`{"table": "t2", "upsert": {"id": {"value": "key", "type": "txt"}}}`, map[bool]string{false: "1064", true: "4161"}[db.mariaDB], "txt"},
		} {
			l, err := tryOpen(t, db.url, c.declared)
			if err != nil {
				t.Fatal(err)
			}
			err = l.Reach(t.Context())
			if c.code == "" && c.words == "" {
				if err != nil {
					t.Errorf("%s: %v", c.declared, err)
				}
			} else if f := sqlsinktest.WantFailure(t, err, subscription.FaultSink, c.code); !strings.Contains(f.Message, c.words) {
				t.Errorf("%s: %s", c.declared, f.Message)
			}
		}
		// a check creates nothing
		db.expect("select table_name from information_schema.tables where table_schema = database() and table_name regexp 'gesta|orders|log2|made'", "")
		db.exec("create user if not exists guest@'127.0.0.1'; grant select on " + db.name + ".* to guest@'127.0.0.1'")
		l, err := tryOpen(t, strings.Replace(db.url, "root@", "guest@", 1), orders)
		if err != nil {
			t.Fatal(err)
		}
		if f := sqlsinktest.WantFailure(t, l.Reach(t.Context()), subscription.FaultSink, "1142"); !strings.Contains(f.Message, "GRANT SELECT, INSERT, UPDATE, DELETE, CREATE, ALTER ON `"+db.name+"`.* TO 'guest'") {
			t.Error(f.Message)
		}
	})
}

func TestInvalidDefinitions(t *testing.T) {
	long := strings.Repeat("x", 65)
	for declared, words := range map[string]string{
		`{"table": "` + long + `"}`: "at most 64",
		`{"table": "t", "upsert": {"id": "key"}, "columns": {"` + long + `": "key"}}`: "at most 64",
		`{"table": "t", "upsert": {"id": "key"}, "columns": {"ID": "key"}}`:           "is a duplicate",
		`{"table": "t"}`: "does not specify a database",
	} {
		if _, err := tryOpen(t, "mysql://127.0.0.1", declared); err == nil || !strings.Contains(err.Error(), words) {
			t.Errorf("%s: %v", declared, err)
		}
	}
}
