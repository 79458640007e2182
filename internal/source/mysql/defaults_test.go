package mysql

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"github.com/gesta-db/gesta/internal/event/tabledef"
	"github.com/gesta-db/gesta/internal/resource"
)

// Existing rows get a type's implicit default when a NOT NULL column is added. For some types that is an empty value
// that no INSERT can produce. The binlog and a snapshot must agree on it.
func TestImplicitDefaults(t *testing.T) {
	forEachServer(t, func(t *testing.T, d *database) {
		types := []string{
			"json", "text", "text character set latin1", "text character set utf16", "blob", "char(3)", "char(0)",
			"binary(3)", "varbinary(3)", "bit(9)", "decimal(5,2)", "float", "year", "date", "time(3)", "datetime(6)",
			"timestamp(2)", "enum('a','b')", "set('a','b')", "enum('a') character set binary", "set('a') character set binary",
		}
		if d.kind == kindMariaDB {
			types = append(types, "uuid", "inet4", "inet6", "geometry")
		}
		d.run("create table items(id int primary key, n int)", "insert into items values (1, 0)", "set sql_mode = ''")
		if d.kind == kindMariaDB {
			d.run("set check_constraint_checks = 0") // JSON is text with a constraint, which the empty string violates
		}
		j := d.newLog("items")
		j.connector.translate = translatorOf(&resource.Source{Topic: "shop", MySQL: &resource.MySQLSource{Tables: []string{"items"}}}, d.name)
		must(t, j.open())
		j.nextRow(tabledef.RowRead)
		j.close()
		alter := "alter table items modify n int"
		for i, typ := range types {
			alter += fmt.Sprintf(", add c%d %s not null", i, typ)
		}
		d.run(alter, "update items set n = 1")
		must(t, j.open())
		streamed := j.nextRow(tabledef.RowUpdated)
		j.close()
		j.checkpoint = map[string]any{}
		must(t, j.open())
		read := j.nextRow(tabledef.RowRead)
		for i, typ := range types {
			if name := fmt.Sprint("c", i); read[name] == nil || string(read[name]) != string(streamed[name]) {
				t.Errorf("%s is %s in the binlog and %s in a snapshot", typ, streamed[name], read[name])
			}
		}
		if got := string(streamed["c0"]); d.kind == kindMySQL && got != "null" {
			t.Errorf("the empty JSON document is %s, want null", got)
		}
	})
}

// A partial update that leaves a document unchanged logs an empty list of differences, not an empty document.
func TestPartialJSONUpdates(t *testing.T) {
	d := databaseOn(t, kindMySQL)
	j := d.startStreaming("id int primary key, n int, doc json")
	d.run("set binlog_row_value_options = PARTIAL_JSON", `insert into items values (1, 0, '{"a": "long enough", "b": 1}')`)
	d.run("update items set n = 1, doc = json_remove(doc, '$.missing')")
	j.readUntil(`U items 1,0,{"a":"long enough","b":1}>1,1,{"a":"long enough","b":1}`)
	d.run("update items set doc = json_remove(doc, '$.b')")
	j.readUntil(`U items 1,1,{"a":"long enough","b":1}>1,1,{"a":"long enough"}`)
	d.run("update items set n = 2") // the stored document now has a hole
	j.readUntil(`U items 1,1,{"a":"long enough"}>1,2,{"a":"long enough"}`)
}

// The deepest and the largest layouts of binary JSON pass validation.
func TestJSONAtTheServersLimits(t *testing.T) {
	d := databaseOn(t, kindMySQL)
	j := d.startStreaming("id int primary key, doc json")
	deep := strings.Repeat("[", maxJSONDepth) + strings.Repeat("]", maxJSONDepth)
	large := `{"a":[1,-70000,4000000000,1.5,true,null,{}],"b":"` + strings.Repeat("x", 70_000) + `","c":70000}`
	for i, document := range []string{deep, large} {
		d.run(fmt.Sprintf("insert into items values (%d, '%s')", i+1, document))
		j.readUntil(fmt.Sprintf("I items >%d,%s", i+1, document))
	}
	d.run("insert into items values (3, json_array(12345678901.50, date '2026-01-31', time '12:00:00', x'01'))")
	j.readUntil(`I items >3,[12345678901.50,"2026-01-31","12:00:00.000000","base64:type15:AQ=="]`)
}

// nextRow returns the new row of the next event of a type.
func (j *fakeLog) nextRow(typ string) map[string]json.RawMessage {
	j.t.Helper()
	for {
		b, err := j.next()
		must(j.t, err)
		j.write(b)
		for _, e := range b.Events {
			if e.Type == typ {
				var data struct{ After map[string]json.RawMessage }
				must(j.t, json.Unmarshal(e.Data, &data))
				return data.After
			}
		}
	}
}
