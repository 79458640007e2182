//go:build unix

package committed

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
)

func restart(s *scenario) {
	hook := s.pipeline()
	s.post("syncable/@-log", table("@", "log", "", "id INT")) // has no key, so it would show a repeated change
	state := func() (all []string) {
		for _, path := range []string{"/health", "/version", "/v1/type", "/v1/database", "/v1/ingestable", "/v1/syncable"} {
			all = append(all, s.call(s.t, http.StatusOK, "GET", path, "").body)
		}
		return all
	}
	s.exec("insert into items values (1, 'a')")
	s.pause()
	s.exec("insert into items values (2, 'b')")
	hook.expect(s.t, item(1, "a"), item(2, "b"))
	s.pause() // the group's other scenarios end
	before := state()
	s.pause() // SIGTERM
	s.exec("insert into items values (3, 'c')")
	s.pause() // start
	if after := state(); !slices.Equal(before, after) {
		s.t.Errorf("the state changed from %q to %q", before, after)
	}
	s.exec("insert into items values (4, 'd')")
	hook.expect(s.t, item(1, "a"), item(2, "b"), item(3, "c"), item(4, "d"))
	s.expect("select id from log order by id", "1;2;3;4")
	s.expect(selectCopy, "1,a;2,b;3,c;4,d")
	s.pause() // keeps the documents until the other scenario has compared them
}

func gap(s *scenario) {
	hook := s.pipeline()
	s.pause()
	s.exec("insert into items values (1, 'a')")
	hook.expect(s.t, item(1, "a"))
	s.pause() // SIGTERM
	s.exec("insert into items values (2, 'b')")
	eventually(s.t, func() (bool, any) { // the server may not have noticed yet that the source has gone
		if s.dialect == "postgres" {
			s.query("select pg_drop_replication_slot('@_slot')")
			slots := s.query("select count(*) from pg_replication_slots where database = '@'")
			return slots == "0", slots
		}
		s.exec("flush binary logs", "purge binary logs before now() + interval 1 day")
		logs := s.query("show binary logs")
		return !strings.Contains(logs, ";"), logs
	})
	s.pause()                 // start
	if s.dialect == "mysql" { // a lost slot is replaced without an operator
		s.awaitStatus("ingestable/@", `"reSnapshotRequired":true`)
		s.call(s.t, http.StatusOK, "DELETE", s.expand("/v1/ingestable/@"), "")
		s.ingest("@", ingestItems)
	}
	s.awaitStatus("ingestable/@", `"reSnapshotRequired":false`)
	s.expect(selectCopy, "1,a;2,b")
	hook.awaitEntity(s.t, item(2, "b"))
}

func unseenDeletion(s *scenario) {
	hook := s.pipeline()
	s.exec("insert into items values (1, 'a'), (2, 'b')")
	s.expect(selectCopy, "1,a;2,b")
	s.pause()
	s.call(s.t, http.StatusOK, "DELETE", s.expand("/v1/ingestable/@"), "")
	s.expectError(s.t, "GET", s.expand("/v1/ingestable/@/status"), "", http.StatusNotFound, "not_found", s.name)
	if s.dialect == "postgres" {
		s.expect("select count(*) from pg_replication_slots where database = '@' union all select count(*) from pg_publication", "0;0")
	}
	s.exec("delete from items where id = 1")
	s.ingest("@", ingestItems)
	s.expect(selectCopy, "2,b")
	hook.awaitEntity(s.t, "delete 1")
}

func history(s *scenario) {
	s.exec("create table items (id int primary key, a varchar(9), b varchar(9), c varchar(9))")
	var texts []string
	// addVersion repeats a request only while it has had no effect.
	addVersion := func(path, text string) {
		eventually(s.t, func() (bool, any) {
			r := s.send(s.next(), "GET", s.expand(fmt.Sprint("/v1/ingestable/@/versions/", len(texts))), "")
			if r.status == http.StatusNotFound {
				r = s.send(s.next(), "POST", s.expand(path), text)
			}
			return r.status == http.StatusOK, r
		})
	}
	for _, column := range []string{"a", "b", "c"} {
		keys := "topic = '@'\ntables = 'items'\nprimaryKey = 'id'\nmappings = [{jsonName = 'id', column = 'id'}, {jsonName = 'name', column = '" + column + "'}]\r\n# é\n"
		texts = append(texts, s.expand(s.ingestable("@", keys)))
		addVersion("/v1/ingestable/@", texts[len(texts)-1])
	}
	s.awaitStatus("ingestable/@", `"phase":"streaming"`)
	s.post("syncable/@-copy", copyItems)
	hook := s.hook("@-hook", "@")
	s.pause()
	texts = append(texts, texts[0])
	addVersion("/v1/ingestable/@/rollback?to=1", "")
	const want = `[{"version":1,"current":false},{"version":2,"current":false},{"version":3,"current":false},{"version":4,"current":true}]`
	if got := s.call(s.t, http.StatusOK, "GET", s.expand("/v1/ingestable/@/versions"), "").body; got != want {
		s.t.Errorf("the versions are %s", got)
	}
	for i, text := range texts {
		var version struct{ Data string }
		if s.get(s.t, s.expand(fmt.Sprint("/v1/ingestable/@/versions/", i+1)), &version); version.Data != text {
			s.t.Errorf("version %d is %q, want %q", i+1, version.Data, text)
		}
	}
	id := 0
	eventually(s.t, func() (bool, any) { // the worker restarts with the new mapping
		id++
		s.exec(fmt.Sprintf("insert into items values (%d, 'a', 'b', 'c')", id))
		return s.query("select min(name) from copy") == "a", "the first version is not in effect"
	})
	hook.awaitEntity(s.t, item(id, "a"))
}

// scrub also erases a captured row whose stream differs from that of the deletion.
func scrub(s *scenario) {
	s.exec("create table items (id int, name varchar(20), primary key (id, name))", "insert into items values (2, 'captured')")
	s.ingest("@", ingestItems)
	s.hook("@-early", "@").expect(s.t, item(2, "captured"))
	s.propose(`{"typeId": "@", "key": "1", "data": {"id": 1, "name": "secret"}}`)
	s.pause()
	s.propose(`{"typeId": "@", "key": "1", "delete": true}, {"typeId": "@", "key": "2", "delete": true}`)
	eventually(s.t, func() (bool, any) {
		s.call(s.t, http.StatusAccepted, "POST", "/v1/scrub", "")
		r := s.call(s.t, http.StatusOK, "GET", s.expand("/proposal?type=@"), "")
		return strings.Count(r.body, "typeId") == 2, r
	})
	s.hook("@-late", "@").expect(s.t, "delete 1; delete 2")
	s.post("syncable/@-log", table("@", "log", "", "id INT"))
	s.propose(`{"typeId": "@", "key": "1", "data": {"id": 3}}`)
	s.expect("select distinct id from log", "3")
	s.awaitStatus("syncable/@-log", `"deadLetters":2,`)
	var letters []struct{ Index uint64 }
	eventually(s.t, func() (bool, any) { // a new leader lists none until it has loaded the checkpoint
		s.get(s.t, s.expand("/v1/syncable/@-log/errors"), &letters)
		return len(letters) == 2, letters
	})
	s.expectError(s.t, "POST", s.expand(fmt.Sprint("/v1/syncable/@-log/replay/", letters[0].Index)), "", http.StatusBadGateway, "replay_failed", "sql.primaryKey")
	s.post(fmt.Sprint("syncable/@-log/deadletter/", letters[1].Index, "/acknowledge"), "")
	s.awaitStatus("syncable/@-log", `"deadLetters":1,`)
}

// truncation also covers the columns of mapAllColumns, and an ingestable that replaces one with other tables.
func truncation(s *scenario) {
	s.exec("create table items (id int primary key, name varchar(100), twice int generated always as (id * 2) stored)",
		"create table parts (id int, n int, name varchar(100), primary key (id, n))", "insert into parts values (2, 1, 'part')")
	s.ingest("@", ingestItems)
	s.post("syncable/@-copy", copyItems)
	hook := s.hook("@-hook", "@")
	s.exec("insert into items (id, name) values (1, 'truncated')")
	hook.awaitEntity(s.t, item(1, "truncated"))
	s.exec("truncate table items", "alter table items add column secret int", "insert into items (id, name, secret) values (2, 'b', 7)")
	hook.awaitEntity(s.t, item(2, "b"))
	s.expect(selectCopy, "1,truncated;2,b")
	s.propose(`{"typeId": "@", "key": "3", "data": {"id": 3, "name": "proposed"}}`)

	parts := strings.Replace(ingestItems, "items", "parts", 1)
	s.expectError(s.t, "POST", s.expand("/v1/ingestable/@-2"), s.expand(s.ingestable("@2", parts)), http.StatusBadRequest, "invalid_ingestable_config", "already writes")
	s.call(s.t, http.StatusOK, "DELETE", s.expand("/v1/ingestable/@"), "")
	s.ingest("@2", parts)
	s.expect(selectCopy, "2,part;3,proposed")
	s.awaitBody("type/@/pipeline", `}],"caughtUp":true}`)

	// A scrub handles deletions in log order, so it has passed the others once this one has had its effect.
	s.propose(`{"typeId": "@", "key": "3", "delete": true}`)
	eventually(s.t, func() (bool, any) {
		s.call(s.t, http.StatusAccepted, "POST", "/v1/scrub", "")
		r := s.call(s.t, http.StatusOK, "GET", s.expand("/proposal?type=@&number=100"), "")
		return !strings.Contains(r.body, "proposed") && strings.Contains(r.body, "truncated"), r
	})
}

// tableForms covers a deletion by keyColumn, a rejected row, a rebuild, and the deletion of a syncable.
func tableForms(s *scenario) {
	s.post("syncable/@-copy", copyItems)
	named := table("@", "named", "primaryKey = 'id'\nkeyColumn = 'name'", "id INT", "name VARCHAR(100)")
	s.post("syncable/@-named", named)
	s.propose(`{"typeId": "@", "key": "7", "data": {"id": 1, "name": "7"}}, {"typeId": "@", "key": "2", "data": {"id": 2, "name": "b"}}`)
	s.pause()
	s.propose(`{"typeId": "@", "key": "7", "delete": true}, {"typeId": "@", "key": "2", "data": {"id": 2, "name": "c"}}`)
	s.expect("select id, name from named", "2,c")
	s.exec("insert into named values (5, 'stray')")
	r := s.call(s.t, http.StatusAccepted, "POST", s.expand("/v1/syncable/@-named/rebuild"), "")
	if want := s.expand("/v1/syncable/@-named/status"); r.header.Get("Location") != want || !strings.Contains(r.body, want) {
		s.t.Errorf("the rebuild returned %s with the header %v", r, r.header)
	}
	s.expect("select id, name from named", "2,c")
	s.call(s.t, http.StatusOK, "DELETE", s.expand("/v1/syncable/@-named"), "")
	s.post("syncable/@-named", named) // its predecessor's checkpoint does not stop it
	s.expect("select id, name from named", "2,c")
	s.call(s.t, http.StatusOK, "DELETE", s.expand("/v1/syncable/@-named"), "")
	s.propose(`{"typeId": "@", "key": "x", "data": {"id": "x"}}, {"typeId": "@", "key": "3", "data": {"id": 3}}`)
	s.expect(selectCopy, "1,7;2,c;3,NULL")
	eventually(s.t, func() (bool, any) {
		r := s.call(s.t, http.StatusOK, "GET", s.expand("/v1/syncable/@-copy/errors"), "")
		return strings.Contains(r.body, `"kind":"permanent"`), r
	})
	s.call(s.t, http.StatusOK, "DELETE", s.expand("/v1/syncable/@-copy?keepData=true"), "")
	s.expect(selectTables(s), "copy")
}

// repairs covers the replay of a table's dead letters, and the rebuild of a table that was dropped.
func repairs(s *scenario) {
	s.post("syncable/@", copyItems)
	s.exec("alter table copy add constraint allowed check (name not like 'bad%')")
	var letters []struct{ Index uint64 }
	for _, entity := range []string{
		`"1", "data": {"id": 1, "name": "bad"}`, `"1", "data": {"id": 1, "name": "new"}`,
		`"2", "data": {"id": 2, "name": "bad"}`, `"2", "delete": true`,
		`"3", "data": {"id": 3, "name": "bad1"}`, `"3", "data": {"id": 3, "name": "bad2"}`,
		`"4", "data": {"id": 4, "name": "last"}`,
	} {
		s.proposeOnce(`{"typeId": "@", "key": ` + entity + `}`)
		if want := len(letters) + 1; strings.Contains(entity, "bad") { // a batch could merge it with the key's next change
			eventually(s.t, func() (bool, any) {
				s.get(s.t, s.expand("/v1/syncable/@/errors"), &letters)
				return len(letters) == want, letters
			})
		}
	}
	s.expect(selectCopy, "1,new;4,last")
	s.exec("alter table copy drop constraint allowed")
	replay := func(i int) string { return s.expand(fmt.Sprint("/v1/syncable/@/replay/", letters[i].Index)) }
	s.expectError(s.t, "POST", replay(0), "", http.StatusConflict, "superseded", "")
	s.expectError(s.t, "POST", replay(1), "", http.StatusConflict, "superseded", "")
	for i, name := range []string{"bad1", "bad2"} {
		eventually(s.t, func() (bool, any) { // a replay can take effect although its request fails
			r := s.send(s.next(), "POST", replay(2+i), "")
			return s.query(selectCopy) == "1,new;3,"+name+";4,last", r
		})
	}

	s.exec("drop table copy")
	s.propose(`{"typeId": "@", "key": "4", "delete": true}`)
	s.awaitStatus("syncable/@", "rebuild the syncable")
	s.call(s.t, http.StatusAccepted, "POST", s.expand("/v1/syncable/@/rebuild"), "")
	s.expect(selectCopy, "1,new;3,bad2")
	s.awaitStatus("syncable/@", `"caughtUp":true,"deadLetters":0`)
}

// selectTables returns the query for the names of the tables that a scenario or its syncables have created.
func selectTables(s *scenario) string {
	return "select table_name from information_schema.tables where table_schema = '" + s.byDialect("public", "@") + "' and table_name not like 'gesta%' order by 1"
}

// refusedChanges checks the errors that depend on a database, and that they leave everything as it was.
func refusedChanges(s *scenario) {
	hook := s.pipeline()
	s.exec("create table more (id int primary key, name varchar(100))")
	s.post("type/@_other", "[type]\nname = 'Other'")
	s.pause()
	source, edit := s.ingestable("@", ingestItems), func(text, old, new string) string { return strings.Replace(text, old, new, 1) }
	database := "[database]\ntype = 'sql'\n[sql]\n" + s.connection()
	for _, c := range []struct{ path, text, code, field string }{
		{"database/@_new", edit(database, "/@", "/missing"), "invalid_database_config", "sql.connectionString"},
		{"database/@_new", edit(database, "_HOST", "_UNSET"), "invalid_database_config", "_UNSET"},
		{"database/@", edit(database, "/@", "/other"), "database_in_use_requires_syncable_teardown", "sql.connectionString"},
		{"ingestable/@", source + "excludeColumns = 'nmae'", "invalid_ingestable_config", "sql.excludeColumns"},
		{"ingestable/@", edit(source, "'items'", "['items', 'missing']"), "invalid_ingestable_config", "missing"},
		{"ingestable/@", edit(source, "'id'", "'name'"), "ingestable_primary_key_change_requires_recreate", "sql.primaryKey"},
		{"ingestable/@", edit(source, "'items'", "'more'"), "ingestable_table_removal_requires_recreate", "sql.tables"},
		{"ingestable/@", edit(source, "topic = '@'", "topic = '@_other'"), "ingestable_source_change_requires_recreate", "sql.topic"},
		{"ingestable/@_new", edit(source, "topic = '@'", "topic = 'missing'"), "invalid_ingestable_config", "sql.topic"},
		{"syncable/@-copy", edit(copyItems, "(100)", "(200)"), "schema_change_requires_rebuild", "sql.mappings"},
		{"syncable/@-copy", edit(copyItems, "'copy'", "'other'"), "config_identity_change_requires_rebuild", "sql.table"},
		{"syncable/@_new", table("@", "fresh", "", "id NO_SUCH_TYPE"), "invalid_syncable_config", "sql.mappings"},
		{"syncable/@_new", edit(copyItems, "db = '@'", "db = 'missing'"), "invalid_syncable_config", "sql.db"},
	} {
		status := map[bool]int{true: http.StatusBadRequest, false: http.StatusConflict}[strings.HasPrefix(c.code, "invalid")]
		s.expectError(s.t, "POST", "/v1/"+s.expand(c.path), s.expand(c.text), status, c.code, c.field)
	}
	for _, kind := range []string{"database", "ingestable", "syncable"} {
		s.expectError(s.t, "GET", s.expand("/v1/"+kind+"/@_new/versions"), "", http.StatusNotFound, kind+"_not_found", "")
	}
	for _, name := range []string{"copy", "items"} { // another syncable fills the first, and the ingestable captures the second
		s.post("syncable/@-"+name+"2", table("@_other", name, "primaryKey = 'id'", "id INT"))
		s.expectError(s.t, "DELETE", s.expand("/v1/syncable/@-"+name+"2"), "", http.StatusConflict, "table_in_use", "keepData")
		s.expectError(s.t, "POST", s.expand("/v1/syncable/@-"+name+"2/rebuild"), "", http.StatusConflict, "table_in_use", name)
	}
	s.expect(selectTables(s), "copy;items;more")
	s.exec("insert into items values (1, 'a')")
	hook.expect(s.t, item(1, "a"))

	s.exec("insert into more values (2, 'b')")
	s.ingest("@", edit(ingestItems, "'items'", "['items', 'more']")) // adding a table is allowed
	s.expect(selectCopy, "1,a;2,b")
}
