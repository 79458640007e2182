//go:build unix

package committed

import (
	"net/http"
	"strings"
)

// paths checks removed fields and wildcards in each form of table.
func paths(s *scenario) {
	withPaths := strings.NewReplacer("$.city", "$.address.city", "$.skus", "$.items[*].sku")
	for name, key := range map[string]string{"keyed": "primaryKey = 'id'", "keyless": ""} {
		s.post("syncable/@-"+name, withPaths.Replace(table("@", name, key, "id INT", "city TEXT", "skus TEXT")))
	}
	s.post("syncable/@-projected", `syncable = {type = "projection"}
		[projection]
		db = "@"
		table = "projected"
		topic = "@"
		primaryKey = "id"
		columns = [{name = "id", type = "INT"}, {name = "skus", type = "TEXT"}]
		rules = [{set = [{column = "skus", from = "$.items[?(@@.n > 1)].sku"}]}]`)
	s.propose(`{"typeId": "@", "key": "1", "data":
		{"id": 1, "address": {"city": "Oslo"}, "items": [{"sku": "a"}, {}, {"sku": 1.50, "n": 2}]}}`)
	s.expect("select * from keyed", `1,Oslo,["a",1.50]`)
	s.expect("select * from projected", `1,[1.50]`)
	s.propose(`{"typeId": "@", "key": "1", "data": {"id": 1, "address": null}}`)
	s.expect("select * from keyed", `1,NULL,[]`)
	s.expect("select * from projected", `1,[]`)
	s.expect("select * from keyless order by length(skus)", `1,NULL,[];1,Oslo,["a",1.50]`)
}

// binaryKeys checks that webhooks receive bytea key parts in hex, and that deletions still find their rows.
func binaryKeys(s *scenario) {
	if s.dialect != "postgres" {
		s.t.Skip("the scenario is specific to PostgreSQL")
	}
	const ingest = "topic = '@'\ntables = 'files'\nprimaryKey = ['n', 'id']\nmapAllColumns = true\n"
	s.exec("create table files (n int, id bytea, primary key (n, id))", `insert into files values (7, '\x00abff'), (8, '')`)
	s.ingest("@", ingest)
	s.post("syncable/@-raw", table("@", "raw", "primaryKey = ['n', 'id']", "n INT", "id BYTEA"))
	s.post("syncable/@-texts", table("@", "texts", "primaryKey = ['n', 'id']", "n INT", "id TEXT"))
	hook := s.hook("@-hook", "@")
	hook.awaitEntity(s.t, `upsert ["7","\\x00abff"] {"id":"AKv/","n":7}`)
	s.exec("delete from files where n = 7", `insert into files values (9, '\x01')`)
	hook.awaitEntity(s.t, `delete ["7","\\x00abff"]`)
	s.expect("select n from texts order by n", "8;9")

	s.call(s.t, http.StatusOK, "DELETE", s.expand("/v1/ingestable/@"), "")
	s.exec("delete from files where n = 8")
	s.ingest("@", ingest)
	hook.awaitEntity(s.t, `delete ["8","\\x"]`)
	s.expect("select n from texts", "9")
	s.expect("select n from raw", "9")

	s.propose(`{"typeId": "@", "key": "[\"9\",\"\\\\x01\"]", "delete": true}`)
	s.expect("select n from raw", "")
	const proposed = `delete ["9","\\x01"]`
	hook.awaitEntity(s.t, proposed)
	for _, d := range hook.deliveries() {
		if generation := d.Entities[0].Generation; (generation == 1) == (d.String() == proposed) {
			s.t.Errorf("%s has the generation %d", d, generation)
		}
	}
}
