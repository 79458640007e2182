//go:build unix

package committed

import (
	"fmt"
	"net/http"
	"strings"
)

// projection returns the document of a projection whose table [projection] ends with the given keys. Each column is a
// name and a type.
func projection(name, keys string, columns ...string) string {
	var declared []string
	for _, column := range columns {
		name, typ, _ := strings.Cut(column, " ")
		declared = append(declared, fmt.Sprintf("{name = %q, type = %q}", name, typ))
	}
	return "syncable = {type = 'projection'}\n[projection]\ndb = '@'\ntable = '" + name + "'\ncolumns = [" + strings.Join(declared, ", ") + "]\n" + keys + "\n"
}

// valueRules writes the same values through both forms of SQL syncables, through rules, and through a lookup.
func valueRules(s *scenario) {
	document, blob := s.byDialect("JSONB", "JSON"), s.byDialect("BYTEA", "BLOB")
	columns := []struct{ name, typ, json, want string }{
		{"doc", document, `"{\"a\":[1]}"`, `{"a": [1]}`},
		{"scalar", document, `"12"`, `12`},
		{"sorted", "TEXT", `{"b": 1.50, "a": "<"}`, `{"a":"<","b":1.50}`},
		{"digits", "VARCHAR(40)", `1.10e2`, `1.10e2`},
		{"word", "CHAR(4)", `true`, `true`},
		{"flag", "BOOLEAN", `true`, s.byDialect("true", "1")},
		{"price", "DECIMAL(30,2)", `12345678901234567890.125`, `12345678901234567890.13`},
		{"whole", "INT", `-2.5`, `-3`},
		{"padded", "INT", `"007"`, `7`},
		{"raw", blob, `"aGk="`, `hi`},
		{"plain", blob, `"not base64"`, `not base64`},
		{"absent", document, `null`, `NULL`},
	}
	definitions, fields := []string{"id INT"}, []string{`"id": 1`}
	var selected, want, copied, joined, entry []string
	for _, c := range columns {
		definitions, fields = append(definitions, c.name+" "+c.typ), append(fields, fmt.Sprintf("%q: %s", c.name, c.json))
		selected, want = append(selected, c.name), append(want, c.want)
		copied = append(copied, fmt.Sprintf("{column = %q, from = '$.%[1]s'}", c.name))
		entry = append(entry, fmt.Sprintf("{field = %q, from = '$.%[1]s'}", c.name))
		joined = append(joined, fmt.Sprintf("{column = %q, lookup = 'self', on = 'ref', select = %[1]q}", c.name))
	}
	s.post("syncable/@-keyed", table("@", "keyed", "primaryKey = 'id'", definitions...))
	s.post("syncable/@-keyless", table("@", "keyless", "", definitions...))
	s.post("syncable/@-ruled", projection("ruled", "primaryKey = 'id'\ntopic = '@'\nrules = [{set = ["+strings.Join(copied, ", ")+"]}]", definitions...))
	s.post("syncable/@-joined", projection("joined", "primaryKey = 'id'\nsource = [{topic = '@', rules = [{set = [{column = 'ref', value = 1}, "+
		strings.Join(joined, ", ")+"]}]}, {topic = '@', lookup = {name = 'self', field = ["+strings.Join(entry, ", ")+"]}}]", append(definitions, "ref INT")...))
	s.proposeOnce(`{"typeId": "@", "key": "1", "data": {` + strings.Join(fields, ", ") + `}}`)
	for _, name := range []string{"keyed", "keyless", "ruled", "joined"} {
		s.expect("select "+strings.Join(selected, ", ")+" from "+name, strings.Join(want, ","))
	}
}

// projectionLifecycle covers composite keys, dead letters, changes of a document, and existing helper tables.
func projectionLifecycle(s *scenario) {
	pairs := projection("pairs", "primaryKey = ['a', 'b']\ntopic = '@'\nrules = [{set = [{column = 'name', from = '$.name'}]}]", "a INT", "b VARCHAR(9)", "name VARCHAR(9)")
	s.post("syncable/@-pairs", pairs)
	s.exec("alter table pairs add constraint allowed check (name <> 'bad')")
	pair := func(a int, name string) string {
		return fmt.Sprintf(`{"typeId": "@", "key": "[\"%d\",\"x\"]", "data": {"a": %[1]d, "b": "x", "name": %q}}`, a, name)
	}
	deletion := func(key string) string { return fmt.Sprintf(`{"typeId": "@", "key": %q, "delete": true}`, key) }
	for _, commit := range []string{
		pair(0, "zero") + "," + pair(1, "one"),
		pair(2, "two") + "," + pair(3, "bad"), pair(4, "old") + "," + pair(5, "bad"),
		deletion(`["0","x","y"]`), deletion(`["zero","x"]`), deletion("0"),
		pair(4, "new"), deletion(`["1","x"]`), deletion(`["9","x"]`),
	} {
		s.proposeOnce(commit)
	}
	const selectPairs = "select a, name from pairs order by a"
	s.awaitStatus("syncable/@-pairs", `"caughtUp":true,"deadLetters":5`)
	s.expect(selectPairs, "0,zero;4,new")
	var letters []struct{ Index uint64 }
	s.get(s.t, s.expand("/v1/syncable/@-pairs/errors"), &letters)
	s.exec("alter table pairs drop constraint allowed")
	replay := func(i int) string { return s.expand(fmt.Sprint("/v1/syncable/@-pairs/replay/", letters[i].Index)) }
	s.expectError(s.t, "POST", replay(1), "", http.StatusConflict, "superseded", "")
	s.expectError(s.t, "POST", replay(2), "", http.StatusBadGateway, "replay_failed", "a JSON list of strings")
	eventually(s.t, func() (bool, any) { // a replay can take effect although its request fails
		r := s.send(s.next(), "POST", replay(0), "")
		return s.query(selectPairs) == "0,zero;2,two;3,bad;4,new", r
	})

	s.post("type/@_kid", "type = {name = 'Kid', entityKind = 'event', discriminator = '$.kind'}")
	s.exec("create table family (id int primary key, kids text)", "create table family__kids (child_key text)") // as Committed leaves them
	family := projection("family", "primaryKey = 'id'\nsource = [{topic = '@_kid', when = 'born', "+
		"aggregate = {column = 'kids', elementKey = '$.n', element = [{field = 'n', from = '$.n'}]}}]", "id INT", "kids TEXT")
	kid := func(n int, kind string) {
		s.propose(fmt.Sprintf(`{"typeId": "@_kid", "key": "%d", "data": {"id": 1, "n": %[1]d, "kind": %q}}`, n, kind))
	}
	s.post("syncable/@", family)
	kid(1, "born")
	s.expect("select kids from family", `[{"n":1}]`)
	s.exec("create table clan__kids (name text)") // an application's table
	edit := func(text, old, new string) string { return strings.Replace(text, old, new, 1) }
	for _, c := range []struct{ path, text, code, message string }{
		{"syncable/@", edit(family, "elementKey = '$.n'", "elementKey = '$.id'"), "schema_change_requires_rebuild", "aggregates"},
		{"syncable/@-pairs", edit(pairs, "topic = '@'", "topic = '@_kid'"), "config_identity_change_requires_rebuild", "projection.topic"},
		{"syncable/@_new", family, "table_in_use", "family__kids"},
		{"syncable/@_new", edit(family, "'family'", "'clan'"), "invalid_syncable_config", "clan__kids"},
		{"syncable/@_new", edit(family, "@_kid", "@"), "invalid_syncable_config", "discriminator"},
		{"syncable/@_new", edit(pairs, "db = '@'", "db = 'missing'"), "invalid_syncable_config", "projection.db"},
		{"syncable/@_new", edit(edit(pairs, "'pairs'", "'fresh'"), `"INT"`, `"NO_SUCH_TYPE"`), "invalid_syncable_config", "projection.columns"},
		{"type/@_kid", "type = {name = 'Kid', entityKind = 'event'}", "invalid_type_config", "type.discriminator"},
	} {
		status := map[bool]int{true: http.StatusBadRequest, false: http.StatusConflict}[strings.HasPrefix(c.code, "invalid")]
		s.expectError(s.t, "POST", "/v1/"+s.expand(c.path), s.expand(c.text), status, c.code, c.message)
	}

	// A changed condition applies to later entities. A new syncable applies it to all, in the tables that were kept.
	s.awaitStatus("syncable/@", `"caughtUp":true`)
	family = edit(family, "'born'", "'adopted'")
	s.post("syncable/@", family)
	eventually(s.t, func() (bool, any) { // the worker restarts with the new statements
		kid(2, "adopted")
		got := s.query("select kids from family")
		return got == `[{"n":1},{"n":2}]`, got
	})
	s.call(s.t, http.StatusOK, "DELETE", s.expand("/v1/syncable/@?keepData=true"), "")
	s.post("syncable/@", family)
	s.expect("select kids from family", `[{"n":2}]`)
	s.exec("drop table family__kids")
	kid(3, "adopted")
	s.call(s.t, http.StatusAccepted, "POST", s.expand("/v1/syncable/@/rebuild"), "")
	s.expect("select kids from family", `[{"n":2},{"n":3}]`)
}
