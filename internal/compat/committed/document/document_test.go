package document

import (
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/gesta-db/gesta/internal/base/errs"
)

// samples holds a valid document of each form.
var samples = map[string]struct {
	kind Kind
	text string
}{
	"type":     {KindType, "[type]\nname = 'Orders'\nschemaType = 'JSONSchema'\nschema = '{\"$id\": \"${a}\"}'\nvalidate = 1\n[migration]\nnone = true\n"},
	"database": {KindDatabase, "[database]\nname = 'db'\ntype = 'sql'\n[sql]\ndialect = 'postgres'\nconnectionString = 'postgres://u:${PASSWORD}@h/db'\n"},
	"ingestable": {KindIngestable, "[ingestable]\nname = 'in'\ntype = 'sql'\n[sql]\ndialect = 'mysql'\nconnectionString = 'mysql://h/db?tables=a,b'\n" +
		"topic = 'orders'\nprimaryKey = 'id'\n[[sql.mappings]]\njsonName = 'id'\ncolumn = 'id'\n"},
	"table": {KindSyncable, "[syncable]\nname = 'out'\ntype = 'sql'\n[sql]\ntopic = 'orders'\ndb = 'db'\ntable = 'copy'\nprimaryKey = 'ID'\n" +
		"indexes = [{name = 'i', index = 'id'}]\n[[sql.mappings]]\njsonPath = '$.id'\ncolumn = 'id'\ntype = 'NUMERIC(12, 2) NOT NULL'\n"},
	"projection": {KindSyncable, sampleProjection},
	"webhook":    {KindSyncable, "[syncable]\nname = 'out'\ntype = 'http'\n[http]\ntopic = 'orders'\nurl = 'http://h'\ntimeout_ms = 100\n"},
}

func TestEquivalentForms(t *testing.T) {
	text := samples["webhook"].text
	want, err := Parse(KindSyncable, []byte(text), false)
	if err != nil || len(want.Warnings) > 0 || want.Webhook.Timeout.Milliseconds() != 100 {
		t.Fatalf("got %+v, %v", want, err)
	}
	for _, text := range []string{
		"\ufeff" + strings.ReplaceAll(text, "\n", "\r\n"),
		strings.NewReplacer("[http]", "[HTTP]", "timeout_ms", "TimeoutMS", "100", "'100'").Replace(text),
		`{"Syncable": {"name": "out", "type": "http"}, "http": {"topic": "orders", "URL": "http://h", "timeoutMs": 100}}`,
	} {
		if got, err := Parse(KindSyncable, []byte(text), text[0] == '{'); err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("%s: got %+v, %v", text, got, err)
		}
	}
	got, err := Parse(KindSyncable, []byte(text+"methd = 'PUT'\n[extra]"), false)
	if err != nil || len(got.Warnings) != 2 || !strings.Contains(got.Warnings[1], "http.methd") || !strings.Contains(got.Warnings[1], "method") {
		t.Errorf("got %+v, %v; want two warnings", got, err)
	}
}

func TestErrorsNameTheField(t *testing.T) {
	for _, c := range []struct{ sample, old, new, want string }{
		{"type", "name = 'Orders'", "", "type.name is missing"},
		{"type", "'Orders'", "7", "type.name must be a string"},
		{"type", "'Orders'", "'a'\nNAME = 'b'", "type.name occurs more than once"},
		{"type", "'Orders'", "Orders", "line 2"},
		{"type", "Orders", "\xff", "not UTF-8"},
		{"type", "JSONSchema", "Avro", "type.schemaType is"},
		{"type", "'{", "'[{", "type.schema must contain"},
		{"type", "= 1", "= 1.5", "type.validate must be a whole number"},
		{"type", "true", "[true]", "migration.none must be true or false"},
		{"database", "'postgres'", "'sqlserver'", "sql.dialect is sqlserver"},
		{"database", "PASSWORD}", "PASSWORD", "sql.connectionString contains a malformed variable"},
		{"database", "PASSWORD", "GESTA_SECRET_DB", "reserved"},
		{"database", "'db'", "'${NAME}'", "database.name contains a variable"},
		{"ingestable", "?tables=a,b", "", "sql.tables is missing"},
		{"ingestable", "a,b", "a,*", "sql.tables contains"},
		{"ingestable", "primaryKey = 'id'", "", "sql.primaryKey is missing"},
		{"ingestable", "column = 'id'", "", "sql.mappings[0].column is missing"},
		{"table", "type = 'sql'", "type = 'sql-projection'", "sql-projection.db is missing"},
		{"table", "$.id", "$..id", "sql.mappings[0].jsonPath"},
		{"table", "NOT NULL", "); drop table copy; --", "sql.mappings[0].type"},
		{"table", "'ID'", "'other'", "sql.primaryKey names the column"},
		{"table", "index = 'id'", "index = 'id,'", "sql.indexes[0].index"},
		{"webhook", "timeout_ms = 100", "method = 'GET'", "http.method is \"GET\""},
		{"webhook", "timeout_ms = 100", "headers = 'a'", "http.headers[0] must be a table"},
	} {
		s := samples[c.sample]
		if _, err := Parse(s.kind, []byte(s.text), false); err != nil {
			t.Fatalf("%s: %v", c.sample, err)
		}
		_, err := Parse(s.kind, []byte(strings.Replace(s.text, c.old, c.new, 1)), false)
		if errs.CodeOf(err) != errs.Invalid || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s with %q: got %v, want %q", c.sample, c.new, err, c.want)
		}
	}
}

func TestDeepNestingIsRejected(t *testing.T) {
	for _, open := range []string{"[", "{a="} {
		if _, err := Parse(KindType, []byte("a="+strings.Repeat(open, MaxBytes/len(open))), false); errs.CodeOf(err) != errs.Invalid {
			t.Errorf("%s: got %v", open, err)
		}
	}
}

func TestPaths(t *testing.T) {
	for path, want := range map[string]string{
		"$": "data", "$.a.in": `data["a"]["in"]`, "$['a b'][10]": `data["a b"][10]`, `$.a"`: `data["a\""]`, "a": "", "$.": "", "$[*]": "", "$[-1]": "",
	} {
		if got := pathExpression(path); got != want {
			t.Errorf("%s: got %q, want %q", path, got, want)
		}
	}
}

func TestMySQLConnections(t *testing.T) {
	env := func(name string) (string, bool) { return "secret", name == "PASSWORD" }
	for text, want := range map[string]string{
		"u:p@$$@tcp(h:1)/db?parseTime=true&tls=skip-verify": "mysql://u:p%40$@h:1/db?ssl-mode=REQUIRED",
		"mysql://u:${PASSWORD}@h/db?tables=a":               "mysql://u:secret@h/db",
		"mysqls://h/db?sslrootcert=ca.pem":                  "mysql://h/db?ssl-ca=ca.pem&ssl-mode=VERIFY_IDENTITY",
		"mysqls://h/db?sslmode=maybe":                       "",
		"postgres://u:${PASSWORD}@h/db":                     "",
		"mysql://u:${OTHER}@h/db":                           "",
	} {
		got, err := (&Database{MySQL, Template{"sql.connectionString", text}}).URL(env)
		if got != want || (err != nil) != (want == "") || err != nil && strings.Contains(err.Error(), "secret") {
			t.Errorf("%s: got %q, %v; want %q", text, got, err, want)
		}
	}
}

// FuzzParse checks that any input is either rejected as invalid, or yields a document that every node reads in the same
// way and whose fields can be expanded.
func FuzzParse(f *testing.F) {
	for _, s := range samples {
		f.Add(uint8(slices.Index(Kinds, s.kind)), false, []byte(s.text))
	}
	f.Add(uint8(2), true, []byte(`{"ingestable": {"type": "sql"}, "sql": {"dialect": "postgres", "connectionString": "postgres://h", `+
		`"topics": [{"topic": "a", "tables": ["a"], "primaryKey": ["a", "b"], "mapAllColumns": true}]}}`))
	env := func(string) (string, bool) { return "value", true }
	f.Fuzz(func(t *testing.T, number uint8, isJSON bool, text []byte) {
		kind := Kinds[int(number)%len(Kinds)]
		d, err := Parse(kind, text, isJSON)
		if err != nil {
			if errs.CodeOf(err) != errs.Invalid {
				t.Fatalf("got %v, want an invalid error", err)
			}
			return
		}
		if again, err := Parse(kind, text, isJSON); err != nil || !reflect.DeepEqual(d, again) {
			t.Fatalf("got %+v, and then %+v, %v", d, again, err)
		}
		for _, template := range d.Templates {
			if _, err := template.Expand(env); err != nil {
				t.Fatal(err)
			}
		}
		db := d.Database
		if d.Ingestable != nil {
			db = &d.Ingestable.Database
		}
		if db != nil {
			if _, err := db.URL(env); err != nil && errs.CodeOf(err) != errs.Invalid {
				t.Fatal(err)
			}
			db.Location(env)
		}
		if d.Table != nil && !d.Table.SameSchema(d.Table) {
			t.Fatal("a table differs from itself")
		}
	})
}
