//go:build unix

package committed

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
)

// legacyRoutes uses the routes and connection strings of release 0.4.
func legacyRoutes(s *scenario) {
	post := func(path, text string) {
		_, id, _ := strings.Cut(s.expand(path), "/")
		if r := s.call(s.t, http.StatusOK, "POST", "/"+s.expand(path), s.expand(text)); r.body != id {
			s.t.Errorf("POST /%s returned %q", path, r.body)
		}
	}
	s.exec(createItems, "insert into items values (1, 'one')")
	post("type/@-Tour", "[type]\nname = 'simple'")
	post("database/@", "[database]\nname = 'db'\ntype = 'sql'\n[sql]\n"+s.byDialect(s.connection(), "dialect = 'mysql'\nconnectionString = 'root:@@tcp("+s.host+")/@'"))
	for _, name := range []string{"copy", "other"} {
		post("syncable/@-"+name, table("@-Tour", name, "primaryKey = 'id'\nindexes = [{name = '"+name+"_name', index = 'name,id'}]", "id INT", "name VARCHAR(100)"))
	}
	source := s.ingestable("@", "topic = '@-Tour'\nprimaryKey = 'id'\nmappings = [{jsonName = 'id', column = 'id'}, {jsonName = 'name', column = 'name'}]\n")
	post("ingestable/@", s.byDialect(source+"tables = ['items']", strings.Replace(source, "/@'", "/@?tables=items'", 1)))
	hook := s.hook("@-hook", "@-Tour")
	hook.expect(s.t, item(1, "one"))
	s.pause()
	s.exec("insert into items values (2, 'two')")
	hook.expect(s.t, item(1, "one"), item(2, "two"))
	post("proposal", `{"entities": [{"typeId": "@-Tour", "key": "3", "data": {"id": 3,  "name": "three"}}]}`)
	s.expect(selectCopy, "1,one;2,two;3,three")
	s.expect("select id, name from other order by id", "1,one;2,two;3,three")
	want := s.expand(`[{"entities":[{"typeId":"@-Tour","typeName":"simple","key":"3","data":"{\"id\": 3,  \"name\": \"three\"}"}]}]`)
	if got := s.call(s.t, http.StatusOK, "GET", s.expand("/proposal?type=@-Tour&number=1"), "").body; got != want {
		s.t.Errorf("GET /proposal returned %s, want %s", got, want)
	}
}

func singleChanges(s *scenario) {
	hook := s.pipeline()
	var want []string
	change := func(statement string, id, n int) {
		s.exec(fmt.Sprintf(statement, id, n))
		want = append(want, item(id, fmt.Sprint("v", n)))
	}
	const insert, update = "insert into items values (%d, 'v%d')", "update items set name = 'v%[2]d' where id = %[1]d"
	change(insert, 9, 0)
	for n := 1; n <= 20; n++ {
		change(update, 9, n)
	}
	for n := range 101 {
		for id := range 5 {
			change(map[bool]string{true: insert, false: update}[n == 0], id, n)
		}
		if n == 50 {
			s.pause()
		}
	}
	hook.expect(s.t, want...)
	s.expect(selectCopy, "0,v100;1,v100;2,v100;3,v100;4,v100;9,v20")
	s.awaitStatus("syncable/@-hook", `"lag":0,"caughtUp":true`)
}

func transactions(s *scenario) {
	hook := s.pipeline()
	var rows, bulk []string
	for id := 1000; id < 3000; id++ {
		rows, bulk = append(rows, fmt.Sprintf("(%d, 'x')", id)), append(bulk, item(id, "x"))
	}
	s.exec("insert into items values (1, 'a')")
	tx := s.transaction("insert into items values (2, 'b')", "update items set name = 'c' where id = 2", "delete from items where id = 1")
	must(s.t, tx.Commit())
	s.pause()
	s.exec("insert into items values "+strings.Join(rows, ","), "update items set id = 3 where id = 2")
	eventually(s.t, func() (bool, any) {
		small, large := s.query("select id, name from copy where id < 1000"), s.query("select count(*) from copy where id >= 1000")
		if strings.Contains(small, ";") || small == "2,b" || large != "0" && large != "2000" {
			s.t.Fatalf("the table shows a part of a transaction: %s, and %s rows", small, large)
		}
		return small == "3,c" && large == "2000", small + " " + large
	})
	if s.dialect == "postgres" {
		s.expect("select count(distinct xmin::text) from copy where id >= 1000", "1")
	}
	hook.expect(s.t, item(1, "a"), "delete 1; "+item(2, "b")+"; "+item(2, "c"), strings.Join(bulk, "; "), "delete 2; "+item(3, "c"))
}

const createParts = "create table parts (id int primary key, item int, foreign key (item) references items (id))"

func rollbacks(s *scenario) {
	hook := s.pipeline()
	s.exec(createParts, "insert into items values (1, 'a')", "insert into parts values (1, 1)")
	s.pause()
	must(s.t, s.transaction("insert into items values (2, 'b')").Rollback())
	if _, err := s.db.Exec("delete from items"); err == nil {
		s.t.Fatal("the foreign key allowed the deletion")
	}
	s.exec("insert into items values (3, 'c')")
	hook.expect(s.t, item(1, "a"), item(3, "c"))
	s.expect(selectCopy, "1,a;3,c")
	s.exec("insert into parts values (2, 3)") // is not captured
	s.awaitStatus("ingestable/@", `"caughtUp":true`)
}

// caughtUp reads the copy once, as soon as the pipeline claims to have delivered a large transaction.
func caughtUp(s *scenario) {
	s.pipeline()
	s.awaitStatus("ingestable/@", `"caughtUp":true`)
	rows := make([]string, 5000)
	for i := range rows {
		rows[i] = fmt.Sprintf("(%d, 'a')", i)
	}
	s.exec("insert into items values " + strings.Join(rows, ", "))
	s.awaitBody("type/@/pipeline", `}],"caughtUp":true}`)
	var copied int
	must(s.t, s.db.QueryRow("select count(*) from copy").Scan(&copied))
	if copied != len(rows) {
		s.t.Errorf("the pipeline has caught up with %d of %d rows", copied, len(rows))
	}
}

func parentAndChild(s *scenario) {
	s.exec(createItems, createParts)
	hooks := map[string]*receiver{}
	keys := map[string]string{}
	for _, topic := range []string{"@_items", "@_parts", "@_both_items", "@_both_parts"} {
		s.post("type/"+topic, "[type]\nname = 'Rows'")
		hooks[topic], keys[topic] = s.hook(topic, topic), strings.NewReplacer("@", topic, "items", topic[len(topic)-5:]).Replace(ingestItems)
	}
	s.ingest("@_items", keys["@_items"])
	s.ingest("@_parts", keys["@_parts"])
	s.ingest("@_both", "[[sql.topics]]\n"+keys["@_both_items"]+"[[sql.topics]]\n"+keys["@_both_parts"])
	s.post("syncable/@-copy", table("@_both_parts", "copy", "primaryKey = 'id'", "id INT", "item INT"))
	s.pause()
	must(s.t, s.transaction("insert into items values (1, 'a')", "insert into parts values (7, 1)").Commit())
	for topic, hook := range hooks {
		hook.expect(s.t, map[bool]string{true: item(1, "a"), false: `upsert 7 {"id":7,"item":1}`}[strings.HasSuffix(topic, "items")])
		if typ := hook.deliveries()[0].Entities[0].Type; typ.ID != s.expand(topic) || typ.Name != "Rows" || typ.Version != 1 {
			s.t.Errorf("the type in %s is %+v", topic, typ)
		}
	}
	s.expect("select id, item from copy", "7,1")
	if s.dialect == "postgres" {
		s.expect("select slot_name from pg_replication_slots where database = '@' order by 1", "@_both_slot;@_items_slot;@_parts_slot")
		s.expect("select pubname, tablename from pg_publication_tables order by 1, 2", "@_both_pub,items;@_both_pub,parts;@_items_pub,items;@_parts_pub,parts")
	}
}

// values checks each type both in a snapshot and in a change, which the connectors decode differently.
func values(s *scenario) {
	large := strings.Repeat("0123456789", 500)
	columns := []struct{ name, postgres, mysql, literal, json, copy string }{
		{"absent", "text", "text", "null", "null", "NULL"},
		{"blank", "text", "text", "''", `""`, ""},
		{"words", "text", "text", "'日本語 🎉'", `"日本語 🎉"`, "日本語 🎉"},
		{"amount", "numeric(20,4)", "decimal(20,4)", "1234567890123456.7890", "1234567890123456.7890", "1234567890123456.7890"},
		{"big", "bigint", "bigint", "9223372036854775807", "9223372036854775807", "9223372036854775807"},
		{"bigger", "numeric(20)", "bigint unsigned", "18446744073709551615", "18446744073709551615", "18446744073709551615"},
		{"day", "date", "date", "'2024-01-15'", `"2024-01-15"`, "2024-01-15"},
		{"clock", "time", "time", "'12:30:45'", `"12:30:45"`, "12:30:45"},
		{"wall", "timestamp", "datetime", "'2024-01-15 12:30:45'", `"2024-01-15 12:30:45"`, "2024-01-15 12:30:45"},
		{"instant", "timestamptz", "timestamp", "'2024-01-15 14:30:45+02:00'", s.byDialect(`"2024-01-15 12:30:45+00"`, `"2024-01-15 12:30:45"`), "2024-01-15 12:30:45"},
		{"doc", "jsonb", "json", `'{"a": [1, 2]}'`, `{"a":[1,2]}`, `{"a": [1, 2]}`},
		{"raw", "bytea", "blob", "'hello'", `"aGVsbG8="`, s.byDialect(`\x68656c6c6f`, "hello")},
		{"noraw", "bytea", "blob", "null", "null", "NULL"},
		{"size", "size", "enum('s','m')", "'m'", `"m"`, "m"},
		{"flags", "text[]", "set('a','b')", s.byDialect("'{a,b}'", "'a,b'"), s.byDialect(`"{a,b}"`, `"a,b"`), s.byDialect("{a,b}", "a,b")},
		{"embedded", "text", "text", `'{"b":true}'`, `{"b":true}`, `{"b":true}`},
		{"large", "text", "text", "'" + large + "'", `"` + large + `"`, large},
	}
	definitions := []string{"id int"}
	var literals, fields, selected, copied []string
	for _, c := range columns {
		definitions, literals = append(definitions, c.name+" "+s.byDialect(c.postgres, c.mysql)), append(literals, c.literal)
		fields, copied = append(fields, `"`+c.name+`":`+c.json), append(copied, c.copy)
		selected = append(selected, s.byDialect(strings.Replace("("+c.name+")::text", "instant", "instant at time zone 'UTC'", 1), c.name))
	}
	if s.dialect == "postgres" {
		s.exec("create type size as enum ('s', 'm')")
	}
	s.exec("create table items (" + strings.Join(definitions, ", ") + ", hidden int, primary key (id))")
	if s.dialect == "postgres" { // an update then omits the value if it does not change
		s.exec("alter table items alter large set storage external")
	}
	insert := func(id string) {
		s.exec("insert into items values (" + id + ", " + strings.Join(literals, ", ") + ", 0)")
	}
	upsert := func(id string) string {
		return "upsert " + id + " " + canonical([]byte(`{"id":`+id+","+strings.Join(fields, ",")+"}"))
	}
	insert("1")
	s.ingest("@", ingestItems+"excludeColumns = 'hidden'\njsonColumns = 'embedded'")
	s.post("syncable/@-copy", table("@", "copy", "primaryKey = 'id'", definitions...))
	hook := s.hook("@-hook", "@")
	hook.expect(s.t, upsert("1"))
	s.pause()
	insert("2")
	s.exec("update items set hidden = 1 where id = 2")
	hook.expect(s.t, upsert("1"), upsert("2"), upsert("2"))
	s.expect("select "+strings.Join(selected, ", ")+" from copy", strings.Join(slices.Repeat([]string{strings.Join(copied, ",")}, 2), ";"))
}

func partialKey(s *scenario) {
	s.exec("create table items (id int, name varchar(20), primary key (id, name))")
	s.post("type/@_full", "[type]\nname = 'Pairs'")
	s.ingest("@", ingestItems)
	s.ingest("@_full", "topic = '@_full'\ntables = 'items'\nprimaryKey = ['id', 'name']\nmapAllColumns = true")
	s.post("syncable/@-copy", copyItems)
	s.post("syncable/@-pairs", table("@_full", "pairs", "primaryKey = ['id', 'name']", "id INT", "name VARCHAR(20)"))
	partial, full := s.hook("@-hook", "@"), s.hook("@-full", "@_full")
	s.exec("insert into items values (1, 'a/b')")
	s.pause()
	s.exec("insert into items values (2, 'c')", "delete from items where id = 1")
	partial.expect(s.t, item(1, "a/b"), item(2, "c"), "delete 1")
	full.expect(s.t, `upsert ["1","a/b"] {"id":1,"name":"a/b"}`, `upsert ["2","c"] {"id":2,"name":"c"}`, `delete ["1","a/b"]`)
	s.expect(selectCopy, "2,c")
	s.expect("select id, name from pairs", "2,c")
}

// sharedEntityKey changes the part of a table's key that is not in the entity key, so that one entity has several streams.
func sharedEntityKey(s *scenario) {
	s.exec("create table items (id int, name varchar(20), primary key (id, name))", "insert into items values (1, 'a'), (2, 'a'), (3, 'a')")
	s.ingest("@", ingestItems)
	s.post("syncable/@-copy", copyItems)
	must(s.t, s.transaction("update items set name = 'b' where id = 1", "update items set name = 'a' where id = 1", "insert into items values (4, 'a')").Commit())
	s.expect(selectCopy, "1,a;2,a;3,a;4,a")
	s.call(s.t, http.StatusOK, "DELETE", s.expand("/v1/ingestable/@"), "")
	s.exec("update items set name = 'b' where id = 2", "delete from items where id = 3")
	s.ingest("@", ingestItems)
	s.expect(selectCopy, "1,a;2,b;4,a")
}
